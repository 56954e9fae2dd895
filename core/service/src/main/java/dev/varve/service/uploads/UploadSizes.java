package dev.varve.service.uploads;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.service.SizeLimits;
import dev.varve.storage.format.RowKeys;
import org.jspecify.annotations.Nullable;

/**
 * Which values of a key are uploaded, and how they are cut.
 *
 * @param plainBytesMax a longer value is uploaded
 * @param chunkBytes the size of a chunk, a power of two
 * @param pieceChunks the number of chunks in one write
 */
public record UploadSizes(int plainBytesMax, int chunkBytes, int pieceChunks) {

    /** Writes of other clients wait for at most a few pieces of this size. */
    static final int PIECE_BYTES = 256 << 10;

    private static final int PLAIN_BYTES_MAX = 8 << 20;

    /** Returns the length up to which no value is uploaded, whatever its key is. */
    public static int alwaysPlainBytes(SizeLimits limits) {
        return Math.min(PLAIN_BYTES_MAX, Math.min(limits.valueBytesMax(), limits.stringBytesMax()));
    }

    /** Returns why a string cannot be stored, if it would need chunks and its key is too long for them; or null. */
    public static @Nullable String refusalOfKey(byte[] key, long length, SizeLimits limits) {
        return key.length <= RowKeys.KEY_BYTES_MAX
                        || key.length > limits.keyBytesMax()
                        || length <= limits.valueBytesMax()
                ? null
                : "the key has " + key.length + " bytes, but the limit is " + RowKeys.KEY_BYTES_MAX
                        + " for a string of more than " + limits.valueBytesMax() + " bytes (--max-value-bytes)";
    }

    /** Returns the sizes for a key, or null if it is too long for rows. */
    public static @Nullable UploadSizes of(byte[] key, SizeLimits limits) {
        if (key.length > Math.min(RowKeys.KEY_BYTES_MAX, limits.keyBytesMax())) {
            return null;
        }
        int writeBytes = Math.min(2 * PIECE_BYTES, limits.writeBytesMax() / 2);
        int fittingBytes = Integer.highestOneBit(writeBytes / 2);
        int chunkBytes = Math.clamp(fittingBytes, 1, Thresholds.DEFAULTS.chunkBytes());
        int rowBytes = SizeLimits.CHANGE_BYTES + new Generation(key, 0).rowKey(ChunkedString.suffix(0)).length;
        int pieceChunks = Math.min(PIECE_BYTES / chunkBytes, writeBytes / (rowBytes + chunkBytes));
        return pieceChunks == 0 ? null : new UploadSizes(alwaysPlainBytes(limits), chunkBytes, pieceChunks);
    }
}
