package dev.varve.storage.compaction;

import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.log.ValueSegmentInfo;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * The files that a merge has written. They belong to the store once the manifest lists them.
 *
 * @param tables the tables, by key; none if nothing was live
 * @param segments the bytes that each of these tables points to, by table id
 * @param values the value segments with moved values
 * @param movedBytes number of bytes of frames that were moved
 * @param unreadable the read error of each segment that has values which should have been moved, by segment id
 */
public record MergeResult(
        List<TableInfo> tables,
        Map<Long, SegmentBytes> segments,
        List<ValueSegmentInfo> values,
        long movedBytes,
        Map<Long, IOException> unreadable) {

    /** The result of a merge that wrote nothing. */
    public static final MergeResult NOTHING = new MergeResult(List.of(), Map.of(), List.of(), 0, Map.of());
}
