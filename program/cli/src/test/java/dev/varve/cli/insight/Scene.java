package dev.varve.cli.insight;

import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.TopLoad;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * The reports of a cluster with a flooded key, whose last node has a slow disk. A test changes the fields, and then
 * takes the {@link #snapshot}.
 */
final class Scene {

    static final Instant NOW = Instant.parse("2026-12-23T02:00:30Z");

    /** Would retitle the window, clear the screen, break the line, and reverse the text. */
    static final String CONTROLS = "\033]0;x\007\u009b2J\r\n\u202e\177";

    /** Matches each control character but the line feed. */
    static final String CONTROL = "[\\p{Cc}\u202e&&[^\n]]";

    int nodes = 3;

    /** Follows each key and name. */
    String suffix = "";

    ShownKey hotKey = ShownKey.of("shop/counter");
    long hotWrites = 12_000;

    /** The writes of another user, to many keys. */
    long otherWrites;

    /** False to spread these writes over many keys of their prefix, so that no key stands out. */
    boolean hasBusyKeys = true;

    /** Not empty if the cluster has shards. Each node reports them. */
    List<TopLoad.Shard> shards = List.of();

    double errors;
    List<NodeReports.Missing> missing = List.of();

    final List<Finding> findings = new ArrayList<>(List.of(
            new Finding(
                    "slow-disk",
                    Finding.Severity.WARNING,
                    "n3",
                    "The disk of n3 is slow: an fsync takes 85 ms there, and 0.9 ms on n1.",
                    "Look for other users of the disk with 'iostat -x 1', and for errors with 'dmesg'. To replace the"
                            + " disk, start n3 with an empty --data on another one. Until then, writes are slow"
                            + " whenever a majority needs n3. Reads on n3 can be slow too, so send readers to other"
                            + " nodes."),
            new Finding("no-backup", Finding.Severity.NOTE, null, "There is no backup.", "Make one.")));

    Snapshot snapshot() {
        List<ClusterStatus.Member> members =
                IntStream.rangeClosed(1, nodes).mapToObj(this::member).toList();
        return new Snapshot(
                NOW,
                new ClusterStatus("5f0c1e22" + suffix, name(1), name(1), 2, null, null, members, List.of()),
                new FindingsReport(findings, List.of(), missing),
                reports(this::history),
                reports(_ -> load()),
                reports(this::slow));
    }

    private String name(int node) {
        return "n" + node + suffix;
    }

    private ClusterStatus.Member member(int node) {
        String role = (node == 1 ? "leader" : "follower") + suffix;
        return new ClusterStatus.Member(
                name(node), null, role, true, false, true, 0, 0, node == nodes ? 4_500 : 300, null, null, null);
    }

    private <T> NodeReports<T> reports(IntFunction<T> report) {
        return new NodeReports<>(
                IntStream.rangeClosed(1, nodes - missing.size())
                        .mapToObj(node -> new NodeReports.Node<>(name(node), report.apply(node)))
                        .toList(),
                missing);
    }

    private History history(int node) {
        return new History(
                2,
                List.of(990L, 992L, 994L, 996L, 998L, 1000L),
                List.of(
                        series(HistorySeries.REQUESTS, 1_500),
                        series(HistorySeries.ERRORS, errors),
                        series(HistorySeries.FSYNC_P50, node == nodes ? 0.085 : 0.0009),
                        series(HistorySeries.LAG, node == nodes ? 4_200 : 0),
                        series(HistorySeries.WRITE_P99, 0.0042),
                        series(HistorySeries.FREE_BYTES, 120.0 * (1 << 30))));
    }

    /** The first value is too old to count, and one interval has none. */
    private static History.Series series(HistorySeries kind, double value) {
        return new History.Series(
                kind.label(), kind.unit(), new double[] {99_999, value, value, Double.NaN, value, value});
    }

    private TopLoad load() {
        TopLoad.Load hot = new TopLoad.Load(0, hotWrites, 0, 20 * hotWrites);
        TopLoad.Load total = hot.plus(new TopLoad.Load(3_000, otherWrites, 30_000_000, 0));
        List<TopLoad.Entry> keys = new ArrayList<>(List.of(new TopLoad.Entry(hotKey, hot)));
        keys.add(entry("images/logo.png", new TopLoad.Load(150, 0, 15_000_000, 0)));
        if (!hasBusyKeys) {
            keys.clear();
        }
        IntStream.range(0, 60).forEach(i -> keys.add(entry("shop/carts/" + i, new TopLoad.Load(20, 0, 2_000, 0))));
        List<TopLoad.Entry> prefixes = List.of(entry("shop/", hot));
        List<TopLoad.Entry> users = new ArrayList<>(List.of(entry("shop", hot)));
        if (otherWrites > 0) {
            users.add(entry("import", new TopLoad.Load(0, otherWrites, 0, 0)));
        }
        List<TopLoad.Entry> clients = List.of(entry("10.0.0.7", hot));
        TopLoad.Load spanning = shards.isEmpty() ? null : new TopLoad.Load(0, 1_500, 0, 0);
        return new TopLoad(List.of(
                new TopLoad.Window(10, 10_000, total, keys, prefixes, users, clients, shards, spanning),
                new TopLoad.Window(300, 300_000, total, keys, prefixes, users, clients, shards, spanning)));
    }

    private TopLoad.Entry entry(String name, TopLoad.Load load) {
        return new TopLoad.Entry(ShownKey.of(name + suffix), load);
    }

    /** The older a request, the slower. */
    private SlowRequests slow(int node) {
        long micros = 200_000L * node;
        SlowRequests.Entry request = new SlowRequests.Entry(
                0,
                NOW.minusSeconds(10L * node),
                micros,
                "http",
                "PUT /v1/key" + suffix,
                hotKey,
                "shop" + suffix,
                "10.0.0.7:51234" + suffix,
                512,
                0,
                "ok" + suffix,
                List.of(
                        new SlowRequests.Stage("reading", micros / 10),
                        new SlowRequests.Stage((node == 1 ? "replicas" : "disk") + suffix, micros / 10 * 9)),
                0);
        return new SlowRequests(100_000, 1, List.of(request));
    }
}
