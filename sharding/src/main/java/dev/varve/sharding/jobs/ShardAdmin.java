package dev.varve.sharding.jobs;

import dev.varve.commands.Sender;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.node.ShardHost;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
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

    /** The level that enabling raises. Each shard inherits it, so that no command has to raise the level of a shard. */
    public static final int LEVEL = ClusterLevel.MORE_REDIS;

    private final @Nullable JobDesk desk;

    private ShardAdmin(@Nullable JobDesk desk) {
        this.desk = desk;
    }

    /** Returns calls that refuse every change. */
    public static ShardAdmin ofSingleServer() {
        return new ShardAdmin(null);
    }

    /**
     * Lets a node take requests and orders, and run the jobs while it leads the root.
     *
     * @param keeper follows the host already
     * @param blocking runs tasks that may wait for the disk
     * @param zone that of the node, or empty
     */
    public static ShardAdmin start(
            ShardHost host,
            MapKeeper keeper,
            Environment environment,
            Executor blocking,
            String zone,
            JobListener listener) {
        JobDesk desk = new JobDesk(host, keeper, environment, blocking, zone, listener);
        desk.open();
        return new ShardAdmin(desk);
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

    /** Splits the shard that has a key. The new shard begins with that key. */
    public CompletableFuture<Job> splitAt(byte[] key, Sender sender, long deadlineNanos) {
        return job(new Wish.SplitAt(key), sender, deadlineNanos);
    }

    /** Splits a shard near the middle of its bytes, outside kept prefixes. */
    public CompletableFuture<Job> split(int shard, Sender sender, long deadlineNanos) {
        return job(new Wish.Split(shard), sender, deadlineNanos);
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

    /** Begins to cancel a move or a split. The job is done instead if it has changed its shard already. */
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
        return desk == null ? single() : desk.recovery.recover(shard, from, confirmed, sender, deadlineNanos);
    }

    /** Forbids splits between the keys that begin with a prefix. */
    public CompletableFuture<Void> keep(byte[] prefix, Sender sender, long deadlineNanos) {
        return request(new Wish.Keep(prefix, true), sender, deadlineNanos).thenAccept(_ -> {});
    }

    /** Allows such splits again. */
    public CompletableFuture<Void> unkeep(byte[] prefix, Sender sender, long deadlineNanos) {
        return request(new Wish.Keep(prefix, false), sender, deadlineNanos).thenAccept(_ -> {});
    }

    /** Returns a job once this node knows that it has ended, or as it is at the deadline. */
    public CompletableFuture<Job> await(long job, long deadlineNanos) {
        return desk == null ? single() : desk.await(job, deadlineNanos);
    }

    /** Asks all nodes, for a few seconds at most. Needs no leader, checks no rights, and sends nothing if unsharded. */
    public CompletableFuture<ShardList> list() {
        return desk == null ? CompletableFuture.completedFuture(ShardList.EMPTY) : desk.list();
    }

    private CompletableFuture<Job> job(Wish wish, Sender sender, long deadlineNanos) {
        return request(wish, sender, deadlineNanos).thenApply(answer -> CatalogueRows.readJob(new BodyReader(answer)));
    }

    private CompletableFuture<byte[]> request(Wish wish, Sender sender, long deadlineNanos) {
        return desk == null ? single() : desk.request(wish, sender, deadlineNanos);
    }

    private static <T> CompletableFuture<T> single() {
        return CompletableFuture.failedFuture(RequestCheck.invalid(
                "a single server cannot have shards", "Run a cluster of at least three nodes, with --peers"));
    }
}
