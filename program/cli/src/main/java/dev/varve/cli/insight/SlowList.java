package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.SlowStage;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/** The slow requests of all nodes as one list, and what they have in common. */
final class SlowList {

    private SlowList() {}

    /** A slow request with the node that answered it. */
    record Row(String node, SlowRequests.Entry request) {

        /** Describes the largest stage, such as "waiting for the disk (97%)". */
        String largestStage() {
            SlowRequests.Stage stage = request.largestStage();
            return Printable.of(SlowStage.words(stage.stage())) + " (" + share(stage.micros()) + ")";
        }

        /** Describes a failure, and a pause of the garbage collector. Most requests have neither. */
        String remarks() {
            String outcome = request.outcome().equals("ok") ? "" : Printable.of(request.outcome());
            return request.gcPauseMicros() == 0
                    ? outcome
                    : outcome + (outcome.isEmpty() ? "" : ", ") + "GC pause " + Figures.micros(request.gcPauseMicros());
        }

        String key() {
            return request.key() == null ? Figures.UNKNOWN : Figures.key(request.key());
        }

        private String share(long micros) {
            return Figures.percent((double) micros / Math.max(1, request.micros()));
        }
    }

    /** Returns the requests of all nodes, the newest first. */
    static List<Row> merge(NodeReports<SlowRequests> reports) {
        return reports.nodes().stream()
                .flatMap(node -> node.report().requests().stream().map(request -> new Row(node.node(), request)))
                .sorted(Comparator.comparing((Row row) -> row.request().time()).reversed())
                .toList();
    }

    /** Returns a sentence for an empty list. */
    static String none(NodeReports<SlowRequests> reports) {
        long threshold = reports.own().thresholdMicros();
        return threshold < 0
                ? "The server records no slow requests. Start it with --slow-request 100ms."
                : "No request longer than " + Figures.micros(threshold) + " is recorded.";
    }

    /**
     * Names the stage that took the most time, and says where to look next.
     *
     * @param rows at least one
     */
    static String summary(List<Row> rows) {
        Map<String, Long> stages = new TreeMap<>();
        for (Row row : rows) {
            row.request().stages().forEach(stage -> stages.merge(stage.stage(), stage.micros(), Long::sum));
        }
        String stage = stages.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(SlowStage.OTHER.label());
        long total = Math.max(1, sum(rows, SlowRequests.Entry::micros));
        double paused = (double) sum(rows, SlowRequests.Entry::gcPauseMicros) / total;
        String summary = "Largest stage of " + (rows.size() == 1 ? "this request" : "these requests") + ": "
                + Printable.of(SlowStage.words(stage)) + ", "
                + Figures.percent((double) stages.getOrDefault(stage, total) / total) + " of the time.";
        return paused >= 0.5
                ? summary + " Pauses of the garbage collector took " + Figures.percent(paused)
                        + ": give the server more --memory."
                : summary + " " + advice(stage);
    }

    private static long sum(List<Row> rows, ToLongFunction<SlowRequests.Entry> micros) {
        return rows.stream().map(Row::request).mapToLong(micros).sum();
    }

    private static String advice(String stage) {
        return switch (stage) {
            case "reading" -> "The clients send slowly, or the network is slow.";
            case "memory" -> "Large requests fill the memory for requests: send fewer at once, or raise --memory.";
            case "leader" ->
                "There was an election, or a follower waited for the leader's answer: see the leader's slow requests,"
                        + " and the fsync times in 'varve top'.";
            case "key" -> "Many clients write one key: 'varve top' names the busiest keys and users.";
            case "lock" ->
                "Commands across shards compete for keys, or a shard is slow: see 'varve top' and 'varve doctor'.";
            case "prepare" ->
                "Writes across shards wait for a commit in each one: 'varve top' shows the fsync time of each node.";
            case "disk" -> "'varve top' shows the fsync time of each node.";
            case "replicas" -> "'varve top' shows the fsync time and the lag of each node.";
            case "pacing" -> "Writes arrive faster than the server can merge them: 'varve top' names the writers.";
            case "sending" -> "The clients read their answers slowly, or the network is slow.";
            default ->
                "The requests are large, ranges read from a slow disk, or the processors are busy: 'varve top' shows"
                        + " the load and the fsync times.";
        };
    }
}
