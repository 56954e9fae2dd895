package dev.varve.cli.insight;

import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.NodeReports;
import java.util.Arrays;
import java.util.List;
import java.util.stream.DoubleStream;

/** One node in the last seconds. A figure is NaN if the node has not reported it. */
record NodeState(ClusterStatus.Member member, History history) {

    /** The period that the figures cover. */
    static final int SECONDS = 10;

    private static final History NONE = new History(SECONDS, List.of(), List.of());

    /** Returns all members, also those without a report. */
    static List<NodeState> of(Snapshot snapshot) {
        return snapshot.cluster().members().stream()
                .map(member -> new NodeState(
                        member,
                        snapshot.history().nodes().stream()
                                .filter(node -> node.node().equals(member.name()))
                                .map(NodeReports.Node::report)
                                .findFirst()
                                .orElse(NONE)))
                .toList();
    }

    String name() {
        return member.name();
    }

    String role() {
        return !member.reachable() ? "down" : member.learner() ? "learner" : member.role();
    }

    /** Returns the worst value of a p99 or the lag, the newest of a size or count, and otherwise the mean. */
    double figure(HistorySeries series) {
        return switch (series) {
            // Another node knows only an earlier position of this one, and overstates the lag under load.
            case LAG -> recent(series).max().orElse((double) member.lag());
            case READ_P99, WRITE_P99, FSYNC_P99 -> recent(series).max().orElse(Double.NaN);
            default ->
                series.unit().equals("B") || series.unit().equals("count")
                        ? history.of(series).last()
                        : recent(series).average().orElse(Double.NaN);
        };
    }

    private DoubleStream recent(HistorySeries series) {
        double[] values = history.of(series).values();
        int count = Math.ceilDiv(SECONDS, Math.max(1, history.stepSeconds()));
        return Arrays.stream(values, Math.max(0, values.length - count), values.length)
                .filter(Double::isFinite);
    }
}
