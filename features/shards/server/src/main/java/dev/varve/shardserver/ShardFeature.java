package dev.varve.shardserver;

import dev.varve.http.ClusterStart;
import dev.varve.http.Feature;
import dev.varve.http.Node;
import dev.varve.http.net.Services;
import dev.varve.http.routes.Endpoint;
import dev.varve.http.traffic.Traffic;
import dev.varve.replication.node.ServedStore;
import dev.varve.sharding.Shards;
import dev.varve.shardserver.feeds.ShardLogs;
import dev.varve.shardserver.reads.ShardedRanges;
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
