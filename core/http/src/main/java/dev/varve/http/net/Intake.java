package dev.varve.http.net;

import dev.varve.http.traffic.ClientWaits;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import org.jspecify.annotations.Nullable;

/**
 * Reads the requests of one connection, one after the other. The next request is read only when the current one no
 * longer waits for memory or for its turn, and its handler has passed it on. Until then, further input stays in the
 * socket, except for a small part that was read ahead. Used only on the connection's event loop.
 */
public abstract class Intake {

    /** What the connection is doing with its input. */
    public enum State {
        /** Waiting for the head of a request, or reading it. */
        HEAD,
        /** Waiting for memory. */
        MEMORY,
        /** Waiting until all earlier requests are answered. */
        TURN,
        /** Reading a body, or the end of a request without one. */
        BODY,
        /** The request has been read, and a handler works on its answer. */
        WORK,
        /** The last answer is sent. Further input is discarded until the client closes the connection. */
        LINGER,
        /** The connection is closed. */
        CLOSED
    }

    private final Connection connection;
    private final RequestMemory memory;
    private State state = State.HEAD;

    // The current request.
    private long leaseBytes;
    private Tenant leaseTenant = Tenant.ANONYMOUS;
    private FairBudget.@Nullable Waiter waiter;

    /** The budget in which the request waits; null if it does not wait. */
    private @Nullable FairBudget awaited;

    /** The memory that only the end of the wait frees. See {@link RequestMemory#tryStall}. */
    private long stalledBytes;

    private long waits;
    private long earlyNanos;
    private @Nullable Runnable onTurn;
    private boolean revocable;

    /** For how long others have waited for memory while the revocable lease has waited for its client. */
    private long delayNanos;

    /** Null unless the body of the current request is stored while it arrives. */
    @Nullable
    BodyUpload upload;

    protected Intake(Connection connection) {
        this.connection = connection;
        this.memory = connection.loop().network().memory();
    }

    // ---- Implemented by each protocol ----

    /** The current request, or null if its head is not parsed yet or was malformed. */
    protected abstract @Nullable TimedRequest request();

    /** The number of bytes received of the current body. */
    protected abstract long bodyBytes();

    /** Returns whether there are received bytes that are not decoded yet. */
    protected abstract boolean hasInput();

    /** Returns the memory of input that no lease or share covers, and what a begun request may add to that. */
    protected abstract long unleasedBytes();

    /** Returns how many bytes the begun request still lacks at least, or a large number if a guess is harmless. */
    protected int missingBytes() {
        return Integer.MAX_VALUE;
    }

    /** Decodes the received bytes as far as the current state allows. */
    protected abstract void decode();

    /** Answers the current request, even if it is incomplete, with an error. No further request is read. */
    protected abstract void refuse(Problem problem);

    /** Returns whether the secret of the current request has expired or was revoked. Asked during a long answer. */
    protected boolean isRevoked() {
        return false;
    }

    // ---- States ----

    /** What the connection is doing with its input. */
    public final State state() {
        return state;
    }

    /** Continues with the input as far as possible. */
    public final void advance() {
        if (state == State.TURN && connection.allAnswered()) {
            Runnable turn = onTurn;
            onTurn = null;
            state = State.WORK;
            if (turn != null) {
                turn.run();
            }
        }
        decode();
    }

    /** Runs a task as soon as all earlier requests are answered. */
    public final void whenFirst(Runnable turn) {
        if (connection.allAnswered()) {
            turn.run();
        } else {
            onTurn = turn;
            state = State.TURN;
        }
    }

    /** Starts reading the body. */
    public final void awaitBody() {
        state = State.BODY;
        connection.timeouts().awaitsBody(connection.loop().now());
    }

    /** Continues with a body that has waited for the store. That time does not count against the client. */
    final void resumeBody(long pausedNanos) {
        state = State.BODY;
        connection.timeouts().resumesBody(pausedNanos, connection.loop().now());
    }

    /** Keeps the connection open after its last answer, while up to this many bytes of a refused body arrive. */
    protected final void drainBody(long bytes) {
        connection.timeouts().drains(bytes);
    }

    /** Records that the request has been read completely. */
    public final void work() {
        state = State.WORK;
    }

    /** Records how long the current request took to arrive, now that no more of it will. This reads no clock. */
    protected final void readingEnded(long startNanos) {
        recordReading(startNanos, connection.timeouts().lastReceivedNanos());
    }

    private void recordReading(long startNanos, long endNanos) {
        earlyNanos = Math.max(0, startNanos - connection.timeouts().arrivingSinceNanos());
        connection.waits().add(ClientWaits.Kind.READING, startNanos - earlyNanos, endNanos);
    }

    /** Lets the duration of the current request count from another time, because its client chose to wait. */
    public final void countFrom(TimedRequest current, long beganNanos) {
        earlyNanos = current.startNanos() - beganNanos;
    }

    /** How long before its {@linkplain TimedRequest#startNanos start} the duration of the current request begins. */
    final long earlyNanos() {
        return earlyNanos;
    }

    /** Allows the next request, because the current one is answered or its answer is queued. */
    protected void next() {
        state = State.HEAD;
        earlyNanos = 0;
        connection.timeouts().awaitsHead(hasInput());
    }

    /** Records that the input so far was no part of a request, such as an empty line. */
    protected final void awaitNothing() {
        connection.timeouts().awaitsHead(false);
    }

    /** Discards all further input, because the last answer is being sent. */
    final void linger() {
        state = State.LINGER;
        decode();
    }

    /** Releases everything, because the connection is closed. */
    public final void close() {
        state = State.CLOSED;
        abandon();
    }

    /** Abandons the current request, and releases its memory or its place in the queue for memory. */
    protected void abandon() {
        TimedRequest current = request();
        if (state == State.BODY && current != null) {
            recordReading(current.startNanos(), connection.loop().now());
        }
        onTurn = null;
        if (upload != null) {
            upload.abandon();
        }
        releaseLease();
        cancelWait();
    }

    /** Gives up the place of the current request in a queue. The caller must set the next state. */
    protected final void cancelWait() {
        FairBudget budget = awaited;
        FairBudget.Waiter waiting = waiter;
        waits++;
        if (budget != null && waiting != null) {
            memory.waitingAnswers.remove(this);
            endWait();
            var _ = budget.cancel(waiting);
        }
    }

    private void endWait() {
        waiter = null;
        awaited = null;
        connection.waits().end(ClientWaits.Kind.INTAKE_MEMORY);
        memory.endStall(stalledBytes);
        stalledBytes = 0;
    }

    // ---- Memory ----

    /** The number of bytes reserved for the current request. */
    public final long leaseBytes() {
        return leaseBytes;
    }

    /** Who is charged for these bytes, also after {@link #takeLease}. */
    public final Tenant leaseTenant() {
        return leaseTenant;
    }

    /**
     * Reserves memory for the current request, which must have none yet, and then runs a task. Waits if there is too
     * little memory.
     */
    public final void withMemory(long wanted, Runnable whenGranted) {
        FairBudget budget = memory.of(wanted);
        Tenant tenant = connection.tenant();
        leaseTenant = tenant;
        if (wanted == 0 || budget.tryTake(tenant, wanted)) {
            leaseBytes = wanted;
            whenGranted.run();
            return;
        }
        if (wanted > memory.leaseBytesMax()) {
            state = State.MEMORY;
            long wait = ++waits;
            connection.later(() -> refuseForEver(wait, wanted));
            return;
        }
        if (connection.isAnswering() && RequestMemory.isLarge(wanted)) {
            memory.waitingAnswers.add(this);
        }
        await(budget, tenant, wanted, () -> {
            leaseBytes = wanted;
            leaseTenant = tenant;
            whenGranted.run();
        });
    }

    /**
     * Waits until a large reservation has grown to the given number of bytes, and then runs a task. Returns false if
     * the wait could deadlock.
     *
     * @param unsharedBytes what the connection holds beyond its shared {@link GrowthPermit}
     */
    protected final boolean awaitLarger(long wanted, long unsharedBytes, Runnable whenGranted) {
        if (!memory.tryStall(unsharedBytes, wanted - leaseBytes)) {
            return false;
        }
        stalledBytes = unsharedBytes;
        await(memory.large(), leaseTenant, wanted - leaseBytes, () -> {
            leaseBytes = wanted;
            whenGranted.run();
        });
        return true;
    }

    /**
     * Like {@link #withMemory}, for a request that needs a part of its reservation meanwhile. Returns false if the wait
     * could deadlock.
     *
     * @param keptBytes that part, which must be {@linkplain RequestMemory#isLarge large}
     */
    public final boolean withMoreMemory(long wanted, long keptBytes, Runnable whenGranted) {
        reduceLease(keptBytes);
        if (growLease(wanted)) {
            whenGranted.run();
            return true;
        } else if (!awaitLarger(wanted, keptBytes, whenGranted)) {
            return false;
        }
        if (connection.isAnswering()) {
            memory.waitingAnswers.add(this);
        }
        hurry();
        return true;
    }

    /** Lets the current request wait for an amount of a budget, which then belongs to the task. */
    final void await(FairBudget budget, Tenant tenant, long amount, Runnable whenGranted) {
        state = State.MEMORY;
        long wait = ++waits;
        connection.waits().begin(ClientWaits.Kind.INTAKE_MEMORY);
        awaited = budget;
        waiter = budget.await(
                tenant, amount, () -> connection.later(() -> granted(wait, budget, tenant, amount, whenGranted)));
    }

    final boolean awaits(FairBudget budget) {
        return budget.equals(awaited);
    }

    /**
     * Lets the current request pass the queue for memory, and exceed the budget as a growing request may. This is for a
     * connection that holds memory which only its own progress frees.
     */
    protected final void hurry() {
        FairBudget budget = awaited;
        FairBudget.Waiter waiting = waiter;
        if (budget != null && waiting != null && !awaits(memory.solePermit())) {
            RequestMemory.hurry(budget, waiting);
        }
    }

    private void refuseForEver(long wait, long wanted) {
        if (state != State.MEMORY || waits != wait) {
            return;
        } else if (connection.isAnswering()) {
            connection.abort();
        } else {
            connection.abandonWork();
            refuse(Refusals.exceedsMemory(wanted, memory.leaseBytesMax()));
        }
    }

    private void granted(long wait, FairBudget budget, Tenant tenant, long amount, Runnable whenGranted) {
        memory.waitingAnswers.remove(this);
        if (state != State.MEMORY || waits != wait) {
            budget.release(tenant, amount);
            return;
        }
        endWait();
        state = State.WORK;
        whenGranted.run();
        advance();
    }

    /**
     * Increases the reservation to the given number of bytes. Returns false if there is too little memory. It never
     * waits: see {@link #awaitLarger}.
     */
    public final boolean growLease(long wanted) {
        FairBudget budget = memory.of(wanted);
        long held = budget == memory.of(leaseBytes) ? leaseBytes : 0;
        Tenant tenant = held == 0 ? connection.tenant() : leaseTenant;
        if (held == 0 ? !budget.tryTake(tenant, wanted) : !RequestMemory.tryGrow(budget, tenant, wanted - held)) {
            return false;
        }
        if (held == 0) {
            releaseLease();
        }
        leaseBytes = wanted;
        leaseTenant = tenant;
        return true;
    }

    /**
     * Adds bytes that the caller has reserved for the {@link #leaseTenant} in the budget for large requests. The
     * current request must use that budget already.
     */
    public final void addToLease(long bytes) {
        leaseBytes += bytes;
    }

    /** Reduces the reservation to the given number of bytes. */
    public final void reduceLease(long bytes) {
        if (leaseBytes > bytes) {
            memory.of(leaseBytes).release(leaseTenant, leaseBytes - bytes);
            leaseBytes = bytes;
        }
    }

    /**
     * Sets whether the reservation holds a large value of a long answer. The connection is then closed if its client
     * reads so slowly that others wait too long for this memory. The end of the reservation resets this.
     */
    public final void setRevocable(boolean isRevocable) {
        revocable = isRevocable;
        delayNanos = isRevocable ? delayNanos : 0;
    }

    /** Counts a time in which output has waited for the client. Returns whether the reservation must be revoked. */
    final boolean delaysOthers(long nanos) {
        if (!revocable || memory.large().waiting() == 0) {
            return false;
        }
        delayNanos += nanos;
        return delayNanos > memory.delayNanosMax();
    }

    /** Releases the memory of the current request. */
    public final void releaseLease() {
        long bytes = takeLease();
        if (bytes > 0) {
            memory.release(leaseTenant, bytes);
        }
    }

    /** Transfers the reservation of the current request to the caller, which must release it. */
    public final long takeLease() {
        long bytes = leaseBytes;
        leaseBytes = 0;
        setRevocable(false);
        return bytes;
    }
}
