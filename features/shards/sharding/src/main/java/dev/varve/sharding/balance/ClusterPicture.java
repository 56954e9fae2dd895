package dev.varve.sharding.balance;

import dev.varve.sharding.catalogue.Catalogue;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * All that the balancer knows of a cluster. Replicas are named by their nodes.
 *
 * @param replicas how many each shard should have
 * @param nodes includes each node that a group or a job names
 */
public record ClusterPicture(
        Catalogue.Balancing settings, int replicas, List<Node> nodes, Root root, List<Shard> shards) {

    /** A shard is split before it exceeds this fraction (1/8) of the smallest disk. */
    public static final int DISK_PARTS = 8;

    /** A merge's copy below this fraction (1/1000) of a disk only needs room. So a full node can merge empty shards. */
    public static final int SMALL_COPY_PARTS = 1000;

    /** A shard is empty below this fraction of the size of a full one. */
    static final int EMPTY_PARTS = 1024;

    /**
     * One node.
     *
     * @param zone empty if it has none. It then shares a zone with no other node
     * @param silence for how long it has not answered, or its replica of the root has failed; otherwise null
     * @param replicas how many it holds, with those that running jobs add
     */
    public record Node(
            String name, String zone, @Nullable Duration silence, boolean draining, int replicas, Capacity capacity) {}

    /**
     * What a node can hold.
     *
     * @param diskBytes 0 if the size of the disk is unknown
     * @param roomBytes the part of the free space that a new replica may take
     * @param splitLimit the most replicas that splits may give it
     */
    public record Capacity(long diskBytes, long freeBytes, long roomBytes, int replicaLimit, int splitLimit) {
        /** The capacity of a silent node. */
        public static final Capacity UNKNOWN = new Capacity(0, 0, 0, 0, 0);
    }

    /**
     * The members of the root. All other nodes are learners.
     *
     * @param current the members that are up to date, without the learners that only an operator may promote
     * @param changing true while its members are being changed
     */
    public record Root(String leader, List<String> voters, Set<String> current, boolean changing) {}

    /**
     * One shard.
     *
     * @param running the voters that take part in the group
     * @param current those of them that are up to date
     * @param failed the voters whose replicas have failed so long ago that they are replaced
     * @param leftovers the nodes that have yet to delete an old replica
     * @param sizeBytes the size of its files, which a move copies
     * @param ownBytes the size of its own keys; negative if that is unknown
     * @param job null unless it has a job, or its members are changing
     * @param retires true if a merge has retired it, or is about to. It is then repaired and drained, but not balanced
     */
    public record Shard(
            int id,
            List<String> voters,
            Set<String> running,
            Set<String> current,
            Set<String> failed,
            Set<String> leftovers,
            @Nullable String leader,
            long sizeBytes,
            long ownBytes,
            @Nullable Work job,
            Past past,
            boolean retires) {

        boolean isWhole() {
            return leader != null && running.size() == voters.size();
        }

        /** Returns whether its own keys are known to be smaller than a size. */
        boolean isBelow(long bytes) {
            return ownBytes >= 0 && ownBytes < bytes;
        }

        /** Returns whether a voter's replica is of no use, so that any other place for it is better. */
        boolean isUselessOn(Host host) {
            return !host.answers || failed.contains(host.name);
        }
    }

    /**
     * A running job. Only a move names nodes.
     *
     * @param missingBytes how much the target of a move or merge has yet to fetch
     * @param merges true for each shard of a merge
     */
    public record Work(@Nullable String from, @Nullable String to, long missingBytes, boolean merges) {

        /** Creates a job that is no merge. */
        public Work(@Nullable String from, @Nullable String to, long missingBytes) {
            this(from, to, missingBytes, false);
        }
    }

    /**
     * What has happened to a shard within the time of a rest.
     *
     * @param resting the replicas that were moved. After a job of an operator, all of them
     * @param avoided the targets of cancelled moves
     * @param keyless true if no key for a split was found
     * @param splitRests true if a split or a merge was cancelled
     */
    public record Past(
            Set<String> resting, Set<String> avoided, boolean leaderRests, boolean keyless, boolean splitRests) {
        public static final Past NONE = new Past(Set.of(), Set.of(), false, false);

        /** Creates the past of a shard without a cancelled split. */
        public Past(Set<String> resting, Set<String> avoided, boolean leaderRests, boolean keyless) {
            this(resting, avoided, leaderRests, keyless, false);
        }
    }

    /** Returns the size above which a shard is split. */
    public long splitBytes() {
        return nodes.stream()
                .filter(node -> !node.draining && node.capacity.diskBytes > 0)
                .mapToLong(node -> node.capacity.diskBytes / DISK_PARTS)
                .reduce(settings.maxShardBytes(), Math::min);
    }

    /**
     * Returns the shards that have almost no data. The size limit alone is no measure for that: the shards may have
     * been split under a lower one, which a restore forgets.
     */
    public List<Shard> emptyShards() {
        long largestBytes = shards.stream().mapToLong(Shard::ownBytes).max().orElse(0);
        long leastBytes = Math.max(1, Math.min(splitBytes(), 2 * largestBytes) / EMPTY_PARTS);
        return shards.stream()
                .filter(shard -> !shard.retires && shard.isBelow(leastBytes))
                .toList();
    }
}
