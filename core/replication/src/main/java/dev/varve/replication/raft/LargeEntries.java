package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.transport.EntryLender;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Holds the data of a replica's large entries, outside JRaft. JRaft would copy an entry for each follower and from each
 * message, and would keep it until it is committed. So it gets a {@link StandIn} instead. The log, the followers and
 * the state machine all use the one array that is kept here, and that array is charged to the {@link Allocator}.
 *
 * <p>Data must stay only until the entry is durable, since the log has it afterwards. It is then dropped when the entry
 * is applied, or within a second. So no memory waits for a commit, which may need further entries.
 *
 * <p>Thread-safe. No method blocks.
 */
final class LargeEntries implements EntryLender {

    /** A larger entry gets a stand-in. The entries that gather small writes stay below that. */
    static final int BYTES_MIN = 1 << 20;

    /** Data that the log has is kept for at most this many {@linkplain #look looks}. */
    private static final int LOOKS = 2;

    private final Allocator allocator;

    @GuardedBy("this")
    private final Map<Long, Hold> holds = new HashMap<>();

    @GuardedBy("this")
    private long lastTicket;

    /** The size of the entries that are not durable yet. */
    @GuardedBy("this")
    private long unwrittenBytes;

    @GuardedBy("this")
    private boolean closed;

    /** The data of an entry. Each user closes it once, and the last one frees its memory. */
    static final class Data implements Loan {
        private final ByteBuffer bytes;
        private final Account memory;
        private final AtomicInteger users = new AtomicInteger(1);

        Data(ByteBuffer bytes, Account memory) {
            this.bytes = bytes;
            this.memory = memory;
        }

        @Override
        public ByteBuffer data() {
            return bytes.slice();
        }

        @Override
        public void close() {
            if (users.decrementAndGet() == 0) {
                memory.close();
            }
        }
    }

    /** One use of data, under a ticket. */
    private static final class Hold {
        private final Data data;

        /** False while the data is the only copy on this node. */
        private boolean expires;

        private int looks;

        Hold(Data data, boolean expires) {
            this.data = data;
            this.expires = expires;
        }
    }

    LargeEntries(Allocator allocator) {
        this.allocator = allocator;
    }

    /** Opens an account for data that is read from the log. */
    Account open() {
        return allocator.open(Purpose.NODE);
    }

    /**
     * Takes over the data of a new entry. Its write or its message has paid for the memory so far. The caller must
     * call {@link #ended} later.
     */
    synchronized StandIn add(ByteBuffer bytes) {
        Account memory = open();
        memory.adopt(Allocator.sizeOf(bytes.remaining()));
        unwrittenBytes += Allocator.sizeOf(bytes.remaining());
        return new StandIn(hold(new Data(bytes.slice(), memory), false), bytes.remaining());
    }

    /** Keeps data until the transport {@linkplain #take takes} it. Returns the number of the loan. */
    synchronized long lend(Data data) {
        return hold(data, true);
    }

    @GuardedBy("this")
    private long hold(Data data, boolean expires) {
        holds.put(++lastTicket, new Hold(data, expires));
        if (closed) {
            drop(lastTicket);
        }
        return lastTicket;
    }

    @Override
    public synchronized @Nullable Loan take(long number) {
        Hold hold = holds.remove(number);
        return hold == null ? null : hold.data;
    }

    /** Returns the data of an entry, which the caller must close; null if only the log has it. */
    synchronized @Nullable Data find(StandIn entry) {
        Hold hold = holds.get(entry.ticket());
        if (hold == null) {
            return null;
        }
        hold.data.users.incrementAndGet();
        return hold.data;
    }

    /** Notes that the log has an entry. */
    synchronized void written(StandIn entry) {
        Hold hold = holds.get(entry.ticket());
        if (hold != null && !hold.expires) {
            hold.expires = true;
            unwrittenBytes -= Allocator.sizeOf(entry.sizeBytes());
        }
    }

    /** Returns whether an entry has neither reached the log nor {@link #ended}. */
    synchronized boolean isUnwritten(StandIn entry) {
        Hold hold = holds.get(entry.ticket());
        return hold != null && !hold.expires;
    }

    /** Notes that JRaft has written a new entry, or never will. */
    synchronized void ended(StandIn entry) {
        if (isUnwritten(entry)) {
            drop(entry.ticket());
        }
    }

    /** Drops the data of an entry that is applied. A follower that still lacks it gets it from the log. */
    synchronized void applied(StandIn entry) {
        drop(entry.ticket());
    }

    /** Returns the memory of the entries that wait for this node's disk. */
    synchronized long unwrittenBytes() {
        return unwrittenBytes;
    }

    /** Must be called twice a second. Drops old data that the log has, and the loans of messages that were not sent. */
    synchronized void look() {
        for (Map.Entry<Long, Hold> each : List.copyOf(holds.entrySet())) {
            if (each.getValue().expires && ++each.getValue().looks >= LOOKS) {
                drop(each.getKey());
            }
        }
    }

    /** Drops all data. JRaft must have stopped. */
    synchronized void close() {
        closed = true;
        List.copyOf(holds.keySet()).forEach(this::drop);
    }

    private synchronized void drop(long ticket) {
        Hold hold = holds.remove(ticket);
        if (hold != null) {
            unwrittenBytes -= hold.expires ? 0 : Allocator.sizeOf(hold.data.bytes.remaining());
            hold.data.close();
        }
    }
}
