package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.collections.Head;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;

/**
 * Applies a {@link DeadlinePolicy} to a replayed store. A key expires only if its deadline is indexed, or has a row. A
 * row can be stale, so each is checked against its key.
 *
 * <p>A shard takes its time from the root once it runs, and the time of a log never goes back. So the clock of the
 * restoring machine neither sets the time of a shard, nor deletes its keys. The cluster expires them.
 */
final class DeadlineChanges {

    private static final int WRITE_BYTES = 256 << 10;
    private static final byte[] NOTHING = {};

    private final ReplayedStore replayed;
    private final StoreRestore store;
    private final DeadlinePolicy policy;
    private final ProgressListener progress;

    /** The present cluster time, by the clock of this machine. */
    private long nowMicros;

    /** Deadlines up to this time have passed for certain. */
    private long passedMicros;

    private FrameEncoder frames = new FrameEncoder(WRITE_BYTES);
    private long deletedKeys;
    private long expiringKeys;

    private DeadlineChanges(ReplayedStore replayed, DeadlinePolicy policy, ProgressListener progress) {
        this.replayed = replayed;
        this.store = replayed.store();
        this.policy = policy;
        this.progress = progress;
    }

    static DeadlineChanges apply(
            ReplayedStore replayed, DeadlinePolicy policy, boolean isShard, ProgressListener progress)
            throws IOException {
        DeadlineChanges changes = new DeadlineChanges(replayed, policy, progress);
        StateMachine state = replayed.store().state();
        boolean hasIndexed = !state.deadlineIndex().isEmpty();
        if (hasIndexed || !SystemTable.DEADLINES.isEmpty(state)) {
            progress.begin("Checking deadlines", -1, ProgressListener.Unit.ITEMS);
            changes.change(state, hasIndexed, isShard);
        }
        return changes;
    }

    private void change(StateMachine state, boolean hasIndexed, boolean isShard) throws IOException {
        nowMicros = isShard ? replayed.nowMicros() : store.jumpTo(replayed.nowMicros());
        passedMicros = isShard ? replayed.momentMicros() : replayed.nowMicros();
        try (RangeReader rows = SystemTable.DEADLINES.rows(state)) {
            // The old rows go first. A stale row can have the same key as a new one.
            byte[] end = policy == DeadlinePolicy.KEEP ? DeadlineRow.of(passedMicros + 1) : SystemTable.DEADLINES.end();
            store.write(SystemTable.DEADLINES.deleteBefore(end, new FrameEncoder(0)));
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                changeByRow(state, row.key(), rows.revision());
            }
            if (hasIndexed) {
                changeIndexed(state, rows.revision());
            }
            writeIfLarger(0);
        }
    }

    private void changeByRow(StateMachine state, byte[] row, long revision) throws IOException {
        Pause.checkInterrupt();
        progress.advance(1);
        byte[] key = DeadlineRow.key(row);
        long deadline = DeadlineRow.deadlineMicros(row);
        IndexEntry entry = state.entry(Frames.USER, key, false);
        if (entry != null && entry.attributes() && fieldsDueMicros(state, key, entry) == deadline) {
            add(FrameKind.PUT, Frames.SYSTEM, row); // The fields of a hash keep their deadlines.
            writeIfLarger(WRITE_BYTES);
        }
        if (entry != null && entry.deadlineMicros() == deadline && entry.revision() <= revision && !entry.isIndexed()) {
            changeKey(state, key, entry, revision);
        }
    }

    /** Walks the keys in their own order, which takes less time than a lookup for each deadline. */
    private void changeIndexed(StateMachine state, long revision) throws IOException {
        try (RangeReader keys =
                state.index(IndexKey.of(Frames.USER, NOTHING), IndexKey.endOf(Frames.USER), true, revision)) {
            for (RangeItem key = keys.next(); key != null; key = keys.next()) {
                Pause.checkInterrupt();
                progress.advance(1);
                if (key.entry().isIndexed()) {
                    changeKey(state, key.key(), key.entry(), revision);
                }
            }
        }
    }

    private void changeKey(StateMachine state, byte[] key, IndexEntry entry, long revision) throws IOException {
        long deadline = entry.deadlineMicros();
        long left = policy.leftMicros(deadline, replayed.momentMicros(), passedMicros);
        if (left <= 0) {
            add(FrameKind.DELETE, Frames.USER, key);
            if (entry.attributes()) {
                deleteRows(state, key, revision);
            }
            deletedKeys += deadline > replayed.momentMicros() ? 1 : 0; // The others had already ended at the moment.
        } else if (policy == DeadlinePolicy.KEEP && deadline <= nowMicros) {
            deletedKeys++; // It expires when the shard starts, unless the clock of this machine is ahead.
        } else {
            expiringKeys++;
            if (policy == DeadlinePolicy.EXTEND) {
                StateMachine.Found found = requireNonNull(state.get(Frames.USER, key, revision, false));
                long extended = nowMicros + left;
                frames.put(frames.frames() == 0, Frames.USER, key, found.value(), extended, entry.marks());
                if (!entry.isIndexed()) {
                    add(FrameKind.PUT, Frames.SYSTEM, DeadlineRow.of(extended, key));
                }
            }
        }
        writeIfLarger(WRITE_BYTES);
    }

    private static long fieldsDueMicros(StateMachine state, byte[] key, IndexEntry head) throws IOException {
        StateMachine.Found found = requireNonNull(state.get(Frames.USER, key, head.revision(), false));
        try {
            return Head.decode(found.value()).fieldsDueMicros();
        } catch (StoreException e) {
            return 0; // One head that cannot be decoded must not stop the restore.
        }
    }

    private void add(byte kind, int keyspace, byte[] key) {
        frames.add(kind, frames.frames() == 0, keyspace, key, NOTHING);
    }

    /** Most collections have no rows outside of their head, and need no range tombstone. */
    private void deleteRows(StateMachine state, byte[] key, long revision) throws IOException {
        byte[] from = RowKeys.prefix(key);
        byte[] to = requireNonNull(KeyRange.prefix(from).end());
        try (RangeReader rows =
                state.index(IndexKey.of(Frames.ROWS, from), IndexKey.of(Frames.ROWS, to), true, revision)) {
            if (rows.startingSmall().next() != null) {
                frames.add(FrameKind.RANGE_DELETE, false, Frames.ROWS, from, to);
            }
        }
    }

    private void writeIfLarger(int bytes) throws IOException {
        if (frames.payload().limit() > bytes) {
            store.write(frames);
            frames = new FrameEncoder(WRITE_BYTES);
        }
    }

    /** The keys that existed at the moment, and were deleted or expire when their shard starts. */
    long deletedKeys() {
        return deletedKeys;
    }

    /** The keys that still have a deadline. */
    long expiringKeys() {
        return expiringKeys;
    }
}
