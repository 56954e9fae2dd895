package dev.varve.replication.node;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The replicas of shards that a node had at its start, and that have yet to catch up. Until then the node is not ready,
 * so a rolling restart does not take the majority from their shards. A later lag does not count.
 *
 * <p>The node does not wait for a replica that has failed, is no member, or finds no leader. That would take it out of
 * service for the sake of one shard. Thread-safe.
 */
final class StartingReplicas {

    static final long LOOK_MILLIS = 200;

    /** A shard with a majority reaches its member, or elects a leader, within so many looks. */
    static final int LEADERLESS_LOOKS_MAX = 25;

    /** How many looks in a row each replica has had no leader, by the id of its shard. */
    private final Map<Integer, Integer> awaited = new ConcurrentSkipListMap<>();

    private final AtomicBoolean looking = new AtomicBoolean();

    StartingReplicas(List<Integer> shards) {
        shards.forEach(shard -> awaited.put(shard, 0));
    }

    /** @param reports returns the report of a shard's replica, or null if the node has deleted it. May block */
    void look(IntFunction<@Nullable ReplicaReport> reports) {
        if (!looking.compareAndSet(false, true)) {
            return;
        }
        try {
            awaited.forEach((shard, leaderless) -> {
                ReplicaReport report = reports.apply(shard);
                if (report == null || !isBehind(report)) {
                    awaited.remove(shard);
                } else if (report.leader() != null || report.state() == ReplicaReport.State.OPENING) {
                    awaited.put(shard, 0);
                } else if (leaderless < LEADERLESS_LOOKS_MAX) {
                    awaited.put(shard, leaderless + 1);
                } else {
                    awaited.remove(shard);
                }
            });
        } finally {
            looking.set(false);
        }
    }

    private static boolean isBehind(ReplicaReport report) {
        return switch (report.state()) {
            case OPENING -> true;
            case FETCHING, RUNNING -> report.isMember() && !report.upToDate();
            case EMPTY, FAILED -> false;
        };
    }

    boolean isDone() {
        return awaited.isEmpty();
    }

    /** Returns why the node is not ready, or null. */
    @Nullable
    String unready() {
        String shards = awaited.keySet().stream().map(String::valueOf).collect(Collectors.joining(", "));
        return shards.isEmpty()
                ? null
                : "the node is catching up after its start, in these shards: " + shards
                        + ". 'varve shards list' shows the progress";
    }
}
