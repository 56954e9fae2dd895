package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.CorruptionException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads the data blocks of a table in sequence, in large pieces and past the cache. For callers that read the whole
 * table once. Not thread-safe.
 */
final class ReadAhead {

    private static final int PIECE_BYTES = 256 << 10;

    private final BlockFile file;
    private final int pieceBytes;
    private ByteBuffer piece = ByteBuffer.allocate(0);
    private final ByteBuffer spare = ByteBuffer.allocate(BlockCache.FRAME_BYTES);
    private long pieceOffset;

    /**
     * True once the device failed to read a piece. From then on only requested blocks are read. They may be intact, and
     * a failing read takes the device a long time.
     */
    private boolean unreadableAhead;

    ReadAhead(BlockFile file) {
        this(file, PIECE_BYTES);
    }

    ReadAhead(BlockFile file, int pieceBytes) {
        this.file = file;
        this.pieceBytes = pieceBytes;
    }

    /** The block at an offset; valid until the next call. */
    ByteBuffer block(long offset, int length) throws IOException {
        if (offset < pieceOffset || offset + length > pieceOffset + piece.limit()) {
            fill(offset, length);
        }
        ByteBuffer block = piece.slice((int) (offset - pieceOffset), length);
        return BlockBuilder.open(block, file.name(), offset, spare);
    }

    private void fill(long offset, int length) throws IOException {
        int wanted = unreadableAhead ? length : (int) Math.max(length, Math.min(pieceBytes, file.sizeBytes() - offset));
        if (piece.capacity() < wanted) {
            piece = ByteBuffer.allocate(wanted).order(ByteOrder.LITTLE_ENDIAN);
        }
        piece.clear().limit(wanted);
        try {
            file.read(piece, offset);
        } catch (CorruptionException e) {
            if (unreadableAhead) {
                throw e;
            }
            unreadableAhead = true;
            file.read(piece.clear().limit(length), offset);
        }
        piece.flip();
        pieceOffset = offset;
        if (piece.limit() < length) {
            throw file.damaged(offset, "the file ends within it");
        }
    }
}
