package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * Compression of table blocks and values. Data is stored compressed only if that saves at least an eighth. Thread-safe.
 *
 * <p>Long data is compressed in <em>sections</em>, each of which can also be decompressed alone.
 */
public enum Codec {

    /** The LZ4 block format, without the LZ4 frame format. */
    LZ4(1, 255) {
        @Override
        public int maxCompressedBytes(int length) {
            return Lz4.bound(length);
        }

        @Override
        int encode(byte[] source, int from, int length, byte[] target, int at) {
            return Lz4.encode(source, from, length, target, at);
        }

        @Override
        int decode(ByteBuffer source, int from, int length, ByteBuffer target) {
            return Lz4.decode(source, from, length, target);
        }

        @Override
        Border lastBorder(byte[] source, int from, int length, int originalLength) {
            return Lz4.lastBorder(source, from, length);
        }

        @Override
        public List<Border> borders(byte[] source, int from, int length) {
            return Lz4.borders(source, from, length);
        }

        @Override
        public byte[] decompressInner(byte[] source, int from, int length, int originalLength)
                throws UnsupportedVersionException {
            byte[] block = Lz4.withEnd(source, from, length);
            return decompress(block, 0, block.length, originalLength + Lz4.END_BYTES);
        }
    },

    /**
     * Frames of zstd (RFC 8878) without checksum and dictionary. A zstd block has at least four bytes and decompresses
     * to at most 128 KiB.
     */
    ZSTD(2, (128 << 10) / 4) {
        @Override
        public int maxCompressedBytes(int length) {
            return Zstd.bound(length);
        }

        @Override
        int encode(byte[] source, int from, int length, byte[] target, int at) {
            return Zstd.encode(source, from, length, target, at, Zstd.LEVEL);
        }

        @Override
        int decode(ByteBuffer source, int from, int length, ByteBuffer target) throws UnsupportedVersionException {
            ZstdLibrary.require();
            return Zstd.decode(source, from, length, target);
        }

        @Override
        Border lastBorder(byte[] source, int from, int length, int originalLength) {
            return new Border(length, originalLength);
        }

        @Override
        public List<Border> borders(byte[] source, int from, int length) {
            return Zstd.borders(source, from, length);
        }
    };

    private static final int LEAST_SAVING = 8;

    /** The usual size of a section. No match of LZ4 reaches further back. */
    private static final int SECTION_BYTES = 64 << 10;

    /** The place between two sections, as offsets in the compressed and in the original bytes. */
    public record Border(int stored, int original) {}

    private final byte number;

    /** Upper limit of decompressed bytes per compressed byte. */
    private final int maxRatio;

    Codec(int number, int maxRatio) {
        this.number = (byte) number;
        this.maxRatio = maxRatio;
    }

    /** The codec that the flags of a frame name. They must name one that this version knows: see {@link Frames}. */
    public static Codec ofFlags(int flags) {
        return (flags & ZSTD.flags()) != 0 ? ZSTD : LZ4;
    }

    /** The codec's flags in a frame. */
    public int flags() {
        return number << Frames.CODEC_SHIFT;
    }

    /** The codec's number in the trailer of a block. */
    byte number() {
        return number;
    }

    /** The room that {@link #compress} needs in its target for {@code length} bytes. */
    public abstract int maxCompressedBytes(int length);

    abstract int encode(byte[] source, int from, int length, byte[] target, int at);

    /** Fills the target from index 0, at most to its limit, and returns the number of bytes. */
    abstract int decode(ByteBuffer source, int from, int length, ByteBuffer target) throws UnsupportedVersionException;

    /** Returns the last place in the result of {@link #encode} at which another such result can follow. */
    abstract Border lastBorder(byte[] source, int from, int length, int originalLength);

    /** Returns the borders within valid compressed bytes, in order. Data of version 0.6.0 mostly has none. */
    public abstract List<Border> borders(byte[] source, int from, int length);

    /** Like {@link #decompress}, for a section that is not the last one. Other bytes may follow in the result. */
    public byte[] decompressInner(byte[] source, int from, int length, int originalLength)
            throws UnsupportedVersionException {
        return decompress(source, from, length, originalLength);
    }

    /**
     * Compresses bytes.
     *
     * @param at index of the result in the target, which has room for {@link #maxCompressedBytes} from there
     * @return length of the result; 0 if too little is saved, with the contents of the target unspecified
     */
    public int compress(byte[] source, int from, int length, byte[] target, int at) {
        return compress(source, from, length, target, at, false);
    }

    /**
     * Like {@link #compress}, for work that competes with nobody. {@link #LZ4} then takes three times as long. Its
     * result has the same format, but fewer and longer matches. So it is smaller, and is decompressed sooner.
     */
    public int compressThoroughly(byte[] source, int from, int length, byte[] target, int at) {
        return compress(source, from, length, target, at, this == LZ4);
    }

    private int compress(byte[] source, int from, int length, byte[] target, int at, boolean isThorough) {
        int original = 0;
        int stored = 0;
        for (long window = SECTION_BYTES; ; ) {
            int size = length - original < window + window / 2 ? length - original : (int) window;
            if (maxCompressedBytes(size) > maxCompressedBytes(length) - stored) {
                return 0; // Nothing was saved so far.
            }
            int encoded = isThorough
                    ? Lz4.encodeThoroughly(source, from + original, size, target, at + stored)
                    : encode(source, from + original, size, target, at + stored);
            if (original + size == length) {
                return ifWorthIt(stored + encoded, length);
            }
            Border border = lastBorder(target, at + stored, encoded, size);
            if (border.original < SECTION_BYTES / 2) { // A section of LZ4 must end with a match.
                window *= 2;
            } else {
                original += border.original;
                stored += border.stored;
                window = SECTION_BYTES;
            }
        }
    }

    /** Like {@link #compress} of {@link #ZSTD}, for work that competes with clients for the processors. */
    public static int compressQuickly(byte[] source, int from, int length, byte[] target, int at) {
        return ifWorthIt(Zstd.encode(source, from, length, target, at, Zstd.QUICK_LEVEL), length);
    }

    private static int ifWorthIt(int compressed, int length) {
        return compressed <= length - Math.ceilDiv(length, LEAST_SAVING) ? compressed : 0;
    }

    /**
     * Decompresses bytes. Allocates no more than the compressed bytes can expand to, whatever {@code originalLength}
     * says.
     *
     * @param originalLength expected number of decompressed bytes
     * @throws IllegalArgumentException if the bytes do not expand to that number
     * @throws UnsupportedVersionException if the codec's library cannot be loaded
     */
    public byte[] decompress(byte[] source, int from, int length, int originalLength)
            throws UnsupportedVersionException {
        byte[] original = new byte[checkedLength(length, originalLength)];
        decompress(ByteBuffer.wrap(source), from, length, ByteBuffer.wrap(original));
        return original;
    }

    /**
     * Checks that {@code length} compressed bytes can expand to {@code originalLength} bytes.
     *
     * @return the original length
     * @throws IllegalArgumentException if they cannot
     */
    int checkedLength(int length, int originalLength) {
        if (originalLength < 0 || originalLength > (long) maxRatio * length) {
            throw new IllegalArgumentException(length + " compressed bytes cannot expand to " + originalLength);
        }
        return originalLength;
    }

    /**
     * Decompresses bytes.
     *
     * @param target is filled from index 0 to the limit
     * @throws IllegalArgumentException if the bytes do not fill the target exactly
     * @throws UnsupportedVersionException if the codec's library cannot be loaded
     */
    void decompress(ByteBuffer source, int from, int length, ByteBuffer target) throws UnsupportedVersionException {
        int restored = decode(source, from, length, target);
        if (restored != target.limit()) {
            throw new IllegalArgumentException("it has " + restored + " bytes decompressed, not " + target.limit());
        }
    }
}
