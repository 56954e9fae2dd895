package dev.varve.redis.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LzfTest {

    private static byte[] expand(byte[] packed, int plainBytes, int pieceBytes) {
        RdbInput in = new RdbInput(new ByteArrayInputStream(packed), packed.length, 9, _ -> {});
        ByteBuffer plain = ByteBuffer.allocate(plainBytes);
        new LongString(plainBytes, new Lzf(in, packed.length, plainBytes)::expand)
                .read(pieceBytes, (piece, offset) -> plain.put((int) offset, piece));
        return plain.array();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 7, 263, 8191, 8192, 8193, 100_000})
    void literalsAndCopiesCrossPiecesOfAnySize(int pieceBytes) {
        Random random = new Random(pieceBytes);
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        ByteBuffer plain = ByteBuffer.allocate(30_000);
        while (plain.remaining() > 300) {
            byte[] literal = new byte[random.nextInt(1, 33)];
            random.nextBytes(literal);
            packed.write(literal.length - 1);
            packed.writeBytes(literal);
            plain.put(literal);

            int back = Math.min(random.nextInt(1 << random.nextInt(17)), Math.min(plain.position(), 8192) - 1);
            int length = random.nextInt(1, random.nextBoolean() ? 9 : 263);
            packed.write(Math.min(length, 7) << 5 | back >> 8);
            if (length >= 7) {
                packed.write(length - 7);
            }
            packed.write(back);
            for (int i = 0; i < length + 2; i++) {
                plain.put(plain.get(plain.position() - back - 1));
            }
        }
        assertThat(expand(packed.toByteArray(), plain.position(), pieceBytes))
                .isEqualTo(Arrays.copyOf(plain.array(), plain.position()));
    }

    @ParameterizedTest
    @CsvSource({"00612001, 4", "00612000, 3", "00612000, 5", "006120, 4", "0161, 2", "00610062, 1"})
    void aWrongDistanceOrLengthIsDamage(String packed, int plainBytes) {
        for (int pieceBytes : new int[] {1, 100}) {
            assertThatThrownBy(() -> expand(HexFormat.of().parseHex(packed), plainBytes, pieceBytes))
                    .hasMessageContaining(Lzf.DAMAGED);
        }
    }
}
