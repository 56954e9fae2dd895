package dev.varve.commands.shards;

import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.SpaceClaim;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/**
 * The changes of an attempt in one shard, as the frames that its log will get. Immutable.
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

    /** Adds the changes to a client write. */
    public FrameEncoder addTo(FrameEncoder write) {
        write.expect(frames.length);
        forEach(ByteBuffer.wrap(frames), frame -> copy(frame, write));
        return write;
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

    /** Adds the current frame of a cursor to a client write. */
    public static void copy(FrameCursor frame, FrameEncoder write) {
        boolean first = write.frames() == 0;
        if (frame.kind() == FrameKind.PUT) {
            write.put(first, frame);
        } else {
            write.add(frame.kind(), first, frame.keyspace(), frame.key(), frame.value(), frame.deadlineMicros());
        }
    }
}
