package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;

/**
 * A period in which every group of a cluster is archived without a gap.
 *
 * @param starts each one begins within those before it; at least one
 * @param to the wall-clock time of {@link #lastRevision}
 */
public record ClusterPeriod(List<ClusterStart> starts, Instant to) implements Moments {

    public ClusterPeriod {
        starts = List.copyOf(starts);
    }

    @Override
    public long incarnation() {
        return starts.getFirst().backup().incarnation();
    }

    @Override
    public List<Backup> backups() {
        return starts.stream().map(ClusterStart::backup).toList();
    }

    @Override
    public Instant from() {
        return backups().stream()
                .map(Backup::time)
                .min(Comparator.naturalOrder())
                .orElseThrow();
    }

    @Override
    public long firstRevision() {
        return starts.getFirst().backup().clusterRevision();
    }

    @Override
    public long lastRevision() {
        return starts.stream().mapToLong(ClusterStart::lastRevision).max().orElseThrow();
    }
}
