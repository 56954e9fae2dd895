package dev.varve.storage.compaction;

import dev.varve.storage.compaction.SpaceUse.Collectable;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;

/** The facts about tables that have no files. */
final class MadeUpTables implements TableFacts {

    final Map<Long, Long> regarded = new HashMap<>();
    private final Map<Long, SegmentBytes> lists = new HashMap<>();

    /** Records the segments of a table, and returns the bytes in all of them. */
    long list(long tableId, Map<Long, Long> segments) {
        SegmentBytes list = SegmentBytes.copyOf(segments);
        lists.put(tableId, list);
        return list.total();
    }

    SegmentBytes referenced(List<List<TableInfo>> levels) {
        return levels.stream()
                .flatMap(List::stream)
                .map(table -> lists.get(table.id()))
                .reduce(SegmentBytes.NONE, SegmentBytes::plus);
    }

    SpaceUse use(
            List<List<TableInfo>> levels,
            List<Collectable> segments,
            long otherBytes,
            ToDoubleFunction<TableInfo> overwriting) {
        return SpaceUse.of(levels, referenced(levels), segments, otherBytes, this, overwriting);
    }

    @Override
    public long regarded(TableInfo table) {
        return regarded.getOrDefault(table.id(), table.maxRevision());
    }

    @Override
    public long oldestRead() {
        return Long.MAX_VALUE;
    }

    @Override
    public Predicate<TableInfo> pointsInto(Set<Long> segments) {
        return table -> lists.get(table.id()).bytesIn(segments) > 0;
    }

    @Override
    public long sequence(TableInfo table) {
        return table.id();
    }
}
