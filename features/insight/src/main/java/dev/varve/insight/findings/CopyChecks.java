package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.protocol.Finding;
import dev.varve.replication.members.ClusterView.RepeatedCopy;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Checks whether other nodes copy the files of a node again and again. */
final class CopyChecks {

    private CopyChecks() {}

    /** Returns one finding for each node that copies, whatever the number of its shards. */
    static List<Finding> check(String sender, List<RepeatedCopy> copies) {
        return copies.stream()
                .collect(Collectors.groupingBy(RepeatedCopy::node, TreeMap::new, Collectors.toList()))
                .values()
                .stream()
                .map(ofNode -> finding(sender, ofNode))
                .toList();
    }

    private static Finding finding(String sender, List<RepeatedCopy> copies) {
        RepeatedCopy worst = copies.stream()
                .max(Comparator.comparing(RepeatedCopy::running).thenComparingInt(RepeatedCopy::copies))
                .orElseThrow();
        String node = worst.node();
        return new Finding(
                "repeated-copies",
                worst.running() ? WARNING : NOTE,
                node,
                node + " has begun " + worst.copies() + " copies of the files of "
                        + (worst.shard() == 0 ? "" : "shard " + worst.shard() + " on ") + sender
                        + " in a row, because it lacked more log than " + sender + " had kept."
                        + (copies.size() == 1 ? "" : " " + copies.size() + " of its replicas are affected."),
                "Read the log of " + node + " for restarts, and check its disk with 'iostat -x 1', its processors and"
                        + " its network. If it keeps up otherwise, free disk space on " + sender
                        + ", or raise --log-retention-bytes.");
    }
}
