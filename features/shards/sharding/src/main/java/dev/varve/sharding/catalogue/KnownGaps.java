package dev.varve.sharding.catalogue;

import dev.varve.sharding.protocol.Outage;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Set;

/** The {@link Gap}s in the latest map of a node, so that requests for their keys get a true error. Thread-safe. */
public final class KnownGaps {

    /** They name no boundary, since the client may not read that. */
    private static final String WORDS =
            "a key of the request lies in a range that has no shard (" + Outage.REMEDY + ")";

    private final MapKeeper keeper;

    /** Written under the monitor. */
    private volatile List<Gap> gaps = List.of();

    /** The keeper must not follow a host yet. */
    public KnownGaps(MapKeeper keeper) {
        this.keeper = keeper;
        keeper.onChange(this::update);
    }

    private synchronized void update() {
        gaps = Gap.in(keeper.map(), Set.of());
    }

    /** Returns whether a key has no shard. Allocates nothing in a sound cluster. */
    public boolean contain(byte[] key) {
        return !gaps.isEmpty() && gaps.stream().anyMatch(gap -> gap.range().contains(key));
    }

    /** Returns whether one of some keys, or a key of some ranges, has no shard. */
    public boolean containAny(List<byte[]> keys, List<KeyRange> ranges) {
        return !gaps.isEmpty()
                && (keys.stream().anyMatch(this::contain)
                        || gaps.stream().anyMatch(gap -> ranges.stream().anyMatch(gap.range()::overlaps)));
    }

    /** Returns the error of such a request. */
    public static StoreException failure() {
        return new StoreException(StoreException.Kind.NO_LEADER, WORDS);
    }

    /** Returns the error of a lock. A router would take {@link #failure} for an election in the home, and retry. */
    public static StoreException failureOfLock() {
        return new StoreException(StoreException.Kind.OVERLOADED, WORDS + "; nothing was written");
    }
}
