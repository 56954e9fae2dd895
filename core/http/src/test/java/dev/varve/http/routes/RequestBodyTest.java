package dev.varve.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RequestBodyTest {

    private static final int ANNOUNCED_BYTES = 64 << 20;

    private static RequestBody body(long contentLength) {
        return new RequestBody(contentLength, true, ANNOUNCED_BYTES, Limits::uselessBody);
    }

    /** All that these announce is more than any heap that tests run in. */
    @Test
    void aBodyOfWhichLittleHasComeTakesLittleMemory() {
        List<RequestBody> stalled = new ArrayList<>();
        for (int i = 0; i < 2_000; i++) {
            RequestBody body = body(ANNOUNCED_BYTES);
            body.take(Unpooled.wrappedBuffer(new byte[1]));
            stalled.add(body);
        }
        assertThat(stalled).allMatch(body -> body.receivedBytes() == 1);
    }

    @Test
    void aBodyIsWholeHoweverItComes() {
        SplittableRandom random = new SplittableRandom(1);
        for (int length : new int[] {0, 1, 16 << 10, (16 << 10) + 1, 300_000}) {
            byte[] sent = new byte[length];
            random.nextBytes(sent);
            for (int announced : new int[] {length, -1}) {
                RequestBody body = body(announced);
                for (int at = 0, count; at < length; at += count) {
                    count = Math.min(length - at, random.nextInt(1, 40_000));
                    body.take(Unpooled.wrappedBuffer(sent, at, count));
                }
                assertThat(body.bytes()).isEqualTo(sent);
            }
        }
    }
}
