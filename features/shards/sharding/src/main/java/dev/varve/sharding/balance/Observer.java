package dev.varve.sharding.balance;

import dev.varve.sharding.balance.SampledKeys.Weighted;
import dev.varve.sharding.balance.Trends.Pair;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds the {@link Trends} in what one leader of the root sees: the load of each period, and the sizes at each plan. It
 * knows nothing of earlier leaders, so each rule waits for its whole time again. Not thread-safe.
 */
public final class Observer {

    /** The requests a second above which a shard is split, and a leader is relieved. */
    public static final int BUSY_RATE = 1000;

    /** The nodes sample the keys of at most so many shards. On 30 nodes, 15 can have twice a node's mean. */
    public static final int WATCHED_MAX = 16;

    /** A merged shard has this fraction (1/4) of the size and the load that cause a split. That prevents cycles. */
    static final int MERGE_PARTS = 4;

    static final int QUIET_RESTS = 3;
    static final int BUSY_PERIODS = 3;

    private static final int PERIODS_IN_A_REST = 10;
    private static final long PERIOD_MILLIS_MIN = 1000;
    private static final long PERIOD_MILLIS_MAX = 60_000;

    /** A split would make many requests span shards, if this part of them has several keys. */
    private static final double SEVERAL_KEYS_MAX = 0.25;

    private final double busyRate;

    /** The rates of the shards in the last periods. The newest is last. */
    private final Deque<Map<Integer, Double>> periods = new ArrayDeque<>();

    private Map<Integer, Busy> busy = Map.of();
    private Map<Pair, Long> quietSinceNanos = Map.of();

    /** The ranges at the end of the last period. */
    private Map<Integer, KeyRange> ranges = Map.of();

    /** Does not count the first period, which began before this observer. */
    private long wholePeriods = -1;

    /**
     * A shard that was too busy in the last periods.
     *
     * @param middle that of the last period
     * @param proven the middle of the period before, if it has also divided the last one
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Busy(int periods, double rate, double share, byte @Nullable [] middle, byte @Nullable [] proven) {}

    /** The rates of one shard on all nodes. */
    private static final class Sum {
        private final List<Weighted> keys = new ArrayList<>();
        private double rate;
        private double severalKeys;
    }

    public Observer(double busyRate) {
        this.busyRate = busyRate;
    }

    /** Returns the time between two reports of the load: a minute, unless a short rest shortens it. */
    public static Duration period(Catalogue.Balancing settings) {
        return Duration.ofMillis(
                Math.clamp(settings.rest().toMillis() / PERIODS_IN_A_REST, PERIOD_MILLIS_MIN, PERIOD_MILLIS_MAX));
    }

    /** Returns the shards whose keys the nodes should sample. */
    public List<Integer> watched() {
        return busiest().stream().limit(WATCHED_MAX).map(Map.Entry::getKey).toList();
    }

    private List<Map.Entry<Integer, Busy>> busiest() {
        return busy.entrySet().stream()
                .sorted(Comparator.comparingDouble(shard -> -shard.getValue().rate))
                .toList();
    }

    /**
     * Takes note of one period.
     *
     * @param reports one of each node that answers
     * @param present the range of each shard that has keys
     * @param kept the kept prefixes, in the order of keys
     */
    public void add(List<LoadReport> reports, Map<Integer, KeyRange> present, List<byte[]> kept) {
        Map<Integer, Sum> sums = sum(reports);
        double total = sums.values().stream().mapToDouble(sum -> sum.rate).sum();
        Map<Integer, Double> rates = new HashMap<>();
        Map<Integer, Busy> stillBusy = new HashMap<>();
        sums.forEach((shard, sum) -> {
            rates.put(shard, sum.rate);
            KeyRange range = present.get(shard);
            if (range != null
                    && range.equals(ranges.get(shard)) // Otherwise a part of its load has gone with a split.
                    && sum.rate > busyRate
                    && sum.rate >= Math.min(total / 2, 2 * total / reports.size())
                    && sum.severalKeys < SEVERAL_KEYS_MAX * sum.rate) {
                sum.keys.removeIf(each -> !range.contains(each.key()));
                stillBusy.put(shard, next(busy.get(shard), sum, total, kept));
            }
        });
        busy = stillBusy;
        ranges = present;
        wholePeriods++;
        periods.addLast(rates);
        if (periods.size() > BUSY_PERIODS) {
            periods.removeFirst();
        }
    }

    private static Map<Integer, Sum> sum(List<LoadReport> reports) {
        Map<Integer, Sum> sums = new HashMap<>();
        for (LoadReport report : reports) {
            double seconds = Math.max(1, report.millis()) / 1000.0;
            for (LoadReport.Shard shard : report.shards()) {
                Sum sum = sums.computeIfAbsent(shard.id(), _ -> new Sum());
                double rate = shard.requests() / seconds;
                sum.rate += rate;
                sum.severalKeys += shard.severalKeys() / seconds;
                shard.keys()
                        .forEach(key -> sum.keys.add(
                                new Weighted(key, rate / shard.keys().size())));
            }
        }
        return sums;
    }

    /** The middle of ascending keys lies below all keys of the next period, and a single hot key has no middle. */
    private static Busy next(@Nullable Busy last, Sum sum, double total, List<byte[]> kept) {
        byte[] earlier = last == null ? null : last.middle;
        return new Busy(
                last == null ? 1 : last.periods + 1,
                sum.rate,
                sum.rate / total,
                SampledKeys.middle(sum.keys, kept),
                earlier != null && SampledKeys.divides(earlier, sum.keys) ? earlier : null);
    }

    /** Takes note of a period whose load is unknown. All waits begin again. */
    public void missPeriod() {
        periods.clear();
        busy = Map.of();
        quietSinceNanos = Map.of();
        wholePeriods = Math.min(wholePeriods, 0);
    }

    /**
     * Returns the trends, and takes note of the sizes. Must be called for each plan.
     *
     * @param neighbours the pairs whose boundary is not pinned
     * @param present the range of each shard that has keys
     */
    public Trends trends(
            ClusterPicture picture,
            List<Pair> neighbours,
            List<Trends.SplitPrefix> prefixes,
            Map<Integer, KeyRange> present,
            long nanos) {
        return new Trends(quiet(picture, neighbours, nanos), prefixes, load(present));
    }

    private Trends.Load load(Map<Integer, KeyRange> present) {
        Map<Integer, Double> means = new HashMap<>();
        for (Map<Integer, Double> period : periods) {
            period.forEach((shard, rate) -> means.merge(shard, rate / periods.size(), Double::sum));
        }
        List<Trends.Hot> hot = new ArrayList<>();
        for (Map.Entry<Integer, Busy> each : busiest()) {
            Busy shard = each.getValue();
            KeyRange range = present.get(each.getKey());
            if (shard.periods > BUSY_PERIODS
                    && shard.proven != null
                    && range != null
                    && range.equals(ranges.get(each.getKey()))) {
                hot.add(new Trends.Hot(
                        each.getKey(), shard.rate, shard.share, new KeyRange(shard.proven, range.end())));
            }
        }
        return new Trends.Load(busyRate, means, wholePeriods >= BUSY_PERIODS, hot);
    }

    /** A size is unknown for a moment after each election. That does not restart the wait of a pair. */
    private List<Pair> quiet(ClusterPicture picture, List<Pair> neighbours, long nanos) {
        Map<Integer, Double> rates = periods.peekLast();
        if (rates == null) {
            return List.of();
        }
        Map<Integer, Long> sizes = new HashMap<>();
        picture.shards().forEach(shard -> sizes.put(shard.id(), shard.ownBytes()));
        long bytesMax = picture.splitBytes() / MERGE_PARTS;
        Duration wait = picture.settings().rest().multipliedBy(QUIET_RESTS);
        Map<Pair, Long> since = new HashMap<>();
        List<Pair> quiet = new ArrayList<>();
        for (Pair pair : neighbours) {
            long lower = sizes.getOrDefault(pair.lower(), -1L);
            long upper = sizes.getOrDefault(pair.upper(), -1L);
            double rate = rates.getOrDefault(pair.lower(), 0.0) + rates.getOrDefault(pair.upper(), 0.0);
            boolean isKnown = lower >= 0 && upper >= 0;
            if (lower + upper < bytesMax
                    && rate < busyRate / MERGE_PARTS
                    && (isKnown || quietSinceNanos.containsKey(pair))) {
                long began = quietSinceNanos.getOrDefault(pair, nanos);
                since.put(pair, began);
                if (isKnown && nanos - began >= wait.toNanos()) {
                    quiet.add(pair);
                }
            }
        }
        quietSinceNanos = since;
        return quiet;
    }
}
