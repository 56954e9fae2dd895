package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Tells the nodes how far backups have come. */
public final class StatusReport {

    private StatusReport() {}

    /** Returns the status of a repository. It has no archive time, which only a running archiver knows. */
    public static BackupStatus of(OpenRepository repository) throws IOException {
        ClusterCatalog catalog = ClusterCatalog.read(repository);
        return of(catalog, Restorable.of(catalog, DamageRecord.readAll(repository)));
    }

    static BackupStatus of(ClusterCatalog cluster, Restorable restorable) throws IOException {
        Catalog catalog = cluster.root();
        return new BackupStatus(
                catalog.lastBackupTime(),
                null,
                Verification.lastTime(catalog.repository().objects()),
                last(restorable.periods(), BackupStatus.PERIODS_MAX)
                        .map(period -> new BackupStatus.Span(period.from(), period.to()))
                        .toList(),
                last(catalog.backups(), BackupStatus.BACKUPS_MAX)
                        .map(backup -> new BackupStatus.Listed(
                                backup.name(),
                                backup.clusterSizeBytes(),
                                restorable.spoiled().contains(backup.name())))
                        .toList(),
                restorable.damaged().size(),
                Drill.last(catalog.repository()),
                null);
    }

    private static <T> Stream<T> last(List<T> list, int count) {
        return list.stream().skip(Math.max(0, list.size() - count));
    }

    /**
     * Sends a status to every node.
     *
     * @throws IOException if no node took it
     */
    public static void send(BackupStatus status, List<? extends BackupSource> sources) throws IOException {
        toAll(sources, source -> source.report(status), (_, _) -> {});
    }

    /**
     * Like the other method, with the outcomes of tasks. With shards it reaches all members, whose followers then keep
     * their logs. A node that hangs costs one timeout.
     */
    static void send(@Nullable BackupStatus status, List<Attempt> attempts, Nodes nodes) throws IOException {
        Report both = source -> {
            if (status != null) {
                source.report(status);
            }
            source.reportAttempts(attempts);
        };
        toAll(nodes.listeners(), both, nodes::failed);
    }

    private interface Report {
        void sendTo(BackupSource source) throws IOException;
    }

    private static void toAll(
            List<? extends BackupSource> sources,
            Report report,
            BiConsumer<BackupSource, UnavailableException> onUnavailable)
            throws IOException {
        List<IOException> failures = new ArrayList<>();
        for (BackupSource source : sources) {
            try {
                report.sendTo(source);
            } catch (UnavailableException e) {
                onUnavailable.accept(source, e);
                failures.add(e);
            } catch (IOException e) {
                failures.add(e);
            }
        }
        if (!failures.isEmpty() && failures.size() == sources.size()) {
            throw failures.getFirst();
        }
    }
}
