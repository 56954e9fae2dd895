package dev.varve.sequencer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * The budgets that all sequencers of a node share: for commands in flight ({@link Admission}), for their values
 * ({@link ValueMemory}), and for the threads of large writes. So a tenant has one share of the node, however many
 * shards it writes to. A command that waits for its share advances with the runs of all sequencers.
 *
 * <p>One sequencer may free the memory for which a command of another one waits. It wakes that sequencer after it has
 * released its own lock, so no thread holds the locks of two. Thread-safe.
 */
public final class SequencerMemory {

    /** The heap must hold the largest request so many times. Large runs get a third of the rest. */
    private static final int REQUEST_COPIES = 12;

    private static final int LARGE_DIVISOR = 3;

    /** The participants of one write together hold less than so many times the most of one command. */
    private static final int PARTICIPANT_FACTOR = 2;

    /** The newest requests of so many slots stay in memory. Each takes about 300 bytes. */
    private static final int SLOTS_KNOWN = 1 << 14;

    /** Each sequencer knows at least the slots that one node uses for forwarding. */
    private static final int SLOTS_KNOWN_MIN = 1 << 11;

    /** So many runs of one tenant write pieces at once. More would only wait for the same disk. */
    private static final int LARGE_RUNS = 2;

    final SequencerLimits limits;
    final Allocator allocator;
    final ThreadShare largeRuns = new ThreadShare(LARGE_RUNS);
    final FairBudget commands;
    final FairBudget bytes;

    /** The most value memory that is counted for one command, so that every command fits. */
    final long commandBytesMax;

    /**
     * For the stored values and large writes that are being decided: an eighth of the heap, from 16 to 64 MiB with the
     * default limits, and at most 24 MiB on a single server. Changed only under the monitor of this object, like
     * {@link #large}.
     */
    final FairBudget values;

    /** For all large scripts and transactions, and values above 8 MiB. A single script may take all of it. */
    final FairBudget large;

    /**
     * For what participants read and write. Nobody waits for it, since a home that waits for them may hold all of
     * {@link #values}.
     */
    final FairBudget participants;

    /** See {@link #addKeyBudget}. */
    private final List<FairBudget> keyBudgets = new CopyOnWriteArrayList<>();

    private final long heapBytes;

    /** See {@link Admission#isCrowded}. */
    volatile boolean crowded;

    /** For each sequencer, the callback that spreads the progress of runs to its waiting commands. */
    private final List<Consumer<Progress.Runs>> sequencers = new CopyOnWriteArrayList<>();

    /** The progress that has not been spread yet. */
    @GuardedBy("this")
    private Progress.Runs unspread = Progress.Runs.NONE;

    @GuardedBy("this")
    private long spreadNanos;

    private final Queue<Runnable> wakeUps = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean waking = new AtomicBoolean();

    /** It stays true, since the writes of a sequencer that has left may still end. */
    private volatile boolean shared;

    /**
     * Creates budgets of which nothing is used.
     *
     * @param state any store of the node; all have the same limits
     */
    public SequencerMemory(StateReader state, SequencerLimits limits) {
        this(state, limits, limits.maxBytes());
    }

    /** @param valueBytes a further limit for values */
    SequencerMemory(StateReader state, SequencerLimits limits, long valueBytes) {
        long writeBytes = state.limits().writeBytesMax();
        this.limits = limits;
        this.spreadNanos = state.nanos();
        this.commands = new FairBudget(limits.maxCommands(), limits.maxCommands() / 8);
        this.bytes = new FairBudget(limits.maxBytes(), limits.maxBytes() / 8);
        this.commandBytesMax = 2 * writeBytes;
        long bytesMax = Math.min(limits.maxBytes(), state.heapBytes() / 8);
        long capacity = Math.max(Math.min(valueBytes, bytesMax), commandBytesMax);
        this.values = new FairBudget(capacity, capacity / 4);
        this.participants = new FairBudget(Math.max(capacity, PARTICIPANT_FACTOR * commandBytesMax), capacity / 4);
        long spareBytes = state.heapBytes() - REQUEST_COPIES * writeBytes;
        long largeValueBytes =
                state.limits().hasLargeValues() ? 2L * state.limits().usedBytesMax() : 0;
        this.large =
                new FairBudget(Math.clamp(spareBytes / LARGE_DIVISOR, largeValueBytes, ValueMemory.LARGE_BYTES_MAX), 0);
        this.allocator = state.allocator();
        this.heapBytes = state.heapBytes();
    }

    /** Returns the heap from which these budgets are taken. */
    public long heapBytes() {
        return heapBytes;
    }

    /** Returns a new budget for the keys that commands lock. Its memory counts as part of the commands in flight. */
    public FairBudget addKeyBudget(long capacityBytes, long reserveBytes) {
        FairBudget budget = new FairBudget(capacityBytes, reserveBytes).chargeTo(allocator, Purpose.OBJECT);
        keyBudgets.add(budget);
        return budget;
    }

    /** Returns the bytes of the commands in flight and of their values, in all sequencers. */
    public long usedBytes() {
        return bytes.used() + valueBytes();
    }

    /** Returns the memory of values, and of the keys that are locked for commands across shards. */
    long valueBytes() {
        long used = values.used() + large.used() + participants.used();
        for (int i = 0; i < keyBudgets.size(); i++) {
            used += keyBudgets.get(i).used();
        }
        return used;
    }

    void join(Consumer<Progress.Runs> sequencer) {
        sequencers.add(sequencer);
        if (sequencers.size() > 1) {
            shared = true;
        }
    }

    void leave(Consumer<Progress.Runs> sequencer) {
        sequencers.remove(sequencer);
    }

    /**
     * Notes the progress of some runs, and notifies all sequencers if it is time to. The caller holds no sequencer's
     * lock.
     */
    void advanced(Progress.Runs runs, long nowNanos) {
        if (!shared) {
            return;
        }
        Progress.Runs all;
        synchronized (this) {
            all = unspread.and(runs);
            if (nowNanos - spreadNanos < Progress.SPREAD_NANOS) {
                unspread = all;
                return;
            }
            unspread = Progress.Runs.NONE;
            spreadNanos = nowNanos;
        }
        sequencers.forEach(sequencer -> sequencer.accept(all));
    }

    /** Returns whether the node has had several sequencers at once. */
    boolean isShared() {
        return shared;
    }

    /** Returns how many slots the {@link RequestTable} of one sequencer keeps in memory. */
    int slotsKnown() {
        return Math.max(SLOTS_KNOWN_MIN, SLOTS_KNOWN / Math.max(1, sequencers.size()));
    }

    /** Notes a sequencer whose command has got its memory. A lone sequencer finds such commands by itself. */
    void wakeLater(Runnable sequencer) {
        if (shared) {
            wakeUps.add(sequencer);
        }
    }

    boolean hasWakeUps() {
        return shared && !wakeUps.isEmpty();
    }

    /** Wakes the noted sequencers. Only one thread does so at a time, so the calls do not nest. */
    void wake() {
        while (!wakeUps.isEmpty() && waking.compareAndSet(false, true)) {
            try {
                for (Runnable next = wakeUps.poll(); next != null; next = wakeUps.poll()) {
                    next.run();
                }
            } finally {
                waking.set(false);
            }
        }
    }
}
