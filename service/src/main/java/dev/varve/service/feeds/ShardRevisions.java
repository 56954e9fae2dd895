package dev.varve.service.feeds;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Consistency;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.ShardCalls;
import dev.varve.commands.shards.ShardReply;
import dev.varve.commands.shards.ShardRequest;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Awaits, confirms and raises the revision of one shard, for all readers of a node. Each of the three has at most one
 * message under way, however many readers there are. Thread-safe; no method blocks.
 */
final class ShardRevisions {

    /** A node raises a shard at most 20 times a second. */
    private static final long RAISE_MILLIS = 50;

    private static final long SWEEP_MILLIS = 100;

    /** The pause for a reader that has read a replica which is behind the one that is asked now. */
    private static final long BEHIND_MILLIS = 5;

    /** Stands for a revision in a question that asks for a ReadIndex round. */
    private static final long CURRENT = -1;

    private final ShardLogs logs;
    private final ShardCalls leaders;
    private final int shard;

    private record Asker(long deadlineNanos, Consumer<ShardLogs.@Nullable Confirmed> then) {}

    @GuardedBy("this")
    private List<Runnable> waiting = new ArrayList<>();

    /** The revision that the question under way waits to be exceeded. */
    @GuardedBy("this")
    private long awaited;

    /** The callers that the current round serves; null if there is no round. */
    @GuardedBy("this")
    private @Nullable List<Asker> asked;

    /** The callers that arrived after that round began. */
    @GuardedBy("this")
    private List<Asker> next = new ArrayList<>();

    @GuardedBy("this")
    private boolean sweeps;

    /** The floor of the next raise, or 0. */
    @GuardedBy("this")
    private long floor;

    /** The revision after the last raise. */
    @GuardedBy("this")
    private long raised;

    /** Whether a raise is under way, or has just been. */
    @GuardedBy("this")
    private boolean raising;

    ShardRevisions(ShardLogs logs, ShardCalls leaders, int shard) {
        this.logs = logs;
        this.leaders = leaders;
        this.shard = shard;
    }

    private static byte[] question(long revision) {
        return new BodyWriter(Long.BYTES).i64(revision).bytes();
    }

    /** Answers the question of a node, which may be this one. */
    static void answer(ShardLogs logs, ShardReplica replica, BodyReader in, ReplicaCalls.Reply reply) {
        long after = in.i64();
        long deadlineNanos = logs.nanos() + ReplicaCalls.WAIT_NANOS_MAX;
        Consumer<@Nullable StoreException> then = failure -> logs.later(
                () -> reply.guard(() -> {
                    if (failure != null && (after == CURRENT || !replica.isServing())) {
                        throw failure;
                    }
                    BodyWriter out = new BodyWriter(256).i64(replica.store().revision());
                    reply.answer(out.longBytes(replica.shardView().descriptor().encode())
                            .bytes());
                }),
                0);
        if (!replica.isServing()) {
            reply.refuse();
        } else if (after == CURRENT) {
            replica.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, then);
        } else {
            replica.awaitRevision(after + 1, deadlineNanos, then);
        }
    }

    // ---- Waiting for a write ----

    /** Runs a task when a replica on another node has passed a revision, or after about a second. */
    void await(long after, Runnable then) {
        synchronized (this) {
            if (!waiting.isEmpty() && after < awaited) {
                logs.later(then, BEHIND_MILLIS);
                return;
            }
            waiting.add(then);
            if (waiting.size() > 1) {
                return;
            }
            awaited = after;
        }
        logs.calls()
                .askOthers(
                        shard,
                        ReplicaCalls.REVISION,
                        question(after),
                        0,
                        result -> takeWaiting().forEach(Runnable::run));
    }

    private synchronized List<Runnable> takeWaiting() {
        List<Runnable> taken = waiting;
        waiting = new ArrayList<>();
        return taken;
    }

    // ---- Confirming ----

    /** Finds a revision with all writes that were answered before this call. The task gets null at the deadline. */
    void confirm(long deadlineNanos, Consumer<ShardLogs.@Nullable Confirmed> then) {
        synchronized (this) {
            next.add(new Asker(deadlineNanos, then));
            if (!sweeps) {
                sweeps = true;
                logs.later(this::sweep, SWEEP_MILLIS);
            }
        }
        askIfDue();
    }

    private void askIfDue() {
        synchronized (this) {
            if (asked != null || next.isEmpty()) {
                return;
            }
            asked = next;
            next = new ArrayList<>();
        }
        logs.calls().ask(shard, ReplicaCalls.REVISION, question(CURRENT), result -> confirmed(result.answer()));
    }

    private void confirmed(byte @Nullable [] answer) {
        List<Asker> served;
        synchronized (this) {
            served = asked == null ? List.of() : asked;
            asked = null;
            if (answer == null) {
                next.addAll(0, served);
            }
        }
        askIfDue();
        if (answer != null) {
            BodyReader in = new BodyReader(answer);
            ShardLogs.Confirmed confirmed = new ShardLogs.Confirmed(in.i64(), Descriptor.decode(in.longBytes()));
            served.forEach(asker -> asker.then.accept(confirmed));
        }
    }

    private void sweep() {
        long now = logs.nanos();
        List<Asker> late = new ArrayList<>();
        synchronized (this) {
            next.removeIf(asker -> now - asker.deadlineNanos >= 0 && late.add(asker));
            if (asked != null) {
                asked.removeIf(asker -> now - asker.deadlineNanos >= 0 && late.add(asker));
            }
            sweeps = asked != null || !next.isEmpty();
            if (sweeps) {
                logs.later(this::sweep, SWEEP_MILLIS);
            }
        }
        late.forEach(asker -> asker.then.accept(null));
    }

    // ---- Raising ----

    /**
     * Asks the leader to lift the revision. That may fail, so the caller repeats this while it needs the revision.
     *
     * @param always whether to ask even if the shard has the revision, since a raise also advances the settled revision
     */
    void raise(long revision, boolean always) {
        synchronized (this) {
            if (revision <= raised && !always) {
                return;
            }
            floor = Math.max(floor, revision);
            if (raising) {
                return;
            }
            raising = true;
        }
        sendRaise();
    }

    private void sendRaise() {
        long sent;
        synchronized (this) {
            sent = floor;
            floor = 0;
            raising = sent > 0;
        }
        if (sent > 0) {
            leaders.call(shard, new ShardRequest.Raise(sent), this::afterRaise);
        }
    }

    private synchronized void afterRaise(ShardReply reply) {
        if (reply instanceof ShardReply.Done done) {
            raised = Math.max(raised, done.revision());
            floor = floor <= raised ? 0 : floor;
        }
        logs.later(this::sendRaise, RAISE_MILLIS);
    }
}
