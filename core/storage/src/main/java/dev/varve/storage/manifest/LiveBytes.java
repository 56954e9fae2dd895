package dev.varve.storage.manifest;

import dev.varve.storage.index.SegmentBytes;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The number of bytes to which tables point, in each segment. Immutable.
 *
 * <p>From level 10 on, edits change these counters directly. Below it, the edit that adds a table lists the table's
 * segments, and the counters are the sums of these lists. The lists grow with the square of the store, so a store keeps
 * them only until it reaches level 10.
 *
 * @param bySegment the counters that are above 0
 * @param byTable below level 10, the list of each table, by table id
 */
public record LiveBytes(SegmentBytes bySegment, Map<Long, SegmentBytes> byTable) {

    static final LiveBytes NONE = new LiveBytes(SegmentBytes.NONE, Map.of());

    /** Sums up edits. Not thread-safe. */
    static final class Sum {

        private final SegmentBytes begin;
        private final Map<Long, Long> changed = new HashMap<>();
        private final Map<Long, SegmentBytes> byTable;

        Sum(LiveBytes begin) {
            this.begin = begin.bySegment;
            this.byTable = new HashMap<>(begin.byTable);
        }

        /** Adds differences. No counter falls below 0, so that a wrong one cannot hide later additions. */
        void add(SegmentBytes differences) {
            differences.forEach((id, difference) -> changed.compute(
                    id, (_, bytes) -> Math.max(0, (bytes == null ? begin.bytesIn(id) : bytes) + difference)));
        }

        /** Replaces the list of a table. With null, the table has none. */
        void list(long tableId, @Nullable SegmentBytes segments) {
            SegmentBytes before = segments == null ? byTable.remove(tableId) : byTable.put(tableId, segments);
            if (before != null) {
                add(SegmentBytes.NONE.minus(before));
            }
            if (segments != null) {
                add(segments);
            }
        }

        /** Drops the lists of the tables, and keeps their sums. */
        void dropLists() {
            byTable.clear();
        }

        LiveBytes build() {
            return new LiveBytes(begin.with(SegmentBytes.copyOf(changed)), Map.copyOf(byTable));
        }
    }
}
