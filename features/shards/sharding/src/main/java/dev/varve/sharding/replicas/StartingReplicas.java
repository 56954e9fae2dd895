package dev.varve.sharding.replicas;

import dev.varve.sharding.replicas.ReplicaReport.State;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The replicas of shards that a node needs after its start. It is not ready until it votes in each of these shards with
 * a replica that has caught up. So a rolling restart, or a replacement of one disk after the other, does not take the
 * majority from a shard. A later lag does not count.
 *
 * <p>The node does not wait for a shard without a leader, since that could take all nodes out of service. If it lacks
 * the replica, it waits again once the shard has a leader. Thread-safe.
 */
final class StartingReplicas {

    static final long LOOK_MILLIS = 200;

    /** A shard with a majority reaches its member, or elects a leader, within so many looks. */
    static final int LEADERLESS_LOOKS_MAX = 25;

    /** The shards as the node sees them now. */
    interface Shards {

        /** Returns the shards of the cluster, and those of which the node has a replica. */
        Collection<Integer> all();

        /** Returns whether the catalogue names the node as a voter. */
        boolean votesIn(int shard);

        /** Returns the report of the node's replica, or null if it has none. May block. */
        @Nullable
        ReplicaReport report(int shard);

        /** Returns whether the other nodes know a leader. */
        boolean hasLeader(int shard);
    }

    /** Guards the next two fields. */
    private final AtomicBoolean looking = new AtomicBoolean();

    /** How many looks in a row each shard has had no leader, by its id. */
    private final Map<Integer, Integer> awaited = new TreeMap<>();

    private boolean hasLooked;

    private volatile @Nullable String unready = "the node is catching up after its start, and checks its shards";
    private volatile boolean done;
    private volatile boolean hasFailures;

    /** The node must have the present catalogue. The first look chooses the shards. */
    void look(Shards shards) {
        if (!looking.compareAndSet(false, true)) {
            return;
        }
        try {
            if (!hasLooked) {
                hasLooked = true;
                shards.all().forEach(shard -> awaited.put(shard, 0));
            }
            List<Integer> behind = new ArrayList<>();
            List<Integer> failed = new ArrayList<>();
            for (int shard : List.copyOf(awaited.keySet())) {
                ReplicaReport report = shards.report(shard);
                if (waitsFor(shard, report, shards)) {
                    (report != null && report.state() == State.FAILED ? failed : behind).add(shard);
                }
            }
            unready = words(behind, failed);
            hasFailures = !failed.isEmpty();
            if (awaited.isEmpty()) {
                done = true;
            }
        } finally {
            looking.set(false);
        }
    }

    private boolean waitsFor(int shard, @Nullable ReplicaReport report, Shards shards) {
        // The catalogue can lag behind a move, so the replica's own configuration counts too.
        boolean isMember = report != null && report.isMember() && report.state() != State.FAILED;
        boolean opens = report != null && report.state() == State.OPENING;
        boolean hasCaughtUp = report != null && isMember && report.upToDate() && !report.joint();
        if (hasCaughtUp || !(isMember || opens || shards.votesIn(shard))) {
            awaited.remove(shard);
            return false;
        }
        boolean hasLeader = opens || ((report != null && isMember) ? report.leader() != null : shards.hasLeader(shard));
        int leaderless = hasLeader ? 0 : Math.min(awaited.getOrDefault(shard, 0), LEADERLESS_LOOKS_MAX) + 1;
        awaited.put(shard, leaderless);
        if (leaderless > LEADERLESS_LOOKS_MAX && isMember) {
            awaited.remove(shard);
        }
        return leaderless <= LEADERLESS_LOOKS_MAX;
    }

    private static @Nullable String words(List<Integer> behind, List<Integer> failed) {
        if (!failed.isEmpty()) {
            return "the replicas of these shards have failed on the node: " + list(failed)
                    + ". 'varve doctor' names the cause";
        }
        return behind.isEmpty()
                ? null
                : "the node is catching up after its start, in these shards: " + list(behind)
                        + ". 'varve shards list' shows the progress";
    }

    private static String list(List<Integer> shards) {
        return shards.stream().map(String::valueOf).collect(Collectors.joining(", "));
    }

    /** Ends the wait of a node that is ready before shards are enabled. */
    void awaitNone() {
        done = true;
    }

    boolean isDone() {
        return done;
    }

    /** Returns whether the node waits for a replica that has failed. */
    boolean hasFailures() {
        return hasFailures;
    }

    /** Returns why the node is not ready, or null. */
    @Nullable
    String unready() {
        return done ? null : unready;
    }
}
