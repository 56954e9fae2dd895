package dev.varve.server.metrics;

import dev.varve.protocol.BackupProgress;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The times that {@code varve backup} has reported to this node. A metric is absent until its first report. */
final class BackupMetrics {

    private BackupMetrics() {}

    static List<MetricSnapshot> collect(BackupProgress progress) {
        List<MetricSnapshot> metrics = new ArrayList<>();
        add(metrics, "varve_backup_timestamp_seconds", "Time of the newest backup.", progress.backup());
        add(
                metrics,
                "varve_archive_timestamp_seconds",
                "All writes before this time are archived.",
                progress.archive());
        return metrics;
    }

    private static void add(List<MetricSnapshot> metrics, String name, String help, @Nullable Instant time) {
        if (time != null) {
            metrics.add(Snapshots.gauge(name, help, time.toEpochMilli() / 1e3));
        }
    }
}
