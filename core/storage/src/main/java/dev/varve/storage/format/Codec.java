package dev.varve.storage.format;

import java.nio.ByteBuffer;

/**
 * Compression of table blocks and values. Data is stored compressed only if that saves at least an eighth. Thread-safe.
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
    },

    /**
     * A zstd frame (RFC 8878) without checksum and dictionary. A zstd block has at least four bytes and decompresses to
     * at most 128 KiB.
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
    };

    private static final int LEAST_SAVING = 8;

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

    /**
     * Compresses bytes.
     *
     * @param at index of the result in the target, which has room for {@link #maxCompressedBytes} from there
     * @return length of the result; 0 if too little is saved, with the contents of the target unspecified
     */
    public int compress(byte[] source, int from, int length, byte[] target, int at) {
        return ifWorthIt(encode(source, from, length, target, at), length);
    }

    /**
     * Like {@link #compress}, for work that competes with nobody. {@link #LZ4} then takes three times as long. Its
     * result has the same format, but fewer and longer matches. So it is smaller, and is decompressed sooner.
     */
    public int compressThoroughly(byte[] source, int from, int length, byte[] target, int at) {
        return this == LZ4
                ? ifWorthIt(Lz4.encodeThoroughly(source, from, length, target, at), length)
                : compress(source, from, length, target, at);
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
