package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The frame that begins an entry in a sharded cluster. It lets revisions follow the clock, so that those of different
 * shards stay close. {@link FrameCursor#revisionAfter} has the rule.
 *
 * <pre>
 * value = least:u64 settled:u64
 * </pre>
 *
 * @param leastRevision the first write of the entry gets this revision, or the next one of the log if that is higher
 * @param settledLimit the writes of later entries have a higher {@link CommitRevision} than this number, or than the
 *     revision after the entry if that is lower
 */
public record RevisionFrame(long leastRevision, long settledLimit) {

    /** The limit of an entry after which no prepare is unfinished. The entry settles all its revisions. */
    public static final long SETTLES_ALL = Long.MAX_VALUE;

    /** The limit of an entry whose proposer does not know the prepares. The settled revision stays. */
    public static final long SETTLES_NOTHING = 0;

    static final int VALUE_BYTES = 2 * Long.BYTES;

    public RevisionFrame {
        if (leastRevision < 0 || settledLimit < 0) {
            throw new IllegalArgumentException("a revision is negative: " + Math.min(leastRevision, settledLimit));
        }
    }

    /** Returns the frame, with which other frames may follow in the same encoder. */
    public FrameEncoder encode() {
        byte[] value = ByteBuffer.allocate(VALUE_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(leastRevision)
                .putLong(settledLimit)
                .array();
        return new FrameEncoder(0).add(FrameKind.REVISION, false, Frames.SYSTEM, new byte[0], value);
    }

    /** Returns the least revision in the current frame of a cursor, which is of this kind. */
    public static long leastRevision(FrameCursor frame) {
        return frame.payload().getLong(frame.valueOffset());
    }

    /** Returns the settled limit in the current frame of a cursor, which is of this kind. */
    public static long settledLimit(FrameCursor frame) {
        return frame.payload().getLong(frame.valueOffset() + Long.BYTES);
    }

    /**
     * Returns the settled revision after an entry that has taken revisions.
     *
     * @param before the settled revision before the entry
     * @param limit that of the entry's frame; {@link #SETTLES_ALL} if it has none
     * @param revision the revision after the entry
     */
    public static long settledAfter(long before, long limit, long revision) {
        return Math.max(before, Math.min(limit, revision));
    }

    /** Returns whether a verified payload begins with such a frame. */
    public static boolean begins(ByteBuffer payload) {
        return payload.limit() >= Frames.HEADER_BYTES && payload.get(4) == FrameKind.REVISION;
    }
}
