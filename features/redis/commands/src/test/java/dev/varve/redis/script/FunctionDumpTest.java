package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redis.rdb.Payload;
import dev.varve.redis.rdb.RdbOutput;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FunctionDumpTest {

    private static final byte[] CODE = "code".getBytes(US_ASCII);

    private static byte[] sealed(int... contents) {
        RdbOutput out = new RdbOutput(_ -> {});
        IntStream.of(contents).forEach(out::unsignedByte);
        return Payload.seal(out, 12);
    }

    @Test
    void aChangedOrTruncatedPayloadIsRefused() {
        byte[] payload = FunctionDump.encode(List.of(CODE, CODE));
        assertThat(FunctionDump.decode(payload)).containsExactly(CODE, CODE);

        for (int i = 0; i < payload.length; i++) {
            byte[] truncated = Arrays.copyOf(payload, i);
            byte[] changed = payload.clone();
            changed[i] ^= 1;
            assertThatThrownBy(() -> FunctionDump.decode(truncated)).hasMessageContaining("checksum");
            assertThatThrownBy(() -> FunctionDump.decode(changed)).hasMessageContaining("checksum");
        }
    }

    @Test
    void wrongContentsUnderARightChecksumAreRefused() {
        assertThatThrownBy(() -> FunctionDump.decode(sealed(0, 1, 'v'))).hasMessage("ERR given type is not a function");
        assertThatThrownBy(() -> FunctionDump.decode(sealed(0xf5, 2, 'v'))).hasMessageEndingWith("it ends early");
    }

    @Test
    void manySmallLibrariesCountToo() {
        byte[] payload = FunctionDump.encode(Collections.nCopies(20_000, CODE));

        assertThatThrownBy(() -> FunctionDump.decode(payload)).hasMessageContaining("the limit is");
    }
}
