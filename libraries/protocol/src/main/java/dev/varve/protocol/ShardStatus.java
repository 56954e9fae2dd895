package dev.varve.protocol;

import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The shards of a cluster: the answer of {@value Routes#SHARDS}. All lists are empty until shards are being enabled.
 *
 * @param replicas how many replicas a shard should have; 0 without shards
 * @param shards in the order of their keys
 * @param kept the prefixes inside which no shard is split
 * @param jobs the running jobs, and the last ones that have ended, by their numbers
 * @param balancer null without shards
 * @param retired the shards that a merge has retired, and that are not deleted yet
 * @param gaps the ranges that have no shard, in the order of their keys
 */
public record ShardStatus(
        int replicas,
        List<Shard> shards,
        List<ShownKey> kept,
        List<ShardJob> jobs,
        List<Node> nodes,
        @Nullable Balancer balancer,
        List<Retired> retired,
        List<Gap> gaps) {

    public ShardStatus {
        shards = List.copyOf(shards);
        kept = List.copyOf(kept);
        jobs = List.copyOf(jobs);
        nodes = List.copyOf(nodes);
        retired = List.copyOf(retired);
        gaps = List.copyOf(gaps);
    }

    /** Creates a status without gaps. */
    public ShardStatus(
            int replicas,
            List<Shard> shards,
            List<ShownKey> kept,
            List<ShardJob> jobs,
            List<Node> nodes,
            @Nullable Balancer balancer,
            List<Retired> retired) {
        this(replicas, shards, kept, jobs, nodes, balancer, retired, List.of());
    }

    /** Creates a status without retired shards. */
    public ShardStatus(
            int replicas,
            List<Shard> shards,
            List<ShownKey> kept,
            List<ShardJob> jobs,
            List<Node> nodes,
            @Nullable Balancer balancer) {
        this(replicas, shards, kept, jobs, nodes, balancer, List.of());
    }

    /** Creates a status without a balancer. */
    public ShardStatus(int replicas, List<Shard> shards, List<ShownKey> kept, List<ShardJob> jobs, List<Node> nodes) {
        this(replicas, shards, kept, jobs, nodes, null);
    }

    /**
     * A range of keys.
     *
     * @param start its first key; null for the first shard
     * @param end the first key of the next shard; null for the last one
     * @param leader the node that leads it; null if none is known
     * @param sizeBytes the size of the files of one replica
     * @param liveBytes the part of these that is still needed, before compression
     * @param dataBytes the estimated size of its live keys and values, before compression; null if that is unknown
     * @param pinned true if an operator has split at its first key, so that the balancer does not merge across that key
     * @param starting true if a job has just created it, and it elects its first leader. That is no outage
     */
    public record Shard(
            int id,
            @Nullable ShownKey start,
            @Nullable ShownKey end,
            @Nullable String leader,
            long sizeBytes,
            long liveBytes,
            @Nullable Long dataBytes,
            List<Replica> replicas,
            boolean pinned,
            boolean starting) {

        public Shard {
            replicas = List.copyOf(replicas);
        }

        /** Creates a shard that is not starting. */
        public Shard(
                int id,
                @Nullable ShownKey start,
                @Nullable ShownKey end,
                @Nullable String leader,
                long sizeBytes,
                long liveBytes,
                @Nullable Long dataBytes,
                List<Replica> replicas,
                boolean pinned) {
            this(id, start, end, leader, sizeBytes, liveBytes, dataBytes, replicas, pinned, false);
        }

        /** Creates a shard that is not pinned. */
        public Shard(
                int id,
                @Nullable ShownKey start,
                @Nullable ShownKey end,
                @Nullable String leader,
                long sizeBytes,
                long liveBytes,
                @Nullable Long dataBytes,
                List<Replica> replicas) {
            this(id, start, end, leader, sizeBytes, liveBytes, dataBytes, replicas, false);
        }

        /** Creates a shard whose data have an unknown size. */
        public Shard(
                int id,
                @Nullable ShownKey start,
                @Nullable ShownKey end,
                @Nullable String leader,
                long sizeBytes,
                long liveBytes,
                List<Replica> replicas) {
            this(id, start, end, leader, sizeBytes, liveBytes, null, replicas);
        }

        /** Returns the replica on a node, or null. */
        public @Nullable Replica on(String node) {
            return replicas.stream()
                    .filter(replica -> replica.node.equals(node))
                    .findFirst()
                    .orElse(null);
        }

        /** Returns whether it has a leader, and no replica {@linkplain Replica#isLost is lost}. */
        public boolean isWhole() {
            return leader != null && replicas.stream().noneMatch(Replica::isLost);
        }

        private Shard shownIf(Predicate<byte[]> readable) {
            return new Shard(
                    id,
                    start == null ? null : start.shownIf(readable),
                    end == null ? null : end.shownIf(readable),
                    leader,
                    sizeBytes,
                    liveBytes,
                    dataBytes,
                    replicas,
                    pinned,
                    starting);
        }

        private void write(JsonWriter json) {
            json.number("id", id);
            json.object("start", start, (key, fields) -> key.write("key", fields));
            json.object("end", end, (key, fields) -> key.write("key", fields));
            json.text("leader", leader);
            json.number("sizeBytes", sizeBytes);
            json.number("liveBytes", liveBytes);
            json.number("dataBytes", dataBytes);
            json.objects("replicas", replicas, Replica::write);
            json.flag("pinned", pinned);
            if (starting) {
                json.flag("starting", true);
            }
        }

        private static Shard read(JsonFields json) {
            return new Shard(
                    (int) json.number("id"),
                    json.optionalObject("start", fields -> ShownKey.read("key", fields)),
                    json.optionalObject("end", fields -> ShownKey.read("key", fields)),
                    json.optionalText("leader"),
                    json.number("sizeBytes"),
                    json.number("liveBytes"),
                    json.optionalNumber("dataBytes"),
                    json.objects("replicas", Replica::read),
                    json.flag("pinned"),
                    json.flag("starting"));
        }
    }

    /**
     * A shard without keys. It stays until no backup and no other shard needs it.
     *
     * @param shard with the range that it had
     * @param mergedInto the shard that got its keys
     * @param note why it is not deleted yet, or null
     */
    public record Retired(
            Shard shard, int mergedInto, @Nullable String note) {

        private void write(JsonWriter json) {
            shard.write(json);
            json.number("mergedInto", mergedInto);
            json.text("note", note);
        }

        private static Retired read(JsonFields json) {
            return new Retired(Shard.read(json), (int) json.number("mergedInto"), json.optionalText("note"));
        }
    }

    /**
     * A range of keys that has no shard. Requests for its keys fail.
     *
     * @param start its first key; null if it has no lower bound
     * @param end the first key of the next shard; null if it has no upper bound
     * @param previous the shard that ends at {@code start}, or null
     * @param next the shard that begins at {@code end}, or null
     * @param retired the newest retired shard that had keys of the range; null if there is none
     */
    public record Gap(
            @Nullable ShownKey start,
            @Nullable ShownKey end,
            @Nullable Integer previous,
            @Nullable Integer next,
            @Nullable Integer retired) {

        /**
         * Returns words such as "the keys from 'm' on (after shard 1)". They also name a range whose keys are hidden.
         *
         * @param shown formats a key
         */
        public String describe(Function<ShownKey, String> shown) {
            return start == null && end == null
                    ? "the keys of this cluster"
                    : "the keys " + range(start, end, shown) + " (" + position() + ")";
        }

        private String position() {
            if (previous == null) {
                return "before shard " + next;
            }
            return next == null ? "after shard " + previous : "between shard " + previous + " and shard " + next;
        }

        private Gap shownIf(Predicate<byte[]> readable) {
            return new Gap(
                    start == null ? null : start.shownIf(readable),
                    end == null ? null : end.shownIf(readable),
                    previous,
                    next,
                    retired);
        }

        private void write(JsonWriter json) {
            json.object("start", start, (key, fields) -> key.write("key", fields));
            json.object("end", end, (key, fields) -> key.write("key", fields));
            json.number("previous", previous);
            json.number("next", next);
            json.number("retired", retired);
        }

        private static Gap read(JsonFields json) {
            return new Gap(
                    json.optionalObject("start", fields -> ShownKey.read("key", fields)),
                    json.optionalObject("end", fields -> ShownKey.read("key", fields)),
                    json.optionalInt("previous"),
                    json.optionalInt("next"),
                    json.optionalInt("retired"));
        }
    }

    /**
     * The copy of a shard on one node.
     *
     * @param state {@code leader}, {@code follower}, {@code behind}, {@code opening}, {@code fetching},
     *     {@code joining}, {@code leaving}, {@code missing}, {@code failed} or {@code silent}
     * @param lag how many committed entries it has not applied; -1 if that is unknown
     * @param trouble what keeps it from taking its full part, or null
     */
    public record Replica(
            String node,
            String state,
            long sizeBytes,
            long lag,
            @Nullable String trouble) {

        private static final Set<String> LOST = Set.of("missing", "failed", "silent");

        public boolean leads() {
            return state.equals("leader");
        }

        /** Returns whether it votes, and is up to date. */
        public boolean serves() {
            return leads() || state.equals("follower");
        }

        /** Returns whether its node is silent, lacks it, or cannot run it. */
        public boolean isLost() {
            return LOST.contains(state);
        }

        private void write(JsonWriter json) {
            json.text("node", node);
            json.text("state", state);
            json.number("sizeBytes", sizeBytes);
            json.number("lag", lag);
            json.text("trouble", trouble);
        }

        private static Replica read(JsonFields json) {
            return new Replica(
                    json.text("node"),
                    json.text("state"),
                    json.number("sizeBytes"),
                    json.number("lag"),
                    json.optionalText("trouble"));
        }
    }

    /**
     * A node of the cluster. The numbers are unknown unless it answers.
     *
     * @param replicas how many replicas of shards it has
     * @param replicaLimit how many its memory allows
     * @param roomBytes the free space of its disk that no replica reserves
     * @param diskBytes the size of its disk
     * @param zone null if it has none, or has never answered
     * @param draining true if the balancer moves everything away from it
     * @param votes true if it is a voter of the root
     * @param silentSeconds for how long the root's leader has had no answer from it
     */
    public record Node(
            String name,
            boolean answers,
            int replicas,
            int replicaLimit,
            long roomBytes,
            long diskBytes,
            @Nullable String zone,
            boolean draining,
            boolean votes,
            long silentSeconds) {

        /** Creates a voter without a zone, whose disk has an unknown size. */
        public Node(String name, boolean answers, int replicas, int replicaLimit, long roomBytes) {
            this(name, answers, replicas, replicaLimit, roomBytes, 0, null, false, true, 0);
        }

        private void write(JsonWriter json) {
            json.text("id", name);
            json.flag("answers", answers);
            json.number("replicas", replicas);
            json.number("replicaLimit", replicaLimit);
            json.number("roomBytes", roomBytes);
            json.number("diskBytes", diskBytes);
            json.text("zone", zone);
            json.flag("draining", draining);
            json.flag("votes", votes);
            json.number("silentSeconds", silentSeconds);
        }

        private static Node read(JsonFields json) {
            return new Node(
                    json.text("id"),
                    json.flag("answers"),
                    (int) json.number("replicas"),
                    (int) json.number("replicaLimit"),
                    json.number("roomBytes"),
                    json.number("diskBytes"),
                    json.optionalText("zone"),
                    json.flag("draining"),
                    json.flag("votes"),
                    json.number("silentSeconds"));
        }
    }

    /**
     * The settings of the balancer, and the work that it cannot do.
     *
     * @param maxShardBytes the size above which the operator wants a shard to be split
     * @param splitBytes the size in force, which is at most an eighth of the smallest disk
     * @param replaceAfterSeconds for how long a node may be silent before its replicas are replaced
     * @param restSeconds for how long a shard stays in place after a move
     * @param emptyShards how many shards have almost no data
     */
    public record Balancer(
            boolean paused,
            long maxShardBytes,
            long splitBytes,
            long replaceAfterSeconds,
            long restSeconds,
            int emptyShards,
            List<Obstacle> obstacles) {

        public Balancer {
            obstacles = List.copyOf(obstacles);
        }

        private void write(JsonWriter json) {
            json.flag("paused", paused);
            json.number("maxShardBytes", maxShardBytes);
            json.number("splitBytes", splitBytes);
            json.number("replaceAfterSeconds", replaceAfterSeconds);
            json.number("restSeconds", restSeconds);
            json.number("emptyShards", emptyShards);
            json.objects("obstacles", obstacles, Obstacle::write);
        }

        private static Balancer read(JsonFields json) {
            return new Balancer(
                    json.flag("paused"),
                    json.number("maxShardBytes"),
                    json.number("splitBytes"),
                    json.number("replaceAfterSeconds"),
                    json.number("restSeconds"),
                    (int) json.number("emptyShards"),
                    json.objects("obstacles", Obstacle::read));
        }
    }

    /**
     * Why a rule of the balancer cannot do its work.
     *
     * @param rule {@code replace}, {@code count}, {@code zones}, {@code drain}, {@code keep}, {@code merge},
     *     {@code size}, {@code space}, {@code load}, {@code spread} or {@code leaders}
     * @param cause one of the constants of this class
     * @param text the cause and the remedy in sentences, which name no key
     */
    public record Obstacle(
            String rule,
            String cause,
            @Nullable Integer shard,
            @Nullable String node,
            String text) {

        /** The operator has paused the balancer. */
        public static final String PAUSED = "paused";

        /** More than a third of the nodes are silent, so nothing is replaced. */
        public static final String TOO_MANY_SILENT = "too-many-silent";

        /** Too few replicas of the shard run. */
        public static final String NO_MAJORITY = "no-majority";

        /** No node can take a replica or a vote, or a node that lacks its share cannot take more. */
        public static final String NO_TARGET = "no-target";

        /** A node has too many replicas for a split. */
        public static final String REPLICA_LIMIT = "replica-limit";

        /** A node has too many replicas for a split, because of empty shards. */
        public static final String EMPTY_SHARDS = "empty-shards";

        /** A disk is too full for a split. */
        public static final String NO_ROOM = "no-room";

        /** The shard has only one collection, or one kept prefix. */
        public static final String NO_KEY = "no-key";

        /** A shard of a kept prefix lacks a replica, or rests after a cancelled job. */
        public static final String NOT_READY = "not-ready";

        private void write(JsonWriter json) {
            json.text("rule", rule);
            json.text("cause", cause);
            json.number("shard", shard);
            json.text("node", node);
            json.text("text", text);
        }

        private static Obstacle read(JsonFields json) {
            return new Obstacle(
                    json.text("rule"),
                    json.text("cause"),
                    json.optionalInt("shard"),
                    json.optionalText("node"),
                    json.text("text"));
        }
    }

    /** Returns words such as "from 'a' to below 'm'", or "all". Null stands for an open end. */
    public static String range(@Nullable ShownKey start, @Nullable ShownKey end, Function<ShownKey, String> shown) {
        if (start == null) {
            return end == null ? "all" : "below " + shown.apply(end);
        }
        return "from " + shown.apply(start) + (end == null ? " on" : " to below " + shown.apply(end));
    }

    /** Returns whether each key has a shard, and each shard {@linkplain Shard#isWhole is whole}. */
    public boolean isWhole() {
        return gaps.isEmpty() && shards.stream().allMatch(Shard::isWhole);
    }

    /** Returns the node with a name, or null. */
    public @Nullable Node node(String name) {
        return nodes.stream().filter(node -> node.name.equals(name)).findFirst().orElse(null);
    }

    /** Returns the shard with an id, or null. */
    public @Nullable Shard shard(int id) {
        return shards.stream().filter(shard -> shard.id == id).findFirst().orElse(null);
    }

    /** Returns the job with a number, or null. */
    public @Nullable ShardJob job(long number) {
        return jobs.stream().filter(job -> job.number() == number).findFirst().orElse(null);
    }

    /** Hides the keys and prefixes that the user may not read; see {@link ShownKey#shownIf}. */
    public ShardStatus shownIf(Predicate<byte[]> readable) {
        return new ShardStatus(
                replicas,
                shards.stream().map(shard -> shard.shownIf(readable)).toList(),
                kept.stream().map(prefix -> prefix.shownIf(readable)).toList(),
                jobs.stream().map(job -> job.shownIf(readable)).toList(),
                nodes,
                balancer,
                retired.stream()
                        .map(old -> new Retired(old.shard.shownIf(readable), old.mergedInto, old.note))
                        .toList(),
                gaps.stream().map(gap -> gap.shownIf(readable)).toList());
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.number("replicas", replicas);
            json.objects("shards", shards, Shard::write);
            json.objects("kept", kept, (prefix, fields) -> prefix.write("prefix", fields));
            json.objects("jobs", jobs, ShardJob::write);
            json.objects("nodes", nodes, Node::write);
            json.object("balancer", balancer, Balancer::write);
            json.objects("retired", retired, Retired::write);
            json.objects("gaps", gaps, Gap::write);
        });
    }

    /** Reads the answer of a server of any version. */
    public static ShardStatus parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new ShardStatus(
                (int) json.number("replicas"),
                json.objects("shards", Shard::read),
                json.objects("kept", fields -> ShownKey.read("prefix", fields)),
                json.objects("jobs", ShardJob::read),
                json.objects("nodes", Node::read),
                json.optionalObject("balancer", Balancer::read),
                json.objects("retired", Retired::read),
                json.objects("gaps", Gap::read));
    }
}
