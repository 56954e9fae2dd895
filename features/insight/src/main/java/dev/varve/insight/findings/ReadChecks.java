package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.NOTE;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.Finding;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Checks whether the reads of a node would gain from a lease. Thread-safe. */
final class ReadChecks {

    private static final int SECONDS = 60;

    /** A lease helps only a read that closely follows another one. */
    private static final long READS_MIN = 1000;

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

    List<Finding> check(String node, boolean byLease) {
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
                "Start the nodes with --reads=lease to spare that wait. This assumes that the leader's clock never stops or runs 10 % slow, as"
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
