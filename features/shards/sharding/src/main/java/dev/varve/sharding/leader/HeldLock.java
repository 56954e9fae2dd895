package dev.varve.sharding.leader;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Progress;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.LockId;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The lock of one attempt in one shard. Its {@link #holder} is a command that never runs, and stays first in its queues
 * of the sequencer. The {@link Participant} takes all steps. Guarded by the sequencer's lock.
 */
final class HeldLock implements Role {

    /** Stands for an outcome that is not known. */
    static final long UNDECIDED = -1;

    enum State {
        WAITING,
        HELD,
        /** The prepared row is in flight, or the log has not reported whether its write or its finish is committed. */
        PREPARING,
        PREPARED,
        FINISHING,
        ENDED
    }

    private final Participant participant;
    final AttemptId attempt;
    final LockId id;
    final PendingCommand holder;
    final List<byte[]> namedKeys;
    final List<KeyRange> ranges;

    /** Whether the attempt has asked to wait. */
    final boolean waits;

    State state = State.WAITING;

    private final NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);

    /** The {@link LockMemory} of the keys and ranges. */
    long keyBytes;

    /** The part of it that the node's budget has granted. */
    long chargedBytes;

    /** The space in the log that a prepared lock has reserved for its finish. */
    int finishBytes;

    /** The time by which all reads of the lock judge deadlines; 0 until it has shown its keys. */
    long timeMicros;

    /** The earliest deadline of the keys that the lock has shown as present. */
    long earliestLiveMicros = Long.MAX_VALUE;

    /** When the lock was last renewed; once it is prepared, when that began. */
    long sinceNanos;

    /** The progress of the last read that shows its keys, or null. */
    @Nullable
    Progress showing;

    /** The callers that wait for the lock, or for its prepared row. */
    final List<Consumer<ShardReply>> callers = new ArrayList<>(1);

    /** They get null when a prepared lock has ended, or why they should wait no longer. */
    final List<Consumer<@Nullable StoreException>> watchers = new ArrayList<>(0);

    /** Null until a piece arrives. */
    @Nullable
    ReceivedPieces pieces;

    // ---- Once it is prepared ----

    Slice slice = Slice.EMPTY;

    /** See {@link PreparedRow#retired}. */
    @Nullable
    Descriptor retired;

    /** The revision of the prepared row, or a lower one while it is in flight. */
    long revision;

    /** The revision of the decision, {@code ABORTED}, or {@link #UNDECIDED}. */
    long outcome = UNDECIDED;

    long askedNanos;

    /** True once the log has refused the prepared row or committed the finish, or the leader's epoch has ended. */
    boolean mayEnd;

    HeldLock(
            Participant participant,
            AttemptId attempt,
            LockId id,
            PendingCommand holder,
            List<byte[]> namedKeys,
            boolean waits) {
        this.participant = participant;
        this.attempt = attempt;
        this.id = id;
        this.holder = holder;
        this.namedKeys = namedKeys;
        this.ranges = holder.ranges();
        this.waits = waits;
        keyBytes = ranges.stream().mapToLong(LockMemory::bytesOf).sum();
        namedKeys.forEach(this::add);
    }

    /** Notes a key that the holder owns. */
    void add(byte[] key) {
        keyBytes += keys.add(key) ? LockMemory.bytesOf(key) : 0;
    }

    boolean has(byte[] key) {
        return keys.contains(key);
    }

    boolean isPrepared() {
        return state == State.PREPARING || state == State.PREPARED || state == State.FINISHING;
    }

    boolean overlaps(KeyRange range) {
        byte[] first = range.start() == null ? (keys.isEmpty() ? null : keys.first()) : keys.ceiling(range.start());
        return (first != null && range.contains(first)) || ranges.stream().anyMatch(range::overlaps);
    }

    PreparedRow row(Slice changes) {
        return new PreparedRow(attempt, List.copyOf(keys), ranges, changes, retired);
    }

    /** Returns and removes the elements of a list. */
    static <T> List<T> take(List<T> list) {
        List<T> taken = List.copyOf(list);
        list.clear();
        return taken;
    }

    @Override
    public boolean takeTurn() {
        participant.granted(this);
        return false;
    }

    @Override
    public boolean servesAttempt() {
        return true;
    }

    @Override
    public void refused(StoreException reason) {
        participant.ended(this, reason);
    }
}
