package dev.varve.commands;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.operations.ValueLimits;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * The memory for the stored values that commands read, for the values that they compute, and for the copies that the
 * log makes of large writes. A command such as a rename is short, but holds a whole value until it is answered.
 *
 * <p>A command takes memory as it finds that it needs some. If there is none, the command drops its values and waits
 * until there is enough for any command. So no command waits for memory while it holds some. Thread-safe.
 */
final class ValueMemory {

    /** So much counts as part of the command itself. */
    private static final int FREE_BYTES = 1 << 10;

    private final long capacityBytes;

    /** The most that is counted for one command, so that every command fits. */
    private final long commandBytesMax;

    @GuardedBy("this")
    private long usedBytes;

    @GuardedBy("this")
    private final SequencedSet<PendingCommand> waiting = new LinkedHashSet<>();

    /** Whether {@link #waiting} has commands, for callers that need not take the lock otherwise. */
    private volatile boolean awaited;

    /** What one command holds. */
    static final class Share {

        /** Written under the lock of the memory. */
        private volatile long bytes;

        /** Guarded by the memory. A slow run may go on after its command was answered. */
        private boolean ended;
    }

    ValueMemory(long capacityBytes, ValueLimits limits) {
        this.commandBytesMax = 2L * limits.writeBytesMax();
        this.capacityBytes = Math.max(capacityBytes, commandBytesMax);
    }

    /** Lets a command hold at least so many bytes. Returns false if they are not free, or if others wait. */
    boolean tryHold(Share share, long wanted) {
        long bytes = Math.min(wanted, commandBytesMax);
        if (bytes <= FREE_BYTES) {
            return true;
        }
        synchronized (this) {
            if (bytes <= share.bytes) {
                return true;
            }
            if (share.ended || awaited || usedBytes - share.bytes + bytes > capacityBytes) {
                return false;
            }
            set(share, bytes);
            return true;
        }
    }

    /** Frees what a command holds beyond so many bytes. */
    void reduce(PendingCommand command, long bytes) {
        Share share = command.valueShare;
        if (share != null && share.bytes > bytes) {
            synchronized (this) {
                set(share, Math.min(share.bytes, bytes));
            }
        }
    }

    /** Frees all that a command holds, and queues it. */
    synchronized void await(PendingCommand command) {
        set(Objects.requireNonNull(command.valueShare), 0);
        waiting.add(command);
        awaited = true;
    }

    /** Gives the first waiting command all that it can need, and returns it; null if that is not free yet. */
    @Nullable
    PendingCommand grant() {
        if (!awaited) {
            return null;
        }
        synchronized (this) {
            if (waiting.isEmpty() || usedBytes + commandBytesMax > capacityBytes) {
                return null;
            }
            PendingCommand next = waiting.removeFirst();
            awaited = !waiting.isEmpty();
            set(Objects.requireNonNull(next.valueShare), commandBytesMax);
            return next;
        }
    }

    /** Frees the memory of a command that is answered. */
    void leave(PendingCommand command) {
        Share share = command.valueShare;
        if (share != null) {
            synchronized (this) {
                set(share, 0);
                share.ended = true;
                awaited = awaited && !(waiting.remove(command) && waiting.isEmpty());
            }
        }
    }

    /** Counts copies that the log holds after their command may have been answered. Negative when it frees them. */
    synchronized void count(long bytes) {
        usedBytes += bytes;
    }

    long capacityBytes() {
        return capacityBytes;
    }

    synchronized long usedBytes() {
        return usedBytes;
    }

    @GuardedBy("this")
    private void set(Share share, long bytes) {
        usedBytes += bytes - share.bytes;
        share.bytes = bytes;
    }
}
