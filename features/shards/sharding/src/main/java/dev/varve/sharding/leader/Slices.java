package dev.varve.sharding.leader;

import dev.varve.sequencer.KeyExpiry;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.StateReader;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.format.SpaceClaim;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stands for the log in the run of a {@link SpanningWrite}. It encodes the write as a whole, and gives each frame to
 * the shard of its key. Rows and deadline rows go with their key, and a message with the name of its channel. A range
 * delete is clipped to each shard. The request row stays in the home.
 *
 * <p>The write that the run gets is the decision: the slice of the home, and the decision row. One thread at a time
 * uses this object, as the run does.
 */
final class Slices implements Proposer {

    /** The heap must hold a write so many times. One node may be its home, and lead or follow each participant. */
    private static final int HEAP_COPIES = 20;

    private final Proposer log;
    private final StateReader state;
    private final AttemptId attempt;
    private final Descriptor home;
    private final LockSet locks;
    private final Supplier<String> remedy;
    private final Map<Integer, Slice> slices = new HashMap<>();
    /** How many steps follow the one that is being dealt; negative if the write has no steps. */
    private int following = -1;

    /** The shards whose slices have the mark of that step. */
    private final Set<Integer> marked = new HashSet<>();

    private List<Integer> participants = List.of();
    private SpaceClaim homeClaim = SpaceClaim.DELETES;
    private long homeBytes;

    /** @param remedy words the remedy for a write that is too large */
    Slices(
            Proposer log,
            StateReader state,
            AttemptId attempt,
            Descriptor home,
            LockSet locks,
            Supplier<String> remedy) {
        this.log = log;
        this.state = state;
        this.attempt = attempt;
        this.home = home;
        this.locks = locks;
        this.remedy = remedy;
    }

    /** Returns the most that a prepared row may have. It lists the keys beside the changes. */
    static long rowBytesMax(StateReader state) {
        return 2L * state.limits().writeBytesMax();
    }

    /** Returns the size of the largest changes whose copies fit into the heap of this node. */
    static long heapBytesMax(StateReader state) {
        return state.heapBytes() / HEAP_COPIES;
    }

    /** Returns the failure of a spanning write that exceeds one batch. */
    static StoreException tooLarge(String verb, long bytes, long bytesMax, String remedy) {
        return new StoreException(
                StoreException.Kind.TOO_LARGE,
                "the write has keys in several shards and would " + verb + " at least " + bytes
                        + " bytes, the limit is " + bytesMax
                        + " (--max-batch-bytes); nothing was written. " + remedy);
    }

    /** Refuses changes whose copies would not fit into the heap of this node. */
    static void requireHeap(StateReader state, long bytes, Supplier<String> remedy) {
        long bytesMax = heapBytesMax(state);
        if (bytes > bytesMax) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write has keys in several shards and would store at least " + bytes + " bytes, the limit is "
                            + bytesMax + "; nothing was written. " + remedy.get()
                            + ", or start the nodes with a larger --memory");
        }
    }

    @Override
    public PreparedWrite prepare(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        long bytes = CollectionChanges.limitedBytes(batch);
        if (bytes > state.batchBytesMax()) {
            throw tooLarge("store", bytes, state.batchBytesMax(), remedy.get());
        }
        requireHeap(state, bytes, remedy);
        divide(batch, rows);
        Slice own = of(home.id());
        slices.remove(home.id());
        homeClaim = own.claim();
        homeBytes = own.frames().length;
        return log.prepare(new WriteBatch(), write -> addDecision(own.addTo(write)), durability, callback);
    }

    /** Makes the slices. Its other copies of the write are garbage before the decision is encoded. */
    private void divide(WriteBatch batch, @Nullable SystemRows rows) {
        FrameEncoder whole = batch.isEmpty() ? new FrameEncoder(0) : log.encode(batch);
        if (rows != null) {
            rows.addTo(whole);
        }
        List<Descriptor> shards = new ArrayList<>(List.of(home));
        locks.shards().stream().map(ShardReply.Locked::descriptor).forEach(shards::add);
        Map<Integer, FrameEncoder> frames = new HashMap<>();
        shards.forEach(shard -> frames.put(shard.id(), new FrameEncoder(0)));
        following = whole.writes() > 1 ? whole.writes() : -1;
        Slice.forEach(whole.payload(), frame -> {
            if (frame.first() && following > 0) {
                following--;
                marked.clear();
                var _ = encoder(frames, home.id()); // The home gives each step its revision.
            }
            if (frame.kind() != FrameKind.STEP) {
                deal(frame, shards, frames);
            }
        });

        boolean shrinks = whole.claim() == SpaceClaim.SHRINKING;
        frames.forEach((shard, own) -> slices.put(shard, Slice.of(own, shrinks)));
        participants = shards.stream().skip(1).map(Descriptor::id).toList();
        for (Slice slice : slices.values()) {
            if (slice.frames().length > rowBytesMax(state)) {
                throw tooLarge("store", slice.frames().length, rowBytesMax(state), remedy.get());
            }
        }
    }

    private void deal(FrameCursor frame, List<Descriptor> shards, Map<Integer, FrameEncoder> frames) {
        if (frame.keyspace() != Frames.USER || frame.kind() != FrameKind.RANGE_DELETE) {
            byte[] key = keyOf(frame);
            int shard = key == null || home.has(key)
                    ? home.id()
                    : locks.lockOf(key).descriptor().id();
            Slice.copy(frame, encoder(frames, shard));
            return;
        }
        KeyRange range = new KeyRange(frame.key(), frame.valueLength() == 0 ? null : frame.value());
        if (range.isEmpty()) {
            Slice.copy(frame, encoder(frames, home.id()));
        }
        for (Descriptor shard : shards) {
            KeyRange part = shard.clip(range);
            if (!part.isEmpty()) {
                Slice.addRangeDelete(encoder(frames, shard.id()), Frames.USER, part);
            }
        }
    }

    /** Returns the frames of a shard, in which the current step has begun. */
    private FrameEncoder encoder(Map<Integer, FrameEncoder> frames, int shard) {
        FrameEncoder slice = frames.computeIfAbsent(shard, _ -> new FrameEncoder(0));
        if (following >= 0 && marked.add(shard)) {
            Slice.beginStep(slice, following);
        }
        return slice;
    }

    /** Returns the key with which a frame goes, or null if it stays in the home. */
    private static byte @Nullable [] keyOf(FrameCursor frame) {
        byte[] key = frame.key();
        return switch (frame.keyspace()) {
            case Frames.ROWS -> RowKeys.key(key);
            case Frames.SCOPED_CHANNELS -> ScopedChannel.channel(key);
            case Frames.SYSTEM -> DeadlineRow.isRow(key) ? DeadlineRow.key(key) : null;
            default -> key;
        };
    }

    /** Returns the earliest deadline that a slice indexes or gives a row, or the largest number. */
    static long earliestMicros(Slice slice) {
        long[] earliest = {Long.MAX_VALUE};
        Slice.forEach(ByteBuffer.wrap(slice.frames()), frame -> {
            if (frame.kind() == FrameKind.PUT && frame.keyspace() == Frames.SYSTEM && DeadlineRow.isRow(frame.key())) {
                earliest[0] = Math.min(earliest[0], KeyExpiry.due(DeadlineRow.deadlineMicros(frame.key())));
            } else if (frame.isIndexed()) {
                earliest[0] = Math.min(earliest[0], KeyExpiry.due(frame.deadlineMicros()));
            }
        });
        return earliest[0];
    }

    private FrameEncoder addDecision(FrameEncoder write) {
        if (participants.isEmpty()) { // The foreign keys of the command have become those of its home.
            return write;
        }
        byte[] row = new DecisionRow(attempt, participants).encode();
        return write.add(FrameKind.PUT, write.frames() == 0, Frames.SYSTEM, DecisionRow.key(attempt), row);
    }

    @Override
    public boolean othersLackSpace() {
        return log.othersLackSpace();
    }

    /** Returns the slice of a participant. */
    Slice of(int shard) {
        return slices.getOrDefault(shard, Slice.EMPTY);
    }

    List<Integer> participants() {
        return participants;
    }

    SpaceClaim homeClaim() {
        return homeClaim;
    }

    long homeBytes() {
        return homeBytes;
    }
}
