package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.RequestRecord;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerInternals;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.protocol.MergeOrders;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.MergeStatus.State;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.format.DeadlineRow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Splits and merges the shards of {@link SimulatedShards} as the root's jobs would, and deletes the retired ones. Each
 * step meets elections, power cuts, cancellations and old orders. Sweeps, raises, scripts without keys and repeated
 * requests run meanwhile. The {@link MergeModel} checks the results.
 */
final class SimulatedMerges {

    /** The faults that a test can plant, each with a part of the violation that must show it. */
    enum MergeBug {
        PAGE_HAS_NO_ORIGINS("a shard has other keys"),
        PAGE_HAS_A_FOREIGN_DEADLINE_ROW("a shard lacks a deadline row");

        final String violation;

        MergeBug(String violation) {
            this.violation = violation;
        }
    }

    private static final String LETTERS = "abcdefghij";
    private static final int POLL_MILLIS = 20;
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** The jobs, requests and deletions that have not ended. */
    int open;

    int merged;
    int cancelled;
    int restarted;

    private final SimulatedShards cluster;
    private final RandomGenerator random;
    private final SimulatedPages pages;
    private final MergeModel model;
    private final SimulatedShards.Node node;

    /** Each sends an answered request again, and checks that it gets the same answer. */
    private final List<Runnable> repetitions = new ArrayList<>();

    /** Until this time no shard learns an outcome from its home. */
    private long silentToNanos;

    /** Begins with a cluster that has no keys yet. */
    SimulatedMerges(SimulatedShards cluster, @Nullable MergeBug bug) {
        this.cluster = cluster;
        this.random = cluster.random;
        this.pages = new SimulatedPages(cluster, bug);
        this.model = new MergeModel(cluster);
        this.node = cluster.new Node();
        cluster.mergeHost = pages;
        cluster.dropped = (_, request) -> cluster.nanos < silentToNanos
                && (request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask);
        for (SimulatedGroup group : cluster.groups.values()) {
            group.replicas.forEach(SimulatedReplica::equip);
            group.clockSkewMicros += random.nextInt(60_000);
            // The generations of the shards lie hours apart, and each begins a new one during the run.
            long hours = 2L + random.nextInt(10);
            group.steadySkewMicros = hours * RequestRecord.GENERATION_MICROS
                    - group.replicas.getFirst().store.clusterMicros()
                    - random.nextInt(10_000_000);
        }
    }

    /** Starts the jobs and the clients. They go on while the cluster is faulty. */
    void start() {
        for (int i = 0; i < 40; i++) {
            byte[] key = anyKey("~" + i);
            Write put = i % 4 == 0
                    ? new Write().put(key, bytes("kept"), Duration.ofHours(1))
                    : new Write().add(new ExpiringList(key));
            submit(put.command(Sender.ANONYMOUS), _ -> {});
        }
        open++;
        nextJob();
        useSlot(1);
        every(30, this::sweep);
        every(60, this::raise);
        every(60, () -> sendNamed(new Write().add(new Keyless()).continueOnFailure(Integer.MAX_VALUE)));
        every(60, () -> sendNamed(new Write().put(anyKey("%"), bytes("named"))));
    }

    /** Repeats the named requests. */
    void repeatRequests() {
        repetitions.forEach(Runnable::run);
    }

    void checkAtRest() {
        model.checkAtRest();
    }

    private void every(int millis, Runnable action) {
        cluster.after(random.nextDouble(2 * millis), () -> {
            if (cluster.faulty) {
                action.run();
                every(millis, action);
            }
        });
    }

    private byte[] anyKey(String suffix) {
        return bytes(LETTERS.charAt(random.nextInt(LETTERS.length())) + suffix);
    }

    private Descriptor listedWith(byte[] key) {
        return Objects.requireNonNull(cluster.catalogue.shardWith(key));
    }

    private boolean oneIn(int times) {
        return cluster.faulty && random.nextInt(times) == 0;
    }

    // ---- Jobs ----

    private void nextJob() {
        if (!cluster.faulty) {
            open--;
            return;
        }
        byte[] key = anyKey("");
        Descriptor shard = listedWith(key);
        byte[] end = shard.range().end();
        if (end != null && random.nextInt(3) > 0) {
            Descriptor above = listedWith(end);
            (random.nextBoolean() ? new Job(shard, above) : new Job(above, shard)).advance();
        } else if (Arrays.equals(key, shard.range().start())) {
            cluster.soon(this::nextJob);
        } else {
            cluster.split(key, this::nextJob);
        }
    }

    /** Gives an order to a replica that takes itself for the leader. The callback gets null after a failure. */
    private <T> void order(int shard, Function<MergeOrders, CompletableFuture<T>> order, Consumer<@Nullable T> then) {
        SimulatedReplica replica = cluster.group(shard).believedLeader();
        if (replica == null) {
            cluster.after(POLL_MILLIS, () -> then.accept(null));
            return;
        }
        var _ = order.apply(replica.leader.merges())
                .whenComplete((answer, _) -> cluster.after(random.nextDouble(POLL_MILLIS), () -> then.accept(answer)));
    }

    private final class Job {

        private final Descriptor target;
        private final Descriptor source;
        private final MergePlan plan;
        private final long beganNanos = cluster.nanos;
        private boolean isReady;
        private boolean cancels;
        private boolean sourceIsSplit;
        private int restarts;

        /** Whether an order to commit has been sent. The source may then retire at any time. */
        private boolean commits;

        Job(Descriptor target, Descriptor source) {
            this.target = target;
            this.source = source;
            this.plan = new MergePlan(cluster.stamp(), cluster.nextShard++, target.version(), source, 0);
            if (oneIn(15)) {
                pages.compactedToNanos = cluster.nanos + TimeUnit.MILLISECONDS.toNanos(1200);
            }
        }

        void advance() {
            disturb();
            byte[] key = anyKey("");
            if (isReady && !sourceIsSplit && oneIn(10) && isInside(key) && !commits) {
                sourceIsSplit = true;
                cluster.split(key, this::advance);
                return;
            }
            cancels |= oneIn(150) || cluster.nanos - beganNanos > PATIENCE_NANOS;
            Function<MergeOrders, CompletableFuture<MergeStatus>> order = cancels
                    ? orders -> orders.cancel(plan)
                    : isReady ? orders -> orders.commit(plan, List.of()) : orders -> orders.open(plan);
            commits |= isReady;
            if (isReady && oneIn(12)) {
                silentToNanos = cluster.nanos + TimeUnit.MILLISECONDS.toNanos(random.nextInt(1500));
            }
            if (oneIn(isReady ? 12 : 150)) {
                cluster.after(random.nextDouble(10), () -> order(target.id(), orders -> orders.cancel(plan), _ -> {}));
            }
            if (oneIn(4)) {
                cluster.after(
                        random.nextDouble(random.nextBoolean() ? 50 : 3000), () -> order(target.id(), order, _ -> {}));
            }
            order(target.id(), order, this::answered);
        }

        private boolean isInside(byte[] key) {
            return source.has(key) && !Arrays.equals(key, source.range().start());
        }

        private void disturb() {
            SimulatedGroup group = cluster.group(random.nextBoolean() ? target.id() : source.id());
            if (oneIn(isReady ? 6 : 15)) {
                cluster.after(random.nextDouble(10), random.nextInt(3) == 0 ? group::cutPower : group::upset);
            }
            SimulatedReplica leader = cluster.group(target.id()).believedLeader();
            if (leader != null && oneIn(5)) {
                leader.leader.trim(target.version(), _ -> {});
            }
        }

        private void answered(@Nullable MergeStatus status) {
            State state = status == null ? State.COPYING : status.state();
            restarts = Math.max(restarts, status == null ? 0 : status.restarts());
            if (state == State.MERGED) {
                restarted += restarts;
                list();
            } else if (state == State.CANCELLED) {
                cancelled++;
                cluster.after(5000, () -> {
                    if (model.revisionOf(plan.merged()) != 0) {
                        cluster.violations.add("a cancelled merge is committed");
                    }
                });
                nextJob();
            } else {
                isReady = state == State.READY;
                cancels |= state == State.CHANGED;
                advance();
            }
        }

        private void list() {
            merged++;
            long revision = model.revisionOf(plan.merged());
            Descriptor retired = model.descriptor(target.id());
            cluster.catalogue.learn(retired);
            cluster.catalogue.learn(source.retiredAsSource(
                    Objects.requireNonNull(retired.mergedInto()).at(revision)));
            if (oneIn(5)) {
                order(source.id(), orders -> orders.finish(plan.merged(), revision), _ -> {});
            }
            open += 2;
            delete(target.id(), cluster.nanos + 10 * PATIENCE_NANOS);
            delete(source.id(), cluster.nanos + 10 * PATIENCE_NANOS);
            cluster.trim(plan.merged(), 1, SimulatedMerges.this::nextJob);
        }
    }

    private void delete(int shard, long deadlineNanos) {
        order(shard, MergeOrders::mayBeDeleted, may -> {
            if (Boolean.TRUE.equals(may)) {
                cluster.group(shard).delete();
                open--;
            } else if (cluster.nanos > deadlineNanos) {
                cluster.violations.add("shard " + shard + " can never be deleted");
                open--;
            } else {
                cluster.after(100, () -> delete(shard, deadlineNanos));
            }
        });
    }

    // ---- Background work, since its threads do not run here ----

    /** Lets a leader look at one deadline row and one generation. Both may be foreign. */
    private void sweep() {
        SimulatedReplica replica = cluster.groupWith(anyKey("")).believedLeader();
        if (replica == null) {
            return;
        }
        List<Operation> sweeps = new ArrayList<>();
        List<byte[]> deadlines = replica.store.noteKeys(DeadlineRow.of(0), DeadlineRow.end(), Integer.MAX_VALUE);
        if (!deadlines.isEmpty()) {
            sweeps.add(SequencerInternals.endKeys(
                    List.of(deadlines.get(random.nextInt(deadlines.size()))), random.nextBoolean()));
        }
        byte[] row = replica.store.rows.ceilingKey(anyKey(""));
        if (row != null) {
            sweeps.add(SequencerInternals.sweep(Generation.ofRow(row), replica.store));
        }
        for (Operation sweep : sweeps) {
            replica.decide(new Write().add(sweep).command(Sender.SYSTEM), WriteSequencer.NO_DEADLINE, _ -> {});
        }
    }

    /** Raises a shard that some node takes for the owner of a key, as the first page of a listing does. */
    private void raise() {
        long highest = cluster.groups.values().stream()
                .mapToLong(SimulatedGroup::revision)
                .max()
                .orElseThrow();
        int shard = Objects.requireNonNull(node.shardWith(anyKey(""))).id();
        node.call(shard, new ShardRequest.Raise(highest + 1_000_000), _ -> {});
    }

    // ---- Named requests ----

    /** A script without keys. Its home is the first shard, which remembers the result. */
    private record Keyless() implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException("the simulation passes commands as objects");
        }

        @Override
        public Result apply(KeyView view) {
            return Result.of(true);
        }
    }

    /** Creates a collection, whose deadline has a row. */
    private record ExpiringList(byte[] key) implements Operation.OnKey {

        @Override
        public Result apply(KeyView view) {
            view.create(key, KeyType.LIST).put(bytes("0"), bytes("kept"));
            view.setDeadline(key, view.times().clusterMicros() + TimeUnit.HOURS.toMicros(1));
            return Result.of(true);
        }
    }

    private void submit(Command command, Consumer<Outcome> then) {
        open++;
        cluster.submit(node, command, outcome -> {
            open--;
            then.accept(outcome);
        });
    }

    private void sendNamed(Write write) {
        Command plain = write.command(Sender.ANONYMOUS);
        Command command = plain.named(
                plain.operations().isEmpty()
                        ? RequestId.ofClient(bytes("key" + cluster.stamp()), plain)
                        : RequestId.ofNode(cluster.stamp(), 0, 1));
        submit(command, first -> repetitions.add(() -> repeat(command, first, () -> {})));
    }

    private void repeat(Command command, Outcome first, Runnable then) {
        submit(command, second -> {
            if (first instanceof Outcome.Committed one
                    && second instanceof Outcome.Committed other
                    && one.revision() != other.revision()) {
                cluster.violations.add("a repeated request has taken effect again");
            }
            then.run();
        });
    }

    /** Sends the requests of one slot in turn, each of them twice. They visit all shards. */
    private void useSlot(long number) {
        if (cluster.faulty) {
            Command plain = new Write().put(anyKey("%"), bytes("slot")).command(Sender.ANONYMOUS);
            Command command = plain.named(
                    number % 2 == 0
                            ? RequestId.ofClient(bytes("@" + "s".repeat(22) + "/0/" + number), plain)
                            : RequestId.ofNode(0, 0, number));
            submit(
                    command,
                    first -> cluster.after(
                            random.nextDouble(60), () -> repeat(command, first, () -> useSlot(number + 1))));
        }
    }
}
