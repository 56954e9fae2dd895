package dev.varve.sharding.jobs;

import dev.varve.commands.Sender;
import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.Survivor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Recovers a group that has lost its majority, for the operator who has asked this node.
 *
 * <ol>
 *   <li>It asks all nodes for their replicas of the group, and {@link RecoveryCheck} makes the plan.
 *   <li>It reserves the epoch. For a shard the root's leader writes it into the catalogue, which closes all replicas.
 *       For the root each node that answers grants it to one survivor.
 *   <li>It orders the survivor to enter the epoch. For a shard the root's leader repeats that order, if need be.
 *   <li>It waits until the survivor leads. The other nodes must also have fetched a recovered root: they close their
 *       ports for that, and the recovery of a shard would meanwhile take them for lost.
 * </ol>
 *
 * <p>Thread-safe.
 */
final class Recovery {

    private static final int INSPECT = 1;
    private static final int CLAIM = 2;

    private static final long ANSWER_MILLIS = 3000;
    private static final long RETRY_MILLIS = 200;

    /** A refusal that may end by itself is tried again for so long, and for half the time of the request at most. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** By this time the survivor of a claim has restarted, and the check refuses a second recovery. */
    private static final long CLAIM_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final ShardHost host;
    private final MapKeeper keeper;
    private final Environment environment;
    private final Ticker ticker;
    private final NodeCalls calls;
    private final Survey survey;
    private final JobDesk desk;

    /** The last claim to the root that this node has granted. Guarded by the monitor. */
    private @Nullable Claim granted;

    private record Claim(int epoch, String node, long sinceNanos) {}

    Recovery(ShardHost host, MapKeeper keeper, Environment environment, NodeCalls calls, Survey survey, JobDesk desk) {
        this.host = host;
        this.keeper = keeper;
        this.environment = environment;
        this.ticker = environment.ticker();
        this.calls = calls;
        this.survey = survey;
        this.desk = desk;
        calls.handle(MessageIds.SHARD_RECOVERY, body -> CompletableFuture.completedFuture(answer(body)));
    }

    // ---- Answers to other nodes ----

    private byte[] answer(byte[] body) {
        BodyReader in = new BodyReader(body);
        int kind = in.u8();
        return switch (kind) {
            case INSPECT -> inspectOwn(in.i32());
            case CLAIM -> grant(in.i32(), in.text());
            default -> throw new IllegalArgumentException("unknown kind of question: " + kind);
        };
    }

    private byte[] inspectOwn(int shard) {
        try {
            Survivor survivor = host.survivor(shard);
            return survivor == null ? NodeCalls.NOTHING : survivor.encode();
        } catch (IOException e) {
            throw new StoreException(Kind.IO, "it cannot read its log: " + IoErrors.describe(e), e);
        }
    }

    private synchronized byte[] grant(int epoch, String node) {
        Claim last = granted;
        long now = ticker.nanos();
        if (last != null && last.epoch == epoch && !last.node.equals(node) && now - last.sinceNanos < CLAIM_NANOS) {
            throw RecoveryCheck.runsAlready(Descriptor.ROOT, last.node);
        }
        granted = new Claim(epoch, node, now);
        return NodeCalls.NOTHING;
    }

    // ---- The plan ----

    /** A plan, with the nodes that have a replica of its group. */
    private record Found(RecoveryPlan plan, Set<String> nodes) {}

    /** See {@link ShardAdmin#recover}. */
    CompletableFuture<RecoveryPlan> recover(
            int shard, @Nullable String from, boolean confirmed, Sender sender, long deadlineNanos) {
        if (from == null && confirmed) {
            return CompletableFuture.failedFuture(RequestCheck.invalid(
                    "a recovery must name its node", "Check it first, and then name the node of that plan"));
        }
        long now = ticker.nanos();
        long patientUntilNanos = now + Math.min(PATIENCE_NANOS, (deadlineNanos - now) / 2);
        return retrying(
                        () -> calls.blocking(() -> find(shard, from, sender, patientUntilNanos)),
                        failure -> failure.kind() == Kind.OVERLOADED || failure.kind() == Kind.NO_LEADER,
                        patientUntilNanos)
                .thenCompose(found -> confirmed
                        ? carryOut(found, sender, deadlineNanos).thenApply(_ -> found.plan)
                        : CompletableFuture.completedFuture(found.plan));
    }

    private CompletableFuture<Found> find(int shard, @Nullable String from, Sender sender, long untilNanos) {
        desk.checkRights(sender);
        // The plan for a whole cluster is made before its root is recovered.
        boolean isPreview = from == null && Survey.root(host).leader() == null;
        CompletableFuture<byte[]> current =
                shard == Descriptor.ROOT || isPreview || !keeper.catalogue().isEnabled()
                        ? CompletableFuture.completedFuture(NodeCalls.NOTHING)
                        : desk.current(untilNanos).exceptionally(_ -> {
                            throw new StoreException(
                                    ticker.nanos() - untilNanos < 0 ? Kind.NO_LEADER : Kind.BLOCKED,
                                    "the root has no leader; nothing was changed. Start most of its voters. If they are"
                                            + " lost for good, first run 'varve shards recover 0'");
                        });
        return current.thenCompose(_ -> calls.blocking(() -> {
            ShardMap map = keeper.map();
            // A recovered root promotes its learners, and lacks each of them for a moment.
            List<String> nodes = Stream.concat(
                            Objects.requireNonNull(survey.own().replicas().get(Descriptor.ROOT)).memberNodes().stream(),
                            map.nodes(shard).stream())
                    .distinct()
                    .toList();
            // A root without a leader may have yet to apply the rows of the newest shards.
            RecoveryCheck.checkBasics(isPreview ? Descriptor.ROOT : shard, from, map.catalogue(), nodes);
            return inspect(nodes, shard)
                    .thenCombine(
                            children(shard, map, nodes),
                            (survivors, children) -> new Found(
                                    RecoveryCheck.plan(
                                            shard,
                                            from == null ? RecoveryCheck.best(survivors, host.node()) : from,
                                            survivors,
                                            children,
                                            map.catalogue()),
                                    survivors.keySet()));
        }));
    }

    /** The child of a running split counts once the job has seen the split, or a node has the child. */
    private CompletableFuture<Set<Integer>> children(int shard, ShardMap map, List<String> nodes) {
        Set<Integer> children = new TreeSet<>();
        ShardMap.Shard known = map.shard(shard);
        if (known != null) {
            known.descriptor().children().forEach(child -> children.add(child.id()));
        }
        Job job = map.catalogue().jobOf(shard);
        if (job == null || job.child() == 0 || job.child() == shard) {
            return CompletableFuture.completedFuture(children);
        }
        return inspect(nodes, job.child()).thenApply(linked -> {
            if (!linked.isEmpty() || (job.step() != Job.Step.FLUSH && job.step() != Job.Step.WRITE)) {
                children.add(job.child());
            }
            return children;
        });
    }

    /** Returns the usable replicas of a group by their nodes. Fails while one is being opened. */
    private CompletableFuture<Map<String, Survivor>> inspect(Collection<String> nodes, int shard) {
        Map<String, Survivor> found = new ConcurrentSkipListMap<>();
        byte[] question = new BodyWriter(8).u8(INSPECT).i32(shard).bytes();
        CompletableFuture<?>[] answers = nodes.stream()
                .map(node -> ask(node, question).handle((body, failure) -> {
                    StoreException reason = failure == null ? null : NodeCalls.reason(failure);
                    if (reason != null && reason.kind() == Kind.OVERLOADED) {
                        throw RecoveryCheck.later(
                                "node '" + node + "' cannot report on its replica yet: " + reason.getMessage());
                    }
                    return reason == null && body.length > 0 && found.put(node, Survivor.decode(body)) == null;
                }))
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(answers).thenApply(_ -> found);
    }

    private CompletableFuture<byte[]> ask(String node, byte[] question) {
        return calls.call(node, MessageIds.SHARD_RECOVERY, question, ANSWER_MILLIS);
    }

    // ---- The recovery ----

    private CompletableFuture<Boolean> carryOut(Found found, Sender sender, long deadlineNanos) {
        RecoveryPlan plan = found.plan;
        Survivor survivor = plan.survivor();
        String member = MessageIds.newMember(survivor.node(), environment.random());
        Order order = new Order.Recover(survivor.node(), plan.shard(), plan.epoch(), survivor.member(), member);
        CompletableFuture<byte[]> reserved = plan.shard() == Descriptor.ROOT
                ? claim(found)
                : desk.request(
                        new Request.Wish.Recover(
                                new Catalogue.Listed(survivor.descriptor(), List.of(member), plan.epoch())),
                        sender,
                        deadlineNanos);
        // The last attempt must end before the deadline, so that the operator learns what is missing.
        long untilNanos = deadlineNanos - TimeUnit.MILLISECONDS.toNanos(ANSWER_MILLIS);
        return reserved.thenCompose(_ -> retrying(() -> advance(found, order), _ -> true, untilNanos)
                .exceptionally(failure -> {
                    StoreException reason = NodeCalls.reason(failure);
                    throw new StoreException(
                            Kind.OUTCOME_UNKNOWN,
                            "the recovery of " + RecoveryCheck.name(plan.shard()) + " was ordered, but has not ended: "
                                    + reason.getMessage().replaceFirst("; nothing was changed.*", ""),
                            reason);
                }));
    }

    /** All claimants ask in the order of the names, so one of them gets all nodes. */
    private CompletableFuture<byte[]> claim(Found found) {
        byte[] question = new BodyWriter(32)
                .u8(CLAIM)
                .i32(found.plan.epoch())
                .text(found.plan.survivor().node())
                .bytes();
        CompletableFuture<byte[]> all = CompletableFuture.completedFuture(NodeCalls.NOTHING);
        for (String node : new TreeSet<>(found.nodes)) {
            all = all.thenCompose(_ -> ask(node, question));
        }
        return all.exceptionally(failure -> {
            StoreException reason = NodeCalls.reason(failure);
            throw reason.kind() == Kind.BLOCKED ? reason : RecoveryCheck.later(reason.getMessage());
        });
    }

    /** Repeats the order, and fails with what is still missing. */
    private CompletableFuture<Boolean> advance(Found found, Order order) {
        RecoveryPlan plan = found.plan;
        Set<String> awaited = plan.shard() == Descriptor.ROOT ? found.nodes : Set.of(order.node());
        return calls.call(order.node(), MessageIds.SHARD_ORDER, order.encode(), ANSWER_MILLIS)
                .thenCompose(_ -> inspect(awaited, plan.shard()))
                .thenApply(now -> {
                    for (String node : awaited) {
                        Survivor replica = now.get(node);
                        if (replica == null || replica.epoch() < plan.epoch()) {
                            throw new StoreException(Kind.NO_LEADER, "node '" + node + "' is not in the new epoch yet");
                        }
                    }
                    if (now.values().stream().noneMatch(Survivor::leads)) {
                        throw new StoreException(Kind.NO_LEADER, "node '" + order.node() + "' does not lead yet");
                    }
                    return true;
                });
    }

    private <T> CompletableFuture<T> retrying(
            Supplier<CompletableFuture<T>> attempt, Predicate<StoreException> mayEnd, long untilNanos) {
        return attempt.get().exceptionallyCompose(failure -> {
            StoreException reason = NodeCalls.reason(failure);
            if (!mayEnd.test(reason) || ticker.nanos() - untilNanos >= 0) {
                return CompletableFuture.failedFuture(reason);
            }
            return new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, RETRY_MILLIS, TimeUnit.MILLISECONDS)
                    .thenCompose(_ -> retrying(attempt, mayEnd, untilNanos));
        });
    }
}
