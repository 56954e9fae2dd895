package dev.varve.cli.insight;

import dev.varve.cli.Failure;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.History;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.TopLoad;
import java.time.Instant;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * All that {@code varve top} shows of one moment.
 *
 * @param time when the reports were requested
 */
record Snapshot(
        Instant time,
        ClusterStatus cluster,
        FindingsReport findings,
        NodeReports<History> history,
        NodeReports<TopLoad> load,
        NodeReports<SlowRequests> slow) {

    /** More slow requests of a node than a screen has room for. */
    private static final int SLOW_MAX = 50;

    /**
     * Asks for all reports. The requests run at the same time, since each may wait for a silent node.
     *
     * @param previous the last snapshot, after which less history is needed; null if there is none
     * @param time the present time
     */
    static Snapshot fetch(VarveClient client, @Nullable Snapshot previous, Instant time) {
        // Alone and first, so that a missing secret or right is refused, and logged by the server, only once.
        ClusterStatus cluster = ClusterStatus.parse(Reports.fetch(client, new RequestTarget(Routes.CLUSTER)));
        RequestTarget historyTarget = Reports.ofAllNodes(Routes.HISTORY)
                .with(QueryParameters.AFTER, previous == null ? null : previous.historyNeededAfter());
        RequestTarget slowTarget =
                Reports.ofAllNodes(Routes.SLOW).with(QueryParameters.LIMIT, Integer.toString(SLOW_MAX));
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<String> findings = threads.submit(() -> Reports.fetch(client, Reports.ofAllNodes(Routes.FINDINGS)));
            Future<String> history = threads.submit(() -> Reports.fetch(client, historyTarget));
            Future<String> load = threads.submit(() -> Reports.fetch(client, Reports.ofAllNodes(Routes.TOP)));
            Future<String> slow = threads.submit(() -> Reports.fetch(client, slowTarget));
            return new Snapshot(
                    time,
                    cluster,
                    FindingsReport.parse(await(findings)),
                    History.FORM.parse(await(history)),
                    TopLoad.FORM.parse(await(load)),
                    SlowRequests.FORM.parse(await(slow)));
        }
    }

    private static String await(Future<String> answer) {
        try {
            return answer.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Failure("Interrupted.", e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException failure ? failure : new IllegalStateException(e);
        }
    }

    /** Uses the clocks of the nodes, which may differ from this machine's. Returns null if a node gave no times. */
    private @Nullable String historyNeededAfter() {
        long earliest = Long.MAX_VALUE;
        for (NodeReports.Node<History> node : history.nodes()) {
            if (node.report().times().isEmpty()) {
                return null;
            }
            earliest = Math.min(earliest, node.report().times().getLast());
        }
        return Long.toString(Math.max(0, earliest - NodeState.SECONDS));
    }
}
