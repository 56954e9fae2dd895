package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/** A value that is read in pieces becomes the same JSON as its array. */
class LongMemberTest {

    private static final int PIECE = LongValue.PIECE_BYTES;
    private static final byte[] KEY = {'k'};

    private int reads;

    @Test
    void aCharacterMayLieAcrossTwoPieces() {
        for (int before = 0; before <= 4; before++) {
            byte[] text = ("a".repeat(PIECE - before) + "😀\"é").getBytes(UTF_8);
            assertSameJson(text);
            assertSameJson(Arrays.copyOf(text, PIECE + 1));
            assertSameJson(Arrays.copyOf(text, PIECE));
        }
    }

    @Test
    void anInvalidByteInAnyPieceChoosesBase64() {
        for (int at : new int[] {0, PIECE - 5, PIECE - 1, 2 * PIECE}) {
            byte[] bytes = "a".repeat(2 * PIECE + 5).getBytes(UTF_8);
            Arrays.fill(bytes, at, at + 5, (byte) 0x80);
            assertSameJson(bytes);
        }
    }

    @Test
    void theControlCharactersOfAllPiecesCountForBase64() {
        assertSameJson(new byte[0]);
        assertSameJson(("fourteen bytes\0".repeat(PIECE / 10) + "fourteen bytes\0").getBytes(UTF_8));
        assertSameJson(("fourteen bytes\0".repeat(PIECE / 10) + "fourteen byte\0\0").getBytes(UTF_8));
        assertSameJson("\"\\\n".repeat(PIECE).getBytes(UTF_8));
    }

    @Test
    void theAnswerBeginsBeforeTheFirstPassEnds() {
        EntriesJson json = new EntriesJson();
        json.longValue(inPieces(new byte[3 * PIECE]));
        ByteBuffer out = ByteBuffer.allocate(100);

        assertThat(json.drain(out)).isFalse();
        assertThat(reads).isOne();
        assertThat(new String(out.array(), 0, out.position(), UTF_8)).isEqualTo("{\"value");
    }

    private void assertSameJson(byte[] value) {
        EntriesJson entry = new EntriesJson();
        EntriesJson longEntry = new EntriesJson();
        entry.entry(KEY, value, ByteBuffer.allocate(0));
        longEntry.longEntry(KEY, inPieces(value));
        assertThat(Arrays.mismatch(drain(longEntry::drain), drain(entry::drain)))
                .isEqualTo(-1);

        KeysJson line = new KeysJson(true);
        KeysJson longLine = new KeysJson(true);
        line.entry(KEY, value, 5000, ByteBuffer.allocate(0));
        longLine.longEntry(KEY, inPieces(value), 5000);
        assertThat(Arrays.mismatch(drain(longLine::drain), drain(line::drain))).isEqualTo(-1);
    }

    private static byte[] drain(Predicate<ByteBuffer> json) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        ByteBuffer out = ByteBuffer.allocate(1001);
        for (boolean ended = false; !ended; ) {
            ended = json.test(out.clear());
            all.write(out.array(), 0, out.position());
        }
        return all.toByteArray();
    }

    private LongValue inPieces(byte[] value) {
        return new LongValue() {
            @Override
            public int length() {
                return value.length;
            }

            @Override
            public byte[] read(int offset, int length) {
                reads++;
                return Arrays.copyOfRange(value, offset, offset + length);
            }
        };
    }
}
