package dev.varve.sharding.leader;

import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.protocol.MergeHost;
import dev.varve.sharding.protocol.MergeOrders;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Takes the orders of merges to the {@link MergeTarget} or the {@link Participant} of a leader. Thread-safe. */
final class Merges implements MergeOrders {

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final Coordinator coordinator;
    private final Participant participant;

    Merges(ShardLeader leader, Coordinator coordinator, Participant participant) {
        this.leader = leader;
        this.steps = leader.steps;
        this.coordinator = coordinator;
        this.participant = participant;
    }

    /** An order that has no answer yet. Its future completes without the sequencer's lock. */
    private final class Order<T> {

        final CompletableFuture<T> result = new CompletableFuture<>();

        /** Takes the lock, and then the step. */
        CompletableFuture<T> begin(Runnable step) {
            steps.locked(() -> take(step));
            return result;
        }

        /** Takes a step if this node leads. */
        void take(Runnable step) {
            try {
                leader.requireLeading();
                step.run();
            } catch (StoreException e) {
                fail(e);
            }
        }

        void answer(T value) {
            steps.later(() -> result.complete(value));
        }

        void fail(StoreException failure) {
            steps.later(() -> result.completeExceptionally(failure));
        }

        /** Takes a step after a ReadIndex round. */
        void ifStillLeading(Runnable step) {
            leader.ifStillLeading(_ -> result.completeExceptionally(ShardLeader.notLeading()), step);
        }
    }

    // ---- The target ----

    private void report(Order<MergeStatus> order, MergePlan plan) {
        order.take(() -> order.answer(leader.mergeTarget().status(plan)));
    }

    private Consumer<@Nullable StoreException> reporting(Order<MergeStatus> order, MergePlan plan) {
        return failure -> {
            if (failure == null) {
                report(order, plan);
            } else {
                order.fail(failure);
            }
        };
    }

    @Override
    public CompletableFuture<MergeStatus> open(MergePlan plan) {
        Order<MergeStatus> order = new Order<>();
        return order.begin(() -> {
            MergeHost host = leader.mergeHost();
            if (host == null) {
                throw ShardLeader.notLeading();
            } else if (!leader.mergeTarget().isNew(plan)) {
                report(order, plan);
                return;
            }
            steps.later(() -> host.reach(
                    ClusterLevel.BASE,
                    0,
                    failure -> steps.locked(() -> {
                        if (failure == null) {
                            open(order, plan);
                        } else {
                            order.fail(failure);
                        }
                    })));
        });
    }

    private void open(Order<MergeStatus> order, MergePlan plan) {
        order.take(() -> {
            MergeTarget target = leader.mergeTarget();
            if (!target.isNew(plan)) {
                report(order, plan);
            } else if (!target.defers(() -> open(order, plan))) {
                target.open(plan, reporting(order, plan));
            }
        });
    }

    @Override
    public CompletableFuture<MergeStatus> commit(MergePlan plan, List<String> members) {
        Order<MergeStatus> order = new Order<>();
        return order.begin(() -> leader.mergeTarget().commit(plan, members, () -> report(order, plan)));
    }

    @Override
    public CompletableFuture<MergeStatus> cancel(MergePlan plan) {
        Order<MergeStatus> order = new Order<>();
        return order.begin(() -> cancel(order, plan));
    }

    private void cancel(Order<MergeStatus> order, MergePlan plan) {
        MergeTarget target = leader.mergeTarget();
        MergeStatus.State state = target.status(plan).state();
        if (state == MergeStatus.State.MERGED || state == MergeStatus.State.CANCELLED) {
            report(order, plan);
        } else if (!target.defers(() -> order.take(() -> cancel(order, plan)))) {
            target.cancel(plan, reporting(order, plan));
        }
    }

    // ---- The source, and retired shards ----

    @Override
    public CompletableFuture<Void> finish(int merged, long revision) {
        Order<Boolean> order = new Order<>();
        return order.begin(() -> finish(order, merged, revision)).thenAccept(_ -> {});
    }

    private void finish(Order<Boolean> order, int merged, long revision) {
        HeldLock freeze = participant.freeze();
        if (retiresInto(leader.descriptor(), merged)) {
            order.answer(true);
        } else if (freeze != null && retiresInto(freeze.retired, merged)) {
            // A merged shard that was recovered without its archive knows only a lower bound.
            participant.finish(
                    new ShardRequest.Finish(freeze.attempt, Math.max(revision, freeze.revision + 1)),
                    _ -> steps.locked(() -> confirmRetired(order, merged)));
        } else {
            order.ifStillLeading(() -> order.fail(new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "shard " + leader.id + " has not prepared a merge into shard " + merged)));
        }
    }

    private void confirmRetired(Order<Boolean> order, int merged) {
        if (retiresInto(leader.descriptor(), merged)) {
            order.answer(true);
        } else {
            order.fail(new StoreException(
                    StoreException.Kind.OVERLOADED, "shard " + leader.id + " has not finished its merge; try again"));
        }
    }

    private static boolean retiresInto(@Nullable Descriptor shard, int merged) {
        Merge merge = shard == null ? null : shard.mergedInto();
        return merge != null && merge.merged() == merged;
    }

    @Override
    public CompletableFuture<Boolean> mayBeDeleted() {
        Order<Boolean> order = new Order<>();
        return order.begin(() ->
                order.ifStillLeading(() -> order.answer(leader.descriptor().isRetired()
                        && participant.oldestPrepare() == Long.MAX_VALUE
                        && !coordinator.hasDecisions())));
    }
}
