package dev.varve.sharding.balance;

import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What the rules {@code keep}, {@code merge} and {@code load} know beside the {@link ClusterPicture}.
 *
 * @param quiet the unpinned neighbours that have been small and idle for long enough
 * @param prefixes the kept prefixes that lie in several shards
 * @param oldArchiver why a merge would stop a log archive; null if it would not
 */
public record Trends(
        List<Pair> quiet,
        List<SplitPrefix> prefixes,
        Load load,
        @Nullable String oldArchiver) {

    /** The trends before anything was observed. */
    public static final Trends NONE = new Trends(List.of(), List.of(), Load.NONE);

    public Trends(List<Pair> quiet, List<SplitPrefix> prefixes, Load load) {
        this(quiet, prefixes, load, null);
    }

    public Trends withOldArchiver(@Nullable String why) {
        return new Trends(quiet, prefixes, load, why);
    }

    /** Two shards that follow each other. */
    public record Pair(int lower, int upper) {}

    /**
     * A kept prefix that lies in several shards.
     *
     * @param shards in the order of their keys
     * @param ends the ends of the prefix that lie inside its first or last shard
     */
    public record SplitPrefix(List<Integer> shards, List<End> ends) {}

    /**
     * An end of a prefix.
     *
     * @param upper the keys of the shard from this end on
     * @param outsideBytes the shard has at most so many bytes beyond this end; negative if that is unknown
     */
    public record End(int shard, KeyRange upper, long outsideBytes) {}

    /**
     * The load of the shards. A rate is a number of requests a second.
     *
     * @param busyRate a shard or a leader is busy above this rate
     * @param rates the means of the last periods, by shard. An idle shard may be missing
     * @param isSettled true if this leader has observed all these periods
     */
    public record Load(double busyRate, Map<Integer, Double> rates, boolean isSettled, List<Hot> hot) {
        static final Load NONE = new Load(Observer.BUSY_RATE, Map.of(), false, List.of());

        double rate(int shard) {
            return rates.getOrDefault(shard, 0.0);
        }
    }

    /**
     * A shard that has been too busy for long enough, and whose load a split would divide.
     *
     * @param share its part of all requests
     * @param upper its keys from the middle of the load on
     */
    public record Hot(int shard, double rate, double share, KeyRange upper) {}
}
