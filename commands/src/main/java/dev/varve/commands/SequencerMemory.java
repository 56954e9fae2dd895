package dev.varve.commands;

import dev.varve.commands.sharing.FairBudget;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The budgets that all sequencers of a node share: for commands in flight ({@link Admission}), and for their values
 * ({@link ValueMemory}). So a tenant has one share of the node, however many shards it writes to.
 *
 * <p>One sequencer may free the memory for which a command of another one waits. It wakes that sequencer after it has
 * released its own lock, so no thread holds the locks of two. Thread-safe.
 */
public final class SequencerMemory {

    /** The heap must hold the largest request so many times. Large runs get a third of the rest. */
    private static final int REQUEST_COPIES = 12;

    private static final int LARGE_DIVISOR = 3;

    /** The newest requests of so many slots stay in memory. Each takes about 300 bytes. */
    private static final int SLOTS_KNOWN = 1 << 14;

    /** Each sequencer knows at least the slots that one node uses for forwarding. */
    private static final int SLOTS_KNOWN_MIN = 1 << 11;

    final SequencerLimits limits;
    final FairBudget commands;
    final FairBudget bytes;

    /** The most value memory that is counted for one command, so that every command fits. */
    final long commandBytesMax;

    /** Changed only under the monitor of this object, like {@link #large}. */
    final FairBudget values;

    final FairBudget large;

    /** See {@link Admission#isCrowded}. */
    volatile boolean crowded;

    private final AtomicInteger sequencers = new AtomicInteger();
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
        this.commands = new FairBudget(limits.maxCommands(), limits.maxCommands() / 8);
        this.bytes = new FairBudget(limits.maxBytes(), limits.maxBytes() / 8);
        this.commandBytesMax = 2 * writeBytes;
        long bytesMax = Math.min(limits.maxBytes(), state.heapBytes() / 8);
        long capacity = Math.max(Math.min(valueBytes, bytesMax), commandBytesMax);
        this.values = new FairBudget(capacity, capacity / 4);
        long spareBytes = state.heapBytes() - REQUEST_COPIES * writeBytes;
        this.large = new FairBudget(Math.clamp(spareBytes / LARGE_DIVISOR, 0, ValueMemory.LARGE_BYTES_MAX), 0);
    }

    /** Returns the bytes of the commands in flight and of their values, in all sequencers. */
    public long usedBytes() {
        return bytes.used() + values.used() + large.used();
    }

    void join() {
        if (sequencers.incrementAndGet() > 1) {
            shared = true;
        }
    }

    void leave() {
        sequencers.decrementAndGet();
    }

    /** Returns whether the node has had several sequencers at once. */
    boolean isShared() {
        return shared;
    }

    /** Returns how many slots the {@link RequestTable} of one sequencer keeps in memory. */
    int slotsKnown() {
        return Math.max(SLOTS_KNOWN_MIN, SLOTS_KNOWN / Math.max(1, sequencers.get()));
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
