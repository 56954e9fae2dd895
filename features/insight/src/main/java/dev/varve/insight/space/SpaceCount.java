package dev.varve.insight.space;

import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.collections.Head;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.KeySample;
import org.jspecify.annotations.Nullable;

/**
 * Passes the keys of a range to a tally: the first ones exactly and from one snapshot, the others as a sample. Not
 * thread-safe, but one thread may take over from another.
 */
final class SpaceCount implements AutoCloseable {

    private static final int STEP_ENTRIES = 512;

    private final Replica replica;
    private final Store store;
    private final KeyRange range;
    private final SpaceTally tally;
    private final StoredCursor exact;
    private @Nullable KeySample sample;

    SpaceCount(Replica replica, KeyRange range, SpaceTally tally) {
        this.replica = replica;
        this.store = replica.store();
        this.range = range;
        this.tally = tally;
        try (Snapshot now = replica.overdue().snapshot(store, Consistency.STALE)) {
            this.exact = StoredKeys.of(now).keys(range, Order.ASCENDING, false);
        }
    }

    /** Counts some keys; returns false at the end. May wait for the disk. */
    boolean step() {
        if (sample != null) {
            return store.reader().read(sample, STEP_ENTRIES);
        }
        for (int i = 0; i < STEP_ENTRIES; i++) {
            if (!exact.next()) {
                return false;
            }
            byte[] key = exact.key();
            if (!tally.wantsExact()) {
                exact.close();
                tally.beginSample();
                sample = store.state()
                        .sample(key, range.end(), replica.overdue().latestMicros(Consistency.STALE), tally);
                return true;
            }
            long bytes = exact.isHead() ? Head.decode(exact.value()).storedBytes() : exact.valueLength();
            tally.key(key, key.length + bytes, 1);
        }
        return true;
    }

    @Override
    public void close() {
        exact.close();
    }
}
