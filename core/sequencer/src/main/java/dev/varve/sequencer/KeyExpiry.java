package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Durability;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.io.OwnedThread;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes keys when cluster time reaches their deadline, on the node that leads. A thread waits for the earliest
 * deadline, and submits {@link EndKeys} for a page of {@link DueKeys} at a time. In between, it deletes the
 * {@linkplain DeadlineRow deadline rows} that the {@link DeadlineSweep} finds, and advances the {@link SweptTime}. The
 * row of a hash may stand for its fields instead, which {@link EndFields} deletes. Thread-safe.
 */
public final class KeyExpiry implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(KeyExpiry.class);

    /** Other writes wait while the sequencer decides the rows of one command. */
    private static final int COMMAND_ROWS = 250;

    private static final int ROWS_IN_FLIGHT = 4 * COMMAND_ROWS;
    private static final long NEVER = Long.MAX_VALUE;

    /** Cluster time goes on while the machine sleeps, and the timer of a thread does not. */
    private static final long CHECK_MICROS = 500_000;

    /** Keys that expire at about the same time share a command. */
    private static final long GATHER_MILLIS = 5;

    /** Pause before another attempt to delete keys that were in use, or could not be read. */
    private static final long RETRY_MILLIS = 200;

    /** The {@link UpcomingKeys} reach so far ahead. They are read again when a tenth of that is left. */
    private static final long AHEAD_MICROS = 250_000;

    /** The {@link SweptTime} is written after so many keys of the index. A new leader looks at twice as many again. */
    private static final int SWEPT_KEYS = 10_000;

    /** The pause before another attempt to find keys in a damaged table is their age, within these bounds. */
    private static final long UNREAD_MICROS_MIN = 10_000_000;

    private static final long UNREAD_MICROS_MAX = 600_000_000;

    /**
     * What a leader knows of deadlines.
     *
     * @param keys the keys with a deadline, as the last complete sweep has counted them; -1 if there is none
     * @param expired the keys that this node has deleted at their deadline since its start
     * @param backlogMicros how long ago the earliest key expired that is not deleted yet; 0 if there is none
     */
    public record Stats(long keys, long expired, long backlogMicros) {}

    private final StateReader state;
    private final WriteSequencer sequencer;
    private final DeadlineSweep sweep;
    private final OwnedThread thread = new OwnedThread("varve-expiry", this::run);
    private final AtomicLong expired = new AtomicLong();
    private volatile boolean leads = true;
    private volatile boolean sweeps = true;

    /** Whether the last attempt failed, which is logged once. Used by the thread alone. */
    private boolean troubled;

    /** Counts the beginnings and ends of leadership. */
    private final AtomicInteger epoch = new AtomicInteger();

    // Written by the thread alone.

    /** The keys of the index that the thread has looked at since it has written the {@link SweptTime}. */
    private int passedKeys;

    /** The value for the next such write. */
    private long sweptMicros;

    /** The first deadline from which on damage may have hidden keys, and when to look there again. */
    private volatile long unreadMicros = NEVER;

    private long rereadMicros = NEVER;

    /** No key has an earlier deadline, except those that the thread is looking at, and unreadable ones. */
    private final AtomicLong next = new AtomicLong();

    /** The deadline of the rows that the thread is looking at, or {@link #NEVER}. */
    private volatile long looksAt = NEVER;

    /** No pending write has an earlier deadline. A short one may pass before the write is committed. */
    private volatile long pendingMicros = NEVER;

    private volatile UpcomingKeys upcoming = new UpcomingKeys(0);
    private volatile boolean started;

    KeyExpiry(StateReader state, WriteSequencer sequencer) {
        this.state = state;
        this.sequencer = sequencer;
        this.sweep = new DeadlineSweep(state, sequencer::isForeign, sequencer::isCopied);
    }

    /** Starts to delete keys. Called once, when the state can be read. */
    public void start() {
        started = true;
        thread.start();
    }

    /** Looks at once for keys whose deadline has passed. The thread does so by itself within half a second. */
    public void check() {
        expect(0);
    }

    /** Leaves stale rows in place until their deadline, which matters to tests that predict each revision. */
    public void stopSweeps() {
        sweeps = false;
    }

    /** Returns whether the deadline of some keys has passed, and they are not deleted yet. */
    public boolean isBehind() {
        return isDue() || looksAt != NEVER || isDue(); // Rows are due again before the thread has finished with them.
    }

    private boolean isDue() {
        return next.get() <= state.clusterMicros();
    }

    /** Returns a time before which no key expires that is not deleted yet. Never blocks. */
    long earliestMicros() {
        return started ? Math.min(pendingMicros, committedMicros()) : NEVER;
    }

    private long committedMicros() {
        return Math.min(Math.min(next.get(), looksAt), next.get()); // As in isBehind.
    }

    /** Returns a time before which a key does not expire. Never blocks. */
    long earliestMicros(byte[] key) {
        return Math.max(earliestMicros(), Math.min(pendingMicros, upcoming.earliestMicros(key)));
    }

    /** Returns false if these changes replace no key that has expired and is not deleted yet. Never blocks. */
    boolean mayReplaceOverdue(WriteBatch changes) {
        long earliest = earliestMicros();
        long now = earliest == NEVER ? 0 : state.clusterMicros();
        if (earliest > now) {
            return false;
        }
        List<Mutation> mutations = changes.mutations();
        for (int i = 0; i < mutations.size(); i++) {
            if (!(mutations.get(i) instanceof Mutation.OfKey change) || earliestMicros(change.key()) <= now) {
                return true;
            }
        }
        return false;
    }

    Stats stats() {
        long earliest = Math.min(looksAt == 0 ? NEVER : looksAt, next.get() == 0 ? NEVER : next.get());
        earliest = Math.min(earliest, leads ? unreadMicros : NEVER);
        return new Stats(sweep.keys(), expired.get(), Math.max(0, state.clusterMicros() - earliest));
    }

    /** Called when the sequencer has begun to decide commands. */
    void begin() {
        epoch.incrementAndGet();
        leads = true;
        upcoming = new UpcomingKeys(0); // Other leaders may have added rows.
        expect(0);
    }

    /** Called when the sequencer decides no more commands. */
    void end() {
        epoch.incrementAndGet();
        leads = false;
        next.set(NEVER);
        thread.wake();
    }

    /** Sets the earliest deadline of the writes that are proposed and have not ended, or the largest number. */
    void pending(long earliestMicros) {
        pendingMicros = earliestMicros;
    }

    /** Called when a write is visible. */
    void committed(Effects effects) {
        upcoming.added(effects.earliestMicros());
        expect(effects.earliestMicros());
        if (effects.expired() > 0) {
            expired.addAndGet(effects.expired());
        }
    }

    /** Returns when to look at a row. The latest possible deadline must not be taken for the absence of rows. */
    public static long due(long deadlineMicros) {
        return Math.min(deadlineMicros, NEVER - 1);
    }

    private void expect(long deadlineMicros) {
        if (deadlineMicros < next.get() && leads) {
            next.accumulateAndGet(deadlineMicros, Math::min);
            thread.wake();
        }
    }

    private void run() {
        boolean all = true;
        while (!thread.isStopping()) {
            long now = state.clusterMicros();
            rereadIfDue(now);
            long deadline = next.get();
            long sweepMicros = sweeps ? sweep.dueMicros() : NEVER;
            if (deadline == NEVER) {
                sweep.reset(leads);
                thread.await(unreadMicros == NEVER ? NEVER : TimeUnit.MICROSECONDS.toNanos(CHECK_MICROS));
            } else if (deadline <= now) {
                looksAt = deadline;
                all = endDue(deadline, !all);
                looksAt = NEVER;
                sweepIfDue();
                thread.pause(TimeUnit.MILLISECONDS.toNanos(all ? GATHER_MILLIS : RETRY_MILLIS));
            } else if (sweepMicros <= now) {
                sweepIfDue();
            } else {
                thread.await(
                        TimeUnit.MICROSECONDS.toNanos(Math.min(Math.min(deadline, sweepMicros) - now, CHECK_MICROS)));
            }
        }
    }

    private void rereadIfDue(long nowMicros) {
        if (rereadMicros <= nowMicros) {
            expect(unreadMicros);
            unreadMicros = NEVER;
            rereadMicros = NEVER;
        }
    }

    private void sweepIfDue() {
        try {
            if (sweeps && sweep.dueMicros() <= state.clusterMicros()) {
                List<byte[]> stale = sweep.step(ROWS_IN_FLIGHT);
                if (!end(stale, false)) {
                    end(stale, true);
                }
            }
        } catch (StoreException e) {
            logger.debug("cannot read the rows of deadlines; the sweep tries again later", e);
        }
    }

    /** Deletes all keys whose deadline has passed. Returns false if some of them stay for now. */
    private boolean endDue(long first, boolean waits) {
        long toMicros = state.clusterMicros() + 1;
        next.compareAndSet(first, NEVER);
        try {
            lookAhead();
            boolean all = true;
            for (byte[] from = DeadlineRow.of(first); from != null && leads && !thread.isStopping(); ) {
                DueKeys page = DueKeys.read(state, from, toMicros, ROWS_IN_FLIGHT, true);
                looksAt = Math.min(page.firstMicros(), toMicros);
                List<byte[]> ofFields = new ArrayList<>();
                DueKeys due = page.withReadableRows(row -> warmUp(row, ofFields));
                if (!end(due, ofFields, false) && !(waits && end(due, ofFields, true))) {
                    all = false;
                    expect(looksAt);
                }
                from = due.nextBefore(toMicros);
                if (from == null) {
                    expect(due.nextMicros());
                }
                passed(due, toMicros);
            }
            troubled = false;
            return all;
        } catch (RuntimeException e) { // Such as damage.
            if (!troubled) {
                logger.warn("cannot find the keys whose deadline has passed, and will try again", e);
            }
            troubled = true;
            expect(first);
            return false;
        }
    }

    private void passed(DueKeys due, long nowMicros) {
        if (due.unreadMicros() < unreadMicros) {
            unreadMicros = due.unreadMicros();
            long pause = Math.clamp(nowMicros - unreadMicros, UNREAD_MICROS_MIN, UNREAD_MICROS_MAX);
            rereadMicros = Math.min(rereadMicros, nowMicros + pause);
        }
        passedKeys += due.passed();
        if (passedKeys >= SWEPT_KEYS && sweeps) {
            passedKeys = 0;
            writeSweptTime();
        }
    }

    /**
     * Writes the time that the last such write has established, and establishes the next one. When the write has ended,
     * all earlier writes are {@linkplain #committed reported}. Later ones are logged after its submission, so the store
     * gives a row to each deadline of theirs that is earlier.
     */
    private void writeSweptTime() {
        int began = epoch.get();
        long submittedMicros = state.clusterMicros();
        long stored = ExpiryTime.of(state.lookupNote(SweptTime.KEY, false).entry());
        boolean isWritten = submit(List.of(new SweptTime(Math.max(stored, sweptMicros))));
        long micros = Math.min(Math.min(submittedMicros, unreadMicros), earliestMicros());
        if (isWritten && began == epoch.get()) {
            sweptMicros = micros;
        }
    }

    private void lookAhead() {
        long now = state.clusterMicros();
        if (upcoming.untilMicros() < now + AHEAD_MICROS / 10) {
            UpcomingKeys keys = new UpcomingKeys(now + AHEAD_MICROS);
            upcoming = keys;
            keys.read(state, earliestMicros());
        }
    }

    /**
     * Reads the key of a row, so that the sequencer finds it in memory. Returns false if its entry cannot be read.
     *
     * @param ofFields receives the row if it has fields to end
     */
    private boolean warmUp(byte[] row, List<byte[]> ofFields) {
        byte[] key = DeadlineRow.key(row);
        try {
            if (EndFields.isFor(row, state.keys().key(key, -1, false))) {
                ofFields.add(row);
            }
            return true;
        } catch (StoreException e) {
            return hasReadableEntry(key); // A damaged head does not keep its key alive.
        }
    }

    private boolean hasReadableEntry(byte[] key) {
        try {
            var _ = state.keys().find(key, false);
            return true;
        } catch (StoreException e) {
            return false;
        }
    }

    /** Ends fields, and then keys and rows. Returns false if some of the rows stay. */
    private boolean end(DueKeys due, List<byte[]> ofFields, boolean waits) {
        var _ = submit(parts(ofFields, part -> new EndFields(part, waits))); // The row of a hash that has failed stays.
        List<Operation> ends = parts(due.rows(), part -> new EndKeys(part, waits));
        ends.addAll(parts(due.indexed(), part -> new EndKeys(part, waits, due.revision())));
        return submit(ends);
    }

    private boolean end(List<byte[]> rows, boolean waits) {
        return submit(parts(rows, part -> new EndKeys(part, waits)));
    }

    /** Returns an operation for each part of some rows. */
    private static List<Operation> parts(List<byte[]> rows, Function<List<byte[]>, Operation> operation) {
        List<Operation> parts = new ArrayList<>();
        for (int from = 0; from < rows.size(); from += COMMAND_ROWS) {
            parts.add(operation.apply(rows.subList(from, Math.min(rows.size(), from + COMMAND_ROWS))));
        }
        return parts;
    }

    /** Submits each operation as a command, and waits. Returns false if one fails, or counts a row. */
    private boolean submit(List<Operation> operations) {
        AtomicInteger open = new AtomicInteger(operations.size());
        AtomicBoolean all = new AtomicBoolean(true);
        for (Operation end : operations) {
            sequencer.submit(new Write().add(end).command(Sender.SYSTEM), Durability.MAJORITY, outcome -> {
                if (!(outcome instanceof Outcome.Committed done)
                        || done.results().getFirst().number() > 0) {
                    all.set(false);
                }
                open.decrementAndGet();
                thread.wake();
            });
        }
        while (open.get() > 0 && !thread.isStopping()) {
            thread.await(NEVER);
        }
        return open.get() == 0 && all.get();
    }

    /** Deletes no more keys, and waits for the thread. */
    @Override
    public void close() {
        thread.stop();
        thread.join();
    }
}
