package dev.varve.server;

import dev.varve.replication.node.ServedStore;
import dev.varve.server.findings.ShardFindings;
import dev.varve.server.http.Endpoint;
import dev.varve.server.http.ShardEndpoints;
import dev.varve.server.metrics.ShardMetrics;
import dev.varve.server.net.Services;
import dev.varve.service.admin.ShardControl;
import dev.varve.sharding.Shards;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Plugs the routes, metrics and checks of shards into a node. A single server has the routes too, and refuses changes. */
public final class ShardFeature implements Feature {
    /** Null until the start. */
    private volatile @Nullable ShardControl control;

    @Override
    public List<Endpoint> routes() {
        return new ShardEndpoints(() -> Objects.requireNonNull(control, "there is no store yet")).all();
    }

    @Override
    public void start(Node node) {
        ServedStore served = node.served();
        Services services = node.services();
        ShardControl started = new ShardControl(Shards.of(served), services.audit());
        control = started;
        services.metrics()
                .add(() -> ShardMetrics.collect(
                        served, node.loops().network().traffic().busiest()::report));
        node.addChecks(new ShardFindings(
                served, services.admin(), started, node.environment().wallClock()));
    }
}
