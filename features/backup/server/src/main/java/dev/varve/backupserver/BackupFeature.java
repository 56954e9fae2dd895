package dev.varve.backupserver;

import dev.varve.http.Feature;
import dev.varve.http.Node;
import dev.varve.http.net.Services;
import dev.varve.http.routes.Endpoint;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.Finding;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Plugs into a node what {@code varve backup} asks of it, with the metrics and checks of backups. */
public final class BackupFeature implements Feature {
    /** Null until the start. */
    private volatile @Nullable BackupService service;

    @Override
    public List<Endpoint> routes() {
        return new BackupEndpoints(() -> Objects.requireNonNull(service, "there is no store yet")).all();
    }

    @Override
    public void start(Node node) {
        Services services = node.services();
        BackupService backups =
                new BackupService(node.served(), node.pool(), services.audit(), services.journal(), node.environment());
        service = backups;
        services.metrics().add(() -> BackupMetrics.collect(backups.overview()));
        node.addChecks(
                allNodes -> (allNodes ? backups.overviewOfAll() : CompletableFuture.completedFuture(backups.overview()))
                        .thenApply(overview -> check(node, backups, overview)));
    }

    private static List<Finding> check(Node node, BackupService backups, BackupOverview overview) {
        List<Finding> found = new ArrayList<>(
                BackupChecks.check(overview, node.environment().wallClock().instant()));
        found.addAll(BackupChecks.ofArchivers(
                backups.oldArchivers(), node.served().replica().level()));
        return found;
    }
}
