package dev.varve.replication.transfer;

import dev.varve.replication.messages.MessageIds;
import dev.varve.storage.io.Ticker;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Follows the nodes that copy a checkpoint from this one, until they are members and have the whole log. It decides
 * whether the log is kept for them, and how much writers must be slowed so that they get there.
 *
 * <p>The log after the checkpoint is the <em>kept log</em>. Its <em>space</em> is its size plus the disk's spare room.
 * Writers have an allowance, and what they write beyond it is debt:
 *
 * <ol>
 * <li>While the node copies files, the allowance rises with the copy from an eighth to a quarter of the space. So with
 *     a large disk nobody is slowed.
 * <li>While the node then receives the log, writers may add half of what it receives. So its backlog shrinks, and the
 *     kept log at most doubles.
 * </ol>
 *
 * <p>Writers owe nothing to a node that does not advance. A node is given up if it has not advanced for a minute, or
 * has not gained on the slowest writers in that time.
 *
 * <p>{@link #begin} and {@link #look} are for one thread at a time. Any thread may call the other methods, which never
 * block.
 */
public final class CatchUps {

    /** Writers are not slowed for a node that has not advanced for this long. */
    static final long STALLED_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A node has this long to restart, or to install its copy. */
    static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

    /**
     * Writers that exceed their allowance by this have a debt of 1. It is what they write in several looks, since their
     * rate would otherwise oscillate. The limit is also at most a part of the space.
     */
    static final long EXCESS_BYTES_MAX = 256 << 20;

    private static final int EXCESS_DIVISOR = 32;

    /** The log is no longer kept once it is this many times the spare room. */
    private static final int KEPT_FACTOR_MAX = 3;

    private final Log log;
    private final Predicate<String> isMember;
    private final Ticker ticker;

    /** By the names of the nodes. */
    private final Map<String, CatchUp> nodes = new ConcurrentHashMap<>();

    private volatile double debt;
    private volatile long lookedNanos;

    /** The log of this node. Only its sizes may wait for the disk. */
    public interface Log {

        long firstIndex();

        long lastIndex();

        /** Returns the size of the entries after an index. */
        long bytesAfter(long index);

        /** Returns how much more log the disk can keep for other nodes. */
        long spareBytes();
    }

    /** @param isMember returns whether an id is that of a voter or learner */
    public CatchUps(Log log, Predicate<String> isMember, Ticker ticker) {
        this.log = log;
        this.isMember = isMember;
        this.ticker = ticker;
    }

    /**
     * Called when a node is offered a checkpoint, also again after an interruption. Returns false if the node has only
     * repeated its request for a minute, as it does when its disk is full.
     */
    boolean begin(String node, long checkpointIndex, long sizeBytes) {
        long now = ticker.nanos();
        CatchUp known = nodes.get(node);
        if (known == null || known.checkpointIndex != checkpointIndex || known.position != null) {
            known = new CatchUp(checkpointIndex, sizeBytes, known == null ? now : known.awaitedNanos);
            nodes.put(node, known);
        }
        known.offeredNanos = now;
        return known.isAwaited(now);
    }

    /** Counts bytes of files that a node was sent. */
    void sent(String node, int bytes) {
        CatchUp known = nodes.get(node);
        if (known != null) {
            known.sentBytes.addAndGet(bytes);
        }
    }

    /** Called when a follower confirms that it has the log up to an index. */
    public void acknowledged(String member, long index) {
        CatchUp known = nodes.isEmpty() ? null : nodes.get(MessageIds.node(member));
        // A member whose next entry is truncated confirms index 0 at each heartbeat, also while it copies.
        if (known == null || index < known.checkpointIndex) {
            return;
        }
        Position last = known.position;
        if (index >= Math.min(known.seenLastIndex, log.lastIndex()) && isMember.test(member)) {
            nodes.remove(MessageIds.node(member), known);
        } else if (last == null
                || index > last.index
                || !member.equals(last.member)) { // A heartbeat's reply may be late.
            known.position = new Position(member, index);
        }
    }

    /** Returns whether a node is still catching up. */
    boolean has(String node) {
        return nodes.containsKey(node);
    }

    boolean isEmpty() {
        return nodes.isEmpty();
    }

    /** Returns how much writers must be slowed, from 0 to 1. It lapses if the looks wait for a thread or the disk. */
    public double debt() {
        double last = debt;
        return last > 0 && ticker.nanos() - lookedNanos < STALLED_NANOS ? last : 0;
    }

    /** Updates the {@link #debt}. Must be called regularly. Returns whether the log must be kept. */
    boolean look() {
        long now = ticker.nanos();
        long spareBytes = Math.max(0, log.spareBytes());
        nodes.values().removeIf(node -> !node.look(now, spareBytes));
        lookedNanos = now;
        debt = nodes.values().stream().mapToDouble(node -> node.debt).max().orElse(0);
        return nodes.values().stream().anyMatch(node -> node.keepsLog);
    }

    private record Position(String member, long index) {}

    /** One node's way from the offer of a checkpoint to the end of the log. */
    private final class CatchUp {

        private final long checkpointIndex;
        private final long sizeBytes;
        private final AtomicLong sentBytes = new AtomicLong();

        /** Null until the node takes entries. */
        private volatile @Nullable Position position;

        /** The end of the log at the last look. A member that has reached it has caught up. */
        private volatile long seenLastIndex = Long.MAX_VALUE;

        private long offeredNanos = ticker.nanos();

        /** When the node last got a piece or an entry. An offer is no advance: a node without space repeats it. */
        private long advancedNanos = offeredNanos - STALLED_NANOS;

        /** When the node last advanced, or was offered its first checkpoint. */
        private long awaitedNanos;

        /** When the node last gained on the writers, or they could still be slowed further. */
        private long gainedNanos = offeredNanos;

        /** What the last look saw. The index is -1 until the node takes entries. */
        private long seenSentBytes;

        private long seenIndex = -1;
        private long gainedBacklogBytes;

        /** The part of the kept log that does not count against the allowance. */
        private long forgivenBytes;

        private boolean keepsLog;
        private double debt;

        CatchUp(long checkpointIndex, long sizeBytes, long awaitedNanos) {
            this.checkpointIndex = checkpointIndex;
            this.sizeBytes = sizeBytes;
            this.awaitedNanos = awaitedNanos;
        }

        boolean isAwaited(long now) {
            return now - awaitedNanos < PATIENCE_NANOS;
        }

        /**
         * Returns false if the node is forgotten. A node that still asks is remembered, or it would get a new minute.
         */
        boolean look(long now, long spareBytes) {
            Position at = position;
            seenLastIndex = log.lastIndex();
            long keptBytes = log.bytesAfter(checkpointIndex);
            long spaceBytes = keptBytes + spareBytes;
            long excessBytes = keptBytes - (at == null ? whileCopying(now, spaceBytes) : afterCopy(now, at, keptBytes));
            long excessBytesMax = Math.clamp(spaceBytes / EXCESS_DIVISOR, 1, EXCESS_BYTES_MAX);
            awaitedNanos = advancedNanos == now ? now : awaitedNanos;
            keepsLog = isAwaited(now)
                    && keptBytes / KEPT_FACTOR_MAX < spareBytes
                    && log.firstIndex() <= Math.max(checkpointIndex, seenIndex) + 1;
            boolean slows = keepsLog && now - advancedNanos < STALLED_NANOS;
            forgivenBytes = Math.max(forgivenBytes, excessBytes - (slows ? excessBytesMax : 0));
            debt = Math.max(0, (double) (excessBytes - forgivenBytes) / excessBytesMax);
            return (isAwaited(now) || now - offeredNanos < PATIENCE_NANOS) && now - gainedNanos < PATIENCE_NANOS;
        }

        /** Notes the advance of the copy, and returns the allowance. */
        private long whileCopying(long now, long spaceBytes) {
            long sent = sentBytes.get();
            advancedNanos = sent > seenSentBytes ? now : advancedNanos;
            gainedNanos = now;
            seenSentBytes = sent;
            return (long) (spaceBytes / 8.0 * (1 + Math.min(1, (double) sent / Math.max(1, sizeBytes))));
        }

        /** Notes the advance in the log, and returns the allowance. It starts with all that was written before. */
        private long afterCopy(long now, Position at, long keptBytes) {
            long backlogBytes = log.bytesAfter(at.index);
            long allowanceBytes = (keptBytes - backlogBytes) / 2;
            forgivenBytes = seenIndex < 0 ? keptBytes - allowanceBytes : forgivenBytes;
            advancedNanos = at.index > seenIndex ? now : advancedNanos;
            if (debt < 1 || backlogBytes < gainedBacklogBytes) {
                gainedNanos = now;
                gainedBacklogBytes = backlogBytes;
            }
            seenIndex = at.index;
            return allowanceBytes;
        }
    }
}
