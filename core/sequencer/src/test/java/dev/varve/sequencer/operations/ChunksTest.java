package dev.varve.sequencer.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ChunksTest {

    private static byte[] edited(byte[] row, int offset, byte... bytes) {
        return Chunks.edited(row, offset, bytes, 0, bytes.length);
    }

    @Test
    void bothFormsHaveTheDocumentedBytes() {
        byte[] sparse = edited(edited(new byte[0], 0x1fff, (byte) 0x80), 2, (byte) 7);

        assertThat(sparse).asHexString().isEqualTo("0002071FFF8000");
        assertThat(edited(new byte[0], 1, new byte[] {5, 6, 0})).asHexString().isEqualTo("000506");
        assertThat(edited(sparse, 0, new byte[0x2000])).isEmpty();
    }

    @Test
    void aRowEqualsAnArrayWithTheSameEdits() {
        Random random = new Random(Long.getLong("varve.sample", 0));
        for (int round = 0; round < 200; round++) {
            byte[] model = new byte[16 << random.nextInt(6)];
            byte[] row = {};
            for (int step = 0; step < 60; step++) {
                byte[] bytes = new byte[2 + random.nextInt(12)];
                for (int i = random.nextInt(8); i > 0; i--) {
                    bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
                }
                int offset = random.nextInt(model.length - bytes.length + 2);
                System.arraycopy(bytes, 1, model, offset, bytes.length - 1);
                if (!Chunks.editInPlace(row, offset, bytes, 1, bytes.length)) {
                    row = Chunks.edited(row, offset, bytes, 1, bytes.length);
                }

                int from = random.nextInt(model.length);
                byte[] part = new byte[1 + random.nextInt(model.length - from)];
                Chunks.visit(row, 1000, from, from + part.length, Chunks.copyingInto(part, 1000 + from));
                assertThat(part).isEqualTo(Arrays.copyOfRange(model, from, from + part.length));
                assertThat(row).hasSizeLessThanOrEqualTo(model.length);
            }
        }
    }
}
