package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Finding;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.NodeReports;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The state of a cluster in words.
 *
 * @param problems what needs action, the most severe first
 * @param notes what explains the load, or the gaps in the reports
 */
record Health(List<Problem> problems, List<String> notes) {

    /** A key or prefix is flooded if it gets this share of all requests, and at least this many a second. */
    private static final double FLOOD_SHARE = 0.3;

    private static final double FLOOD_RATE = 100;

    /** A sender of a flood has at least its rate. Both rates are estimates, so this part of it is enough. */
    private static final double SENDER_PART = 0.7;

    /** Seconds of pacing per second, from which clients notice it. */
    private static final double PACING = 0.1;

    private static final int KEY_COLUMNS = 60;

    /** A sentence about what is wrong, and one about what to do. */
    record Problem(String message, String remedy) {}

    static Health of(Snapshot snapshot) {
        List<Problem> problems = new ArrayList<>();
        for (Finding finding : snapshot.findings().findings()) {
            if (finding.needsAction()) {
                problems.add(new Problem(Printable.line(finding.message()), Printable.line(finding.remedy())));
            }
        }
        List<NodeState> nodes = NodeState.of(snapshot);
        List<String> notes = new ArrayList<>();
        Busiest busiest = Busiest.of(snapshot.load(), NodeState.SECONDS, Busiest.Rank.REQUESTS);
        if (!busiest.keys().isEmpty() && floods(busiest, busiest.keys().getFirst())) {
            notes.add(flood(busiest, "key", busiest.keys().getFirst()));
        } else if (!busiest.prefixes().isEmpty()
                && floods(busiest, busiest.prefixes().getFirst())) {
            notes.add(flood(busiest, "prefix", busiest.prefixes().getFirst()));
        }
        String paced = where(nodes, HistorySeries.WRITE_DELAY, PACING);
        if (!paced.isEmpty()) {
            notes.add("Writes are delayed on " + paced + ", because background work is behind.");
        }
        for (NodeReports.Missing missing : snapshot.load().missing()) {
            boolean down = nodes.stream()
                    .anyMatch(node ->
                            node.name().equals(missing.node()) && !node.member().reachable());
            if (!down) { // Otherwise a finding says so.
                notes.add(Reports.explain(missing));
            }
        }
        return new Health(problems, notes);
    }

    /** Returns the sentence for a cluster without problems. */
    static String healthy(ClusterStatus cluster) {
        return cluster.cluster() == null || cluster.leader() == null
                ? "Healthy."
                : "Healthy: " + Figures.counted(cluster.members().size(), "node") + ", and "
                        + Printable.of(cluster.leader()) + " leads.";
    }

    /** Returns the names of the nodes on which a series is above a limit. */
    private static String where(List<NodeState> nodes, HistorySeries series, double limit) {
        return nodes.stream()
                .filter(node -> node.figure(series) > limit)
                .map(node -> Printable.of(node.name()))
                .collect(Collectors.joining(", "));
    }

    private static boolean floods(Busiest busiest, Busiest.Row row) {
        return Busiest.Rank.REQUESTS.of(row.rates()) >= FLOOD_RATE
                && busiest.share(row, Busiest.Rank.REQUESTS) >= FLOOD_SHARE;
    }

    /** The reports do not say who uses which key, so the sentence names all who send enough requests. */
    private static String flood(Busiest busiest, String kind, Busiest.Row row) {
        String subject = row.name().isHidden()
                ? "A " + kind + " that you may not read"
                : "The " + kind + " " + Widths.cut(Figures.key(row.name()), KEY_COLUMNS);
        List<String> senders = new ArrayList<>();
        double least = SENDER_PART * Busiest.Rank.REQUESTS.of(row.rates());
        Predicate<Busiest.Row> sendsEnough = sender -> Busiest.Rank.REQUESTS.of(sender.rates()) >= least;
        busiest.users().stream().filter(sendsEnough).forEach(user -> senders.add("user " + withShare(busiest, user)));
        busiest.clients().stream()
                .filter(sendsEnough)
                .forEach(client -> senders.add("client " + withShare(busiest, client)));
        if (othersSendEnough(busiest, busiest.users(), least) || othersSendEnough(busiest, busiest.clients(), least)) {
            senders.add("or several smaller ones");
        }
        return subject + " gets "
                + Figures.percent(busiest.share(row, Busiest.Rank.REQUESTS)) + " of all requests."
                + (senders.isEmpty() ? "" : " Possible senders: " + String.join(", ", senders) + ".");
    }

    /** True if some senders are named, although the others together could make the flood, too. */
    private static boolean othersSendEnough(Busiest busiest, List<Busiest.Row> senders, double least) {
        double named = senders.stream()
                .mapToDouble(sender -> Busiest.Rank.REQUESTS.of(sender.rates()))
                .filter(rate -> rate >= least)
                .sum();
        return named > 0 && Busiest.Rank.REQUESTS.of(busiest.total()) - named >= least;
    }

    private static String withShare(Busiest busiest, Busiest.Row row) {
        return Figures.key(row.name()) + " (" + Figures.percent(busiest.share(row, Busiest.Rank.REQUESTS)) + ")";
    }
}
