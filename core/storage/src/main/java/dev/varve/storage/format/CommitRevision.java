package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The frame by which a <em>finish</em> names its commit revision. A finish is the share of one shard in a write that
 * another shard has committed, with that revision. The commit revision of any other write is its own revision.
 *
 * <pre>
 * value = revision:u64
 * </pre>
 */
public final class CommitRevision {

    private CommitRevision() {}

    /** Adds the frame to a client write, whose own revision must become higher. */
    public static FrameEncoder add(FrameEncoder frames, long revision) {
        byte[] value = ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(revision)
                .array();
        return frames.add(FrameKind.COMMIT_REVISION, frames.beginsWrite(), Frames.SYSTEM, new byte[0], value);
    }

    /** Returns the revision that the current frame of a cursor names, or {@code otherwise} if it is of another kind. */
    public static long namedBy(FrameCursor frame, long otherwise) {
        return frame.kind() == FrameKind.COMMIT_REVISION ? frame.payload().getLong(frame.valueOffset()) : otherwise;
    }
}
