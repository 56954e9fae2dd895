package dev.varve.replication.rpc;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Calls {@linkplain #call one node}, {@linkplain #leader the leader} of a group, {@linkplain #anyReplica any replica}
 * of a shard, or {@linkplain #all many nodes}. Shard 0 stands for the root and for a node itself. This node is called
 * like any other, but without bytes.
 *
 * <p>These methods wait, so a {@linkplain Tasks task} calls them. They throw what the handler has thrown, or a
 * {@link StoreException} of one of these kinds:
 *
 * <ul>
 *   <li>{@code NO_LEADER}: no handler has got the request.
 *   <li>{@code OVERLOADED}: it was not sent, since the task's tenant has its share of the calls.
 *   <li>{@code UNSUPPORTED_VERSION}: it was not sent, since the node is too old for it.
 *   <li>{@code OUTCOME_UNKNOWN}: it may have arrived, but there is no readable answer.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class Peers {

    private final Directory directory;
    private final Ticker ticker;
    private final Tasks tasks;
    private final CallPlaces places = new CallPlaces();

    /** The nodes that have not answered their last call. Their replicas are asked last. */
    private final Set<String> silent = ConcurrentHashMap.newKeySet();

    /** An answer, with the node that has given it. */
    public record Answered<A>(String node, A value) {}

    /** What some nodes have answered, and why the others have not. Both maps are in the order of the calls. */
    public record Answers<A>(SequencedMap<String, A> values, SequencedMap<String, RuntimeException> failures) {

        private Answers() {
            this(new LinkedHashMap<>(), new LinkedHashMap<>());
        }
    }

    public Peers(Directory directory, Ticker ticker, Tasks tasks) {
        this.directory = directory;
        this.ticker = ticker;
        this.tasks = tasks;
    }

    /** Returns the name of this node. */
    public String node() {
        return directory.node();
    }

    public Tasks tasks() {
        return tasks;
    }

    /** Returns the nodes with a replica of a shard. */
    public List<String> replicas(int shard) {
        return directory.replicas(shard);
    }

    /** Returns the places for calls, which the locks of reads also take. */
    public CallPlaces places() {
        return places;
    }

    /** Returns the deadline at a time of the node's ticker. */
    public Deadline at(long nanos) {
        return new Deadline(ticker, nanos);
    }

    /** Returns the deadline so long from now. */
    public Deadline in(long millis) {
        return Deadline.in(ticker, millis);
    }

    // ---- Between tasks and callbacks ----

    /** Like {@link Tasks#start}, but the result completes on a worker. So its callbacks may read files. */
    public <T> CompletableFuture<T> start(Tenant tenant, Supplier<T> work) {
        return tasks.start(tenant, work).whenCompleteAsync((_, _) -> {}, this::offTask);
    }

    /** Like {@link #start}, for a callback that receives null, or why the work has failed. */
    public void run(Tenant tenant, Runnable work, Consumer<@Nullable StoreException> callback) {
        var _ = start(tenant, () -> {
                    work.run();
                    return Empty.EMPTY;
                })
                .whenComplete((_, failure) -> callback.accept(failure == null ? null : Tasks.reason(failure)));
    }

    /**
     * Like {@link Tasks#await}, but a worker begins the operation. That suits a call of a Raft node, which may read its
     * log, and must not queue behind the reads of a slow disk.
     */
    public void awaitOnWorker(Consumer<Consumer<@Nullable StoreException>> operation) {
        Tasks.await(done -> offTask(() -> {
            try {
                operation.accept(done);
            } catch (RuntimeException e) {
                done.accept(Tasks.reason(e));
            }
        }));
    }

    private void offTask(Runnable work) {
        directory.transport(0, MessageIds.STATUS).offLoop(work);
    }

    // ---- One node ----

    /** Calls one node, once. It waits for a free place among the calls. */
    public <Q, A> A call(String node, int shard, Rpc<Q, A> rpc, Q request, Deadline deadline) {
        CompletableFuture<A> answer = new Backoff(deadline)
                .repeat(
                        () -> sendOrThrow(node, shard, rpc, request, Tasks.tenant(), deadline),
                        Backoff.after(Kind.OVERLOADED));
        // The transport ends a call to another node, and knows whether it was sent.
        if (node.equals(node()) && !deadline.await(answer)) {
            throw new StoreException(Kind.OUTCOME_UNKNOWN, "node '" + node + "' has not answered in time");
        }
        return Tasks.join(answer);
    }

    /**
     * Like {@link #call}, for a caller that does not wait. The result completes on any thread. The deadline does not
     * end a call to this node. Never blocks.
     *
     * @param tenant null for a call that takes no place, since it is answered at once and must not be refused
     */
    public <Q, A> CompletableFuture<A> send(
            String node, int shard, Rpc<Q, A> rpc, Q request, @Nullable Tenant tenant, Deadline deadline) {
        try {
            return sendOrThrow(node, shard, rpc, request, tenant, deadline);
        } catch (StoreException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    @SuppressWarnings("unchecked") // A number belongs to one message.
    private <Q, A> CompletableFuture<A> sendOrThrow(
            String node, int shard, Rpc<Q, A> rpc, Q request, @Nullable Tenant tenant, Deadline deadline) {
        RaftTransport transport = directory.transport(shard, rpc.number());
        if (Thread.currentThread().isInterrupted()) {
            throw new StoreException(Kind.NO_LEADER, "the request was given up, or the node is stopping");
        } else if (node.equals(node())) {
            if (transport.ownHandler(rpc.number()) instanceof Rpc.Served<?, ?> served) {
                return ((Rpc.Served<Q, A>) served).run(request);
            }
            throw new StoreException(Kind.NO_LEADER, "node '" + node + "' runs no replica of " + name(shard));
        }
        requireKnown(node, rpc.number());
        byte[] body = rpc.request().encoder().apply(request);
        Runnable free = tenant == null ? () -> {} : places.tryTake(node, shard, tenant, body.length);
        if (free == null) {
            throw new StoreException(
                    Kind.OVERLOADED,
                    "too many calls of this node wait for " + (shard == 0 ? "node '" + node + "'" : name(shard)));
        }
        return new RemoteCall<>(transport, node, rpc, deadline, free, silent).send(body);
    }

    private void requireKnown(String node, int message) {
        if (!MessageIds.isKnownToAll(message)) {
            OptionalInt newest = directory.newestMessage(node);
            if (newest.isEmpty()) {
                throw new StoreException(Kind.NO_LEADER, "node '" + node + "' has not reported its version yet");
            } else if (newest.getAsInt() < message) {
                throw new StoreException(
                        Kind.UNSUPPORTED_VERSION, "node '" + node + "' is too old for this request; upgrade it");
            }
        }
    }

    private static String name(int shard) {
        return shard == 0 ? "the root" : "shard " + shard;
    }

    // ---- The leader ----

    /** Calls the leader of a group. After a failure that {@linkplain Rpc#mayPass may pass} it tries again. */
    public <Q, A> A leader(int shard, Rpc<Q, A> rpc, Q request, Deadline deadline) {
        return new Backoff(deadline).repeat(() -> leaderOnce(shard, rpc, request, deadline), rpc.mayPass());
    }

    /** Makes one attempt of {@link #leader}, for a caller that has more to do between two attempts. */
    public <Q, A> A leaderOnce(int shard, Rpc<Q, A> rpc, Q request, Deadline deadline) {
        String leader = directory.leader(shard);
        if (leader == null) {
            throw new StoreException(
                    Kind.NO_LEADER,
                    "no leader" + (shard == 0 ? "" : " of " + name(shard)) + " is known; nothing was changed");
        }
        try {
            return call(leader, shard, rpc, request, deadline);
        } catch (RuntimeException e) {
            if (rpc.mayPass().test(e)) {
                directory.doubt(shard);
            }
            throw e;
        }
    }

    // ---- Any replica ----

    /** Calls the replicas of a shard {@linkplain #inTurn in turn}. If none answers, it throws the last failure. */
    public <Q, A> Answered<A> anyReplica(int shard, Rpc<Q, A> rpc, Q request, Deadline deadline) {
        Answers<A> round = inTurn(shard, rpc, request, deadline, Long.MAX_VALUE);
        Map.Entry<String, A> answer = round.values.firstEntry();
        if (answer != null) {
            return new Answered<>(answer.getKey(), answer.getValue());
        }
        throw round.failures.isEmpty()
                ? new StoreException(Kind.NO_LEADER, "no replica of " + name(shard) + " is known")
                : round.failures.lastEntry().getValue();
    }

    /**
     * Calls each replica of a shard once, until one answers: this node's, then the leader, then the others. Throws a
     * failure unless it {@linkplain Rpc#mayPass may pass}.
     *
     * @param millisEach the most time that one replica gets
     * @return at most one value
     */
    public <Q, A> Answers<A> inTurn(int shard, Rpc<Q, A> rpc, Q request, Deadline deadline, long millisEach) {
        return inTurn(shard, directory.leader(shard), rpc, request, deadline, millisEach);
    }

    /** Like the other method, with a node in place of the leader. Keeping track of a leader costs messages. */
    public <Q, A> Answers<A> inTurn(
            int shard, @Nullable String first, Rpc<Q, A> rpc, Q request, Deadline deadline, long millisEach) {
        Answers<A> round = new Answers<>();
        for (String node : candidates(shard, first, rpc)) {
            try {
                round.values.put(node, call(node, shard, rpc, request, deadline.atMost(millisEach)));
                return round;
            } catch (RuntimeException e) {
                if (!rpc.mayPass().test(e)) {
                    throw e;
                }
                round.failures.put(node, e);
                if (deadline.hasPassed()) {
                    break;
                }
                directory.doubt(shard);
            }
        }
        return round;
    }

    /** The leader needs no message for its ReadIndex round. Otherwise the nodes spread their calls. */
    private List<String> candidates(int shard, @Nullable String first, Rpc<?, ?> rpc) {
        List<String> nodes = new ArrayList<>(directory.replicas(shard));
        Collections.rotate(nodes, node().hashCode() + shard);
        if (first != null) {
            nodes.remove(first);
            nodes.addFirst(first);
        }
        nodes.remove(node());
        nodes.sort(Comparator.comparing(silent::contains));
        if (directory.transport(shard, rpc.number()).ownHandler(rpc.number()) != null) {
            nodes.addFirst(node());
        }
        return nodes;
    }

    /** Waits until this node has the users that an answer has seen, given as a revision of the root. */
    public void awaitUsers(long revision, Deadline deadline) {
        Tasks.await(done -> directory.awaitUsers(revision, deadline.nanos(), done));
    }

    // ---- Many nodes ----

    /** Calls some nodes side by side, once, and waits for all of them. */
    public <Q, A> Answers<A> all(Collection<String> nodes, int shard, Rpc<Q, A> rpc, Q request, Deadline deadline) {
        List<Answers<A>> each = tasks.inParallel(nodes, node -> {
            Answers<A> one = new Answers<>();
            try {
                one.values.put(node, call(node, shard, rpc, request, deadline));
            } catch (RuntimeException e) {
                one.failures.put(node, e);
            }
            return one;
        });
        Answers<A> all = new Answers<>();
        for (Answers<A> one : each) {
            all.values.putAll(one.values);
            all.failures.putAll(one.failures);
        }
        return all;
    }
}
