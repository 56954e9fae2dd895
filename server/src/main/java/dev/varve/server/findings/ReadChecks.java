package dev.varve.server.findings;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.Finding;
import dev.varve.replication.members.AbsentMembers;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Checks whether the reads of a node would gain from a lease, and whether they get the one asked for. Thread-safe. */
final class ReadChecks {

    private static final int SECONDS = 60;

    /** A lease helps only a read that closely follows another one. */
    private static final long READS_MIN = 1000;

    private static final String MIN_LEVEL = "--min-level " + ClusterLevel.VERSION_0_5;

    /** The sums since the start: of the clients' reads, of their latencies, and of their times in rounds. */
    private record Sums(long reads, long readNanos, long roundNanos) {}

    @GuardedBy("this")
    private final Deque<Sums> seconds = new ArrayDeque<>();

    /** Must be called once a second. */
    synchronized void add(long reads, long readNanos, long roundNanos) {
        seconds.add(new Sums(reads, readNanos, roundNanos));
        if (seconds.size() > SECONDS + 1) {
            seconds.remove();
        }
    }

    /** @param silent the members that do not answer */
    List<Finding> check(String node, boolean byLease, int level, List<String> silent) {
        boolean lacksLevel = level < ClusterLevel.VERSION_0_5;
        if (byLease && lacksLevel) {
            return List.of(new Finding(
                    "lease-level",
                    WARNING,
                    node,
                    node + " has --reads=lease, but the cluster has level " + level
                            + ". So each read still waits for a majority.",
                    (silent.isEmpty()
                                    ? "Upgrade all nodes, and run them without --max-level. Then restart one with "
                                            + MIN_LEVEL
                                    : AbsentMembers.remedy(silent) + ": " + MIN_LEVEL
                                            + " takes effect only when all members answer")
                            + ". Older versions cannot open the data afterwards."));
        }
        long percent = percentInRounds();
        if (byLease || percent <= 50) {
            return List.of();
        }
        return List.of(new Finding(
                "read-rounds",
                NOTE,
                node,
                "In the last minute, reads on " + node + " spent " + percent
                        + " % of their time waiting for a majority to confirm the leader.",
                "Start the nodes with --reads=lease" + (lacksLevel ? " and " + MIN_LEVEL : "")
                        + " to spare that wait. This assumes that the leader's clock never stops or runs 10 % slow, as"
                        + " it can in a suspended virtual machine. Otherwise a read can return an old value."));
    }

    /** Returns 0 if there were few reads. */
    private synchronized long percentInRounds() {
        Sums first = seconds.peekFirst();
        Sums last = seconds.peekLast();
        if (first == null || last == null || last.reads - first.reads < READS_MIN) {
            return 0;
        }
        return Math.min(
                100, 100 * (last.roundNanos - first.roundNanos) / Math.max(1, last.readNanos - first.readNanos));
    }
}
