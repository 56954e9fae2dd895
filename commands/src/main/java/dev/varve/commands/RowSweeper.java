package dev.varve.commands;

import dev.varve.commands.collections.Generation;
import dev.varve.commands.collections.Head;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.io.OwnedThread;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the rows that no head owns, on the node that leads. A plain put or delete reads nothing, so it can replace a
 * head and leave the rows behind.
 *
 * <p>A pass seeks from one generation to the next, and then reads the head of its key. A generation that is not the
 * head's never returns, so the sweeper needs no lock. Thread-safe.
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

    private static final byte[] FIRST_ROW = {};
    private static final byte[] END_OF_ROWS = endOfRows();

    /** Deletes all rows of some generations. */
    private record DropRows(List<Generation> generations) implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            generations.forEach(((WriteView) view)::dropRows);
            return Result.of(true);
        }
    }

    private final StateReader state;
    private final WriteSequencer sequencer;
    private final OwnedThread thread = OwnedThread.patient("varve-row-sweeper", this::run);
    private final AtomicLong swept = new AtomicLong();
    private volatile boolean leads = true;

    /** The longest time from now to the next pass that somebody has asked for, or the largest number. */
    private final AtomicLong wantedNanos = new AtomicLong(FIRST_PASS_NANOS);

    /** When a full disk last asked for a pass. */
    private volatile long fullAtNanos;

    private volatile boolean wasFull;

    RowSweeper(StateReader state, WriteSequencer sequencer) {
        this.state = state;
        this.sequencer = sequencer;
    }

    private static byte[] endOfRows() {
        byte[] aboveAllKeys = new byte[RowKeys.KEY_BYTES_MAX + 1];
        Arrays.fill(aboveAllKeys, (byte) 0xff);
        return RowKeys.bound(aboveAllKeys);
    }

    /** Starts to sweep. Called once, when the state can be read. */
    public void start() {
        thread.start();
    }

    /** Makes a pass as soon as possible. */
    public void sweepNow() {
        want(0);
    }

    /** Returns of how many collections this node has deleted the rows since its start. */
    long swept() {
        return swept.get();
    }

    /** Called when the sequencer has begun to decide commands. */
    void begin() {
        leads = true;
        want(FIRST_PASS_NANOS);
    }

    /** Called when the sequencer decides no more commands. */
    void end() {
        leads = false;
    }

    /** Called when a write was refused for lack of space. */
    void diskIsFull() {
        long now = state.nanos();
        if (!wasFull || now - fullAtNanos >= RETRY_NANOS) {
            fullAtNanos = now;
            wasFull = true;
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
            long now = state.nanos();
            long leftNanos = Math.min(dueNanos - now, wantedNanos.getAndSet(Long.MAX_VALUE));
            if (leftNanos > 0) {
                dueNanos = now + leftNanos;
                thread.await(leftNanos);
            } else {
                long pauseNanos = pass() ? PASS_NANOS : RETRY_NANOS;
                dueNanos = state.nanos() + pauseNanos;
            }
        }
    }

    /** Returns false if the pass has failed. */
    private boolean pass() {
        try {
            byte[] from = FIRST_ROW;
            while (from != null && leads) {
                List<Generation> dead = new ArrayList<>();
                from = step(from, dead);
                if (!dead.isEmpty() && !drop(dead)) {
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

    /** Collects dead generations. Returns where the next step begins, or null after the last generation. */
    private byte @Nullable [] step(byte[] first, List<Generation> dead) {
        byte[] from = first;
        long roomBytes = state.batchBytesMax() / 2;
        for (int i = 0; i < STEP_GENERATIONS && roomBytes >= 0; i++) {
            Generation generation;
            try (StoredCursor rows = state.keys().rows(from, END_OF_ROWS, Order.ASCENDING, false)) {
                if (!rows.next()) {
                    return null;
                }
                generation = Generation.ofRow(rows.key());
            }
            if (isDead(generation)) {
                dead.add(generation);
                roomBytes -= 3L * generation.start().length; // Two bounds, and the frame.
            }
            from = generation.end();
        }
        return from;
    }

    private boolean isDead(Generation generation) {
        try {
            Head head = Head.of(state.keys().key(generation.key(), -1, false));
            return head == null || head.generation() != generation.number();
        } catch (StoreException e) {
            return false; // The head may be repaired.
        }
    }

    /** Deletes the rows, and waits for the outcome. Returns false if they stay. */
    private boolean drop(List<Generation> dead) {
        AtomicReference<@Nullable Outcome> outcome = new AtomicReference<>();
        sequencer.submit(new Write().add(new DropRows(dead)).command(Sender.SYSTEM), Durability.MAJORITY, answer -> {
            swept.addAndGet(answer instanceof Outcome.Committed ? dead.size() : 0);
            outcome.set(answer);
            thread.wake();
        });
        while (outcome.get() == null && !thread.isStopping()) {
            thread.await(PASS_NANOS);
        }
        return outcome.get() instanceof Outcome.Committed;
    }

    /** Ends the sweep, and waits for the thread. */
    @Override
    public void close() {
        thread.stop();
        thread.join();
    }
}
