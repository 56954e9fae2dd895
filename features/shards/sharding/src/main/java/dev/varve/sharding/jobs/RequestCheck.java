package dev.varve.sharding.jobs;

import static dev.varve.sequencer.CommandRights.shown;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.balance.Plan;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Accepts or refuses one request of an operator or the balancer, as a pure function of the catalogue and the reports. A
 * refusal is a {@link StoreException}. Its kind is {@code OVERLOADED} if the cause may end by itself within seconds.
 */
public final class RequestCheck {

    static final int KEPT_PREFIXES_MAX = 1000;

    private static final int NAME_CHARS_MAX = 64;

    /** An operator may give a shard so many replicas more than the others have. */
    private static final int EXTRA_REPLICAS_MAX = 2;

    private final Request request;
    private final Catalogue catalogue;
    private final Picture picture;

    /** Null unless the balancer asks. */
    private final Plan.@Nullable Step planned;

    RequestCheck(Request request, Catalogue catalogue, Picture picture) {
        this(request, null, catalogue, picture);
    }

    /** Returns the check for a step of the balancer. */
    static RequestCheck ofBalancer(Plan.Step step, Wish wish, Catalogue catalogue, Picture picture) {
        return new RequestCheck(new Request(0, false, Sender.SYSTEM, wish), step, catalogue, picture);
    }

    private RequestCheck(Request request, Plan.@Nullable Step planned, Catalogue catalogue, Picture picture) {
        this.planned = planned;
        this.request = request;
        this.catalogue = catalogue;
        this.picture = picture;
    }

    /** Returns the rows for the request. A new job is the last one. Other nodes have completed the wish by now. */
    List<Catalogue.Change> changes() {
        checkBasics(request.wish(), catalogue, picture.nodes());
        return switch (request.wish()) {
            case Wish.Enable(int replicas, boolean paused) -> enable(replicas, paused);
            case Wish.Recover(Catalogue.Listed row) -> RecoveryCheck.changes(row, catalogue, picture);
            case Wish.SplitAt(byte[] key) -> splitAt(key);
            case Wish.Merge(int one, int other) ->
                List.of(new MergeCheck(this, catalogue, picture).job(one, other, planned == null));
            case Wish.Balance(BalancerChange change) -> List.of(change.appliedTo(catalogue.balancing()));
            case Wish.Drain(String node, boolean isDrained) -> List.of(drain(node, isDrained));
            case Wish.Cancel(long job) -> List.of(cancel(job));
            case Wish.Move move -> move(move.shard(), move.from(), move.to());
            case Wish.Keep keep ->
                keep.isKept() ? new KeepCheck(this, catalogue, picture).keep(keep.prefix()) : unkeep(keep.prefix());
            case Wish.Join join -> new KeepCheck(this, catalogue, picture).join(join.prefix(), join.bytes());
            case Wish.Split _ -> throw new IllegalStateException("the key of the split has not been chosen");
        };
    }

    /** Returns the order that chooses the key, if a shard can be split. */
    Order chooseKey(int shard) {
        checkBasics(request.wish(), catalogue, picture.nodes());
        NodeReport.Replica leader = splittable(serving(shard));
        return new Order.ChooseKey(
                leader.node(),
                shard,
                planned instanceof Plan.Split split ? split.parts() : 0,
                catalogue.keptPrefixes());
    }

    /** Checks what must fit into a message. */
    public static void checkSizes(Wish wish, int keyBytesMax) {
        int keyBytes = switch (wish) {
            case Wish.SplitAt split -> split.key().length;
            case Wish.Keep keep -> keep.prefix().length;
            default -> 0;
        };
        Stream<@Nullable String> names = switch (wish) {
            case Wish.Move move -> Stream.of(move.from(), move.to());
            case Wish.Drain drain -> Stream.of(drain.node());
            default -> Stream.of();
        };
        if (wish instanceof Wish.Balance(BalancerChange change)) {
            change.check();
        } else if (keyBytes > keyBytesMax) {
            throw invalid(
                    "the key has " + keyBytes + " bytes, and the limit is " + keyBytesMax, "Choose a shorter one");
        } else if (names.anyMatch(name -> name != null && (name.isEmpty() || name.length() > NAME_CHARS_MAX))) {
            throw invalid(
                    "the name of a node has 1 to " + NAME_CHARS_MAX + " characters",
                    "'varve shards list' shows the nodes");
        }
    }

    /** Checks what needs no reports. Any node can do that, also before all nodes know the messages of shards. */
    public static void checkBasics(Wish wish, Catalogue catalogue, List<String> nodes) {
        if (!(wish instanceof Wish.Enable(int replicas, boolean _))) {
            if (!catalogue.isEnabled()) {
                throw invalid("the cluster has no shards", "Run 'varve shards enable' first");
            }
        } else if (catalogue.isEnabled()) {
            throw invalid("shards are enabled already", "See them with 'varve shards list'");
        } else if (replicas != 3 && replicas != 5) {
            throw invalid("a shard cannot have " + replicas + " replicas", "Choose 3 or 5");
        } else if (nodes.size() < replicas) {
            throw invalid(
                    replicas + " replicas need as many nodes, but the cluster has " + nodes.size(),
                    "Add nodes with 'varve cluster add'");
        }
    }

    // ---- Splits ----

    private List<Catalogue.Change> enable(int replicas, boolean paused) {
        NodeReport.Replica leader = leader(Descriptor.ROOT);
        checkReplicas(leader, 0); // The root drops all that the child has, so nothing is rewritten.
        return List.of(
                new Catalogue.Replicas(replicas),
                BalancerChange.pausing(paused).appliedTo(catalogue.balancing()),
                split(Job.Kind.ENABLE, Descriptor.ROOT, null, leader.memberNodes()));
    }

    private List<Catalogue.Change> splitAt(byte[] key) {
        Catalogue.Listed shard = catalogue.listedWith(key);
        if (shard == null) {
            requireNoJob(Descriptor.ROOT);
            throw later("the catalogue does not list the shard of this key yet");
        }
        boolean exists = Arrays.equals(key, Descriptor.start(shard.descriptor().range()));
        if (exists && (planned != null || key.length == 0 || catalogue.isPinned(key))) {
            throw invalid(
                    "shard " + shard.id() + " begins at \"" + shown(key) + "\" already",
                    "Choose a key inside a shard; 'varve shards list' shows their ranges");
        }
        for (byte[] prefix : catalogue.keptPrefixes()) {
            if (Catalogue.cuts(key, prefix)) {
                throw invalid(
                        "\"" + shown(key) + "\" lies inside the kept prefix \"" + shown(prefix) + "\"",
                        "Split at the prefix itself or outside it, or run 'varve shards keep --stop' for it");
            }
        }
        return exists
                ? pin(shard.id(), key)
                : List.of(
                        split(Job.Kind.SPLIT, shard.id(), key, splittable(shard).memberNodes()));
    }

    /** The job is done at once. It tells the operator and the events what has happened. */
    private List<Catalogue.Change> pin(int shard, byte[] boundary) {
        Job running = catalogue.jobOf(shard);
        if (running != null && running.kind() == Job.Kind.MERGE) {
            requireNoJob(shard);
        }
        Job job = job(Job.Kind.SPLIT, Job.Step.DONE, shard, 0, boundary, List.of(), null, null, null);
        return List.of(new Catalogue.Pinned(boundary, true), job.done(picture.nowMicros()));
    }

    /** Returns the leader of a shard that can be split now. */
    private NodeReport.Replica splittable(Catalogue.Listed shard) {
        requireNoJob(shard.id());
        RecoveryCheck.requireAllIds(catalogue, picture);
        NodeReport.Replica leader = agreeingLeader(shard);
        // The two shards share their files at first. Each rewrites its part before the old files are freed.
        checkReplicas(
                leader,
                planned instanceof Plan.Split split
                        ? split.childBytes()
                        : Math.min(leader.report().liveBytes(), leader.report().sizeBytes()) / 2);
        return leader;
    }

    /** Checks that each member of a group will link the child soon, and has room for it. */
    private void checkReplicas(NodeReport.Replica leader, long neededBytes) {
        int shard = leader.report().shard();
        for (String member : leader.members()) {
            String node = MessageIds.node(member);
            NodeReport report = report(node);
            int replicas = catalogue.replicasOn(node);
            FullNode full = new FullNode(node, catalogue, picture);
            boolean canMove = full.canMoveAny();
            if (replicas >= report.splitLimit()) {
                throw refusal(
                        Kind.BLOCKED,
                        "node '" + node + "' has " + replicas + " replicas, and splits stop at " + report.splitLimit(),
                        full.remedy("Merge small shards with 'varve shards merge', "
                                + (canMove ? "move replicas to other nodes with 'varve shards move'" : "add a node")
                                + ", or give the node more --memory"));
            }
            requireRoom(
                    node,
                    report,
                    neededBytes,
                    "Free some space there, or " + (canMove ? "move a replica to another node" : "add a node"));
            NodeReport.Replica replica = report.replicas().get(shard);
            String trouble = replica == null ? "" : replica.report().trouble();
            if (replica == null
                    || !picture.runs(shard, member)
                    || !replica.report().upToDate()
                    || !trouble.isEmpty()) {
                throw later("the replica on node '" + node + "' is not up to date"
                        + (trouble.isEmpty() ? "" : " (" + trouble + ")"));
            }
        }
    }

    private Job split(Job.Kind kind, int shard, byte @Nullable [] key, List<String> nodes) {
        return job(kind, Job.Step.FLUSH, shard, catalogue.newShardId(0), key, nodes, null, null, null);
    }

    // ---- Moves ----

    private List<Catalogue.Change> move(int id, @Nullable String from, @Nullable String to) {
        Catalogue.Listed shard = listed(id);
        String source = Picture.memberOn(from, shard.voters());
        Job running = catalogue.moveOf(id);
        if (running != null && source == null && from != null && from.equals(running.to())) {
            throw refusal(
                    Kind.BLOCKED,
                    "node '" + from + "' is the target of job " + running.number() + ", which still runs: "
                            + running.describe(),
                    "Wait for its end, or run 'varve shards cancel " + running.number() + "'");
        }
        checkEnds(shard, from, to);
        List<Catalogue.Change> changes = new ArrayList<>();
        if (running != null
                && running.kind() == Job.Kind.REFILL
                && running.step() == Job.Step.FETCH
                && Objects.equals(from, running.to())) { // Otherwise a node with a full disk could never be left.
            changes.add(running.cancelled(picture.nowMicros(), "the replica leaves node '" + from + "'"));
        } else if (running != null) {
            throw busy(running);
        } else if (!Repairs.goesFirst(shard, catalogue, picture)) {
            requireNoJob(id);
        }
        Job earlier = catalogue.jobOf(id);
        if (earlier != null && earlier.isUnwritten() && !earlier.isCancelling()) {
            changes.add(cancel(earlier, "shard " + id + " lacks a replica, and is repaired first"));
        }
        NodeReport.Replica leader = agreeingLeader(shard);
        if (to != null) {
            checkTarget(to, shard, leader.report().sizeBytes());
        }
        List<String> others =
                shard.voters().stream().filter(member -> !member.equals(source)).toList();
        int added = to == null ? 0 : 1;
        if (others.stream().filter(member -> picture.runs(id, member)).count() + added <= (others.size() + added) / 2) {
            throw later("too few of the other replicas of shard " + id + " run");
        }
        changes.add(job(
                Job.Kind.MOVE, to == null ? Job.Step.SWAP : Job.Step.FETCH, id, 0, null, List.of(), source, to, null));
        return changes;
    }

    private Job cancel(long number) {
        Job job = catalogue.job(number);
        if (job == null) {
            throw invalid("there is no job " + number, "'varve shards list' shows the jobs that run");
        } else if (job.step() == Job.Step.CANCELLED && request.repeated()) {
            return job;
        } else if (!job.isRunning()) {
            throw invalid("job " + number + " has ended already", "'varve shards list' shows the shards");
        } else if (job.kind() == Job.Kind.REFILL) {
            throw invalid(
                    "job " + number + " replaces a lost replica, and would begin again",
                    "Move the replica with 'varve shards move " + job.shard() + " --from " + job.to() + " --to NODE'");
        } else if (job.kind() != Job.Kind.MOVE && !job.isUnwritten()) {
            String done = switch (job.kind()) {
                case SPLIT -> " has written its split";
                case MERGE -> " has written its merge";
                default -> " enables shards";
            };
            throw invalid(
                    "job " + number + done + ", and cannot be cancelled",
                    "'varve shards list' shows what it waits for");
        }
        return cancel(job, "an operator asked for that");
    }

    private Job cancel(Job job, String why) {
        return job.isPlanned() && job.kind() != Job.Kind.MERGE
                ? job.cancelled(picture.nowMicros(), why)
                : job.cancelling(why);
    }

    private void checkEnds(Catalogue.Listed shard, @Nullable String from, @Nullable String to) {
        int count = shard.voters().size();
        List<String> nodes = shard.voters().stream().map(MessageIds::node).toList();
        String where = "Its replicas are on " + String.join(", ", nodes);
        if (from == null && to == null) {
            throw invalid("the move names no node", "Name the node to leave, the node to go to, or both");
        } else if (from != null && !nodes.contains(from)) {
            throw invalid("node '" + from + "' has no replica of shard " + shard.id(), where);
        } else if (to != null && nodes.contains(to)) {
            throw invalid("node '" + to + "' has a replica of shard " + shard.id() + " already", where);
        } else if (to != null && !picture.nodes().contains(to)) {
            throw invalid(
                    "'" + to + "' is not a node of the cluster",
                    "Choose one of " + String.join(", ", picture.nodes()) + ", or add it with 'varve cluster add'");
        } else if (to != null && catalogue.drained().contains(to)) {
            throw invalid(
                    "node '" + to + "' is drained",
                    "Choose another node, or run 'varve cluster drain --stop " + to + "'");
        } else if (to == null && count <= catalogue.replicas()) {
            throw invalid(
                    "shard " + shard.id() + " needs its " + count + " replicas", "Name a node to move this one to");
        } else if (from == null && count >= catalogue.replicas() + EXTRA_REPLICAS_MAX) {
            throw invalid(
                    "shard " + shard.id() + " has " + count + " replicas already, which is the most",
                    "Name a node to move one from");
        }
    }

    private void checkTarget(String to, Catalogue.Listed row, long sizeBytes) {
        NodeReport report = report(to);
        int shard = row.id();
        boolean repairs = Repairs.isNeeded(row, catalogue, picture);
        int replicas = catalogue.replicasOn(to) - (repairs ? Repairs.retiringOn(to, catalogue) : 0);
        if (replicas >= report.replicaLimit()) {
            String remedy = "Choose another node, or give this one more --memory";
            throw refusal(
                    Kind.BLOCKED,
                    "node '" + to + "' has " + replicas + " replicas, and takes at most " + report.replicaLimit(),
                    repairs ? remedy : new FullNode(to, catalogue, picture).remedy(remedy));
        } else if (report.replicas().containsKey(shard)) { // The order to delete it must not meet a member.
            throw later("node '" + to + "' has not deleted its old replica of shard " + shard + " yet"
                    + " (it waits for the ranges that it streams)");
        }
        requireRoom(to, report, sizeBytes, "Choose another node, or free some space there");
    }

    /** Returns what the running moves and merges have yet to bring to a node. */
    long arrivingBytes(String node, NodeReport report) {
        long bytes = 0;
        for (Job job : catalogue.runningJobs()) {
            NodeReport.Replica leader = picture.leader(job.shard());
            if (node.equals(job.to()) && job.step() == Job.Step.FETCH && leader != null) {
                NodeReport.Replica replica = report.replicas().get(job.shard());
                long fetched = replica == null ? 0 : replica.report().fetchedBytes();
                bytes += Math.max(0, leader.report().sizeBytes() - fetched);
            } else if (job.step() == Job.Step.COPY && job.nodes().contains(node)) {
                bytes += Math.max(0, picture.dataBytes(job.partner()) - picture.copiedBytes(job));
            }
        }
        return bytes;
    }

    void requireRoom(String node, NodeReport report, long neededBytes, String remedy) {
        long room = report.roomBytes() - arrivingBytes(node, report);
        if (room <= neededBytes) {
            throw refusal(
                    Kind.DISK_FULL,
                    String.format(
                            Locale.ROOT,
                            "node '%s' has room for %,d MiB, but the new replica needs %,d",
                            node,
                            Math.max(0, room) >> 20,
                            (neededBytes >> 20) + 1),
                    new FullNode(node, catalogue, picture).remedy(remedy));
        }
    }

    // ---- Drains ----

    private Catalogue.Drained drain(String node, boolean isDrained) {
        long others = picture.nodes().stream()
                .filter(other -> !other.equals(node) && !catalogue.drained().contains(other))
                .count();
        // A node with replicas is no member of the root if a leader has died while it changed the node's vote.
        if (!picture.nodes().contains(node) && !catalogue.drained().contains(node) && catalogue.replicasOn(node) == 0) {
            throw invalid(
                    "'" + node + "' is not a node of the cluster",
                    "Choose one of " + String.join(", ", picture.nodes()));
        } else if (isDrained && others < catalogue.replicas()) {
            throw invalid(
                    "each shard needs " + catalogue.replicas() + " nodes, but only " + others + " would remain",
                    "Add a node first, with 'varve cluster add'");
        }
        return new Catalogue.Drained(node, isDrained);
    }

    // ---- Kept prefixes ----

    private List<Catalogue.Change> unkeep(byte[] prefix) {
        if (!catalogue.isKept(prefix) && !request.repeated()) {
            throw invalid(
                    "the prefix \"" + shown(prefix) + "\" is not kept", "'varve shards list' shows the kept prefixes");
        }
        return List.of(new Catalogue.Kept(prefix, false));
    }

    // ---- All requests ----

    Job job(
            Job.Kind kind,
            Job.Step step,
            int shard,
            int child,
            byte @Nullable [] key,
            List<String> nodes,
            @Nullable String source,
            @Nullable String to,
            @Nullable MergePlan merge) {
        return new Job(
                catalogue.nextJobNumber(),
                request.id(),
                kind,
                step,
                shard,
                child,
                key,
                nodes,
                source,
                to,
                request.sender().user(),
                picture.nowMicros(),
                0,
                "",
                planned == null ? "" : planned.rule().label(),
                planned == null ? "" : planned.reason(),
                merge);
    }

    private Catalogue.Listed listed(int id) {
        Catalogue.Listed shard = catalogue.listed(id);
        if (shard == null) {
            requireNoJob(id);
            throw invalid("there is no shard " + id, "'varve shards list' shows the shards");
        }
        return shard;
    }

    /** Returns a shard that has keys. */
    Catalogue.Listed serving(int id) {
        Catalogue.Listed shard = listed(id);
        Merge merge = shard.descriptor().mergedInto();
        if (merge != null) {
            throw invalid(
                    "shard " + id + " has been merged into shard " + merge.merged(),
                    "'varve shards list' shows the present shards");
        }
        return shard;
    }

    void requireNoJob(int shard) {
        Job job = catalogue.jobOf(shard);
        if (job != null) {
            throw busy(job);
        }
    }

    private static StoreException busy(Job job) {
        return refusal(
                Kind.BLOCKED,
                "a shard has one job at a time, and job " + job.number() + " runs: " + job.describe(),
                "Wait for its end; 'varve shards list' shows its progress");
    }

    private NodeReport.Replica leader(int shard) {
        NodeReport.Replica leader = picture.leader(shard);
        if (leader == null) {
            throw later((shard == Descriptor.ROOT ? "the cluster" : "shard " + shard) + " has no leader");
        } else if (leader.report().joint()) {
            throw later("the members of the group are changing");
        }
        return leader;
    }

    NodeReport.Replica agreeingLeader(Catalogue.Listed shard) {
        NodeReport.Replica leader = leader(shard.id());
        if (!Repairs.reported(leader, catalogue).equals(shard)) {
            throw later("the catalogue does not agree with the leader of shard " + shard.id() + " yet");
        }
        return leader;
    }

    NodeReport report(String node) {
        NodeReport report = picture.reports().get(node);
        if (report == null) {
            throw refusal(Kind.OVERLOADED, "node '" + node + "' does not answer", "Start it, and try again");
        }
        return report;
    }

    static StoreException later(String cause) {
        return refusal(Kind.OVERLOADED, cause, "Try again later; 'varve shards list' shows the replicas");
    }

    public static StoreException invalid(String cause, String remedy) {
        return refusal(Kind.INVALID_ARGUMENT, cause, remedy);
    }

    static StoreException refusal(Kind kind, String cause, String remedy) {
        return new StoreException(kind, cause + "; nothing was changed. " + remedy);
    }
}
