package dev.varve.service.feeds;

import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Handover;
import dev.varve.service.ReadPool;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What the readers of the logs on a node share. Thread-safe. */
public final class NodeLogs {

    /** How long a new watch waits for a leader. The client can then try another node. */
    private static final long START_NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

    private static final long EXCERPT_BYTES_MAX = 32 << 20;

    private final ServedStore served;
    private final ReadPool pool;
    private final Allocator allocator;
    private final ExcerptCache excerpts;
    private final Handover<RangeLogs> handover = new Handover<>(new RootLog(this));

    /** Creates logs whose readers are refused no memory. */
    public NodeLogs(ServedStore served, ReadPool pool) {
        this(served, pool, Allocator.unlimited());
    }

    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    public NodeLogs(ServedStore served, ReadPool pool, Allocator allocator) {
        this.served = served;
        this.pool = pool;
        this.allocator = allocator;
        // A 64th of the heap.
        this.excerpts = new ExcerptCache(Math.min(allocator.sureBytes(Purpose.TRANSFER) / 4, EXCERPT_BYTES_MAX));
    }

    /** Returns the logs that have the keys. They are replaced before a split of the root is visible. */
    public RangeLogs ranges() {
        RangeLogs current = handover.current();
        if (!(current instanceof RootLog)) {
            return current;
        }
        Replica root = served.replica();
        Descriptor keys = root.store().state().isSharded() ? root.descriptor() : Descriptor.UNSHARDED;
        return keys.isSharded() ? handover.after(keys) : current;
    }

    public Handover<RangeLogs> handover() {
        return handover;
    }

    public ServedStore served() {
        return served;
    }

    public ExcerptCache excerpts() {
        return excerpts;
    }

    public ReadPool pool() {
        return pool;
    }

    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    public Allocator allocator() {
        return allocator;
    }

    public long nanos() {
        return served.nanos();
    }

    /** Returns the judge of one reader's silences, with the limit that it has at the default election timeout. */
    public Silence silence(Duration usual) {
        return new Silence(usual, served.electionMillis());
    }

    /** Returns until when a new watch with this deadline waits for a leader. */
    public long startDeadline(long deadlineNanos) {
        long now = nanos();
        return now + Math.min(deadlineNanos - now, START_NANOS_MAX);
    }

    /** Returns the revision of a client's position, or {@link LogFeed#NOW} for null. */
    public long revisionOf(@Nullable RevisionToken position) {
        if (position != null
                && position.incarnation() != served.replica().store().incarnation()) {
            throw new ServiceException(
                    ServiceException.Kind.OTHER_POSITION,
                    "the position was counted by another incarnation of the store, such as before a restore");
        }
        return position == null ? LogFeed.NOW : position.revision();
    }
}
