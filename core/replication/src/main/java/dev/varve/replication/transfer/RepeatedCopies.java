package dev.varve.replication.transfer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.members.ClusterView.RepeatedCopy;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Counts the copies that each node fetches from this one, each within an hour after the one before. Thread-safe. */
final class RepeatedCopies {

    static final long FORGOTTEN_NANOS = TimeUnit.HOURS.toNanos(1);

    private final int shard;
    private final Ticker ticker;
    private final Predicate<String> isCatchingUp;

    @GuardedBy("this")
    private final Map<String, Copies> nodes = new TreeMap<>();

    private record Copies(int count, boolean complete, long nanos) {}

    RepeatedCopies(int shard, Ticker ticker, Predicate<String> isCatchingUp) {
        this.shard = shard;
        this.ticker = ticker;
        this.isCatchingUp = isCatchingUp;
    }

    /**
     * Called for each offer. One that continues an interrupted copy does not count.
     *
     * @param isEmpty true for a replica without a log, as after a move. It is a new one, and starts at one copy
     */
    synchronized void offered(String node, boolean isEmpty) {
        forget();
        if (isEmpty) {
            nodes.remove(node);
        }
        Copies last = nodes.getOrDefault(node, new Copies(0, true, 0));
        nodes.put(node, new Copies(last.count + (last.complete ? 1 : 0), false, ticker.nanos()));
    }

    /** Called when a node has all files. */
    synchronized void fetched(String node) {
        nodes.computeIfPresent(node, (_, last) -> new Copies(last.count, true, ticker.nanos()));
    }

    /** Returns the nodes with more than one copy. */
    synchronized List<RepeatedCopy> list() {
        forget();
        return nodes.entrySet().stream()
                .filter(each -> each.getValue().count > 1)
                .map(each ->
                        new RepeatedCopy(each.getKey(), shard, each.getValue().count, isCatchingUp.test(each.getKey())))
                .toList();
    }

    @GuardedBy("this")
    private void forget() {
        long now = ticker.nanos();
        nodes.entrySet()
                .removeIf(each -> now - each.getValue().nanos >= FORGOTTEN_NANOS && !isCatchingUp.test(each.getKey()));
    }
}
