package dev.varve.shardserver;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.http.checks.Checks;
import dev.varve.protocol.Finding;
import dev.varve.protocol.TopLoad;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.Caller;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.Questions;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.replicas.ShardHost;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gathers the state of the shards from this node and from the others, and gives it to the {@link ShardChecks}. */
public final class ShardFindings implements Checks {
    /** The list of shards waits for a silent node for less than half of this time. */
    private static final long LIST_SECONDS = 6;

    private static final Logger logger = LoggerFactory.getLogger(ShardFindings.class);

    private final ServedStore served;
    private final ClusterAdmin admin;
    private final ShardControl control;
    private final InstantSource clock;

    public ShardFindings(ServedStore served, ClusterAdmin admin, ShardControl control, InstantSource clock) {
        this.served = served;
        this.admin = admin;
        this.control = control;
        this.clock = clock;
    }

    @Override
    public List<Finding> ofNode(String node) {
        ShardHost host = ShardHost.of(served);
        if (host == null) {
            return List.of();
        }
        List<Finding> found = new ArrayList<>(ShardChecks.prepared(node, host.oldestPrepared()));
        found.addAll(ShardChecks.users(
                shardsWithoutUsers(host),
                shard -> host.knowsLeader(shard) || host.userSpread().hasMissed(shard)));
        return found;
    }

    /** Leaves out the child of a split that is not written yet. */
    private List<Integer> shardsWithoutUsers(ShardHost host) {
        ShardMap map = Shards.of(served).map();
        if (!map.isSharded() || !served.users().known().areUsed()) {
            return List.of();
        }
        return host.userSpread().overdue().stream()
                .filter(id -> map.shards().stream().anyMatch(shard -> shard.id() == id))
                .toList();
    }

    /** Asks all nodes for their replicas and their load, if the cluster has shards. */
    @Override
    public CompletionStage<List<Finding>> ofReplicas(Caller caller) {
        if (!admin.status().sharded()) {
            return CompletableFuture.completedFuture(List.of());
        }
        return control.list(caller)
                .thenCombine(
                        admin.questions().askAll(Questions.Topic.TOP, new byte[0]),
                        (status, reports) -> ShardChecks.check(
                                status,
                                reports.stream().flatMap(ShardFindings::load).toList(),
                                clock.instant()))
                .orTimeout(LIST_SECONDS, TimeUnit.SECONDS)
                .exceptionally(failure -> {
                    logger.debug("Cannot check the shards", failure);
                    return List.of(ShardChecks.unchecked(served.view().node()));
                });
    }

    private static Stream<TopLoad.Window> load(byte[] report) {
        if (report[0] != '{') { // The node has failed to make its report.
            return Stream.empty();
        }
        return TopLoad.windows(TopLoad.FORM.parse(new String(report, UTF_8)), ShardChecks.LOAD_SECONDS).stream();
    }

    @Override
    public CompletionStage<List<Finding>> ofCluster(boolean allNodes) {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public Set<String> causesOfFailures() {
        return Set.of(GapChecks.ID, "shard-no-leader", "shard-prepared");
    }
}
