package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.memory.Allocator;
import java.util.function.IntConsumer;

/**
 * Limits the messages with entries that are in flight to one follower. JRaft counts messages and not bytes, and keeps
 * each in memory until it is answered. So the limit is lower while the log has large entries. The busy replicas
 * of a node divide the limit. Thread-safe.
 */
final class MessagesInFlight {

    /** The messages to one follower may take the heap divided by this. */
    private static final int HEAP_DIVISOR = 16;

    /** The limit rises again after so many entries that need no lower one. */
    private static final int CALM_ENTRIES = 256;

    private final int most;
    private final long bytesMax;
    private final IntConsumer limit;
    private final EntryMemory.Part memory;

    @GuardedBy("this")
    private int present;

    @GuardedBy("this")
    private int calm;

    /** @param limit sets how many messages may be in flight when one more is sent */
    MessagesInFlight(int most, long heapBytes, EntryMemory.Part memory, IntConsumer limit) {
        this.memory = memory;
        this.most = most;
        this.bytesMax = heapBytes / HEAP_DIVISOR;
        this.limit = limit;
        this.present = most;
        limit.accept(most);
    }

    /** Takes note of an entry that is about to be sent. */
    synchronized void saw(int entryBytes) {
        int senders = memory.saw(entryBytes);
        long bySize = bytesMax / senders / Math.max(1, Allocator.sizeOf(entryBytes)) - 1;
        int fitting = Math.clamp(bySize, 1, Math.max(1, most / senders)); // JRaft cannot work with 0.
        if (fitting > present && ++calm < CALM_ENTRIES) {
            return;
        }
        calm = 0;
        if (fitting != present) {
            present = fitting;
            limit.accept(fitting);
        }
    }
}
