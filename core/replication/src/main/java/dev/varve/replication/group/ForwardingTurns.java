package dev.varve.replication.group;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Lets the nodes take turns at forwarding large commands to one node. A leader holds each command until it is
 * decided, so one from every node would fill its heap. A command waits on the node of its client, which has reserved
 * memory for it.
 *
 * <p>With shards, a node leads some groups and follows others. So each large command first gets a turn of the whole
 * cluster, from the leader of the root. Thread-safe.
 */
public final class ForwardingTurns {

    /** A larger command needs a turn. */
    public static final int FREE_BYTES = RaftTransport.DECODED_BYTES_MAX;

    /**
     * Asks for a turn, or ends it.
     *
     * @param name unique in the cluster
     * @param bytes the size of the command; 0 ends the turn, or the wait for it
     * @param ofCluster true for a turn of the whole cluster, false for one of the callee
     * @param tenant the sender of the command. Tenants get the turns in rotation
     */
    public record Request(String name, long bytes, boolean ofCluster, Tenant tenant) {}

    /** The answer comes when the turn begins. */
    public static final Rpc<Request, Empty> CALL = Rpc.of(
            MessageIds.FORWARD_TURN,
            Codec.ofFields(
                    (out, it) -> out.text(it.name)
                            .i64(it.bytes)
                            .flag(it.ofCluster)
                            .text(it.tenant.user())
                            .i64(it.tenant.connection()),
                    in -> new Request(in.text(), in.i64(), in.u8() != 0, new Tenant(in.text(), in.i64()))),
            Codec.EMPTY.orFailure());

    /** A turn ends after this time, since its node may have died. */
    private static final long TURN_MILLIS = 10_000;

    /** A wait ends this long before the deadline, so that the client learns that nothing was written. */
    private static final int MARGIN_MILLIS = 500;

    /** A turn is given up after this wait for memory. Two nodes that forward to each other hold each other's memory. */
    private static final long ENCODING_WAIT_MILLIS = 2000;

    /** The commands that have a turn take at most the heap divided by this. A larger command gets its turn alone. */
    private static final int HEAP_DIVISOR = 16;

    private final Peers peers;
    private final ReadRounds.Delay delay;
    private final FairBudget ownTurns;
    private final FairBudget clusterTurns;
    private final long commandBytesMax;
    private final AtomicLong numbers;
    private final Memory memory;
    private final Map<String, Visit> visits = new ConcurrentHashMap<>();

    /** The memory for the one copy of a command that is made when it is encoded, or decoded. */
    @FunctionalInterface
    public interface Memory {

        /** Runs a task once the memory is held. The result frees the memory, or ends the wait. */
        Runnable reserve(long bytes, Runnable reserved);

        static Memory of(Allocator allocator) {
            return (bytes, reserved) -> {
                Account account = allocator.open(Purpose.WORK);
                account.await(Math.min(Allocator.sizeOf(bytes), allocator.clientBytes()), reserved);
                return account::close;
            };
        }
    }

    /** @param firstNumber must differ between the starts of a node */
    public ForwardingTurns(Peers peers, ReadRounds.Delay delay, Memory memory, long heapBytes, long firstNumber) {
        this.peers = peers;
        this.delay = delay;
        this.memory = memory;
        this.ownTurns = new FairBudget(heapBytes / HEAP_DIVISOR, 0);
        this.clusterTurns = new FairBudget(heapBytes / HEAP_DIVISOR, 0);
        this.commandBytesMax = heapBytes / 4;
        this.numbers = new AtomicLong(firstNumber);
    }

    /** The turn of one command of this node. It must be ended, also if it has not begun. */
    final class Turn {
        private final String name = peers.node() + "/" + numbers.incrementAndGet();
        private final String leader;
        final Deadline deadline;

        /** Completes when the turn no longer needs the memory of this node. */
        private final CompletableFuture<Empty> encoded = new CompletableFuture<>();

        Turn(String leader, long timeoutMillis) {
            this.leader = leader;
            this.deadline = peers.in(timeoutMillis);
        }

        /** The result completes on a worker. */
        CompletableFuture<Empty> begin(Tenant tenant, long bytes, boolean ofCluster) {
            long marginMillis = Math.min(MARGIN_MILLIS, deadline.leftMillis() / 2);
            return peers.start(Tenant.SYSTEM, () -> {
                if (!ofCluster) {
                    awaitOwnWrites(bytes);
                }
                Request request = new Request(name, bytes, ofCluster, tenant);
                Empty begun = peers.call(leader, 0, CALL, request, deadline.minus(marginMillis));
                if (!ofCluster && !reserve(bytes, ENCODING_WAIT_MILLIS, encoded)) {
                    throw new StoreException(StoreException.Kind.OVERLOADED, "other large writes hold the memory");
                }
                return begun;
            });
        }

        /** Waits without a turn, so that the leader's memory is not held meanwhile. */
        private void awaitOwnWrites(long bytes) {
            CompletableFuture<Empty> waited = new CompletableFuture<>();
            var _ = reserve(bytes, deadline.leftMillis() / 2, waited);
            waited.complete(Empty.EMPTY);
        }

        /** Reserves this node's memory for the copy of a command. Returns whether it has got it in time. */
        private boolean reserve(long bytes, long waitMillis, CompletableFuture<Empty> until) {
            CompletableFuture<Empty> reserved = new CompletableFuture<>();
            Runnable release = memory.reserve(bytes, () -> reserved.complete(Empty.EMPTY));
            var _ = until.thenRun(() -> delay.run(release, 0));
            return deadline.atMost(waitMillis).await(reserved);
        }

        /** Frees the memory in which the command was encoded. */
        void sent() {
            encoded.complete(Empty.EMPTY);
        }

        void end() {
            sent();
            var _ = peers.send(
                    leader, 0, CALL, new Request(name, 0, false, Tenant.SYSTEM), null, peers.in(TURN_MILLIS));
        }
    }

    /**
     * Submits a large command in a turn of the whole cluster. Shards work without the root, so the command goes ahead
     * if the root's leader is lost.
     *
     * @param submit receives the callback for the command
     */
    public void inClusterTurn(
            String rootLeader,
            Tenant tenant,
            long bytes,
            long deadlineNanos,
            Consumer<Outcome> callback,
            Consumer<Consumer<Outcome>> submit) {
        Turn turn = new Turn(rootLeader, peers.at(deadlineNanos).leftMillis());
        Consumer<Outcome> ending = outcome -> {
            turn.end();
            callback.accept(outcome);
        };
        var _ = turn.begin(tenant, bytes, true).whenComplete((_, failure) -> {
            if (failure == null || turn.deadline.leftMillis() > 2 * MARGIN_MILLIS) {
                submit.accept(ending);
            } else {
                ending.accept(new Outcome.Failed(new StoreException(
                        StoreException.Kind.OVERLOADED,
                        "the write has waited for other large writes until its deadline; nothing was written")));
            }
        });
    }

    /** Answers {@link #CALL}. */
    public CompletableFuture<Empty> asked(Request request) {
        if (request.bytes == 0) {
            end(request.name);
            return CompletableFuture.completedFuture(Empty.EMPTY);
        } else if (!request.ofCluster && request.bytes > commandBytesMax) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write has " + request.bytes + " bytes, but its leader takes at most " + commandBytesMax
                            + "; nothing was written. Start all nodes with the same --memory");
        }
        Visit visit = new Visit(request);
        visits.put(request.name, visit);
        visit.await();
        return visit.begun;
    }

    /** Called when a large command of a node is decoded. Its run reserves its own memory. */
    void arrived(String node) {
        visits.values().stream()
                .filter(visit -> !visit.request.ofCluster && visit.request.name.startsWith(node + "/"))
                .filter(visit -> visit.begun.isDone() && !visit.decoded.isDone())
                .findAny()
                .ifPresent(visit -> visit.decoded.complete(Empty.EMPTY));
    }

    private void end(String name) {
        Visit visit = visits.remove(name);
        if (visit != null) {
            visit.begun.completeExceptionally(new StoreException(StoreException.Kind.OVERLOADED, "the wait has ended"));
            visit.decoded.complete(Empty.EMPTY);
            visit.ended.complete(Empty.EMPTY);
        }
    }

    /** The turn of another node. It waits for earlier turns, and then for the large writes of this node. */
    private final class Visit {
        private final Request request;
        private final CompletableFuture<Empty> begun = new CompletableFuture<>();
        private final CompletableFuture<Empty> decoded = new CompletableFuture<>();
        private final CompletableFuture<Empty> ended = new CompletableFuture<>();

        Visit(Request request) {
            this.request = request;
        }

        void await() {
            FairBudget budget = request.ofCluster ? clusterTurns : ownTurns;
            long bytes = Math.min(request.bytes, budget.capacity());
            FairBudget.Waiter waiter =
                    budget.await(request.tenant, bytes, request.ofCluster ? this::begin : this::awaitMemory);
            var _ = ended.thenRun(() -> {
                if (!budget.cancel(waiter)) {
                    budget.release(request.tenant, bytes);
                }
            });
        }

        private void awaitMemory() {
            var _ = decoded.thenRun(memory.reserve(request.bytes, () -> delay.run(this::begin, 0)));
        }

        private void begin() {
            begun.complete(Empty.EMPTY);
            delay.run(() -> end(request.name), TURN_MILLIS);
        }
    }
}
