package dev.varve.sequencer.shards;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SpaceClaim;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;

/**
 * The changes of an attempt in one shard, as the frames that its log will get. Immutable.
 *
 * <p>If the command has steps, a <em>mark</em> begins each step of the slice, and says how many steps follow in the
 * whole command. The home's slice has all steps, so they take the revisions that end with that of the decision. A
 * participant has only the steps that change it, and finds their commit revisions by counting back from the decision.
 *
 * @param frames with plain checksums; may be empty
 * @param shrinks whether the whole write removes members of collections and adds none
 */
// Never compared. The formats are exported only to some modules.
@SuppressWarnings({"ArrayRecordComponent", "exports"})
public record Slice(byte[] frames, boolean shrinks) {

    /** The slice of a shard in which the attempt only reads. */
    public static final Slice EMPTY = new Slice(new byte[0], false);

    /** Returns the slice that has these frames. */
    public static Slice of(FrameEncoder frames, boolean shrinks) {
        byte[] bytes = new byte[frames.sizeBytes()];
        frames.payload().get(bytes);
        return new Slice(bytes, shrinks);
    }

    /** Adds the mark of a step to the frames of a slice. */
    public static void beginStep(FrameEncoder slice, long following) {
        byte[] value = ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(following)
                .array();
        slice.add(FrameKind.STEP, slice.frames() == 0, Frames.SYSTEM, new byte[0], value);
    }

    /** Adds the changes to the record of a decision, which then has a client write for each step. */
    public FrameEncoder addTo(FrameEncoder record) {
        record.expect(frames.length);
        forEach(ByteBuffer.wrap(frames), frame -> {
            if (frame.kind() != FrameKind.STEP) {
                copy(frame, record);
            } else if (frame.offset() > 0) {
                record.nextWrite();
            }
        });
        return record.frames() == 0 ? record : record.fillWrite();
    }

    /**
     * Adds the changes to the record of a finish, with their commit revisions.
     *
     * @param withOrigins whether each key gets its commit revision as its origin, which clients see
     */
    public FrameEncoder addToFinish(FrameEncoder record, long decision, boolean withOrigins) {
        record.expect(finishBytes());
        long[] commitRevision = {decision};
        forEach(ByteBuffer.wrap(frames), frame -> {
            if (frame.kind() == FrameKind.STEP) {
                if (frame.offset() > 0) {
                    record.nextWrite();
                }
                commitRevision[0] = decision - frame.payload().getLong(frame.valueOffset());
                CommitRevision.add(record, commitRevision[0]);
                return;
            } else if (frame.offset() == 0) {
                CommitRevision.add(record, decision);
            }
            if (withOrigins && putsKey(frame)) {
                record.put(false, frame, commitRevision[0]);
            } else {
                copy(frame, record);
            }
        });
        return frames.length == 0 ? CommitRevision.add(record, decision) : record;
    }

    /** Returns the size of the changes with their origins. */
    public int finishBytes() {
        int[] bytes = {frames.length};
        forEach(ByteBuffer.wrap(frames), frame -> bytes[0] += putsKey(frame) ? Long.BYTES : 0);
        return bytes[0];
    }

    private static boolean putsKey(FrameCursor frame) {
        return frame.kind() == FrameKind.PUT && frame.keyspace() == Frames.USER;
    }

    /** Returns how much of the reserve for deletes the changes may use. */
    public SpaceClaim claim() {
        boolean[] puts = {false};
        forEach(ByteBuffer.wrap(frames), frame -> puts[0] |= FrameKind.addsData(frame.kind(), frame.keyspace()));
        return SpaceClaim.of(puts[0], shrinks);
    }

    /**
     * Visits frames with plain checksums.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no frames
     */
    public static void forEach(ByteBuffer payload, Consumer<FrameCursor> visitor) {
        FrameCursor frame = FrameCursor.plain(payload);
        try {
            while (frame.next()) {
                visitor.accept(frame);
            }
        } catch (IOException e) {
            throw new StoreException(
                    StoreException.Kind.CORRUPTION, "cannot decode the changes of a write: " + e.getMessage(), e);
        }
    }

    /** Adds the delete of a range that is not empty to a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public static void addRangeDelete(FrameEncoder write, int keyspace, KeyRange range) {
        byte[] end = range.end() == null ? new byte[0] : range.end();
        write.add(FrameKind.RANGE_DELETE, write.frames() == 0, keyspace, Descriptor.start(range), end);
    }

    /** Adds the current frame of a cursor to a client write. */
    public static void copy(FrameCursor frame, FrameEncoder write) {
        boolean first = write.beginsWrite();
        if (frame.kind() == FrameKind.PUT) {
            write.put(first, frame);
        } else {
            write.add(frame.kind(), first, frame.keyspace(), frame.key(), frame.value(), frame.deadlineMicros());
        }
    }
}
