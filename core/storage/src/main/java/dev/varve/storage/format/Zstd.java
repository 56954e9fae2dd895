package dev.varve.storage.format;

import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import dev.varve.storage.format.Codec.Border;
import dev.varve.storage.io.ObjectPool;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Implements {@link Codec#ZSTD}. It is a class of its own so that the library is loaded on first use. Contexts are
 * pooled, since creating one takes longer than decompressing a block. Thread-safe.
 */
final class Zstd {

    /** The library's default. Higher levels cost more time than they save bytes. */
    static final int LEVEL = 3;

    /** It takes six tenths of the time of {@link #LEVEL}, and its result is a twentieth larger. */
    static final int QUICK_LEVEL = 1;

    /**
     * Heap arrays up to this size are used in place. The garbage collector, and so every thread, waits while the
     * library uses an array. Larger data is copied to native memory.
     */
    private static final int IN_PLACE_BYTES = 64 << 10;

    private static final ObjectPool<ZstdCompressCtx> COMPRESSORS = new ObjectPool<>(ZstdCompressCtx::new);
    private static final ObjectPool<ZstdDecompressCtx> DECOMPRESSORS = new ObjectPool<>(ZstdDecompressCtx::new);

    private Zstd() {}

    static int bound(int length) {
        return Math.toIntExact(com.github.luben.zstd.Zstd.compressBound(length));
    }

    static int encode(byte[] source, int from, int length, byte[] target, int at, int level) {
        ZstdCompressCtx context = COMPRESSORS.take();
        try {
            context.setLevel(level);
            return length <= IN_PLACE_BYTES
                    ? context.compressByteArray(target, at, bound(length), source, from, length)
                    : encodeOutside(context, source, from, length, target, at);
        } finally {
            if (!COMPRESSORS.giveBack(context)) {
                context.close();
            }
        }
    }

    private static int encodeOutside(
            ZstdCompressCtx context, byte[] source, int from, int length, byte[] target, int at) {
        try (Arena arena = Arena.ofConfined()) {
            ByteBuffer in = arena.allocate(length).asByteBuffer().put(0, source, from, length);
            ByteBuffer out = arena.allocate(bound(length)).asByteBuffer();
            int encoded = context.compressDirectByteBuffer(out, 0, out.capacity(), in, 0, length);
            out.get(0, target, at, encoded);
            return encoded;
        }
    }

    /** Returns the starts of all frames but the first. Each frame before another one names its original size. */
    static List<Border> borders(byte[] source, int from, int length) {
        List<Border> borders = new ArrayList<>();
        for (int stored = 0, original = 0; ; ) {
            int at = from + stored;
            int rest = length - stored;
            stored += (int) com.github.luben.zstd.Zstd.findFrameCompressedSize(source, at, rest);
            if (stored == length) {
                return borders;
            }
            original += (int) com.github.luben.zstd.Zstd.getFrameContentSize(source, at, rest);
            borders.add(new Border(stored, original));
        }
    }

    /** See {@link Codec#decode}. */
    static int decode(ByteBuffer source, int from, int length, ByteBuffer target) {
        ZstdDecompressCtx context = DECOMPRESSORS.take();
        try {
            return decode(context, source, from, length, target);
        } catch (ZstdException e) {
            throw new IllegalArgumentException("it is not valid zstd data: " + e.getMessage(), e);
        } finally {
            if (!DECOMPRESSORS.giveBack(context)) {
                context.close();
            }
        }
    }

    private static int decode(ZstdDecompressCtx context, ByteBuffer source, int from, int length, ByteBuffer target) {
        int most = target.limit();
        if (source.hasArray() && target.hasArray() && most <= IN_PLACE_BYTES) {
            return context.decompressByteArray(
                    target.array(), target.arrayOffset(), most, source.array(), source.arrayOffset() + from, length);
        }
        try (Arena arena = Arena.ofConfined()) {
            ByteBuffer in = source.isDirect()
                    ? source.slice(from, length)
                    : arena.allocate(length).asByteBuffer().put(0, source, from, length);
            ByteBuffer out = target.isDirect() ? target : arena.allocate(most).asByteBuffer();
            int decoded = context.decompressDirectByteBuffer(out, 0, most, in, 0, length);
            if (!target.isDirect()) {
                target.put(0, out, 0, decoded);
            }
            return decoded;
        }
    }
}
