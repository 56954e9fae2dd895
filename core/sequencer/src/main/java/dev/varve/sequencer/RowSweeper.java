package dev.varve.sequencer;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.Patch;
import dev.varve.sequencer.collections.RowChanges;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.collections.UploadRows;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.versions.RowOwners;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the rows that no head owns, and folds patches, on the node that leads. A plain put or delete reads nothing,
 * so it can replace a head and leave the rows behind. {@link RowOwners} reports such keys, and their rows go at once.
 * A large write that fails leaves its pieces, and so does an upload whose node has stopped. The rows of an upload stay
 * until its lease ends. A pass over all rows finds whatever nobody has reported.
 *
 * <p>The sweeper seeks from one generation to the next, and then reads the head of its key. For each other generation
 * than the head's it submits a command that names the key. So a command that still writes these rows ends first.
 * Thread-safe.
 */
public final class RowSweeper implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(RowSweeper.class);

    /** A step looks at so many generations, and a pause follows. That makes at most 1,000 a second. */
    private static final int STEP_GENERATIONS = 100;

    private static final long STEP_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** A new leader first serves the clients that have waited for it. */
    private static final long FIRST_PASS_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final long PASS_NANOS = TimeUnit.HOURS.toNanos(1);

    /** The time before another attempt after a failure, and between the passes that a full disk asks for. */
    private static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** The most replaced keys that are looked at together. */
    private static final int REPLACED_KEYS_MAX = 500;

    /** The pause for each of them that had no rows to delete. So these take no more time than a pass. */
    private static final long MISS_NANOS = STEP_PAUSE_NANOS / STEP_GENERATIONS;

    /** The shortest such pause, in which further writes of a hot key are reported only once. */
    private static final long MISS_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(20);

    /** A sweep that waits for a long command looks at further replaced keys after this time. */
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final byte[] FIRST_ROW = {};
    private static final byte[] END_OF_ROWS = endOfRows();

    private static final Result DROPPED = new Result(null, 1, null);
    private static final Result FOLDING = new Result(null, 2, null);
    private static final Result LEASED = new Result(null, 3, null);
    private static final Result DONE = new Result(null, 0, null);

    /** Deletes the rows of a generation that the head does not name, or folds a piece of its patch. */
    record Sweep(Generation generation, StateReader state) implements Operation {

        @Override
        public List<byte[]> keys() {
            return List.of(generation.key());
        }

        @Override
        public boolean staysInShard() {
            return true;
        }

        @Override
        public Result apply(KeyView keys) {
            WriteView view = (WriteView) keys;
            PriorState prior = view.prior();
            PriorState.Key key = prior.key(generation.key(), PriorState.Need.HEAD);
            Head head = key.isHead ? prior.head(key) : null;
            long number = generation.number();
            if ((head != null && head.generation() == number) || prior.isCopied(generation.key())) {
                return DONE;
            } else if (head == null || head.patch() != number || number == 0) {
                if (isLeased(prior)) {
                    return LEASED;
                }
                view.dropRows(generation);
                return DROPPED;
            }
            prior.requireCommitted(key);
            RowChanges fold = new Patch(new Generation(key.key, head.generation()), number)
                    .nextFold(new StoredRows(state.keys(), prior), state.pieceBytes(), prior);
            if (fold.isEmpty()) {
                return DONE;
            }
            view.changeRows(fold);
            return FOLDING;
        }

        /** After a split, an upload goes on with the rows in the shard of its key. */
        private boolean isLeased(PriorState prior) {
            return !prior.isForeign(generation.key())
                    && new UploadRows(generation).isLeased(new StoredRows(state.keys(), prior), prior.nowMicros());
        }
    }

    private final StateReader state;
    private final WriteSequencer sequencer;
    private final RowOwners owners;
    private final OwnedThread thread = OwnedThread.patient("varve-row-sweeper", this::run);
    private final AtomicLong swept = new AtomicLong();
    private volatile boolean leads = true;

    /** The generations of runs and locks that have written pieces, and have ended. */
    final Queue<Generation> ended = new ConcurrentLinkedQueue<>();

    /** The longest time from now to the next pass that somebody has asked for, or the largest number. */
    private final AtomicLong wantedNanos = new AtomicLong(FIRST_PASS_NANOS);

    /** When a full disk or a flood of replaced keys last asked for a pass. */
    private volatile long urgedAtNanos;

    private volatile boolean wasUrged;

    /** The pause that is due for replaced keys without rows. Used by the sweeper's thread. */
    private long missNanos;

    RowSweeper(StateReader state, WriteSequencer sequencer) {
        this.state = state;
        this.sequencer = sequencer;
        this.owners = state.rowOwners();
    }

    private static byte[] endOfRows() {
        byte[] aboveAllKeys = new byte[RowKeys.KEY_BYTES_MAX + 1];
        Arrays.fill(aboveAllKeys, (byte) 0xff);
        return RowKeys.bound(aboveAllKeys);
    }

    /** Starts to sweep. Called once, when the state can be read. */
    public void start() {
        if (leads) {
            owners.listen(thread::wake);
        }
        thread.start();
    }

    /** Makes a pass as soon as possible. */
    public void sweepNow() {
        want(0);
    }

    /** Looks at the generations of a run or a lock that has ended, without a pass. */
    void sweepSoon(List<Generation> generations) {
        if (!generations.isEmpty()) {
            ended.addAll(generations);
            thread.wake();
        }
    }

    /** Returns of how many collections this node has deleted the rows since its start. */
    long swept() {
        return swept.get();
    }

    /** Called when the sequencer has begun to decide commands. */
    void begin() {
        leads = true;
        owners.listen(thread::wake);
        want(FIRST_PASS_NANOS);
    }

    /** Called when the sequencer decides no more commands. */
    void end() {
        leads = false;
        owners.stop();
    }

    /** Called when a write was refused for lack of space. */
    void diskIsFull() {
        urge();
    }

    /** Asks for a pass now, or a minute after the last such request. */
    private void urge() {
        long now = state.nanos();
        if (!wasUrged || now - urgedAtNanos >= RETRY_NANOS) {
            urgedAtNanos = now;
            wasUrged = true;
            want(0);
        }
    }

    private void want(long nanos) {
        wantedNanos.accumulateAndGet(nanos, Math::min);
        thread.wake();
    }

    private void run() {
        long dueNanos = state.nanos() + PASS_NANOS;
        while (!thread.isStopping()) {
            if (!sweep(new ArrayList<>())) {
                want(RETRY_NANOS);
            }
            long now = state.nanos();
            long leftNanos = Math.min(dueNanos - now, wantedNanos.getAndSet(Long.MAX_VALUE));
            if (leftNanos > 0) {
                dueNanos = now + leftNanos;
                thread.await(owners.hasReplaced() ? 0 : leftNanos);
            } else {
                long pauseNanos = pass() ? PASS_NANOS : RETRY_NANOS;
                dueNanos = state.nanos() + pauseNanos;
            }
        }
    }

    /** Returns false if the pass has failed. */
    private boolean pass() {
        try {
            owners.beginPass();
            byte[] from = FIRST_ROW;
            while (from != null && leads) {
                List<Generation> foreign = new ArrayList<>();
                from = step(from, END_OF_ROWS, foreign);
                if (from == null) {
                    owners.endPass();
                }
                if (!sweep(foreign)) {
                    return false;
                }
                from = from != null && thread.pause(STEP_PAUSE_NANOS) ? from : null;
            }
            return true;
        } catch (RuntimeException e) { // Damage is reported elsewhere.
            logger.debug("cannot read the rows of collections; the sweep tries again later", e);
            return false;
        }
    }

    /** Collects the generations that no head has as its own. Returns where the next step begins, or null. */
    private byte @Nullable [] step(byte[] first, byte[] end, List<Generation> foreign) {
        byte[] from = first;

        for (int i = 0; i < STEP_GENERATIONS; i++) {
            Generation generation;
            try (StoredCursor rows = state.keys().rows(from, end, Order.ASCENDING, false)) {
                if (!rows.next()) {
                    return null;
                }
                generation = Generation.ofRow(rows.key());
            }
            owners.found(generation.key());
            if (isForeign(generation)) {
                foreign.add(generation);
            }
            from = generation.end();
        }
        return from;
    }

    /** Returns the generations that some of the reported writes have left behind. */
    private List<Generation> leftBehind() {
        RowOwners.Replaced replaced = owners.take(REPLACED_KEYS_MAX);
        if (replaced.hasDropped()) {
            urge();
            want(RETRY_NANOS);
        }
        List<Generation> foreign = new ArrayList<>();
        while (!replaced.keys().isEmpty() && leads && state.revision() < replaced.revision()) {
            if (!thread.pause(MISS_NANOS)) {
                return foreign;
            }
        }
        for (byte[] key : replaced.keys()) {
            int known = foreign.size();
            try {
                byte[] from = RowKeys.prefix(key);
                byte[] end = Objects.requireNonNull(KeyRange.prefix(from).end());
                while (from != null) {
                    from = step(from, end, foreign);
                }
            } catch (RuntimeException e) { // Damage is reported elsewhere.
                logger.debug("cannot read the rows of a replaced key; a pass tries again later", e);
            }
            missNanos += foreign.size() == known ? MISS_NANOS : 0;
        }
        return foreign;
    }

    private boolean isForeign(Generation generation) {
        try {
            byte[] key = generation.key();
            Head head = sequencer.isForeign(key) ? null : Head.of(state.keys().key(key, -1, false));
            return (head == null || head.generation() != generation.number()) && !sequencer.isCopied(key);
        } catch (StoreException e) {
            return false; // The head may be repaired.
        }
    }

    /** Sweeps some generations, and those of replaced keys and of the runs that end. Returns false if rows stay. */
    private boolean sweep(List<Generation> first) {
        Queue<Generation> due = new ConcurrentLinkedQueue<>(first);
        due.addAll(leftBehind());
        long lookedNanos = state.nanos();
        AtomicInteger running = new AtomicInteger();
        AtomicBoolean failed = new AtomicBoolean();
        while (!thread.isStopping()) {
            while (!ended.isEmpty()) {
                due.add(ended.remove());
            }
            int busy = running.get(); // Read first, since a command is due again before it stops counting.
            Generation next = busy < STEP_GENERATIONS ? due.poll() : null;
            if (next != null) {
                running.incrementAndGet();
                submit(next, due, result -> {
                    failed.compareAndSet(false, result == null);
                    running.decrementAndGet();
                    thread.wake();
                });
            } else if (busy == 0) {
                pauseAfterMisses();
                return !failed.get();
            } else if (due.isEmpty() && owners.hasReplaced() && state.nanos() - lookedNanos > STALL_NANOS) {
                pauseAfterMisses();
                due.addAll(leftBehind());
                lookedNanos = state.nanos();
            } else {
                thread.await(STALL_NANOS);
            }
        }
        return false;
    }

    private void pauseAfterMisses() {
        if (missNanos > 0) {
            var _ = thread.pause(Math.max(missNanos, MISS_NANOS_MIN));
            missNanos = 0;
        }
    }

    /** Sweeps one generation, which is due again if its fold goes on. The callback gets null after a failure. */
    void submit(Generation generation, Queue<Generation> due, Consumer<@Nullable Result> callback) {
        Command command = new Write().add(new Sweep(generation, state)).command(Sender.SYSTEM);
        sequencer.submit(command, Durability.MAJORITY, outcome -> {
            Result result =
                    outcome instanceof Outcome.Committed done ? done.results().getFirst() : null;
            if (FOLDING.equals(result)) {
                due.add(generation);
            } else if (DROPPED.equals(result)) {
                swept.incrementAndGet();
            } else if (LEASED.equals(result)) {
                want(TimeUnit.MICROSECONDS.toNanos(UploadRows.LEASE_MICROS));
            }
            callback.accept(result);
        });
    }

    /** Ends the sweep, and waits for the thread. */
    @Override
    public void close() {
        thread.stop();
        thread.join();
        owners.stop();
    }
}
