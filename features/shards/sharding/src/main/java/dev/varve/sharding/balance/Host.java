package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ClusterPicture.Capacity;
import dev.varve.sharding.balance.ClusterPicture.Node;
import dev.varve.sharding.balance.ClusterPicture.Shard;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A node while a plan is made. Running and planned jobs count as done, but what they take away makes no room yet. Not
 * thread-safe.
 */
final class Host {

    /** No move fills a disk beyond this part. */
    static final double FULL = 0.8;

    /** A fuller disk is relieved. */
    static final double CROWDED = 0.7;

    /** A move that only evens out the numbers of replicas fills no disk beyond this part. */
    static final double ROOMY = 0.6;

    final String name;

    /** The zone, or a word of its own if the node has none. */
    final String zone;

    final boolean draining;
    final boolean answers;

    /** True if it has been silent for so long that it is replaced. */
    final boolean lost;

    final Capacity capacity;

    /** The number of replicas that each shard should have. */
    private final int wantedReplicas;

    /** The shards in which it votes now. */
    final List<Shard> shards = new ArrayList<>();

    /** Its replicas, with those that arrive and those that leave. */
    int held;

    /** Its replicas that move away, or that a merge retires. */
    int leaving;

    /** Its replicas that a merge has retired, or is about to. */
    int retiring;

    int leads;

    /** The requests a second of the shards that it leads. */
    double ledRate;

    long incomingBytes;
    long outgoingBytes;

    /** What its shards have yet to write, before the files that they have from a split are freed. */
    long rewrittenBytes;

    boolean sends;
    boolean receives;
    boolean splits;
    boolean merges;

    /** True if it gives or takes the leadership of a shard in this plan. */
    boolean transfers;

    Host(Node node, Duration replaceAfter, int wantedReplicas) {
        Duration silence = node.silence();
        this.name = node.name();
        this.zone = node.zone().isEmpty() ? "/" + name : node.zone();
        this.draining = node.draining();
        this.answers = silence == null;
        this.lost = silence != null && silence.compareTo(replaceAfter) >= 0;
        this.capacity = node.capacity();
        this.wantedReplicas = wantedReplicas;
        this.held = node.replicas();
    }

    /** Returns whether it may get replicas, leaders and a vote. */
    boolean isUsable() {
        return answers && !draining;
    }

    /** Returns how many replicas it has after the jobs. */
    int replicas() {
        return held - leaving;
    }

    /** Returns the used bytes of its disk after the jobs. */
    long usedBytes() {
        return capacity.diskBytes() - capacity.freeBytes() + incomingBytes - outgoingBytes;
    }

    /** Returns the used part of its disk after the jobs, and after a further change. An unknown disk is empty. */
    double fullness(long moreBytes) {
        return capacity.diskBytes() == 0 ? 0 : (double) (usedBytes() + moreBytes) / capacity.diskBytes();
    }

    /** Returns whether its disk stays within a limit with a further replica, even before others have left. */
    boolean staysBelow(double limit, long sizeBytes) {
        return fullness(outgoingBytes + sizeBytes) <= limit && hasRoomFor(sizeBytes);
    }

    boolean hasRoomFor(long bytes) {
        return capacity.roomBytes() - incomingBytes - rewrittenBytes > bytes;
    }

    /** Returns whether it could still take part in a split with one more replica. */
    boolean hasSparePlaces() {
        return held + 1 < capacity.splitLimit();
    }

    /** Returns the ids of its shards that a merge has retired, or is about to. */
    List<Integer> retired() {
        return shards.stream().filter(Shard::retires).map(Shard::id).toList();
    }

    /** Returns whether it can hold a merged shard beside the retired ones. */
    boolean hasPlaceForMerge() {
        return Places.allowMerge(held, leaving > 0, capacity.splitLimit(), capacity.replicaLimit());
    }

    /** Returns whether its disk can take the copy of a merge. */
    boolean mayCopy(long bytes) {
        return bytes <= capacity.diskBytes() / ClusterPicture.SMALL_COPY_PARTS
                ? hasRoomFor(bytes)
                : staysBelow(FULL, bytes);
    }

    /** Returns why it should get no replica of a shard in which it does not vote, or null. */
    @Nullable
    String refusal(Shard shard) {
        String inability = inability(shard);
        return inability == null && shard.past().avoided().contains(name)
                ? "was the target of a cancelled move"
                : inability;
    }

    /** Returns why not even a repair may give it such a replica, or null. */
    @Nullable
    String inability(Shard shard) {
        if (!answers) {
            return "does not answer";
        } else if (draining) {
            return "is being drained";
        } else if (placesTaken(shard) >= capacity.replicaLimit()) {
            return "has as many replicas as its memory allows";
        } else if (shard.retires() && held >= capacity.splitLimit()) {
            return "keeps its last places for shards with keys";
        }
        return staysBelow(FULL, shard.sizeBytes()) ? null : "would be over 80 % full";
    }

    /** A repair does not count retired replicas, since their deletion may have to wait for any time. */
    private int placesTaken(Shard shard) {
        return held - (!shard.retires() && shard.running().size() < wantedReplicas ? retiring : 0);
    }

    /** Returns how many of some nodes share its zone, apart from one of them. */
    int neighbours(List<Host> hosts, @Nullable Host without) {
        int count = 0;
        for (Host host : hosts) {
            count += !host.equals(without) && host.zone.equals(zone) ? 1 : 0;
        }
        return count;
    }
}
