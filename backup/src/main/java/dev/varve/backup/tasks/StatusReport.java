package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Tells the nodes how far backups have come. */
public final class StatusReport {

    private StatusReport() {}

    /** Returns the status of a repository. It has no archive time, which only a running archiver knows. */
    public static BackupStatus of(Catalog catalog) throws IOException {
        List<Period> periods = catalog.periods();
        return new BackupStatus(
                catalog.backups().isEmpty() ? null : catalog.backups().getLast().time(),
                null,
                Verification.lastTime(catalog.repository().objects()),
                periods.subList(Math.max(0, periods.size() - BackupStatus.PERIODS_MAX), periods.size()).stream()
                        .map(period -> new BackupStatus.Span(period.from(), period.to()))
                        .toList());
    }

    /**
     * Sends a status to every node.
     *
     * @throws IOException if no node took it
     */
    public static void send(BackupStatus status, List<? extends BackupSource> sources) throws IOException {
        List<IOException> failures = new ArrayList<>();
        for (BackupSource source : sources) {
            try {
                source.report(status);
            } catch (IOException e) {
                failures.add(e);
            }
        }
        if (!failures.isEmpty() && failures.size() == sources.size()) {
            throw failures.getFirst();
        }
    }
}
