package dev.varve.sequencer.collections;

import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.Stored;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The rows of an upload: the chunks of a {@link ChunkedString} that no head names yet, and a lease that keeps the
 * sweeper away. No collection has a row with the suffix of the lease.
 *
 * <pre>
 * lease = 00  ->  deadline:u64     cluster time in microseconds, big-endian
 * </pre>
 */
public record UploadRows(Generation generation) {

    /** A client at the lowest rate that the server accepts sends a piece about once a minute. */
    public static final long LEASE_MICROS = TimeUnit.MINUTES.toMicros(5);

    private static final byte[] LEASE = {0};

    /** Returns the changes that store adjacent chunks and renew the lease. Empty chunks get no row. */
    public RowChanges piece(int firstIndex, List<byte[]> chunks, long nowMicros) {
        RowChanges rows = new RowChanges();
        byte[] deadline = ByteBuffer.allocate(Long.BYTES)
                .putLong(nowMicros + LEASE_MICROS)
                .array();
        rows.put(generation.rowKey(LEASE), deadline, true);
        for (int i = 0; i < chunks.size(); i++) {
            if (chunks.get(i).length > 0) {
                rows.put(generation.rowKey(ChunkedString.suffix(firstIndex + i)), chunks.get(i), true);
            }
        }
        return rows;
    }

    /** Returns whether the lease lasts. A deadline that no present piece could have set protects nothing. */
    public boolean isLeased(RowSource rows, long nowMicros) {
        Stored lease = rows.row(generation.rowKey(LEASE), true);
        if (lease == null || lease.value() == null || lease.length() != Long.BYTES) {
            return false;
        }
        long leftMicros = ByteBuffer.wrap(lease.value()).getLong() - nowMicros;
        return leftMicros > 0 && leftMicros <= 2 * LEASE_MICROS;
    }

    /** Counts the rows, with the lease, and returns a head that owns them. Reads no chunk. */
    public Head count(StoredRows rows, int length, int shift) {
        long[] count = {0};
        long[] bytes = {0};
        rows.scan(generation.start(), generation.end(), false, (rowKey, valueBytes, _) -> {
            rows.costs().spend(1, 0);
            count[0]++;
            bytes[0] += rowKey.length - generation.start().length + valueBytes;
            return true;
        });
        byte[] fields = ChunkedString.fields(length, shift);
        return Head.decode(Head.encode(KeyType.STRING, generation.number(), count[0], bytes[0], fields, null, 0));
    }

    /** Deletes the lease from the rows of such a head. */
    public static void endLease(Rows rows) {
        rows.remove(LEASE, Long.BYTES);
    }
}
