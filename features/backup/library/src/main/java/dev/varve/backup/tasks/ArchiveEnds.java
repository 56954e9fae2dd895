package dev.varve.backup.tasks;

import dev.varve.backup.catalog.ClusterPeriod;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Where the archivers of all groups stood before a catalog was read.
 *
 * @param positions by the ids of the groups that are not retired; empty if a group had no timeline
 */
record ArchiveEnds(Map<Integer, TimelineEnd> positions) {

    Map<Integer, BackupName> timelines() {
        return positions.entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, each -> each.getValue().timeline()));
    }

    /** True if further pieces make a period longer. */
    boolean extend(Moments moments) {
        TimelineEnd root = positions.get(0);
        return root != null
                && switch (moments) {
                    case Period period -> reaches(period, root);
                    case ClusterPeriod period -> period.starts().stream().anyMatch(this::extend);
                };
    }

    private boolean extend(ClusterStart start) {
        return start.tracks().stream().map(Track::shard).toList().containsAll(positions.keySet())
                && start.tracks().stream().allMatch(this::extend);
    }

    private boolean extend(Track track) {
        TimelineEnd position = positions.get(track.shard());
        if (position == null) {
            return track.end() != null || isAhead(track);
        }
        return precedes(position, track.first())
                || track.catalog().periods().stream()
                        .anyMatch(period -> period.backups().contains(track.first()) && reaches(period, position));
    }

    /** True if the archiver of an ancestor has yet to meet the split that leads to a track. */
    private boolean isAhead(Track track) {
        Track parent = track.parent();
        if (parent == null) {
            return false;
        }
        TimelineEnd ofParent = positions.get(parent.shard());
        return ofParent == null ? isAhead(parent) : precedes(ofParent, track.first());
    }

    /** If the timeline does not lead to that backup after all, it ends before it. */
    private static boolean precedes(TimelineEnd position, Backup backup) {
        return backup.incarnation() == position.timeline().incarnation()
                && position.last().index() < backup.checkpoint().index();
    }

    private static boolean reaches(Period period, TimelineEnd position) {
        return (position.timeline().equals(period.timeline())
                        && period.backups().getFirst().checkpoint().index()
                                <= position.last().index()
                        && period.lastIndex() >= position.last().index())
                || period.backups().stream()
                        .anyMatch(backup ->
                                backup.incarnation() == position.timeline().incarnation()
                                        && backup.checkpoint().matches(position.last()));
    }
}
