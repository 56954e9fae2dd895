package dev.varve.replication.users;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.ShardPlaces;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;

/**
 * Asks every shard to write the revision of the users, while this node leads the root. It asks all nodes of a shard,
 * since only they know its leader, until one says that the {@linkplain ShardUsers row} is committed. A new leader of
 * the root asks all shards again. Thread-safe.
 */
public final class UserSpread {

    private static final long LOOK_MILLIS = 200;
    private static final long ANSWER_MILLIS = 2 * ShardUsers.WAIT_MILLIS;

    private final ShardPlaces places;
    private final IntFunction<RaftTransport> transports;
    private final LongSupplier revision;

    /** The highest revision that each shard is known to have. */
    @GuardedBy("this")
    private final Map<Integer, Long> written = new HashMap<>();

    /** The questions without an answer. A silent node delays no question to another one. */
    @GuardedBy("this")
    private final Set<Question> open = new HashSet<>();

    @GuardedBy("this")
    private final List<Waiter> waiters = new ArrayList<>();

    private record Question(int shard, String node) {}

    private record Waiter(long revision, CompletableFuture<Void> done) {}

    /**
     * @param transports returns the transport that calls a shard
     * @param revision returns the revision of the users if this node leads the root, and else 0
     */
    public UserSpread(ShardPlaces places, IntFunction<RaftTransport> transports, LongSupplier revision) {
        this.places = places;
        this.transports = transports;
        this.revision = revision;
    }

    /** Starts to look for shards that lack the revision, until the transport is closed. */
    public void start(RaftTransport node) {
        node.repeatOnWorker(node::isClosed, LOOK_MILLIS, this::look);
    }

    /** Runs a task once all shards have a revision, or after a time. The other shards get it later. Never blocks. */
    public void await(long wanted, long timeoutMillis, Runnable then) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        synchronized (this) {
            waiters.add(new Waiter(wanted, done));
        }
        var _ = done.orTimeout(timeoutMillis, TimeUnit.MILLISECONDS).whenComplete((nothing, late) -> then.run());
        ask(Math.max(wanted, revision.getAsLong()));
        wake();
    }

    private void look() {
        ask(revision.getAsLong());
        wake();
    }

    private void ask(long wanted) {
        if (wanted == 0) {
            return;
        }
        for (int shard : places.shards()) {
            if (written(shard) < wanted) {
                places.nodes(shard).forEach(node -> ask(new Question(shard, node), wanted));
            }
        }
    }

    private void ask(Question question, long wanted) {
        synchronized (this) {
            if (!open.add(question)) {
                return;
            }
        }
        CallFuture answer = new CallFuture();
        byte[] body = new BodyWriter(Long.BYTES).i64(wanted).bytes();
        transports
                .apply(question.shard)
                .callUrgently(question.node, MessageIds.SHARD_USERS, body, ANSWER_MILLIS, answer);
        var _ = answer.whenComplete((yes, failure) -> {
            synchronized (this) {
                open.remove(question);
                if (yes != null && yes.length > 0 && yes[0] == 1) {
                    written.merge(question.shard, wanted, Math::max);
                }
            }
            wake();
        });
    }

    private synchronized long written(int shard) {
        return written.getOrDefault(shard, 0L);
    }

    private void wake() {
        List<Waiter> waiting;
        synchronized (this) {
            waiters.removeIf(each -> each.done.isDone());
            waiting = List.copyOf(waiters);
        }
        if (!waiting.isEmpty()) {
            long everywhere =
                    places.shards().stream().mapToLong(this::written).min().orElse(Long.MAX_VALUE);
            waiting.stream().filter(each -> each.revision <= everywhere).forEach(each -> each.done.complete(null));
        }
    }
}
