package dev.varve.service.counts;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.engine.KeySample;
import dev.varve.storage.format.DeadlineRow;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how many keys of some ranges have a deadline, from the {@linkplain DeadlineRow deadline rows} of the whole
 * store. A plain put or delete leaves the row of its key behind, so the count looks the keys up: the first thousands
 * one by one, and later one for a growing group.
 *
 * <p>A sample of the {@link DeadlineIndex} adds the keys without rows. Hidden versions, passed deadlines and other
 * ranges can leave it too few hits. Then the count reads the entries of its ranges from the index, and looks them up in
 * a snapshot. So a key counts once, also if it gets new deadlines meanwhile. Not thread-safe.
 */
final class DeadlineCount implements KeySample.Visitor {

    /** Rows of other ranges and stale rows widen the gaps as well, but so many times less. That bounds the work. */
    private static final int GAP_DISCOUNT = 4;

    /** The same for stale rows and the groups that one lookup stands for. */
    private static final int GROUP_DISCOUNT = 32;

    /** A count that has passed so many useless rows is not repeated for a while. */
    private static final long COSTLY_ROWS = 1_000_000;

    private static final int INDEXED_SAMPLE_KEYS = 8192;

    /** With so many hits, the standard error of that sample is at most 2 %. */
    private static final int HITS_MIN = 2048;

    /** An index with more entries is only sampled. */
    private static final long READ_ENTRIES_MAX = 10_000_000;

    /** Writers may add entries as fast as they are read. Beyond this many of them, the sample counts the rest. */
    private static final long ADDED_ENTRIES_MAX = 1_000_000;

    /** An entry that is read costs as much as so many rows, since its key is in another block. */
    private static final int ENTRY_ROWS = 8;

    private static final long REST_MICROS = TimeUnit.MINUTES.toMicros(1);

    private record Hit(long deadlineMicros, double weight) {}

    private final Store store;
    private final List<KeyRange> ranges;
    private final StoredKeys snapshot;
    private final long nowMicros;
    private final Drift drift;

    /** The sample of the index, until it is counted. */
    private List<Hit> hits = List.of();

    /** Null when the rows are counted. */
    private @Nullable KeySample sample;

    /** The row at which the reading of the index goes on; null unless it is being read. */
    private byte @Nullable [] nextEntry;

    /** The size of the index when its reading began; 0 if it was only sampled. */
    private long entriesToRead;

    private long entriesRead;

    private long keys;
    private long staleRows;
    private long foreignRows;

    /** The rows since the last lookup, and the last of them. */
    private long groupRows;

    private byte[] lastRow = {};

    /** @param snapshot stays open until the last step */
    DeadlineCount(Store store, List<KeyRange> ranges, StoredKeys snapshot, long nowMicros) {
        this.store = store;
        this.ranges = ranges;
        this.snapshot = snapshot;
        this.nowMicros = nowMicros;
        this.drift = new Drift(nowMicros);
        this.sample = store.state().sampleNotes(DeadlineRow.of(nowMicros + 1), DeadlineRow.end(), this);
    }

    /** Counts some rows; returns false at the end. May wait for the disk. */
    boolean step() {
        if (nextEntry != null) {
            readIndex(nextEntry);
        } else if (sample != null && !store.reader().read(sample, Count.STEP_ENTRIES)) {
            sample = null;
            closeGroup();
            sampleIndex();
        }
        return sample != null || nextEntry != null;
    }

    private void sampleIndex() {
        hits = new ArrayList<>();
        long entries = store.state().deadlineIndex().sample(INDEXED_SAMPLE_KEYS, (key, deadline, weight) -> {
            if (deadline > nowMicros && Tally.contains(ranges, key)) {
                hits.add(new Hit(deadline, weight));
            }
        });
        if (hits.size() < HITS_MIN && entries > INDEXED_SAMPLE_KEYS && entries <= READ_ENTRIES_MAX) {
            nextEntry = DeadlineRow.of(nowMicros + 1);
            entriesToRead = entries;
        } else {
            countHits(0);
        }
    }

    /** Counts the deadlines from a time on by the sample. */
    private void countHits(long fromMicros) {
        double sum = (double) keys;
        for (Hit hit : hits) {
            if (hit.deadlineMicros >= fromMicros) {
                sum += hit.weight;
                drift.expiring(hit.deadlineMicros, Math.round(sum) - keys);
                keys = Math.round(sum);
            }
        }
        hits = List.of();
    }

    private void readIndex(byte[] from) {
        List<DeadlineIndex.Range> wanted = ranges.stream()
                .map(range -> new DeadlineIndex.Range(range.start(), range.end()))
                .toList();
        DeadlineIndex.Page page = store.state().deadlineIndex().readWithin(wanted, from, Count.STEP_ENTRIES);
        page.keys().forEach(row -> key(row, 0, 1));
        entriesRead += page.passed();
        byte[] next = page.next();
        long nextMicros = next == null ? Long.MAX_VALUE : DeadlineRow.deadlineMicros(next);
        if (nextMicros == Long.MAX_VALUE || entriesRead > entriesToRead + ADDED_ENTRIES_MAX) {
            closeGroup();
            countHits(nextMicros);
            next = null;
        }
        nextEntry = next;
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
        long stale = nextEntry == null ? staleRows : 0; // The entries that are read have their own limit.
        if (groupRows >= (keys + stale / GROUP_DISCOUNT) / SampledCount.GAP_DIVISOR) {
            closeGroup();
        }
    }

    private void closeGroup() {
        if (groupRows == 0) {
            return;
        }
        long deadline = DeadlineRow.deadlineMicros(lastRow);
        if (isLive(DeadlineRow.key(lastRow), deadline)) {
            keys += groupRows;
            drift.expiring(deadline, groupRows);
        } else {
            staleRows += groupRows;
        }
        groupRows = 0;
    }

    private boolean isLive(byte[] key, long deadlineMicros) {
        if (nextEntry != null) {
            return Boolean.TRUE.equals(snapshot.isIndexed(key, deadlineMicros, false));
        }
        Stored found = store.reader().newest().find(key, false);
        return found != null && found.deadlineMicros() == deadlineMicros;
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
        boolean wasCheap = staleRows + foreignRows + entriesToRead + ENTRY_ROWS * entriesRead < COSTLY_ROWS;
        return drift.outdates(keys, nowMicros) && (wasCheap || drift.ageMicros(nowMicros) >= REST_MICROS);
    }
}
