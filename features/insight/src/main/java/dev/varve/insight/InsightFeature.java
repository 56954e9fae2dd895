package dev.varve.insight;

import dev.varve.http.Feature;
import dev.varve.http.Node;
import dev.varve.http.net.NetworkContext;
import dev.varve.http.options.InsightOptions;
import dev.varve.http.routes.Endpoint;
import dev.varve.insight.findings.Findings;
import dev.varve.insight.reports.HistoryRecorder;
import dev.varve.insight.reports.Insight;
import dev.varve.insight.reports.VitalsReader;
import dev.varve.insight.space.SpaceCounter;
import dev.varve.protocol.HistorySeries;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.io.OwnedThread;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Plugs the reports, the findings and the console into a node, and owns their threads. */
public final class InsightFeature implements Feature {

    /** The most steps of reports that wait. Those of this node's clients are also bounded by their memory. */
    private static final int WAITING_MAX = 256;

    private static final int LAST_TURN_SECONDS = 5;

    private final HistoryRecorder history = new HistoryRecorder();

    /** Reports do not use the threads for reads, because they are needed most when those are all busy. */
    private final ExecutorService reports = thread("varve-reports", work -> work);

    /** Checks have their own thread, because they may wait for the disk. */
    private final ExecutorService checks = thread("varve-checks", work -> work);

    /** A count of space keeps a processor busy for seconds, so it gives way to other requests. */
    private final ExecutorService counts = thread("varve-usage", OwnedThread::patiently);

    private final boolean console;

    /** Null until the start. */
    private volatile @Nullable Insight insight;

    private volatile @Nullable Findings findings;

    public InsightFeature(InsightOptions options) {
        console = options.console();
    }

    /** Returns a thread that ends while it is not needed. */
    private static ExecutorService thread(String name, UnaryOperator<Runnable> priority) {
        return new ThreadPoolExecutor(
                0,
                1,
                30,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                work -> Thread.ofPlatform().name(name).daemon(true).unstarted(priority.apply(work)));
    }

    @Override
    public List<Endpoint> routes() {
        List<Endpoint> routes = new ArrayList<>(new InsightEndpoints(
                        () -> Objects.requireNonNull(insight, "there is no store yet"),
                        () -> Objects.requireNonNull(findings, "there is no store yet"))
                .all());
        routes.add(ConsoleEndpoints.files(console));
        return routes;
    }

    @Override
    public void listen(Node node) {
        if (console) {
            node.http().sendBrowsersTo(ConsoleEndpoints.LOCATION);
        }
    }

    /** Starts to record the history, and to answer other nodes. */
    @Override
    public void start(Node node) {
        Findings started = new Findings(
                node.served(),
                node.services().admin(),
                node.checks(),
                new ReadPool(checks, WAITING_MAX),
                () -> history.lastingRate(HistorySeries.ERRORS),
                node.options(),
                node.environment());
        findings = started;
        node.loops().repeat(() -> started.sample(node::totals), Findings.SAMPLE_MILLIS);
        insight = startReports(node);
    }

    private Insight startReports(Node node) {
        ServedStore served = node.served();
        NetworkContext network = node.loops().network();
        Map<HistorySeries, LongSupplier> gauges = Map.of(
                HistorySeries.CONNECTIONS, network::connections,
                HistorySeries.REQUEST_BYTES, network.memory()::usedBytes,
                HistorySeries.FREE_BYTES, node::freeBytes);
        history.start(
                new VitalsReader(served, network::now, node::totals, gauges),
                node.environment().wallClock());
        KeyValueService keys = node.services().keys();
        keys.root().countSpaceBy(new SpaceCounter(served, new ReadPool(counts, WAITING_MAX))::count);
        Insight.Sources sources = new Insight.Sources(
                history, network.traffic().slow()::report, network.traffic().busiest()::report, keys::space);
        ReadPool bounded = new ReadPool(reports, WAITING_MAX);
        Executor work = task -> {
            if (!bounded.begin(task)) {
                throw new ServiceException(ServiceException.Kind.OVERLOADED, "too many reports are waiting");
            }
        };
        return new Insight(served, node.services().admin().questions(), sources, work, network::now);
    }

    @Override
    public void close() {
        reports.shutdown();
        checks.shutdown();
        counts.shutdown();
        history.close();
        try { // A count ends after its present turn, unless the disk hangs.
            var _ = counts.awaitTermination(LAST_TURN_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
