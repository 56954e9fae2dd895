package dev.varve.storage.versions;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Notices the plain puts and deletes that may have replaced a head, and so left its rows behind. Such a write reads
 * nothing. Here it costs a look into a Bloom filter of the keys that own rows, and nothing in a store without rows.
 *
 * <p>The filter exists only while a sweeper {@linkplain #listen listens}. It learns the keys of new rows from the
 * {@link Applier}, and those of older rows from a {@linkplain #beginPass pass} of the sweeper. Until the first pass has
 * ended, a few of the other keys are reported too. Thread-safe.
 */
public final class RowOwners {

    /** The memory for the reported keys that were not taken yet. */
    private static final int REPORTED_BYTES_MAX = 512 << 10;

    private static final int REPORT_BYTES = 128;

    /** While the filter is incomplete, a key that it lacks is reported if fewer keys than this wait. */
    private static final int GUESSES_MAX = 8;

    private static final long HASH_FACTOR = 0x9E3779B97F4A7C15L;

    private final int filterBytesMax;

    /** False as long as neither a table nor a memtable has had a row. */
    private volatile boolean hasRows;

    private volatile @Nullable Runnable listener;

    /** Marks the keys whose rows a recent write has deleted itself. Used by the thread that applies entries. */
    private final long[] cleaned = new long[256];

    /** The places of the replaced keys in the current record. Used by that thread too. */
    private final int[] offsets = new int[256];

    private final int[] lengths = new int[offsets.length];
    private final long[] revisions = new long[offsets.length];
    private int waiting;

    /** Guarded by this, like the following fields. */
    private HashFilter owners;

    /** Replaces {@link #owners} at the end of the running pass, so that former owners are forgotten; or null. */
    private @Nullable HashFilter nextOwners;

    private boolean isComplete;

    /** The reported keys by their hashes, oldest first. */
    private final SequencedMap<Long, byte[]> reported = new LinkedHashMap<>();

    private int reportedBytes;
    private long reportedRevision;
    private boolean hasDropped;

    /**
     * Keys that may have rows which their heads do not own.
     *
     * @param revision the writes that have replaced them are not later. They may not be visible yet
     * @param hasDropped whether further keys were not noted for lack of memory
     */
    public record Replaced(List<byte[]> keys, long revision, boolean hasDropped) {}

    /** @param filterBytesMax the approximate limit for the filter. With more than a key in two bytes, it errs more */
    public RowOwners(int filterBytesMax) {
        this.filterBytesMax = filterBytesMax;
        this.owners = new HashFilter(filterBytesMax);
    }

    // ---- For the applier ----

    boolean hasRows() {
        return hasRows;
    }

    void noteRows() {
        if (!hasRows) {
            hasRows = true;
        }
    }

    /** Takes a frame that changes rows. */
    void rows(FrameCursor frame, long revision) {
        noteRows();
        if (listener == null) {
            return;
        }
        long hash = hash(frame.payload(), frame.keyOffset(), frame.keyLength(), true);
        if (frame.kind() == FrameKind.PUT) {
            add(hash);
        } else {
            cleaned[slot(hash)] = hash + revision;
        }
    }

    /** Takes a frame that deletes a key, or gives it a plain value. The rows of its write may follow. */
    void replaced(FrameCursor frame, long revision) {
        if (!hasRows || listener == null) {
            return;
        } else if (waiting == revisions.length) {
            endRecord(frame.payload());
        }
        revisions[waiting] = revision;
        offsets[waiting] = frame.keyOffset();
        lengths[waiting++] = frame.keyLength();
    }

    /** Forgets the keys of a record that has failed. */
    void beginRecord() {
        waiting = 0;
    }

    /** Reports the replaced keys of a record, unless their writes have deleted rows of them. */
    void endRecord(ByteBuffer payload) {
        Runnable told = listener;
        if (waiting > 0 && told != null && report(payload)) {
            told.run();
        }
        waiting = 0;
    }

    private int slot(long hash) {
        return (int) hash & (cleaned.length - 1);
    }

    /** Returns whether the sweeper has got work, and had none. */
    private synchronized boolean report(ByteBuffer payload) {
        boolean wasIdle = reported.isEmpty();
        for (int i = 0; i < waiting; i++) {
            long hash = hash(payload, offsets[i], lengths[i], false);
            boolean isHit = owners.mayHave(hash) || (!isComplete && reported.size() < GUESSES_MAX);
            if (!isHit || cleaned[slot(hash)] == hash + revisions[i]) {
                continue;
            }
            reportedRevision = revisions[i];
            if (reportedBytes >= REPORTED_BYTES_MAX) {
                hasDropped = true;
            } else if (!reported.containsKey(hash)) {
                byte[] key = new byte[lengths[i]];
                payload.get(offsets[i], key);
                reported.put(hash, key);
                reportedBytes += REPORT_BYTES + key.length;
            }
        }
        return wasIdle && !reported.isEmpty();
    }

    private synchronized void add(long hash) {
        owners.add(hash);
        if (nextOwners != null) {
            nextOwners.add(hash);
        }
    }

    /** Hashes a key, or the key that owns a row. See {@link dev.varve.storage.format.RowKeys}. */
    private static long hash(ByteBuffer bytes, int offset, int length, boolean isRow) {
        long hash = 0;
        for (int at = offset, end = offset + length; at < end; at++) {
            byte next = bytes.get(at);
            if (isRow && next == 0 && (++at == end || bytes.get(at) != (byte) 0xff)) {
                break;
            }
            hash = (hash + (next & 0xff) + 1) * HASH_FACTOR;
            hash ^= hash >>> 32;
        }
        return hash * HASH_FACTOR ^ hash >>> 29;
    }

    // ---- For the sweeper ----

    /** Starts to report keys. The thread that applies entries calls the listener when a key waits. It must be quick. */
    public synchronized void listen(Runnable wake) {
        if (listener == null) {
            listener = wake;
            isComplete = !hasRows;
        }
    }

    /** Reports no more keys, and frees the memory. */
    public synchronized void stop() {
        listener = null;
        owners = new HashFilter(filterBytesMax);
        nextOwners = null;
        var _ = take(Integer.MAX_VALUE);
    }

    /** Returns whether reported keys wait. */
    public synchronized boolean hasReplaced() {
        return !reported.isEmpty();
    }

    /** Removes the oldest reported keys, and returns them. */
    public synchronized Replaced take(int keysMax) {
        List<byte[]> keys = new ArrayList<>();
        while (keys.size() < keysMax && !reported.isEmpty()) {
            keys.add(reported.pollFirstEntry().getValue());
            reportedBytes -= REPORT_BYTES + keys.getLast().length;
        }
        Replaced taken = new Replaced(keys, reportedRevision, hasDropped);
        hasDropped = false;
        return taken;
    }

    /** Begins a pass over all rows, which must {@linkplain #found report} each of their keys. */
    public synchronized void beginPass() {
        nextOwners = listener == null ? null : new HashFilter(filterBytesMax);
    }

    /** Notes a key that has rows. */
    public void found(byte[] key) {
        add(hash(ByteBuffer.wrap(key), 0, key.length, false));
    }

    /** Ends a pass that has seen all rows. */
    public synchronized void endPass() {
        if (nextOwners != null) {
            owners = nextOwners;
            nextOwners = null;
            isComplete = true;
        }
    }
}
