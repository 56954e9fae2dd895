package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Peers;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.jobs.BalancerChange;
import dev.varve.sharding.jobs.JobHandlers;
import dev.varve.sharding.jobs.JobListener;
import dev.varve.sharding.jobs.LossPlan;
import dev.varve.sharding.jobs.RecoveryPlan;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.jobs.RequestCheck;
import dev.varve.sharding.jobs.ShardList;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Environment;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The calls of operators, on any node. No call blocks. A future fails with a {@link StoreException}, perhaps as the
 * cause of a {@link java.util.concurrent.CompletionException}. Unless its kind is {@code OUTCOME_UNKNOWN}, nothing was
 * changed.
 *
 * <p>A change needs the right {@code admin}, which the root's leader checks. It waits for that leader until its
 * deadline, which is on the node's ticker. A call that starts a job answers when the row of the job is committed.
 * Thread-safe.
 */
public final class ShardAdmin {

    private final @Nullable Node node;

    /** The parts that a single server lacks. */
    private record Node(Peers peers, MapKeeper keeper, JobRequests requests, Recovery recovery, LossRecovery losses) {}

    private ShardAdmin(@Nullable Node node) {
        this.node = node;
    }

    /** Returns calls that refuse every change. */
    public static ShardAdmin ofSingleServer() {
        return new ShardAdmin(null);
    }

    /**
     * Lets a node take requests and orders, and run the jobs while it leads the root.
     *
     * @param keeper follows the host already
     * @param zone that of the node, or empty
     */
    public static ShardAdmin start(
            ShardHost host,
            MapKeeper keeper,
            ShardCalls calls,
            Environment environment,
            String zone,
            JobListener listener) {
        JobHandlers jobs = new JobHandlers(host, keeper, environment, zone, listener);
        JobRequests requests = new JobRequests(host, keeper, jobs, environment.random());
        Recovery recovery = new Recovery(host, keeper, jobs, requests, calls, environment.random());
        LossRecovery losses = new LossRecovery(host, keeper, jobs, recovery);
        return new ShardAdmin(new Node(host.peers(), keeper, requests, recovery, losses));
    }

    /**
     * Gives all keys to the first shard, with 3 or 5 replicas. That cannot be undone.
     *
     * @param paused true to pause the balancer from the start
     */
    public CompletableFuture<Job> enable(int replicas, boolean paused, Sender sender, long deadlineNanos) {
        return job(new Wish.Enable(replicas, paused), sender, deadlineNanos);
    }

    /** Enables shards for a caller that places them itself, so the balancer is paused. */
    public CompletableFuture<Job> enable(int replicas, Sender sender, long deadlineNanos) {
        return enable(replicas, true, sender, deadlineNanos);
    }

    /** Changes the settings of the balancer. After the answer to a pause it begins no further job. */
    public CompletableFuture<Void> setBalancer(BalancerChange change, Sender sender, long deadlineNanos) {
        return request(new Wish.Balance(change), sender, deadlineNanos).thenAccept(_ -> {});
    }

    /** Lets the balancer take all replicas and the vote from a node, or use the node again. */
    public CompletableFuture<Void> drain(String node, boolean isDrained, Sender sender, long deadlineNanos) {
        return request(new Wish.Drain(node, isDrained), sender, deadlineNanos).thenAccept(_ -> {});
    }

    /** Splits the shard that has a key, and pins that boundary. If a shard begins there, the job is done at once. */
    public CompletableFuture<Job> splitAt(byte[] key, Sender sender, long deadlineNanos) {
        return job(new Wish.SplitAt(key), sender, deadlineNanos);
    }

    /** Splits a shard near the middle of its bytes, outside kept prefixes. */
    public CompletableFuture<Job> split(int shard, Sender sender, long deadlineNanos) {
        return job(new Wish.Split(shard), sender, deadlineNanos);
    }

    /** Merges two neighbours into a new shard. */
    public CompletableFuture<Job> merge(int one, int other, Sender sender, long deadlineNanos) {
        return job(new Wish.Merge(one, other), sender, deadlineNanos);
    }

    /**
     * Moves a replica.
     *
     * @param from null adds a replica
     * @param to null removes one
     */
    public CompletableFuture<Job> move(
            int shard, @Nullable String from, @Nullable String to, Sender sender, long deadlineNanos) {
        return job(new Wish.Move(shard, from, to), sender, deadlineNanos);
    }

    /** Begins to cancel a move, split or merge. The job is done instead if it has changed its shard already. */
    public CompletableFuture<Job> cancel(long job, Sender sender, long deadlineNanos) {
        return job(new Wish.Cancel(job), sender, deadlineNanos);
    }

    /**
     * Recovers a group that has lost its majority, from the replica on one node. Answers when that replica leads.
     *
     * @param shard 0 for the root, which then needs no leader
     * @param from null to choose the best replica, for a plan
     * @param confirmed false to change nothing, and only return the plan
     */
    public CompletableFuture<RecoveryPlan> recover(
            int shard, @Nullable String from, boolean confirmed, Sender sender, long deadlineNanos) {
        return recover(shard, from, confirmed, sender, deadlineNanos, _ -> {});
    }

    /** Also gives {@code saved} the copies that the nodes have saved, or would save. Its last call counts. */
    public CompletableFuture<RecoveryPlan> recover(
            int shard,
            @Nullable String from,
            boolean confirmed,
            Sender sender,
            long deadlineNanos,
            Consumer<List<ReplicaCopy>> saved) {
        return run(
                sender,
                node -> node.recovery.recover(shard, from, confirmed, sender, node.peers.at(deadlineNanos), saved));
    }

    /**
     * Recovers a shard that has no usable replica, from the store that a restore has staged on a node. Answers when the
     * new replica leads. A partner of a merge becomes gone instead.
     *
     * @param from may be null for such a partner
     * @param isEmpty true to give up the keys, so that no staged store is needed
     * @param confirmed false to change nothing, and only return the plan
     */
    public CompletableFuture<LossPlan> recoverLost(
            int shard, @Nullable String from, boolean isEmpty, boolean confirmed, Sender sender, long deadlineNanos) {
        return recoverLost(shard, from, isEmpty, confirmed, sender, deadlineNanos, _ -> {});
    }

    /** Also gives {@code saved} the copies of the old replicas, as a recovery from a replica does. */
    public CompletableFuture<LossPlan> recoverLost(
            int shard,
            @Nullable String from,
            boolean isEmpty,
            boolean confirmed,
            Sender sender,
            long deadlineNanos,
            Consumer<List<ReplicaCopy>> saved) {
        return run(
                sender,
                node -> node.losses.recover(
                        shard, from, isEmpty, confirmed, sender, node.peers.at(deadlineNanos), saved));
    }

    /** Returns the commit revision of an attempt if a recovery has found its decision, and otherwise "aborted". */
    public long outcomeInGoneHome(AttemptId attempt) {
        return node == null
                ? ShardRequest.Finish.ABORTED
                : node.recovery.outcomes().inGoneHome(attempt);
    }

    /** Forbids splits inside a prefix. If the prefix is split already, the balancer joins it. */
    public CompletableFuture<Void> keep(byte[] prefix, Sender sender, long deadlineNanos) {
        return request(new Wish.Keep(prefix, true), sender, deadlineNanos).thenAccept(_ -> {});
    }

    /** Allows such splits again. */
    public CompletableFuture<Void> unkeep(byte[] prefix, Sender sender, long deadlineNanos) {
        return request(new Wish.Keep(prefix, false), sender, deadlineNanos).thenAccept(_ -> {});
    }

    /** Returns a job once this node knows that it has ended, or as it is at the deadline. */
    public CompletableFuture<Job> await(long job, long deadlineNanos) {
        return run(Sender.SYSTEM, node -> node.requests.await(job, node.peers.at(deadlineNanos)));
    }

    /** Asks all nodes, for a few seconds at most. Needs no leader, checks no rights, and sends nothing if unsharded. */
    public CompletableFuture<ShardList> list() {
        return node == null || !node.keeper.catalogue().isEnabled()
                ? CompletableFuture.completedFuture(ShardList.EMPTY)
                : run(Sender.SYSTEM, node -> node.requests.list());
    }

    private CompletableFuture<Job> job(Wish wish, Sender sender, long deadlineNanos) {
        return request(wish, sender, deadlineNanos).thenApply(answer -> CatalogueRows.readJob(new BodyReader(answer)));
    }

    private CompletableFuture<byte[]> request(Wish wish, Sender sender, long deadlineNanos) {
        return run(sender, node -> node.requests.send(wish, sender, node.peers.at(deadlineNanos)));
    }

    private <T> CompletableFuture<T> run(Sender sender, Function<Node, T> task) {
        Node parts = node;
        if (parts != null) {
            return parts.peers.start(sender.tenant(), () -> task.apply(parts));
        }
        return CompletableFuture.failedFuture(RequestCheck.invalid(
                "a single server cannot have shards", "Run a cluster of at least three nodes, with --peers"));
    }
}
