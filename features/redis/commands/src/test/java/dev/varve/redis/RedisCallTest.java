package dev.varve.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RedisCallTest {

    private static final int PIECE_BYTES = 64 << 10;

    @Test
    void thePiecesOfACallHaveItsBytesAndItsLargeArgumentsAsTheyAre() {
        Random random = new Random(1);
        for (int round = 0; round < 30; round++) {
            byte[][] all = new byte[12][];
            all[0] = "RPUSH".getBytes(US_ASCII);
            for (int i = 1; i < all.length; i++) {
                boolean isAtBorder = i > 1 && random.nextBoolean();
                all[i] = new byte[isAtBorder ? PIECE_BYTES - random.nextInt(12) : 1 + random.nextInt(3000)];
                random.nextBytes(all[i]);
            }
            RedisCommand command = Objects.requireNonNull(RedisCommands.find(all[0]));
            RedisCall plain = new RedisCall(command, new Arguments(all), round % 3 == 0, new RedisNode());
            RedisCall call = round % 2 == 0 ? plain : (RedisCall) plain.inPipeline();

            List<byte[]> pieces = call.encodeInPieces();

            ByteArrayOutputStream joined = new ByteArrayOutputStream();
            pieces.forEach(joined::writeBytes);
            assertThat(joined.toByteArray()).isEqualTo(call.encode());
            for (byte[] argument : all) {
                if (argument.length >= PIECE_BYTES) {
                    assertThat(pieces).anySatisfy(piece -> assertThat(piece).isSameAs(argument));
                }
            }
        }
    }
}
