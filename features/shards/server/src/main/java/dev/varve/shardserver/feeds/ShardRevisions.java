package dev.varve.shardserver.feeds;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.RangeLogs.Confirmed;
import dev.varve.service.feeds.Refusal;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Awaits, confirms and raises the revision of one shard, for all readers of a node. Each of the three has at most one
 * message under way, however many readers there are. Thread-safe; no method blocks.
 */
final class ShardRevisions {

    /** Asks for the revision of a replica once that has passed another one, or after a second. */
    static final FeedRpc<Long, Confirmed> REVISION = FeedRpc.of(
            MessageIds.FEED_REVISION,
            Codec.ofFields(BodyWriter::i64, BodyReader::i64),
            Codec.ofFields(
                    ShardRevisions::write,
                    in -> new Confirmed(
                            in.i64(),
                            Descriptor.decode(in.longBytes()),
                            in.hasMore() ? in.list(in::range) : List.of())));

    /** Stands for a revision in a question that asks for a ReadIndex round. */
    static final long CURRENT = -1;

    /** A prepared write is in doubt after so long. Confirmations then no longer wait for it. */
    private static final Duration PREPARED_MAX = Duration.ofMillis(FeedRpc.WAIT_MILLIS_MAX / 2);

    /** A node raises a shard at most 20 times a second. */
    private static final long RAISE_MILLIS = 50;

    /** The pause for a reader that has read a replica which is behind the one that is asked now. */
    private static final long BEHIND_MILLIS = 5;

    private final ShardLogs logs;
    private final ShardCalls leaders;
    private final int shard;

    /** The node whose replica has answered last, or null. */
    volatile @Nullable String lastNode;

    private record Asker(long deadlineNanos, CompletableFuture<@Nullable Confirmed> answer) {}

    private final Queue<Asker> askers = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean confirming = new AtomicBoolean();
    private final AtomicBoolean raising = new AtomicBoolean();

    /** Ends when a replica has passed {@link #awaited}. */
    @GuardedBy("this")
    private CompletableFuture<?> written = CompletableFuture.completedFuture(Empty.EMPTY);

    @GuardedBy("this")
    private long awaited;

    /** The floor of the next raise, or 0. */
    @GuardedBy("this")
    private long floor;

    /** The revision after the last raise. */
    @GuardedBy("this")
    private long raised;

    ShardRevisions(ShardLogs logs, ShardCalls leaders, int shard) {
        this.logs = logs;
        this.leaders = leaders;
        this.shard = shard;
    }

    private static BodyWriter write(BodyWriter out, Confirmed now) {
        out.i64(now.revision()).longBytes(now.range().encode());
        return now.inDoubt().isEmpty() ? out : out.list(now.inDoubt(), out::range);
    }

    /** Answers a node, which may be this one. It leaves the thread that applies entries, whose users may be old. */
    static CompletableFuture<Confirmed> answer(ShardLogs logs, ShardReplica replica, long after) {
        if (!replica.isServing()) {
            throw new Refusal();
        }
        long deadlineNanos = logs.peers().in(FeedRpc.WAIT_MILLIS_MAX).nanos();
        CompletableFuture<PreparedKeys.@Nullable Moment> reached = after == CURRENT
                ? Tasks.future(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, done))
                        .thenCompose(_ ->
                                afterPrepared(logs, ShardParts.view(replica).prepared()))
                : Tasks.future(done -> replica.awaitRevision(after + 1, deadlineNanos, done))
                        .thenApply(_ -> null);
        return reached.handleAsync(
                (prepared, failure) -> {
                    // Before the revision, which then has each write that is not listed.
                    List<KeyRange> inDoubt = prepared == null ? List.of() : prepared.locked();
                    long revision = replica.store().revision();
                    if (after == CURRENT
                            ? failure != null || ShardLogs.isFrozen(replica)
                            : failure != null && !replica.isServing()) {
                        throw new Refusal();
                    }
                    return new Confirmed(revision, ShardParts.view(replica).descriptor(), inDoubt);
                },
                step -> logs.later(step, 0));
    }

    /** Waits for the writes that are prepared by now and not in doubt, since their clients may have been answered. */
    private static CompletableFuture<PreparedKeys.@Nullable Moment> afterPrepared(ShardLogs logs, PreparedKeys keys) {
        PreparedKeys.Moment prepared = keys.now();
        CompletableFuture<PreparedKeys.@Nullable Moment> result = new CompletableFuture<>();
        Runnable cancel = prepared.awaitYounger(PREPARED_MAX, () -> result.complete(prepared));
        if (!result.isDone()) {
            Runnable giveUp = () -> {
                cancel.run();
                result.complete(prepared);
            };
            logs.later(giveUp, PREPARED_MAX.toMillis());
        }
        return result;
    }

    /** Runs a task when a replica has passed a revision, and within some seconds anyway. */
    synchronized void await(long after, Runnable then) {
        if (written.isDone()) {
            Peers peers = logs.peers();
            String node = Objects.requireNonNullElse(lastNode, peers.node());
            awaited = after;
            written = peers.send(node, shard, REVISION.rpc(), after, Tenant.SYSTEM, peers.in(FeedRpc.TIMEOUT_MILLIS));
        } else if (after < awaited) {
            logs.later(then, BEHIND_MILLIS);
            return;
        }
        var _ = written.thenRun(then).exceptionally(_ -> {
            logs.later(then, ShardLogs.RETRY_MILLIS);
            return null;
        });
    }

    /**
     * Finds a revision with all writes that were answered before this call. It waits while the shard is frozen. The
     * result is null if the shard is gone, or after {@link #expire}.
     */
    CompletableFuture<@Nullable Confirmed> confirm(long deadlineNanos) {
        Asker asker = new Asker(deadlineNanos, new CompletableFuture<>());
        askers.add(asker);
        repeat(confirming, () -> !askers.isEmpty(), this::confirmOnce);
        return asker.answer;
    }

    private void confirmOnce() {
        List<Asker> earlier = new ArrayList<>(askers); // Later ones need a round that begins after their call.
        Confirmed confirmed = logs.isGone(shard) ? null : logs.ask(REVISION, shard, CURRENT, 0);
        earlier.forEach(asker -> asker.answer.complete(confirmed));
        askers.removeIf(asker -> asker.answer.isDone());
    }

    /** Ends the confirmations whose deadline has passed. Returns whether others wait. */
    boolean expire(long nowNanos) {
        askers.removeIf(asker -> nowNanos - asker.deadlineNanos >= 0 && asker.answer.complete(null));
        return !askers.isEmpty();
    }

    /**
     * Asks the leader to lift the revision. That may fail, so the caller repeats this while it needs the revision.
     *
     * @param always whether to ask even if the shard has the revision, since a raise also advances the settled revision
     */
    synchronized void raise(long revision, boolean always) {
        if (revision > raised || always) {
            floor = Math.max(floor, revision);
            repeat(raising, this::hasFloor, this::raiseOnce);
        }
    }

    private synchronized boolean hasFloor() {
        return floor > 0;
    }

    private void raiseOnce() {
        ShardRequest raise;
        synchronized (this) {
            raise = new ShardRequest.Raise(floor);
            floor = 0;
        }
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        leaders.call(shard, raise, reply::complete);
        if (Tasks.join(reply) instanceof ShardReply.Done done) {
            synchronized (this) {
                raised = Math.max(raised, done.revision());
                floor = floor <= raised ? 0 : floor;
            }
        }
        logs.peers().in(RAISE_MILLIS).sleep(RAISE_MILLIS);
    }

    /** Repeats a step on a task while it is due, unless such a task runs. A pause follows each failure. */
    private void repeat(AtomicBoolean running, BooleanSupplier isDue, Runnable step) {
        if (!isDue.getAsBoolean() || running.getAndSet(true)) {
            return;
        }
        Runnable again = () -> {
            running.set(false);
            repeat(running, isDue, step);
        };
        CompletableFuture<Empty> task = logs.peers().tasks().start(() -> {
            while (isDue.getAsBoolean()) {
                step.run();
            }
            return Empty.EMPTY;
        });
        var _ = task.thenRun(again).exceptionally(_ -> {
            logs.later(again, ShardLogs.RETRY_MILLIS);
            return null;
        });
    }
}
