package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.commands.DeadlineRow;
import dev.varve.commands.collections.Head;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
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
 * Applies a {@link DeadlinePolicy} to a replayed store. Only keys with a deadline row ever expire, so it walks these
 * rows. A row can be stale, so each is checked against its key.
 */
final class DeadlineChanges {

    private static final int WRITE_BYTES = 256 << 10;
    private static final byte[] NOTHING = {};

    private final StoreRestore store;
    private FrameEncoder frames = new FrameEncoder(WRITE_BYTES);
    private long deletedKeys;
    private long expiringKeys;

    private DeadlineChanges(StoreRestore store) {
        this.store = store;
    }

    static DeadlineChanges apply(ReplayedStore replayed, DeadlinePolicy policy, ProgressListener progress)
            throws IOException {
        DeadlineChanges changes = new DeadlineChanges(replayed.store());
        if (!SystemTable.DEADLINES.isEmpty(replayed.store().state())) {
            progress.begin("Checking deadlines", -1, ProgressListener.Unit.ITEMS);
            changes.change(policy, replayed.momentMicros(), replayed.nowMicros(), progress);
        }
        return changes;
    }

    private void change(DeadlinePolicy policy, long momentMicros, long nowMicros, ProgressListener progress)
            throws IOException {
        StateMachine state = store.state();
        long storeMicros = store.jumpTo(nowMicros);
        try (RangeReader rows = SystemTable.DEADLINES.rows(state)) {
            // The old rows go first. A stale row can have the same key as a new one.
            byte[] end = policy == DeadlinePolicy.KEEP ? DeadlineRow.of(nowMicros + 1) : SystemTable.DEADLINES.end();
            store.write(SystemTable.DEADLINES.deleteBefore(end, new FrameEncoder(0)));
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                Pause.checkInterrupt();
                progress.advance(1);
                byte[] key = DeadlineRow.key(row.key());
                long deadline = DeadlineRow.deadlineMicros(row.key());
                IndexEntry entry = state.entry(Frames.USER, key, false);
                if (entry != null && entry.attributes() && fieldsDueMicros(state, key, entry) == deadline) {
                    add(FrameKind.PUT, Frames.SYSTEM, row.key()); // The fields of a hash keep their deadlines.
                    writeIfLarger(WRITE_BYTES);
                }
                if (entry == null || entry.deadlineMicros() != deadline || entry.revision() > rows.revision()) {
                    continue;
                }
                long left = policy.leftMicros(deadline, momentMicros, nowMicros);
                if (left <= 0) {
                    add(FrameKind.DELETE, Frames.USER, key);
                    if (entry.attributes()) {
                        deleteRows(state, key, rows.revision());
                    }
                    deletedKeys += deadline > momentMicros ? 1 : 0; // The others had already ended at the moment.
                } else {
                    expiringKeys++;
                    if (policy == DeadlinePolicy.EXTEND) {
                        StateMachine.Found found = requireNonNull(state.get(Frames.USER, key, rows.revision(), false));
                        long extended = storeMicros + left;
                        frames.put(frames.frames() == 0, Frames.USER, key, found.value(), extended, found.attributes());
                        add(FrameKind.PUT, Frames.SYSTEM, DeadlineRow.of(extended, key));
                    }
                }
                writeIfLarger(WRITE_BYTES);
            }
            writeIfLarger(0);
        }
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

    /** The keys that existed at the moment, and were deleted. */
    long deletedKeys() {
        return deletedKeys;
    }

    /** The keys that still have a deadline. */
    long expiringKeys() {
        return expiringKeys;
    }
}
