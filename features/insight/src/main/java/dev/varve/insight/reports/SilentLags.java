package dev.varve.insight.reports;

import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.ClusterView.MemberView;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The lag of members that do not answer, as the leader sees it, for the slots of a {@link HistoryRing}. Such a member
 * cannot report its own lag. A member has a column only while a slot has a value for it. Not thread-safe.
 */
final class SilentLags {

    /** Bounds the size of a report, however many members come and go. */
    static final int MEMBERS_MAX = 16;

    private final int slots;
    private final Map<String, float[]> columns = new TreeMap<>();

    SilentLags(int slots) {
        this.slots = slots;
    }

    /**
     * Returns the lag of each silent member, if the observer leads. Members that answer are left out: their position is
     * up to half a second old, which would overstate their lag under load. So are members that have never answered,
     * because their position is unknown.
     */
    static Map<String, Long> of(ClusterView view) {
        if (!view.node().equals(view.leader())) {
            return Map.of();
        }
        return view.members().stream()
                .filter(member -> !member.reachable() && (member.voter() || member.learner()))
                .collect(Collectors.toMap(MemberView::name, MemberView::lag));
    }

    /** Replaces the values of a slot. */
    void set(int slot, Map<String, Long> lags) {
        columns.values().forEach(column -> column[slot] = Float.NaN);
        lags.forEach((member, lag) -> {
            if (columns.containsKey(member) || columns.size() < MEMBERS_MAX) {
                columns.computeIfAbsent(member, _ -> emptyColumn())[slot] = (float) lag;
            }
        });
        columns.values().removeIf(column -> IntStream.range(0, slots).allMatch(at -> Float.isNaN(column[at])));
    }

    private float[] emptyColumn() {
        float[] column = new float[slots];
        Arrays.fill(column, Float.NaN);
        return column;
    }

    /** Returns a series for each member. {@code slotOf} gives the slot of each value, or -1 if it has none. */
    List<History.Series> series(int length, IntUnaryOperator slotOf) {
        return columns.entrySet().stream()
                .map(column -> new History.Series(
                        HistorySeries.lagOf(column.getKey()),
                        HistorySeries.LAG.unit(),
                        HistoryRing.pick(column.getValue(), length, slotOf)))
                .toList();
    }
}
