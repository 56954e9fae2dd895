package dev.varve.service.counts;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.Stored;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.engine.KeySample;
import dev.varve.storage.format.DeadlineRow;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.DoubleAdder;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how many keys of some ranges have a deadline, from the {@linkplain DeadlineRow deadline rows} of the whole
 * store. A plain put or delete leaves the row of its key behind, so the count looks the keys up: the first thousands
 * one by one, and later one for a growing group. A sample of the {@link DeadlineIndex} adds the keys without rows. Not
 * thread-safe.
 */
final class DeadlineCount implements KeySample.Visitor {

    /** Rows of other ranges and stale rows widen the gaps as well, but so many times less. That bounds the work. */
    private static final int GAP_DISCOUNT = 4;

    /** The same for stale rows and the groups that one lookup stands for. */
    private static final int GROUP_DISCOUNT = 32;

    /** A count that has passed so many useless rows is not repeated for a while. */
    private static final long COSTLY_ROWS = 1_000_000;

    private static final int INDEXED_SAMPLE_KEYS = 8192;

    private static final long REST_MICROS = TimeUnit.MINUTES.toMicros(1);

    private final Store store;
    private final List<KeyRange> ranges;
    private final long nowMicros;
    private final Drift drift;

    /** Null when the count is complete. */
    private @Nullable KeySample sample;

    private long keys;
    private long staleRows;
    private long foreignRows;

    /** The rows since the last lookup, and the last of them. */
    private long groupRows;

    private byte[] lastRow = {};

    DeadlineCount(Store store, List<KeyRange> ranges, long nowMicros) {
        this.store = store;
        this.ranges = ranges;
        this.nowMicros = nowMicros;
        this.drift = new Drift(nowMicros);
        this.sample = store.state().sampleNotes(DeadlineRow.of(nowMicros + 1), DeadlineRow.end(), this);
    }

    /** Counts some rows; returns false at the end. May wait for the disk. */
    boolean step() {
        if (sample != null && !store.reader().read(sample, Count.STEP_ENTRIES)) {
            sample = null;
            closeGroup();
            countIndexed();
        }
        return sample != null;
    }

    private void countIndexed() {
        long withRows = keys;
        DoubleAdder indexed = new DoubleAdder();
        store.state().deadlineIndex().sample(INDEXED_SAMPLE_KEYS, (key, deadline, weight) -> {
            if (deadline > nowMicros && Tally.contains(ranges, key)) {
                indexed.add(weight);
                long counted = withRows + Math.round(indexed.sum());
                drift.expiring(deadline, counted - keys);
                keys = counted;
            }
        });
    }

    @Override
    public boolean wantsRows() {
        return false;
    }

    @Override
    public void key(byte[] row, long bytes, int weight) {
        if (!Tally.contains(ranges, DeadlineRow.key(row))) {
            foreignRows += weight;
            return;
        }
        lastRow = row;
        groupRows += weight;
        if (groupRows >= (keys + staleRows / GROUP_DISCOUNT) / SampledCount.GAP_DIVISOR) {
            closeGroup();
        }
    }

    private void closeGroup() {
        if (groupRows == 0) {
            return;
        }
        long deadline = DeadlineRow.deadlineMicros(lastRow);
        Stored found = store.reader().newest().find(DeadlineRow.key(lastRow), false);
        if (found != null && found.deadlineMicros() == deadline) {
            keys += groupRows;
            drift.expiring(deadline, groupRows);
        } else {
            staleRows += groupRows;
        }
        groupRows = 0;
    }

    @Override
    public KeySample.Gap gap() {
        return KeySample.Gap.ofKeys((keys + (staleRows + foreignRows) / GAP_DISCOUNT) / SampledCount.GAP_DIVISOR);
    }

    long keys() {
        return keys;
    }

    /** Notes a change of a key, which may have given it a deadline or removed one. */
    void changed() {
        drift.changed();
    }

    boolean isOutdated(long nowMicros) {
        return drift.outdates(keys, nowMicros)
                && (staleRows + foreignRows < COSTLY_ROWS || drift.ageMicros(nowMicros) >= REST_MICROS);
    }
}
