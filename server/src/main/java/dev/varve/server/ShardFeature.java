package dev.varve.server;

import dev.varve.replication.node.ServedStore;
import dev.varve.server.findings.ShardFindings;
import dev.varve.server.http.Endpoint;
import dev.varve.server.http.ShardEndpoints;
import dev.varve.server.metrics.ShardMetrics;
import dev.varve.server.net.Services;
import dev.varve.server.traffic.ShardLoad;
import dev.varve.server.traffic.Traffic;
import dev.varve.service.admin.ShardComparisons;
import dev.varve.service.admin.ShardControl;
import dev.varve.service.admin.ShardEvents;
import dev.varve.service.routing.ShardedRanges;
import dev.varve.service.shardfeeds.ShardLogs;
import dev.varve.sharding.Shards;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Plugs the shards into a node, with their routes, metrics and checks. A single server has the routes too. */
public final class ShardFeature implements Feature {
    /** Null until the start. */
    private volatile @Nullable ShardControl control;

    @Override
    public List<Endpoint> routes() {
        return new ShardEndpoints(() -> Objects.requireNonNull(control, "there is no store yet")).all();
    }

    @Override
    public void join(ClusterStart cluster) {
        var _ = Shards.install(
                cluster.host(),
                cluster.environment(),
                cluster.reads(),
                cluster.options().readThreads(),
                cluster.waits(),
                cluster.options().zone(),
                new ShardEvents(cluster.events()));
    }

    @Override
    public void start(Node node) {
        ServedStore served = node.served();
        Services services = node.services();
        Shards shards = Shards.of(served);
        Traffic traffic = node.loops().network().traffic();
        traffic.busiest().divideBy(new ShardLoad(shards::map, shards.load()));
        traffic.explainBy(keys -> !shards.isSharded() || keys.isEmpty()
                ? served.replica()
                : shards.host().replica(shards.map().shardWith(keys.getFirst()).id()));
        ShardedRanges.install(
                services.keys().root(),
                node.options().readThreads(),
                node.loops().network().memory().large(),
                node.types(),
                services.audit());
        ShardLogs.install(node.logs());
        services.admin().compareAlso(new ShardComparisons(served));
        ShardControl started = new ShardControl(
                shards, services.audit(), new ShardEvents(services.journal().events()));
        control = started;
        services.metrics().add(() -> ShardMetrics.collect(served, traffic.busiest()::report));
        node.addChecks(new ShardFindings(
                served, services.admin(), started, node.environment().wallClock()));
    }
}
