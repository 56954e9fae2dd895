package dev.varve.storage.format;

import dev.varve.storage.format.Codec.Border;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import net.jpountz.lz4.LZ4Compressor;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import net.jpountz.lz4.LZ4SafeDecompressor;
import net.jpountz.util.Native;

/** Implements {@link Codec#LZ4}. It is a class of its own so that the library is loaded on first use. Thread-safe. */
final class Lz4 {

    private static final LZ4Factory FACTORY = LZ4Factory.fastestInstance();
    private static final LZ4Compressor COMPRESSOR = FACTORY.fastCompressor();
    private static final LZ4SafeDecompressor DECOMPRESSOR = FACTORY.safeDecompressor();

    /** The lowest level of LZ4 HC that searches for longer matches. Higher levels gain little. */
    private static final int THOROUGH_LEVEL = 3;

    /** Shorter data hardly gains by the search, and each call has to clear a large table. */
    private static final int THOROUGH_BYTES_MIN = 2 << 10;

    /** Some garbage collectors, and so every thread, wait while the library uses an array. */
    private static final int THOROUGH_BYTES_MAX = 256 << 10;

    /** The library's port to Java would allocate its large table on the heap, for each value. */
    private static final LZ4Compressor THOROUGH =
            Native.isLoaded() ? FACTORY.highCompressor(THOROUGH_LEVEL) : COMPRESSOR;

    /** A block ends with literals, and no match may begin within so many bytes of its end. */
    static final int END_BYTES = 12;

    /** Borders that are closer together are not worth noting. */
    private static final int BORDER_DISTANCE_MIN = 16 << 10;

    /** Walks the sequences of a valid block. Each has literals and then a match, but the last one has no match. */
    private static final class Sequences {

        private static final int MATCH_BYTES_MIN = 4;

        private final byte[] block;
        private final int from;
        private final int length;
        private int at;

        /** Where the next sequence begins, in the block and in the original bytes. */
        int stored;

        int original;

        /** The first original byte that the last match has copied. */
        int copied;

        Sequences(byte[] block, int from, int length) {
            this.block = block;
            this.from = from;
            this.length = length;
        }

        /** Passes a sequence, unless it is the last one. */
        boolean next() {
            at = stored;
            int token = nextByte();
            int literals = count(token >>> 4);
            at += literals;
            if (at >= length) {
                return false;
            }
            copied = original + literals - (nextByte() | nextByte() << Byte.SIZE);
            original += literals + MATCH_BYTES_MIN + count(token & 15);
            stored = at;
            return true;
        }

        private int count(int inToken) {
            int count = inToken;
            for (int more = inToken == 15 ? 255 : 0; more == 255; count += more) {
                more = nextByte();
            }
            return count;
        }

        private int nextByte() {
            return Byte.toUnsignedInt(block[from + at++]);
        }
    }

    private Lz4() {}

    /** Returns the start of the last sequence. */
    static Border lastBorder(byte[] source, int from, int length) {
        Sequences sequences = new Sequences(source, from, length);
        while (sequences.next()) {}
        return new Border(sequences.stored, sequences.original);
    }

    /** Returns starts of sequences across which no match copies. */
    static List<Border> borders(byte[] source, int from, int length) {
        List<Border> borders = new ArrayList<>();
        for (Sequences sequences = new Sequences(source, from, length); sequences.next(); ) {
            while (!borders.isEmpty() && borders.getLast().original() > sequences.copied) {
                borders.removeLast();
            }
            if (sequences.original - (borders.isEmpty() ? 0 : borders.getLast().original()) >= BORDER_DISTANCE_MIN) {
                borders.add(new Border(sequences.stored, sequences.original));
            }
        }
        return borders;
    }

    /** Makes a block of some sequences, by adding {@link #END_BYTES} literals. */
    static byte[] withEnd(byte[] source, int from, int length) {
        byte[] block = new byte[length + 1 + END_BYTES];
        System.arraycopy(source, from, block, 0, length);
        block[length] = (byte) (END_BYTES << 4);
        return block;
    }

    static int bound(int length) {
        return COMPRESSOR.maxCompressedLength(length);
    }

    static int encode(byte[] source, int from, int length, byte[] target, int at) {
        return COMPRESSOR.compress(source, from, length, target, at, bound(length));
    }

    static int encodeThoroughly(byte[] source, int from, int length, byte[] target, int at) {
        LZ4Compressor compressor = length < THOROUGH_BYTES_MIN || length > THOROUGH_BYTES_MAX ? COMPRESSOR : THOROUGH;
        return compressor.compress(source, from, length, target, at, bound(length));
    }

    /**
     * See {@link Codec#decode}. Passes arrays as arrays. Reason: an application's class path may put an older library
     * with the same package names first, and that library ignores the array offset of a buffer.
     */
    static int decode(ByteBuffer source, int from, int length, ByteBuffer target) {
        try {
            return source.hasArray() && target.hasArray()
                    ? DECOMPRESSOR.decompress(
                            source.array(),
                            source.arrayOffset() + from,
                            length,
                            target.array(),
                            target.arrayOffset(),
                            target.limit())
                    : DECOMPRESSOR.decompress(source, from, length, target, 0, target.limit());
        } catch (LZ4Exception e) {
            throw new IllegalArgumentException("it is not valid LZ4 data", e);
        }
    }
}
