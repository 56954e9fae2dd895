package dev.varve.commands;

import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.StoredValue;
import dev.varve.commands.operations.Times;
import dev.varve.commands.operations.ValueLimits;
import dev.varve.commands.users.Right;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The view of the operations of one {@link Run}. It buffers their changes above the {@link PriorState}, each key once
 * with its last state, and maintains the deadline rows. Not thread-safe.
 */
final class WriteView implements KeyView {

    /** The operations of one write may copy so many times the limit of its values, as repeated appends do. */
    private static final int COPIES_MAX = 32;

    private static final byte[] NOTHING = {};

    private final PriorState prior;
    private final StateReader state;
    private final Sender sender;
    private final Times times;
    private final boolean mayDeleteAll;

    private Map<HeldKey, Change> changes = new LinkedHashMap<>(4);
    private boolean deletesAll;
    private final List<byte[]> expiredRows = new ArrayList<>(0);
    private final List<byte[]> oldRows = new ArrayList<>(0);
    private final List<byte[]> newRows = new ArrayList<>(0);
    private long earliestMicros = Long.MAX_VALUE;

    /** The size of the values that the operations have set, and not replaced or deleted since. */
    private long writtenBytes;

    private long copiedBytes;

    /**
     * A changed key.
     *
     * @param existed whether the key existed before the command
     * @param formerMicros the deadline that it had in the store, or 0
     * @param now null if the key is deleted
     */
    private record Change(
            boolean existed, long formerMicros, @Nullable StoredValue now) {}

    /** @param mayDeleteAll whether the command has announced that, and so holds all keys */
    WriteView(PriorState prior, StateReader state, Sender sender, Times times, boolean mayDeleteAll) {
        this.prior = prior;
        this.state = state;
        this.sender = sender;
        this.times = times;
        this.mayDeleteAll = mayDeleteAll;
    }

    // ---- For operations ----

    @Override
    public @Nullable StoredValue get(byte[] key, int lengthMax) {
        require(Right.Kind.READ, key);
        Change change = changes.isEmpty() ? null : changes.get(new HeldKey(key));
        if (change != null || deletesAll) {
            StoredValue now = change == null ? null : change.now;
            return now == null || now.bytes().length <= lengthMax
                    ? now
                    : StoredValue.withoutBytes(now.deadlineMicros());
        }
        PriorState.Key found = prior.key(key, lengthMax >= 0);
        if (!found.exists) {
            return null;
        }
        byte[] value = lengthMax < 0 ? null : prior.value(found, lengthMax, true);
        return value == null
                ? StoredValue.withoutBytes(found.deadlineMicros)
                : new StoredValue(value, found.deadlineMicros);
    }

    @Override
    public long revision(byte[] key) {
        require(Right.Kind.READ, key);
        PriorState.Key found = prior.key(key, false);
        prior.requireCommitted(found);
        return found.committedRevision();
    }

    @Override
    public void put(byte[] key, byte[] value, long deadlineMicros) {
        prior.spend(0, value.length);
        set(key, new StoredValue(value, deadlineMicros));
    }

    @Override
    public void delete(byte[] key) {
        set(key, null);
    }

    private void set(byte[] key, @Nullable StoredValue value) {
        require(Right.Kind.WRITE, key);
        HeldKey name = new HeldKey(key);
        Change before = changes.get(name);
        long present = 0;
        if (before != null) {
            writtenBytes -= before.now == null ? 0 : before.now.bytes().length;
            present = before.now == null ? 0 : before.now.deadlineMicros();
        } else if (deletesAll) {
            before = new Change(false, 0, null);
        } else {
            PriorState.Key found = prior.key(key, false);
            before = new Change(found.exists, found.deadlineMicros, null);
            present = found.exists ? found.deadlineMicros : 0;
        }
        long deadline = value == null ? 0 : value.deadlineMicros();
        StoredValue now = deadline != 0 && deadline != present && deadline <= times.clusterMicros() ? null : value;
        changes.put(name, new Change(before.existed, before.formerMicros, now));
        writtenBytes += now == null ? 0 : now.bytes().length;
        limits().check("store", writtenBytes);
    }

    @Override
    public void deleteAll() {
        if (!mayDeleteAll) {
            throw new IllegalStateException("an operation deletes all keys, and has not announced that");
        }
        changes = new LinkedHashMap<>(4);
        writtenBytes = 0;
        deletesAll = true;
    }

    @Override
    public byte[] copy(byte[] value, int length) {
        copiedBytes += length;
        if (copiedBytes > (long) COPIES_MAX * limits().writeBytesMax()) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write changes large values too often: it would copy more than " + COPIES_MAX
                            + " times the limit of " + limits().writeBytesMax()
                            + " bytes (--max-batch-bytes); send it in parts");
        }
        prior.spend(0, length);
        prior.hold(prior.readBytes + writtenBytes + length);
        return Arrays.copyOf(value, length);
    }

    @Override
    public Times times() {
        return times;
    }

    @Override
    public ValueLimits limits() {
        return state.limits();
    }

    private void require(Right.Kind right, byte[] key) {
        StoreException refusal = state.refusal(sender, right, key);
        if (refusal != null) {
            throw refusal;
        }
    }

    // ---- For the operations of expiry ----

    PriorState prior() {
        return prior;
    }

    /** Deletes a key whose deadline has passed, and its row. The command must change no key in another way. */
    void expire(byte[] key, long deadlineMicros) {
        expiredRows.add(DeadlineRow.of(deadlineMicros, key));
    }

    /** Deletes a deadline row that no key needs. */
    void deleteRow(byte[] row) {
        oldRows.add(row);
    }

    // ---- For the run ----

    /** Returns the size of the new values. */
    long writtenBytes() {
        return writtenBytes;
    }

    /** Adds the changes to a batch, as later commands must see them. Called once, after the last operation. */
    void addTo(WriteBatch batch) {
        if (deletesAll) {
            batch.deleteRange(KeyRange.all());
        }
        expiredRows.forEach(row -> batch.delete(DeadlineRow.key(row)));
        changes.forEach((name, change) -> add(batch, name.key, change));
    }

    private void add(WriteBatch batch, byte[] key, Change change) {
        StoredValue now = change.now;
        long deadline = now == null ? 0 : now.deadlineMicros();
        if (now == null && !change.existed) {
            return;
        } else if (now == null) {
            batch.delete(key);
        } else if (deadline == 0) {
            batch.put(key, now.bytes());
        } else {
            batch.put(key, now.bytes(), deadline);
        }
        if (deadline != change.formerMicros && change.formerMicros != 0) {
            oldRows.add(DeadlineRow.of(change.formerMicros, key));
        }
        if (deadline != change.formerMicros && deadline != 0) {
            newRows.add(DeadlineRow.of(deadline, key));
            earliestMicros = Math.min(earliestMicros, KeyExpiry.due(deadline));
        }
    }

    /** Returns whether the write has deadline rows, also if it changes no key. */
    boolean changesRows() {
        return !oldRows.isEmpty();
    }

    /** Returns how many keys have expired. {@link #addRows} has their frames, which have a form of their own. */
    int expired() {
        return expiredRows.size();
    }

    /** Returns the earliest deadline that has a new row, or the largest number. */
    long earliestMicros() {
        return earliestMicros;
    }

    /** Adds the frames of the expired keys and of the deadline rows. */
    FrameEncoder addRows(FrameEncoder frames) {
        for (byte[] row : expiredRows) {
            add(frames, FrameKind.DELETE, Frames.USER, DeadlineRow.key(row), DeadlineRow.deadlineMicros(row));
        }
        expiredRows.forEach(row -> add(frames, FrameKind.DELETE, Frames.SYSTEM, row, 0));
        oldRows.forEach(row -> add(frames, FrameKind.DELETE, Frames.SYSTEM, row, 0));
        newRows.forEach(row -> add(frames, FrameKind.PUT, Frames.SYSTEM, row, 0));
        return frames;
    }

    private static void add(FrameEncoder frames, byte kind, int keyspace, byte[] key, long deadlineMicros) {
        frames.add(kind, frames.frames() == 0, keyspace, key, NOTHING, deadlineMicros);
    }
}
