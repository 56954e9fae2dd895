package dev.varve.storage.versions;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.Codec.Border;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.log.Segment;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The sections of one long stored value, each with a checksum. A frame has only one checksum for all its bytes. These
 * are computed from bytes that have passed it, so a part can be verified without the rest. Immutable.
 */
final class Sections {

    /** The size of a section of a value that is not compressed. */
    private static final int PLAIN_BYTES = 16 << 10;

    /** The limit for a section, and for one read of neighbouring ones. Such arrays need no account. */
    private static final int READ_BYTES_MAX = 192 << 10;

    /** Null if the value is not compressed. */
    private final @Nullable Codec codec;

    /** Where each section begins in the stored bytes, and where the last one ends. */
    private final int[] stored;

    /** The same in the value. */
    private final int[] original;

    private final int[] checksums;

    private Sections(@Nullable Codec codec, int[] stored, int[] original, byte[] verified, int from) {
        this.codec = codec;
        this.stored = stored;
        this.original = original;
        this.checksums = IntStream.range(0, stored.length - 1)
                .map(i -> Checksum.of(verified, from + stored[i], stored[i + 1] - stored[i]))
                .toArray();
    }

    /** Cuts a verified value that is stored as it is. */
    static Sections ofPlain(byte[] value) {
        int[] offsets = offsets(
                IntStream.range(1, Math.ceilDiv(value.length, PLAIN_BYTES)).map(i -> i * PLAIN_BYTES), value.length);
        return new Sections(null, offsets, offsets, value, 0);
    }

    /** Cuts a verified frame whose compressed value begins at an index. */
    static Sections ofCompressed(Codec codec, byte[] frame, int from, int originalLength) {
        List<Border> borders = codec.borders(frame, from, frame.length - from);
        return new Sections(
                codec,
                offsets(borders.stream().mapToInt(Border::stored), frame.length - from),
                offsets(borders.stream().mapToInt(Border::original), originalLength),
                frame,
                from);
    }

    private static int[] offsets(IntStream borders, int end) {
        return IntStream.concat(IntStream.of(0), IntStream.concat(borders, IntStream.of(end)))
                .toArray();
    }

    /** Returns the size of the arrays. */
    long sizeBytes() {
        return (codec == null ? 2L : 3L) * Integer.BYTES * stored.length;
    }

    /** Returns whether all sections with bytes of a part are short enough for {@link #read}. */
    boolean canRead(ValuePart part) {
        for (int i = sectionAt(part.from()); original[i] < part.to(); i++) {
            if (original[i + 1] - original[i] > READ_BYTES_MAX) {
                return false;
            }
        }
        return true;
    }

    private int sectionAt(int offset) {
        int found = Arrays.binarySearch(original, offset);
        return found >= 0 ? found : -found - 2;
    }

    /**
     * Reads and verifies a part.
     *
     * @param frameOffset where the value's frame begins in the segment
     * @param valueOffset where its stored bytes begin
     * @return null if {@code reach} does not allow to read it
     */
    byte @Nullable [] read(Segment segment, int frameOffset, int valueOffset, ValuePart part, ReadMode reach)
            throws IOException {
        byte[] result = new byte[part.length()];
        for (int next = sectionAt(part.from()); original[next] < part.to(); ) {
            int start = stored[next];
            int end = next + 1;
            while (original[end] < part.to() && stored[end + 1] - start <= READ_BYTES_MAX) {
                end++;
            }
            byte[] bytes = reach == ReadMode.DEVICE
                    ? segment.readBytes(valueOffset + start, stored[end] - start)
                    : segment.readResidentBytes(valueOffset + start, stored[end] - start);
            if (bytes == null) {
                return null;
            }
            for (; next < end; next++) {
                int at = stored[next] - start;
                if (Checksum.of(bytes, at, stored[next + 1] - stored[next]) != checksums[next]) {
                    throw new CorruptionException(
                            segment.name().toString(), frameOffset, "the checksum of a part of a value does not match");
                }
                copy(next, bytes, at, part, result);
            }
        }
        return result;
    }

    /** Copies what a section has of a part. Its stored bytes begin at an index. */
    private void copy(int section, byte[] bytes, int at, ValuePart part, byte[] result) throws IOException {
        int from = Math.max(part.from(), original[section]);
        int length = Math.min(part.to(), original[section + 1]) - from;
        int skipped = from - original[section];
        if (codec == null) {
            System.arraycopy(bytes, at + skipped, result, from - part.from(), length);
            return;
        }
        int storedLength = stored[section + 1] - stored[section];
        int originalLength = original[section + 1] - original[section];
        byte[] plain = section == checksums.length - 1
                ? codec.decompress(bytes, at, storedLength, originalLength)
                : codec.decompressInner(bytes, at, storedLength, originalLength);
        System.arraycopy(plain, skipped, result, from - part.from(), length);
    }
}
