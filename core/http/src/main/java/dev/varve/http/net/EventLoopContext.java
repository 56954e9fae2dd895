package dev.varve.http.net;

import dev.varve.http.metrics.LoopMetrics;
import dev.varve.http.traffic.ClientWaits;
import dev.varve.http.traffic.LoopTraffic;
import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state that the connections of one event loop share: metrics, the timer for timeouts, and a queue for results from
 * other threads.
 *
 * <p>A group commit completes many writes at once. Their answers are pushed on a stack, and only the first one wakes
 * the loop. So there is one wake-up for each group, not for each write, and each connection is flushed once.
 *
 * <p>One timer checks the timeouts of all connections, {@value #TICKS_PER_SECOND} times a second. That takes some
 * nanoseconds for each connection. A timer for each request would cost more than the request itself.
 *
 * <p>Thread safety: {@link #completed}, {@link #later}, {@link #evict} and {@link #beforeAnswers} may be called from
 * any thread, all other methods only on the event loop.
 */
public final class EventLoopContext {

    private static final int TICKS_PER_SECOND = 20;

    /** Each tick and each read lets at most so many paused connections go on. */
    private static final int RESUMED_MAX = 64;

    /** See {@link #resumeInput}. */
    private static final int FINISHING_MAX = 8;

    private static final Logger logger = LoggerFactory.getLogger(EventLoopContext.class);

    private final NetworkContext network;
    private final EventLoop eventLoop;
    private final LoopRounds rounds;
    private final LoopMetrics metrics = new LoopMetrics();
    private final LoopTraffic traffic;
    private final Set<Connection> connections = new HashSet<>();
    private final Queue<Connection> evicted = new ConcurrentLinkedQueue<>();
    private final Queue<InputMeter> paused = new ArrayDeque<>();
    private final Queue<InputMeter> pausedWithin = new ArrayDeque<>();
    private final List<Runnable> refreshers = new CopyOnWriteArrayList<>();
    private final AtomicReference<@Nullable PendingAnswer> completed = new AtomicReference<>();
    private volatile @Nullable Future<?> ticks;

    EventLoopContext(NetworkContext network, EventLoop eventLoop, LoopRounds rounds) {
        this.rounds = rounds;
        this.network = network;
        this.eventLoop = eventLoop;
        this.traffic = network.traffic().newLoop();
    }

    /** Starts the timer that checks the timeouts. */
    void start() {
        eventLoop.execute(rounds.device()::attach);
        ticks = eventLoop.scheduleAtFixedRate(
                this::tick, 0, TimeUnit.SECONDS.toNanos(1) / TICKS_PER_SECOND, TimeUnit.NANOSECONDS);
    }

    /** Called when the thread has ended. */
    void stopped() {
        rounds.device().close();
    }

    /** The state that the connections of all loops share. */
    public NetworkContext network() {
        return network;
    }

    /** The loop itself. */
    public EventLoop eventLoop() {
        return eventLoop;
    }

    /**
     * Registers a task that refreshes the common parts of answers. It runs at each tick, and before answers to writes
     * are sent.
     */
    public void beforeAnswers(Runnable refresher) {
        refreshers.add(refresher);
    }

    /** Runs a task on the loop, unless the server has closed the loop, and all connections with it. */
    public void later(Runnable task) {
        try {
            eventLoop.execute(task);
        } catch (RejectedExecutionException e) {
            logger.debug("Dropping an answer because the server has stopped", e);
        }
    }

    /** The metrics of this loop. */
    public LoopMetrics metrics() {
        return metrics;
    }

    /** See {@link LoopRounds#round}. */
    long round() {
        return rounds.round();
    }

    LoopTraffic traffic() {
        return traffic;
    }

    /** The time in nanoseconds from an arbitrary origin. Only differences are meaningful. */
    public long now() {
        return network.now();
    }

    /** The open connections of this loop. */
    public List<Connection> connections() {
        return List.copyOf(connections);
    }

    void opened(Connection connection) {
        connections.add(connection);
    }

    void closed(Connection connection) {
        connections.remove(connection);
    }

    /** Queues a connection whose memory is needed. A task would come too late on a loop that is busy making output. */
    void evict(Connection connection) {
        evicted.add(connection);
    }

    void closeEvicted() {
        for (Connection connection = evicted.poll(); connection != null; connection = evicted.poll()) {
            connection.abort();
        }
    }

    /** Queues a connection that is not read for lack of memory. One that is within a request goes first. */
    void awaitInput(InputMeter connection, boolean isWithin) {
        (isWithin ? pausedWithin : paused).add(connection);
    }

    /**
     * Lets some of these connections read, as far as there is memory.
     *
     * @param finishing so many may go on even if there is none, so that nobody waits for ever
     */
    void resumeInput(int finishing) {
        for (int i = 0; i < RESUMED_MAX; i++) {
            if (!pausedWithin.isEmpty() && (i < finishing || !network.input().isOverdrawn())) {
                pausedWithin.remove().takeTurn(i < finishing);
            } else if (!paused.isEmpty()
                    && !(i < finishing
                            ? network.input().isOverdrawn()
                            : network.input().isFull())) {
                paused.remove().takeTurn(false);
            } else {
                return;
            }
        }
    }

    /** Returns whether a new request would pass connections that wait. */
    boolean hasPausedInput() {
        return !paused.isEmpty();
    }

    /** Queues an answer that has its result. Called once for each answer. */
    void completed(PendingAnswer answer) {
        PendingAnswer previous;
        do {
            previous = completed.get();
            answer.previouslyCompleted = previous;
        } while (!completed.compareAndSet(previous, answer));
        if (previous == null) {
            later(this::settleCompleted);
        }
    }

    /** Asks every connection to close after its requests in progress are answered. */
    void drain() {
        for (Connection connection : List.copyOf(connections)) {
            connection.drain();
        }
    }

    /** Closes every connection immediately, and stops the timer. */
    void abort() {
        Future<?> running = ticks;
        if (running != null) {
            running.cancel(false);
        }
        for (Connection connection : List.copyOf(connections)) {
            connection.abort();
        }
    }

    private void settleCompleted() {
        refresh();
        List<Connection> answered = new ArrayList<>();
        // The stack has the newest answer on top, but each connection still sends its answers in order.
        for (PendingAnswer answer = completed.getAndSet(null); answer != null; ) {
            PendingAnswer next = answer.previouslyCompleted;
            answer.previouslyCompleted = null;
            answer.settleByResult();
            answer.connection().waits().mark(ClientWaits.Mark.WRITE);
            if (answer.leaseBytes() > 0) {
                network.memory().release(answer.leaseTenant(), answer.leaseBytes());
            }
            answer.connection().guard(answer::completed);
            if (answer.connection().markAnswered()) {
                answered.add(answer.connection());
            }
            answer = next;
        }
        for (Connection connection : answered) {
            connection.guard(connection::sendAnswers);
        }
    }

    private void tick() {
        refresh();
        try {
            closeEvicted();
            traffic.tick();
            if (!connections.isEmpty()) {
                long now = now();
                traffic.pollPauses(now);
                for (Connection connection : List.copyOf(connections)) {
                    connection.guard(() -> {
                        connection.timeouts().check(connection, now);
                        connection.checkMemory();
                        connection.tick(now);
                    });
                }
                network.unsent().relieve(now);
                network.input().relieve(now);
            }
            resumeInput(FINISHING_MAX);
        } catch (RuntimeException | Error e) { // An exception would cancel the timer.
            logger.error("Cannot check the timeouts; retrying in a moment", e);
        }
    }

    private void refresh() {
        for (Runnable refresher : refreshers) {
            try {
                refresher.run();
            } catch (RuntimeException | Error e) { // The requests must be answered anyway.
                logger.error("Cannot refresh the common headers of answers, such as the current leader", e);
            }
        }
    }
}
