package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.maintenance.WritePacer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds back the commands of clients on a leader, while its own store or other replicas are behind. The store's
 * {@link WritePacer} turns the larger debt into a rate.
 *
 * <p>Commands wait <em>before</em> the sequencer, so they hold no key and no place in the log's order, and the node's
 * own writes pass them. Each tenant has its own queue, and the queues take turns. A command's size is known only when
 * it is decided. Therefore each write is {@linkplain #charge charged} when it is proposed, and later commands wait for
 * the time that it has taken. No thread waits.
 *
 * <p>A command waits for at most a second, and for at most half of the time until its deadline. So the throttle makes
 * no write fail. Earlier commands of its tenant then go before it, and other tenants keep waiting. The limits for
 * requests bound the number of waiting commands. Thread-safe.
 */
public final class WriteThrottle {

    private static final Logger logger = LoggerFactory.getLogger(WriteThrottle.class);
    private static final long WAIT_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /**
     * Writers may be this far ahead of their rate. Waiting commands continue when half of it is left, so that a late
     * timer does not lower the rate.
     */
    static final long AHEAD_NANOS = TimeUnit.MILLISECONDS.toNanos(8);

    /** A thread releases at most this many commands in a row, since it also has Raft's messages to handle. */
    static final int TURN_COMMANDS = 256;

    private final WritePacer pacer;
    private final DoubleSupplier replicaDebt;
    private final Ticker ticker;
    private final ReadRounds.Delay delay;

    /** The end of the time that the charged writes have taken. */
    @GuardedBy("this")
    private long paidNanos;

    /** True while a command may have to wait. So writes without debt read neither the clock nor the queue. */
    private volatile boolean engaged;

    /** The queues, in the order of their turns. Invariant: none is empty, and the limits in each ascend. */
    @GuardedBy("this")
    private final SequencedMap<Tenant, Deque<Waiting>> queues = new LinkedHashMap<>();

    /** The commands of all queues, by their limits. So the first one is also the first of its queue. */
    @GuardedBy("this")
    private final SortedSet<Waiting> waiting = new TreeSet<>((one, other) -> one.limitNanos == other.limitNanos
            ? Long.compare(one.arrival, other.arrival)
            : Long.signum(one.limitNanos - other.limitNanos));

    @GuardedBy("this")
    private long arrivals;

    /** True while a thread releases commands. New ones then queue, so that they overtake none. */
    @GuardedBy("this")
    private boolean releasing;

    /** Counts the timers. Only the last one acts. */
    @GuardedBy("this")
    private long timers;

    /** Up to when the pacer has recorded that commands wait. */
    @GuardedBy("this")
    private long recordedNanos;

    @GuardedBy("this")
    private boolean leads;

    private static final class Waiting {
        private final Tenant tenant;
        private final long arrival;
        private final Runnable command;
        private long limitNanos;

        Waiting(Tenant tenant, long arrival, Runnable command, long limitNanos) {
            this.tenant = tenant;
            this.arrival = arrival;
            this.command = command;
            this.limitNanos = limitNanos;
        }
    }

    /**
     * @param replicaDebt returns how far other replicas are behind, from 0 to 1; must not block
     * @param delay runs the release of waiting commands, on a thread that may decide them
     */
    WriteThrottle(WritePacer pacer, DoubleSupplier replicaDebt, Ticker ticker, ReadRounds.Delay delay) {
        this.pacer = pacer;
        this.replicaDebt = replicaDebt;
        this.ticker = ticker;
        this.delay = delay;
        this.paidNanos = ticker.nanos();
        this.recordedNanos = paidNanos;
    }

    /** Called when this node starts to decide commands. */
    synchronized void begin() {
        leads = true;
    }

    /** Releases all commands, and holds back no more, because this node does not lead. */
    void end() {
        synchronized (this) {
            leads = false;
            if (releasing) {
                return;
            }
            releasing = true;
        }
        release();
    }

    /** Counts a write that is being proposed, from any sender. */
    void charge(long logBytes) {
        double debt = Math.max(pacer.debt(), replicaDebt.getAsDouble());
        long nanos = debt > 0 ? pacer.delayNanos(logBytes, debt) : 0;
        if (nanos > AHEAD_NANOS) {
            synchronized (this) {
                paidNanos = ticker.nanos() + nanos;
                engaged = true;
            }
        }
    }

    /** Returns false if {@link #run} would run a command at once. */
    boolean isEngaged() {
        return engaged;
    }

    /**
     * Runs a command that may write, now or when its turn has come. Never blocks.
     *
     * @param deadlineNanos when its sender gives up, or {@link WriteSequencer#NO_DEADLINE}
     */
    public void run(Tenant tenant, long deadlineNanos, Runnable command) {
        if (!engaged || !enqueue(tenant, deadlineNanos, command)) {
            command.run();
        }
    }

    private synchronized boolean enqueue(Tenant tenant, long deadlineNanos, Runnable command) {
        long now = ticker.nanos();
        if (waiting.isEmpty() && !releasing && isPaid(now)) {
            engaged = false;
            return false;
        }
        long patience = deadlineNanos == WriteSequencer.NO_DEADLINE ? WAIT_NANOS_MAX : (deadlineNanos - now) / 2;
        long limit = now + Math.min(WAIT_NANOS_MAX, patience);
        boolean isFirstDue = waiting.isEmpty() || limit - waiting.getFirst().limitNanos < 0;
        Deque<Waiting> queue = queues.computeIfAbsent(tenant, _ -> new ArrayDeque<>(1));
        for (Waiting earlier : queue.reversed()) {
            if (earlier.limitNanos - limit <= 0) {
                break;
            }
            waiting.remove(earlier);
            earlier.limitNanos = limit;
            waiting.add(earlier);
        }
        Waiting added = new Waiting(tenant, arrivals++, command, limit);
        queue.add(added);
        waiting.add(added);
        if (isFirstDue && !releasing) {
            setTimer(now);
        }
        return true;
    }

    @GuardedBy("this")
    private boolean isPaid(long nowNanos) {
        return !leads || paidNanos - nowNanos <= AHEAD_NANOS / 2;
    }

    @GuardedBy("this")
    private void setTimer(long nowNanos) {
        long nanos = Math.min(paidNanos - AHEAD_NANOS / 2 - nowNanos, waiting.getFirst().limitNanos - nowNanos);
        long unrecorded = Math.min(nanos, nowNanos + nanos - recordedNanos);
        if (unrecorded > 0) {
            recordedNanos = nowNanos + nanos;
            pacer.recordDelay(unrecorded, replicaDebt.getAsDouble());
        }
        long timer = ++timers;
        delay.run(() -> wake(timer), Math.max(0, Math.ceilDiv(nanos, TimeUnit.MILLISECONDS.toNanos(1))));
    }

    private void wake(long timer) {
        synchronized (this) {
            if (timer != timers || releasing) {
                return;
            }
            releasing = true;
        }
        release();
    }

    /** Runs the commands that are due, without the lock. */
    @SuppressWarnings("CatchingUnchecked") // All later commands would wait for ever.
    private void release() {
        int released = 0;
        for (Runnable command = next(0); command != null; command = next(++released)) {
            try {
                command.run();
            } catch (RuntimeException | Error e) {
                logger.error("unexpected error in a write that was throttled", e);
            }
        }
    }

    /** Returns the next command that is due. If there is none, this thread's turn ends. */
    private synchronized @Nullable Runnable next(int released) {
        long now = ticker.nanos();
        if (!waiting.isEmpty()) {
            Waiting first = waiting.getFirst();
            boolean mayRelease = !leads || released < TURN_COMMANDS;
            if (mayRelease && first.limitNanos - now <= 0) {
                return take(first.tenant);
            } else if (mayRelease && isPaid(now)) {
                return take(queues.sequencedKeySet().getFirst());
            }
            setTimer(now);
        }
        releasing = false;
        return null;
    }

    /** Removes the first command of a tenant, whose next turn is then the last. */
    @GuardedBy("this")
    private Runnable take(Tenant tenant) {
        Deque<Waiting> queue = Objects.requireNonNull(queues.remove(tenant));
        Waiting first = queue.remove();
        waiting.remove(first);
        if (!queue.isEmpty()) {
            queues.put(tenant, queue);
        }
        return first.command;
    }
}
