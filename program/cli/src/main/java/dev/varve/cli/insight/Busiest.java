package dev.varve.cli.insight;

import dev.varve.protocol.NodeReports;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The load of all nodes together, as rates. Each list has the busiest entry first.
 *
 * @param spanning null if the cluster has no shards
 */
record Busiest(
        Rates total,
        List<Row> keys,
        List<Row> prefixes,
        List<Row> users,
        List<Row> clients,
        List<Shard> shards,
        @Nullable Rates spanning) {

    /** The number by which entries are ranked. */
    enum Rank {
        REQUESTS,
        BYTES;

        double of(Rates rates) {
            return this == REQUESTS ? rates.reads() + rates.writes() : rates.readBytes() + rates.writtenBytes();
        }
    }

    /** Requests and bytes per second. */
    record Rates(double reads, double writes, double readBytes, double writtenBytes) {

        private static Rates of(TopLoad.Load load, TopLoad.Window window) {
            return new Rates(
                    window.perSecond(load.reads()),
                    window.perSecond(load.writes()),
                    window.perSecond(load.readBytes()),
                    window.perSecond(load.writtenBytes()));
        }

        private Rates plus(Rates other) {
            return new Rates(
                    reads + other.reads,
                    writes + other.writes,
                    readBytes + other.readBytes,
                    writtenBytes + other.writtenBytes);
        }
    }

    /** The load of a key, a prefix, a user or a client address. */
    record Row(ShownKey name, Rates rates) {}

    /** @param middle the key that halves its requests, or null */
    record Shard(int id, Rates rates, @Nullable ShownKey middle) {}

    /** Adds up the windows of this length. */
    static Busiest of(NodeReports<TopLoad> reports, int seconds, Rank rank) {
        List<TopLoad.Window> windows = TopLoad.windows(reports, seconds);
        return new Busiest(
                windows.stream()
                        .map(window -> Rates.of(window.total(), window))
                        .reduce(new Rates(0, 0, 0, 0), Rates::plus),
                merge(windows, TopLoad.Window::keys, rank),
                merge(windows, TopLoad.Window::prefixes, rank),
                merge(windows, TopLoad.Window::users, rank),
                merge(windows, TopLoad.Window::clients, rank),
                shards(windows, rank),
                windows.stream()
                        .flatMap(window -> Stream.ofNullable(window.spanning()).map(load -> Rates.of(load, window)))
                        .reduce(Rates::plus)
                        .orElse(null));
    }

    /** A shard gets the middle from the node that has most of its requests. */
    private static List<Shard> shards(List<TopLoad.Window> windows, Rank rank) {
        Map<Integer, Shard> sums = new TreeMap<>();
        windows.stream()
                .flatMap(window -> window.shards().stream()
                        .map(shard -> new Shard(shard.id(), Rates.of(shard.load(), window), shard.middle())))
                .sorted(Comparator.comparingDouble(shard -> -Rank.REQUESTS.of(shard.rates)))
                .forEach(shard -> sums.merge(
                        shard.id, shard, (sum, next) -> new Shard(sum.id, sum.rates.plus(next.rates), sum.middle)));
        return sums.values().stream()
                .sorted(Comparator.comparingDouble(shard -> -rank.of(shard.rates)))
                .toList();
    }

    private static List<Row> merge(
            List<TopLoad.Window> windows, Function<TopLoad.Window, List<TopLoad.Entry>> list, Rank rank) {
        List<Row> rows = new ArrayList<>();
        Map<ShownKey, Rates> named = new LinkedHashMap<>();
        for (TopLoad.Window window : windows) {
            for (TopLoad.Entry entry : list.apply(window)) {
                Rates rates = Rates.of(entry.load(), window);
                if (entry.name().isHidden()) { // Two hidden entries may be different keys.
                    rows.add(new Row(entry.name(), rates));
                } else {
                    named.merge(entry.name(), rates, Rates::plus);
                }
            }
        }
        named.forEach((name, rates) -> rows.add(new Row(name, rates)));
        rows.sort(Comparator.comparingDouble(row -> -rank.of(row.rates())));
        return rows;
    }

    /** Returns the part of the whole load. An estimate from samples can exceed the total, so the part is capped. */
    double share(Row row, Rank rank) {
        return share(row.rates(), rank);
    }

    double share(Rates rates, Rank rank) {
        return Math.min(1, rank.of(rates) / rank.of(total));
    }
}
