package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.Ticker;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The debts that followers report to their leader. The leader heeds the median voter, so that a majority keeps up and
 * one slow node does not slow the cluster. A silent voter counts as the slowest one, since the majority must do without
 * it. Learners do not count. Thread-safe.
 */
public final class FollowerDebts {

    /** A follower answers at least five heartbeats in this time. */
    static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Supplier<List<String>> voters;
    private final Ticker ticker;

    /** The last report of each other voter, by its id. */
    @GuardedBy("this")
    private final Map<String, Report> reports = new HashMap<>();

    /** The voters for which {@link #reports} was last pruned. */
    @GuardedBy("this")
    private List<String> known = List.of();

    private volatile double median;

    private static final class Report {
        private double debt;
        private long nanos;
    }

    /** @param voters returns the ids of the voters, with this node */
    public FollowerDebts(Supplier<List<String>> voters, Ticker ticker) {
        this.voters = voters;
        this.ticker = ticker;
    }

    /** Takes the debt in a follower's reply. */
    public synchronized void reported(String member, double debt) {
        List<String> now = voters.get();
        if (!now.equals(known)) {
            known = now;
            reports.keySet().retainAll(now);
        }
        long nanos = ticker.nanos();
        if (now.contains(member)) {
            Report report = reports.computeIfAbsent(member, _ -> new Report());
            report.debt = debt;
            report.nanos = nanos;
        }
        if (debt > 0 || median > 0) {
            median = reports.values().stream()
                    .filter(each -> nanos - each.nanos < SILENT_NANOS)
                    .mapToDouble(each -> each.debt)
                    .sorted()
                    .limit(now.size() / 2)
                    .max()
                    .orElse(0);
        }
    }

    /**
     * Returns the largest debt among the least indebted followers that form a majority with the leader. That is the
     * debt of the median voter, unless the leader's own is larger.
     */
    public double median() {
        double last = median;
        return last > 0 && voters.get().size() > 1 ? last : 0; // A lone voter gets no replies.
    }
}
