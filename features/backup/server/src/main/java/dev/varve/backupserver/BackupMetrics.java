package dev.varve.backupserver;

import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.RepositoryStatus;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What {@code varve backup} has reported. A metric is absent until its first report. */
public final class BackupMetrics {

    private final Map<String, GaugeSnapshot.Builder> gauges = new LinkedHashMap<>();

    private BackupMetrics() {}

    public static List<MetricSnapshot> collect(BackupOverview overview) {
        BackupMetrics metrics = new BackupMetrics();
        Set<String> names = new HashSet<>();
        Instant backup = null;
        Instant archive = null;
        for (RepositoryStatus status : overview.repositories()) {
            backup = later(backup, status.progress().backup());
            archive = later(archive, status.progress().archive());
            String name = overview.name(status);
            if (names.add(name)) { // A location can look like the name of another repository.
                metrics.addRepository(Labels.of("repository", name), status);
            }
        }
        metrics.add(
                "varve_backup_timestamp_seconds",
                "Time of the newest backup of all repositories.",
                Labels.EMPTY,
                backup);
        metrics.add(
                "varve_archive_timestamp_seconds",
                "Some repository has all writes before this time.",
                Labels.EMPTY,
                archive);
        return metrics.gauges.values().stream()
                .<MetricSnapshot>map(GaugeSnapshot.Builder::build)
                .toList();
    }

    private static @Nullable Instant later(@Nullable Instant one, @Nullable Instant other) {
        return one == null || (other != null && other.isAfter(one)) ? other : one;
    }

    private void addRepository(Labels labels, RepositoryStatus status) {
        BackupProgress progress = status.progress();
        add(
                "varve_repository_backup_timestamp_seconds",
                "Time of the newest backup in a repository; 0 if it has none.",
                labels,
                Objects.requireNonNullElse(progress.backup(), Instant.EPOCH));
        if (progress.archive() != null) {
            add(
                    "varve_repository_archive_timestamp_seconds",
                    "A repository has all writes before this time. It also advances without writes.",
                    labels,
                    progress.archive());
            add("varve_repository_archive_age_limit_seconds", "An older archive counts as stopped.", labels, (double)
                    status.archiveAgeMax().toSeconds());
        }
        for (String task : RepositoryStatus.TASKS) {
            boolean failing = status.failures().stream()
                    .anyMatch(failure -> failure.task().equals(task) && failure.ended() == null);
            add("varve_repository_failing", "1 while a task fails.", labels.add("task", task), failing ? 1 : 0);
        }
        RepositoryStatus.Drill drill = status.drill();
        add(
                "varve_repository_drill_failed",
                "1 if the last drill failed.",
                labels,
                drill != null && drill.error() != null ? 1 : 0);
        if (drill != null) {
            add("varve_repository_drill_timestamp_seconds", "When the last drill ended.", labels, drill.time());
            add(
                    "varve_repository_drill_duration_seconds",
                    "How long the last drill took.",
                    labels,
                    drill.duration().toMillis() / 1e3);
        }
    }

    private void add(String name, String help, Labels labels, @Nullable Instant time) {
        if (time != null) {
            add(name, help, labels, time.toEpochMilli() / 1e3);
        }
    }

    private void add(String name, String help, Labels labels, double value) {
        gauges.computeIfAbsent(name, _ -> GaugeSnapshot.builder().name(name).help(help))
                .dataPoint(new GaugeDataPointSnapshot(value, labels, null));
    }
}
