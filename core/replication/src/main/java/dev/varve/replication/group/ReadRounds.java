package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.node.Replica;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Periods;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WaitLog;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Lets many reads share a ReadIndex round. A read must not join a round that began before it. So reads that arrive
 * while {@value #ROUNDS_IN_FLIGHT} rounds are in flight all share the next one. A round fails if the leader changes or
 * does not answer in time. It is then repeated until the deadlines of its reads. A late success still counts, since on
 * a slow disk no round may end in time.
 *
 * <p>Thread-safe.
 */
public final class ReadRounds {

    static final int ROUNDS_IN_FLIGHT = 2;
    private static final long RETRY_MILLIS = 20;

    private final Round round;
    private final long timeoutMillis;
    private final Ticker ticker;
    private final Delay delay;
    private final WaitLog waits = new WaitLog();
    private final LongAdder readNanos = new LongAdder();
    private final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private List<Read> waiting = new ArrayList<>();

    /** The rounds in flight, with their reads. */
    @GuardedBy("lock")
    private final List<Asked> asked = new ArrayList<>();

    @GuardedBy("lock")
    private int inFlight;

    /** The number of the next round. */
    @GuardedBy("lock")
    private long nextRound;

    /** True while a check for unanswered rounds is scheduled. */
    @GuardedBy("lock")
    private boolean lookDue;

    @GuardedBy("lock")
    private boolean closed;

    /** Asks the leader. The callback receives null, or why the round failed. */
    @FunctionalInterface
    public interface Round {
        void ask(Consumer<@Nullable String> answer);
    }

    /** Runs a task after a delay in milliseconds. */
    @FunctionalInterface
    public interface Delay {
        void run(Runnable task, long millis);
    }

    /** @param firstRound the number of the first round that began after the read */
    private record Read(long firstRound, long deadlineNanos, Consumer<@Nullable StoreException> callback) {}

    /** The reads of one round. Not a record, because two rounds must never be equal. */
    private static final class Asked {
        private List<Read> reads;
        private final long nanos;

        Asked(List<Read> reads, long nanos) {
            this.reads = reads;
            this.nanos = nanos;
        }

        /**
         * Removes the reads. The thread that removed this round from {@link #asked} reports their outcome. The reads
         * must not stay here: Raft keeps an answered round until this node has applied what the round needs, which may
         * be never.
         */
        List<Read> takeReads() {
            List<Read> taken = reads;
            reads = List.of();
            return taken;
        }
    }

    /**
     * Creates the rounds.
     *
     * @param timeoutMillis a round without an answer for this time has failed
     */
    public ReadRounds(Round round, long timeoutMillis, Ticker ticker, Delay delay) {
        this.round = round;
        this.timeoutMillis = timeoutMillis;
        this.ticker = ticker;
        this.delay = delay;
    }

    /** Waits for a round that begins now or later; see {@link Replica#awaitCurrent}. */
    public void await(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        boolean refused;
        lock.lock();
        try {
            refused = closed;
            if (!refused) {
                waiting.add(new Read(nextRound, deadlineNanos, callback));
            }
        } finally {
            lock.unlock();
        }
        if (refused) {
            callback.accept(stopping());
        } else {
            begin();
        }
    }

    /** Returns when rounds were in flight or waited to be repeated, within a period. */
    Periods waits(long fromNanos, long toNanos) {
        Periods open;
        lock.lock();
        try {
            open = asked.isEmpty() ? Periods.NONE : Periods.of(asked.getFirst().nanos, toNanos);
        } finally {
            lock.unlock();
        }
        return waits.during(fromNanos, toNanos).or(open.and(Periods.of(fromNanos, toNanos)));
    }

    /** Returns the time that reads have spent in their successful rounds, summed over the reads. */
    long readNanos() {
        return readNanos.sum();
    }

    private static StoreException stopping() {
        return new StoreException(StoreException.Kind.CLOSED, "the node stops, or replaces its store");
    }

    /** Fails all waiting reads and every later one. */
    public void close() {
        List<Read> left = new ArrayList<>();
        lock.lock();
        try {
            closed = true;
            left.addAll(waiting);
            asked.forEach(each -> left.addAll(each.takeReads()));
            waiting.clear();
            asked.clear();
        } finally {
            lock.unlock();
        }
        left.forEach(read -> read.callback().accept(stopping()));
    }

    /** Removes a round. Returns whether the outcome of its reads is still to be reported. */
    private boolean take(Asked answered) {
        lock.lock();
        try {
            return asked.remove(answered);
        } finally {
            lock.unlock();
        }
    }

    private void begin() {
        Asked next;
        long number;
        boolean looks;
        lock.lock();
        try {
            if (inFlight == ROUNDS_IN_FLIGHT || waiting.isEmpty()) {
                return;
            }
            inFlight++;
            number = nextRound++;
            next = new Asked(waiting, ticker.nanos());
            asked.add(next);
            waiting = new ArrayList<>();
            looks = !lookDue;
            lookDue = true;
        } finally {
            lock.unlock();
        }
        if (looks) {
            delay.run(this::look, timeoutMillis);
        }
        round.ask(cause -> {
            if (!take(next)) { // The answer is late, or this object was closed in the meantime.
                if (cause == null) {
                    succeededLate(number);
                }
                return;
            }
            waits.add(next.nanos, ticker.nanos());
            List<Read> reads = next.takeReads();
            if (cause == null) {
                readNanos.add(reads.size() * (ticker.nanos() - next.nanos));
                reads.forEach(read -> read.callback().accept(null));
                ended();
            } else {
                failed(reads, cause);
            }
        });
    }

    /** Answers the reads that arrived before a round began, wherever they wait by now. */
    private void succeededLate(long number) {
        List<Read> served = new ArrayList<>();
        Predicate<Read> serves = read -> read.firstRound() <= number && served.add(read);
        lock.lock();
        try {
            asked.forEach(each -> each.reads.removeIf(serves));
            waiting.removeIf(serves);
        } finally {
            lock.unlock();
        }
        served.forEach(read -> read.callback().accept(null));
    }

    /** Fails rounds that have been unanswered for too long. */
    private void look() {
        long begun = ticker.nanos() - TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        List<Asked> silent = new ArrayList<>();
        long left = 0;
        lock.lock();
        try {
            asked.removeIf(each -> each.nanos - begun <= 0 && silent.add(each));
            lookDue = !asked.isEmpty();
            if (lookDue) {
                left = asked.getFirst().nanos - begun;
            }
        } finally {
            lock.unlock();
        }
        if (left > 0) {
            delay.run(this::look, TimeUnit.NANOSECONDS.toMillis(left) + 1);
        }
        for (Asked each : silent) {
            waits.add(each.nanos, ticker.nanos());
            failed(each.takeReads(), "no answer within " + timeoutMillis + " ms");
        }
    }

    private void ended() {
        lock.lock();
        try {
            inFlight--;
        } finally {
            lock.unlock();
        }
        begin();
    }

    private void failed(List<Read> reads, String cause) {
        long now = ticker.nanos();
        waits.add(now, now + TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS));
        List<Read> late = new ArrayList<>();
        lock.lock();
        try {
            for (Read read : reads) {
                if (closed || now - read.deadlineNanos() >= 0) {
                    late.add(read);
                } else {
                    waiting.add(read);
                }
            }
        } finally {
            lock.unlock();
        }
        if (!late.isEmpty()) {
            StoreException failure = new StoreException(
                    StoreException.Kind.NO_LEADER, "no leader confirmed the read before its deadline: " + cause);
            late.forEach(read -> read.callback().accept(failure));
        }
        delay.run(this::ended, RETRY_MILLIS);
    }
}
