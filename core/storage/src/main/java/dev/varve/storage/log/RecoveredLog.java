package dev.varve.storage.log;

import java.util.List;
import java.util.Set;

/**
 * What was found when a log was opened.
 *
 * @param active the segment in which the log continues
 * @param state the state of the log at its end
 * @param firstIndex the lowest index that can be read
 * @param records number of records that were read
 * @param cutBytes bytes of an unsynced tail that were truncated
 * @param visited ids of the segments that were read
 * @param survey what was read
 * @param unused empty segments that will never be used; the caller removes them
 */
public record RecoveredLog(
        Segment active,
        LogState state,
        long firstIndex,
        long records,
        long cutBytes,
        Set<Long> visited,
        LogSurvey survey,
        List<Segment> unused) {

    /** True if the segment was read. */
    public boolean wasRead(Segment segment) {
        return visited.contains(segment.id());
    }
}
