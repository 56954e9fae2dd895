package dev.varve.cli.insight;

import dev.varve.protocol.NodeReports;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** The load of all nodes together, as rates. Each list has the busiest entry first. */
record Busiest(Rates total, List<Row> keys, List<Row> prefixes, List<Row> users, List<Row> clients) {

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
            double seconds = Math.max(1, window.coveredMillis() / 1e3);
            return new Rates(
                    load.reads() / seconds,
                    load.writes() / seconds,
                    load.readBytes() / seconds,
                    load.writtenBytes() / seconds);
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

    /** Adds up the windows of this length. */
    static Busiest of(NodeReports<TopLoad> reports, int seconds, Rank rank) {
        List<TopLoad.Window> windows = reports.nodes().stream()
                .flatMap(node -> node.report().windows().stream())
                .filter(window -> window.seconds() == seconds)
                .toList();
        return new Busiest(
                windows.stream()
                        .map(window -> Rates.of(window.total(), window))
                        .reduce(new Rates(0, 0, 0, 0), Rates::plus),
                merge(windows, TopLoad.Window::keys, rank),
                merge(windows, TopLoad.Window::prefixes, rank),
                merge(windows, TopLoad.Window::users, rank),
                merge(windows, TopLoad.Window::clients, rank));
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
        return Math.min(1, rank.of(row.rates()) / rank.of(total));
    }
}
