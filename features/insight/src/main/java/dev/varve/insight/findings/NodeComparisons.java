package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.Finding;
import dev.varve.protocol.NodeFacts;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/** Compares the disks and the clocks of the nodes. */
final class NodeComparisons {

    private static final int SLOW_FACTOR = 5;
    private static final Duration CLOCK_DIFFERENCE_MAX = Duration.ofSeconds(2);

    private NodeComparisons() {}

    /** Finds the nodes whose fsyncs are much slower than those of the fastest node. */
    static List<Finding> disks(List<NodeFacts> nodes) {
        List<NodeFacts> measured = nodes.stream()
                .filter(facts -> facts.syncMicros() != null)
                .sorted(Comparator.comparingLong(NodeComparisons::syncMicros))
                .toList();
        return measured.stream()
                .filter(facts -> facts.syncs() >= MachineChecks.SYNCS_MIN
                        && syncMicros(facts) >= MachineChecks.SLOW_SYNC_MICROS
                        && syncMicros(facts) >= SLOW_FACTOR * syncMicros(measured.getFirst()))
                .map(facts -> slowDisk(facts, measured.getFirst()))
                .toList();
    }

    private static long syncMicros(NodeFacts facts) {
        return Objects.requireNonNull(facts.syncMicros());
    }

    private static Finding slowDisk(NodeFacts slow, NodeFacts fastest) {
        return new Finding(
                "slow-disk",
                WARNING,
                slow.node(),
                "The disk of " + slow.node() + " is slow: an fsync takes " + FindingText.micros(syncMicros(slow))
                        + " there, and " + FindingText.micros(syncMicros(fastest)) + " on " + fastest.node() + ".",
                MachineChecks.SLOW_DISK_REMEDY + " To replace the disk, start " + slow.node() + " with an empty --data"
                        + " on another one. Until then, writes are slow whenever a majority needs " + slow.node()
                        + ". Reads on " + slow.node() + " can be slow too, so send readers to other nodes.");
    }

    /**
     * Finds the nodes whose clocks differ from the median. A right clock shows a time between the question and the
     * answer, so a slow network or a pause never looks like a wrong clock.
     *
     * @param nodes first the node that has asked
     * @param asked its clock before the question
     * @param answered its clock after the last answer
     */
    static List<Finding> clocks(List<NodeFacts> nodes, Instant asked, Instant answered) {
        List<Offset> offsets = new ArrayList<>();
        offsets.add(new Offset(nodes.getFirst().node(), Duration.ZERO));
        for (NodeFacts facts : nodes.subList(1, nodes.size())) {
            Instant time = facts.time();
            Instant nearest = time.isBefore(asked) ? asked : time.isAfter(answered) ? answered : time;
            offsets.add(new Offset(facts.node(), Duration.between(nearest, time)));
        }
        Offset median = offsets.stream()
                .sorted(Comparator.comparing(Offset::ahead))
                .toList()
                .get((offsets.size() - 1) / 2);
        List<Finding> found = new ArrayList<>();
        for (Offset offset : offsets) {
            Duration ahead = offset.ahead.minus(median.ahead);
            if (ahead.abs().compareTo(CLOCK_DIFFERENCE_MAX) >= 0) {
                found.add(new Finding(
                        "clock",
                        WARNING,
                        offset.node,
                        "The clock of " + offset.node + " is " + FindingText.length(ahead.abs())
                                + (ahead.isNegative() ? " behind" : " ahead of") + " that of " + median.node + ".",
                        "Synchronize the clocks of all machines, as with 'timedatectl set-ntp true'. If most are"
                                + " ahead at a start, keys and secrets expire early."));
            }
        }
        return found;
    }

    private record Offset(String node, Duration ahead) {}
}
