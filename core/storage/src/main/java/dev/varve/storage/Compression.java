package dev.varve.storage;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.format.ZstdLibrary;

/**
 * The compression of data that a store rewrites in the background: tables that it merges, and values that it moves out
 * of the log. It compresses only if that saves at least an eighth.
 *
 * <p>After a change of this option, older data stay readable. Compressed values are not compressed again.
 */
public enum Compression {

    /** Fast to write and to read. */
    LZ4(Codec.LZ4),

    /**
     * Smaller than LZ4, above all for text, but a few microseconds slower to decompress: a value outside the index on
     * each read, a block of a table only when the cache does not have it.
     */
    ZSTD(Codec.ZSTD);

    private final Codec codec;

    Compression(Codec codec) {
        this.codec = codec;
    }

    /** @throws StoreException if the library cannot be loaded on this machine; otherwise the first merge would fail */
    Codec codec() {
        try {
            if (this == ZSTD) {
                ZstdLibrary.require();
            }
            return codec;
        } catch (UnsupportedVersionException e) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    e.getMessage() + ", or choose LZ4 if nothing in the store was written with zstd",
                    e);
        }
    }
}
