package dev.varve.backup.catalog;

import dev.varve.backup.format.EntryMark;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;

/**
 * A place in the history of one incarnation.
 *
 * <p>Within one history, a later entry has a higher index and no lower revision or cluster time. So these order two
 * places, whatever the wall clocks showed. If index and cluster time disagree, the history has forked, as after a reset
 * to an old copy of a disk. The recovery of a shard forks it too. Only then, and between places at the same entry, does
 * the wall clock decide.
 *
 * @param entry the last entry up to this place
 * @param time the wall-clock time
 */
public record Place(EntryMark entry, Instant time) {

    private static final Comparator<Place> BY_INDEX =
            Comparator.comparingLong((Place place) -> place.entry().index()).thenComparing(Place::time);

    public boolean isAfter(Place other) {
        int byIndex = Long.compare(entry.index(), other.entry.index());
        int byClusterTime = Long.compare(entry.timeMicros(), other.entry.timeMicros());
        boolean forked = byIndex * byClusterTime < 0 || entry.epoch() != other.entry.epoch();
        return (byIndex == 0 || forked) ? time.isAfter(other.time) : byIndex > 0;
    }

    /** Sorts by insertion, because {@link #isAfter} need not be transitive across forks. */
    public static <T> List<T> sorted(List<T> items, Function<T, Place> place) {
        List<T> sorted = new ArrayList<>();
        for (T item :
                items.stream().sorted(Comparator.comparing(place, BY_INDEX)).toList()) {
            int at = sorted.size();
            while (at > 0 && place.apply(sorted.get(at - 1)).isAfter(place.apply(item))) {
                at--;
            }
            sorted.add(at, item);
        }
        return sorted;
    }
}
