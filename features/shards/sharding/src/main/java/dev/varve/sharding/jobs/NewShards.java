package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sharding.catalogue.Job;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Distinguishes the first election of a new shard from an outage. Every split and merge has a moment in which its new
 * shard has the keys, but no leader yet. A job has no time for its steps, so each node notes when it learns of them.
 * Thread-safe.
 */
public final class NewShards {

    /** The time that the nodes have to link a new shard and to elect its leader. */
    static final long START_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final LongSupplier ticker;

    /** By the id of the new shard. An entry outlasts its job, since a list of shards can be older than its end. */
    @GuardedBy("this")
    private final Map<Integer, Reached> steps = new HashMap<>();

    private record Reached(Job.Step step, long nanos) {}

    public NewShards(LongSupplier ticker) {
        this.ticker = ticker;
    }

    /** Called with the jobs of the catalogue after each of its changes. */
    public synchronized void observe(Collection<Job> jobs) {
        long now = ticker.getAsLong();
        List<Job> creating =
                jobs.stream().filter(job -> job.isRunning() && job.child() != 0).toList();
        for (Job job : creating) {
            steps.merge(
                    job.child(), new Reached(job.step(), now), (last, next) -> last.step == next.step ? last : next);
        }
        Set<Integer> children = creating.stream().map(Job::child).collect(Collectors.toSet());
        steps.entrySet().removeIf(each -> !children.contains(each.getKey()) && isOver(each.getValue()));
    }

    private boolean isOver(Reached reached) {
        return ticker.getAsLong() - reached.nanos >= START_NANOS;
    }

    /** Returns whether a shard lacks a leader only because a job has just created it. */
    public synchronized boolean isStarting(ShardList.Shard shard) {
        Reached reached = steps.get(shard.id());
        long down = shard.replicas().stream()
                .filter(each -> each.state() == ShardList.State.SILENT || each.state() == ShardList.State.FAILED)
                .count();
        return shard.leader() == null
                && reached != null
                && !isOver(reached)
                && (down == 0 || 2 * down < shard.replicas().size());
    }
}
