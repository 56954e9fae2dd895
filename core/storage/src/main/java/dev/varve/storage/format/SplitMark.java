package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The frame that marks a write as a split. A member of the group links its state after this entry as a replica of the
 * child, before it applies a further entry.
 *
 * <pre>
 * value = child:u32 [frame]      the frame is that of a configuration entry
 * </pre>
 *
 * @param child the id of the new shard
 * @param members the first members of the child; null for those that the parent has at this entry
 */
public record SplitMark(int child, @Nullable RaftConfiguration members) {

    public SplitMark {
        if (child <= 0) {
            throw new IllegalArgumentException("the id of a child is " + child + ", but must be positive");
        }
    }

    /** Adds the frame to a client write of one record. */
    public FrameEncoder addTo(FrameEncoder frames) {
        return frames.add(FrameKind.SPLIT, frames.frames() == 0, Frames.SYSTEM, new byte[0], encode());
    }

    /** Returns whether the frames of an entry, which have been verified, have a mark. Reads only their headers. */
    public static boolean isIn(ByteBuffer payload) {
        for (int at = 0; at < payload.limit(); at += (int) Frames.length(payload, at)) {
            if (payload.get(at + 4) == FrameKind.SPLIT) {
                return true;
            }
        }
        return false;
    }

    /** Returns the value of the frame. */
    public byte[] encode() {
        ByteBuffer configuration =
                members == null ? ByteBuffer.allocate(0) : members.toFrame().payload();
        return ByteBuffer.allocate(Integer.BYTES + configuration.limit())
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(child)
                .put(configuration)
                .array();
    }

    /** Reads the value of the frame. */
    public static SplitMark decode(byte[] value) throws CorruptionException, UnsupportedVersionException {
        ByteBuffer bytes = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
        int child = value.length < Integer.BYTES ? 0 : bytes.getInt();
        if (child <= 0) {
            throw new CorruptionException("a split", 0, "it names no child");
        }
        return new SplitMark(child, bytes.hasRemaining() ? RaftConfiguration.fromFrame(bytes.slice()) : null);
    }
}
