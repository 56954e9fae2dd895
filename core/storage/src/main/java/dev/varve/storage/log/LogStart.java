package dev.varve.storage.log;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What is known about the log before it is opened.
 *
 * @param segmentIds all segments in the manifest or the directory, in the order of their creation
 * @param segmentId the segment in which replay starts; 0 to create a new log
 * @param offset offset in that segment
 * @param before the state of the log at that position
 * @param durableSegmentId the segment of the last position that the manifest knows to be durable
 * @param durableOffset the offset of that position
 * @param earlier the start of earlier entries that can be read by their index; null if there are none
 */
public record LogStart(
        List<Long> segmentIds,
        long segmentId,
        int offset,
        LogState before,
        long durableSegmentId,
        int durableOffset,
        @Nullable Earlier earlier) {

    /** Creates a start without earlier entries. */
    public LogStart(
            List<Long> segmentIds,
            long segmentId,
            int offset,
            LogState before,
            long durableSegmentId,
            int durableOffset) {
        this(segmentIds, segmentId, offset, before, durableSegmentId, durableOffset, null);
    }

    /**
     * The first of the entries that are kept for other members.
     *
     * @param segmentId its segment
     * @param offset its offset in that segment
     * @param before the state of the log before it
     */
    public record Earlier(long segmentId, int offset, LogState before) {}
}
