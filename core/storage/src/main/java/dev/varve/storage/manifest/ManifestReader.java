package dev.varve.storage.manifest;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Reads and verifies the file of a {@link Manifest}, record by record. Not thread-safe. */
final class ManifestReader {

    private static final int READ_BYTES = 1 << 20;
    private static final int BUFFER_BYTES_MAX = Integer.MAX_VALUE - 16;

    private final StoreFile file;
    private final FileName name;
    private final long size;

    /** The bytes of the file from {@link #windowOffset} on. */
    private ByteBuffer window = ByteBuffer.allocate(0);

    private long windowOffset;

    ManifestReader(StoreFile file, FileName name) throws IOException {
        this.file = file;
        this.name = name;
        this.size = file.size();
    }

    Manifest.Scan scan() throws IOException {
        StoreId storeId = FileHeader.decode(from(0, FileHeader.BYTES), name).storeId();
        ManifestState.Sum sum = null;
        long at = FileHeader.BYTES;
        long last = at;
        long begun = 0;
        long number = 0;
        long flipped = -1;
        while (at < size) {
            ByteBuffer record = record(at);
            boolean right = ManifestRecord.isValid(record, 0, name, at);
            record = right ? record : from(at, size - at); // The flipped bit may be in its length.
            if ((!right && !ManifestRecord.putRight(record, name, at)) || ManifestRecord.number(record) != number + 1) {
                break;
            }
            flipped = right ? flipped : at;
            ByteBuffer edits = ManifestRecord.edits(record);
            sum = Manifest.add(sum, storeId, edits, name, at);
            last = at;
            at += ManifestRecord.HEADER_BYTES + edits.limit();
            begun = begun == 0 && !sum.isContinued() ? at : begun;
            number++;
        }
        requireNoLaterRecord(at);
        if (sum == null) {
            throw new CorruptionException(name.toString(), at, "its first edit is invalid");
        }
        if (sum.isContinued()) {
            throw new CorruptionException(name.toString(), at, "a part of the state with which it begins is missing");
        }
        return new Manifest.Scan(sum.state(), begun, last, at, number, at < size, flipped);
    }

    private void requireNoLaterRecord(long at) throws IOException {
        ByteBuffer rest = from(at, size - at);
        for (int later = 0; later < rest.limit(); later++) {
            if (ManifestRecord.isValid(rest, later, name, at + later)) {
                throw new CorruptionException(
                        name.toString(), at, "an edit is damaged that had been fsynced, as a later edit proves");
            }
        }
    }

    /** Returns bytes that begin with the record at an offset, as far as the file has it. */
    private ByteBuffer record(long at) throws IOException {
        ByteBuffer header = from(at, ManifestRecord.HEADER_BYTES);
        return header.limit() < ManifestRecord.HEADER_BYTES
                ? header
                : from(at, ManifestRecord.HEADER_BYTES + Math.max(0L, header.getInt(0)));
    }

    /** Returns at least this many bytes from an offset on, or the rest of the file. Offsets must not descend. */
    private ByteBuffer from(long offset, long bytes) throws IOException {
        long available = Math.min(size - offset, BUFFER_BYTES_MAX);
        if (offset + Math.min(bytes, available) > windowOffset + window.limit()) {
            window = ByteBuffer.allocate((int) Math.min(Math.max(bytes, READ_BYTES), available));
            windowOffset = offset;
            file.read(window, offset);
            window.flip();
        }
        int index = (int) (offset - windowOffset);
        return window.slice(index, window.limit() - index).order(ByteOrder.LITTLE_ENDIAN);
    }
}
