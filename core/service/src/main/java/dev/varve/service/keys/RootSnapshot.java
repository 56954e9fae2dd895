package dev.varve.service.keys;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.service.Handover;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.Reading;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoredKeys;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The snapshot of a root that has all keys. It is opened by its first use, since that may wait for the disk. */
final class RootSnapshot implements RangeSnapshots {

    private static final List<KeyRange> WHOLE = List.of(KeyRange.prefix(new byte[0]));

    private final Reading reading;
    private final List<KeyRange> ranges;

    /** Supplies the snapshots if the root has been split since the read began. Its own may then show the trim. */
    private final Function<Descriptor, RangeSnapshots> afterSplit;

    private @Nullable Snapshot snapshot;

    /** Creates the snapshot of some queries. Their answer may have begun, so the successor goes on after a split. */
    RootSnapshot(Reading reading, List<RangeQuery> queries, Handover<RangeMap> handover) {
        RangeQuery query = queries.getFirst();
        this.reading = reading;
        this.ranges = query.isReadableOnly()
                ? ReadableRanges.of(reading.caller.current().user(), query.keys())
                : WHOLE;
        this.afterSplit = split -> handover.after(split).snapshots(reading, queries);
    }

    /** Creates the snapshot of a scan, which fails after a split. */
    RootSnapshot(Reading reading, List<KeyRange> ranges) {
        this.reading = reading;
        this.ranges = ranges;
        this.afterSplit = split -> {
            throw WrongShard.failure(split);
        };
    }

    @Override
    public @Nullable ReadPool pool() {
        return null;
    }

    @Override
    public RangeSnapshots begin() {
        if (snapshot == null) {
            snapshot = reading.snapshot();
            if (!reading.descriptor().has(KeyRange.all())) {
                close();
                return afterSplit.apply(reading.descriptor());
            }
        }
        return this;
    }

    @Override
    public StoredKeys keys() {
        return reading.replica.keys(requireNonNull(snapshot));
    }

    @Override
    public List<KeyRange> ranges() {
        return ranges;
    }

    @Override
    public long revision() {
        return requireNonNull(snapshot).revision();
    }

    @Override
    public long aheadMicros(byte[] key) {
        return 0;
    }

    @Override
    public long passedMicros(byte[] key) {
        return reading.isStale()
                ? reading.latestMicros()
                : reading.replica.overdue().passedMicros(revision());
    }

    @Override
    public void close() {
        if (snapshot != null) {
            snapshot.close();
        }
    }
}
