package dev.varve.backup.format;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.UnsupportedVersionException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ObjectFormatTest {

    private static final String NAME = "files/one";

    private static byte[] encode(byte[] contents) throws IOException {
        ByteArrayOutputStream stored = new ByteArrayOutputStream();
        ObjectOutput out = new ObjectOutput(NAME, stored);
        out.write(contents);
        out.finish();
        return stored.toByteArray();
    }

    private static byte[] decode(String name, byte[] stored) throws IOException {
        try (InputStream in = new ObjectInput(name, new ByteArrayInputStream(stored))) {
            return in.readAllBytes();
        }
    }

    /** Returns zeroes, which are compressed, and then random bytes, which are not. */
    private static byte[] contents(int zeroes, int random) {
        byte[] bytes = new byte[zeroes + random];
        new Random(1).nextBytes(bytes);
        Arrays.fill(bytes, 0, zeroes, (byte) 0);
        return bytes;
    }

    @Test
    void contentsOfAnySizeComeBack() throws IOException {
        int block = ObjectOutput.BLOCK_BYTES;
        for (int zeroes : new int[] {0, 1, block - 1, block, 2 * block + 1}) {
            for (int random : new int[] {0, 1, block, block + 1}) {
                assertThat(decode(NAME, encode(contents(zeroes, random)))).isEqualTo(contents(zeroes, random));
            }
        }
        assertThat(encode(contents(4 * block, 0))).hasSizeLessThan(300);
        assertThat(encode(contents(0, block))).hasSize(12 + 12 + block + 12 + 32);
    }

    @Test
    void aMarkerOfAnySizeIsNotReadIntoMemory() {
        byte[] blanks = new byte[33 << 20];
        Arrays.fill(blanks, (byte) ' ');
        InputStream in = new ByteArrayInputStream(blanks);
        assertThatThrownBy(() -> Marker.read(in))
                .isInstanceOf(DamagedObjectException.class)
                .hasMessageContaining("larger than 32 MiB");
        assertThat(in).isNotEmpty();
    }

    @Test
    void everyFlippedBitAndEveryTruncationIsFound() throws IOException {
        byte[] stored = encode(contents(ObjectOutput.BLOCK_BYTES, 50));
        for (int bit = 0; bit < 8 * stored.length; bit++) {
            byte[] flipped = stored.clone();
            flipped[bit / 8] ^= (byte) (1 << (bit % 8));
            assertThatThrownBy(() -> decode(NAME, flipped)).isInstanceOf(DamagedObjectException.class);
        }
        for (int length = 0; length < stored.length; length++) {
            byte[] cut = Arrays.copyOf(stored, length);
            assertThatThrownBy(() -> decode(NAME, cut)).hasMessage("The object files/one is damaged: it is truncated.");
        }
        assertThatThrownBy(() -> decode(NAME, Arrays.copyOf(stored, stored.length + 1)))
                .hasMessageContaining("bytes follow its end");
    }

    @Test
    void anObjectUnderAnotherNameIsRefused() {
        assertThatThrownBy(() -> decode("files/two", encode(new byte[1])))
                .hasMessageContaining("SHA-256 does not match");
    }

    @Test
    void aNewerFormatIsNoDamage() throws IOException {
        byte[] stored = encode(new byte[1]);
        ByteBuffer header = ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN);
        header.putInt(4, 2).putInt(8, ObjectOutput.checksum(stored, 0));
        assertThatThrownBy(() -> decode(NAME, stored))
                .isInstanceOf(UnsupportedVersionException.class)
                .hasMessageContaining("needs a newer Varve");
        assertThatThrownBy(() -> Marker.read(new ByteArrayInputStream("{\"format\":2}".getBytes(UTF_8))))
                .hasMessage("The repository needs a newer Varve: it has format 2, and this program reads format 1.");
    }

    @Test
    void foreignNamesAreNotParsed() {
        BackupName backup = new BackupName(Instant.parse("2026-12-23T10:00:00.000123Z"), -2, 812);
        assertThat(backup).hasToString("20261223T100000.000123Z-fffffffffffffffe-812");
        assertThat(BackupName.parse(backup.toString())).isEqualTo(backup);
        assertThat(BackupName.parse(backup + " (copy)")).isNull();
        assertThat(BackupName.parse("20261323T100000.000123Z-fffffffffffffffe-812"))
                .isNull();
        assertThat(PieceName.parse(backup, 1, "5-4-9-20261223T100000.000123Z")).isNull();
        assertThat(BackupFile.parse("files/../../etc/passwd-1-1")).isNull();
    }
}
