package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * An uncompressed meta block of any size, which a {@link PagedCursor} reads in pages of the size of a cache frame.
 *
 * <p>The file has one checksum for the whole block. Opening the block verifies that checksum in one pass, and computes
 * a checksum for each page. Only these stay in memory. Thread-safe.
 */
final class PagedBlock {

    static final int PAGE_BYTES = BlockCache.FRAME_BYTES;

    /** The number of restarts and the trailer. They belong to no page. */
    private static final int TAIL_BYTES = Integer.BYTES + BlockBuilder.TRAILER_BYTES;

    private static final int PIECE_BYTES = 16 * PAGE_BYTES;

    private final BlockFile file;
    private final long offset;

    /** The size of the entries and restarts. */
    private final int length;

    private final int restarts;
    private final int[] checksums;

    /** Reads and verifies the whole block. */
    PagedBlock(BlockFile file, BlockHandle handle) throws IOException {
        this.file = file;
        this.offset = handle.offset();
        this.length = handle.length() - TAIL_BYTES;
        if (length < 0) {
            throw damaged("the restarts do not fit");
        }
        this.checksums = new int[Math.ceilDiv(length, PAGE_BYTES)];
        CRC32C whole = new CRC32C();
        ByteBuffer piece = ByteBuffer.allocate(Math.min(PIECE_BYTES, length));
        for (int from = 0; from < length; from += piece.limit()) {
            file.read(piece.clear().limit(Math.min(PIECE_BYTES, length - from)), offset + from);
            whole.update(piece.array(), 0, piece.limit());
            for (int at = 0; at < piece.limit(); at += PAGE_BYTES) {
                checksums[(from + at) / PAGE_BYTES] = Checksum.of(piece, at, Math.min(PAGE_BYTES, piece.limit() - at));
            }
        }
        ByteBuffer tail = ByteBuffer.allocate(TAIL_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        file.read(tail, offset + length);
        whole.update(tail.array(), 0, Integer.BYTES + 1);
        if (tail.getInt(Integer.BYTES + 1)
                != ((int) whole.getValue() ^ Checksum.salt(file.name().id(), offset))) {
            throw mismatch();
        }
        if (tail.get(Integer.BYTES) != 0) {
            throw new UnsupportedVersionException(
                    file.name() + " needs a newer Varve: the meta block at offset " + offset + " is compressed");
        }
        this.restarts = tail.getInt(0);
        if (restarts <= 0 || restarts > length / Integer.BYTES) {
            throw damaged("the restarts do not fit");
        }
    }

    BlockFile file() {
        return file;
    }

    /** The number of restarts; at least one. */
    int restarts() {
        return restarts;
    }

    /** The size of the entries. The restarts follow them. */
    int entriesEnd() {
        return length - Integer.BYTES * restarts;
    }

    /** The memory that the checksums take. */
    long residentBytes() {
        return (long) Integer.BYTES * checksums.length;
    }

    /** The offset of a page in the file, under which it is cached. */
    long offsetOf(int page) {
        return offset + (long) page * PAGE_BYTES;
    }

    /** Reads a page from the file into {@code target}, from index 0 to its limit, and verifies it. */
    void read(int page, ByteBuffer target, ScanGuard guard) throws IOException {
        int bytes = Math.min(PAGE_BYTES, length - page * PAGE_BYTES);
        guard.spend(bytes / BlockFile.LOADED_BYTES_A_STEP);
        if (!guard.avoidsDisk() || !file.file().readResident(target.clear().limit(bytes), offsetOf(page))) {
            guard.beforeDisk();
            file.read(target.clear().limit(bytes), offsetOf(page));
        }
        if (Checksum.of(target.position(0), 0, bytes) != checksums[page]) {
            throw mismatch();
        }
    }

    /** Reads every page, and verifies it. */
    void verify() throws IOException {
        ByteBuffer target = ByteBuffer.allocate(PAGE_BYTES);
        for (int page = 0; page < checksums.length; page++) {
            read(page, target, ScanGuard.NONE);
        }
    }

    private CorruptionException mismatch() {
        return new CorruptionException(file.name().toString(), offset, "a block's checksum does not match");
    }

    /** An exception about the contents of the block. */
    CorruptionException damaged(String reason) {
        return file.damaged(offset, reason);
    }
}
