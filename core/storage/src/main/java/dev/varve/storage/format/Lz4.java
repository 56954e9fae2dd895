package dev.varve.storage.format;

import java.nio.ByteBuffer;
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

    private Lz4() {}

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
