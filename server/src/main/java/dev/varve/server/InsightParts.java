package dev.varve.server;

import dev.varve.protocol.HistorySeries;
import dev.varve.replication.node.ServedStore;
import dev.varve.server.insight.HistoryRecorder;
import dev.varve.server.insight.Insight;
import dev.varve.server.insight.VitalsReader;
import dev.varve.server.metrics.LogSyncMetrics;
import dev.varve.server.metrics.LoopMetrics;
import dev.varve.server.metrics.Totals;
import dev.varve.server.net.EventLoops;
import dev.varve.server.net.NetworkContext;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.Questions;
import dev.varve.service.insight.SpaceCounter;
import dev.varve.service.routing.ShardReads;
import dev.varve.service.routing.ShardedSpace;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedThread;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;

/** Assembles the {@link Insight} of a server, and owns its threads. */
final class InsightParts {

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

    /** The pool for the checks that make findings. */
    ReadPool checks() {
        return new ReadPool(checks, WAITING_MAX);
    }

    /** Returns how many requests a second have failed in the last seconds. */
    double failures() {
        return history.lastingRate(HistorySeries.ERRORS);
    }

    /**
     * Starts to record the history, and to answer other nodes. Called once.
     *
     * @param freeBytes returns the free space of the disk with the data
     */
    Insight start(
            ServedStore served,
            ShardReads reads,
            Questions questions,
            EventLoops loops,
            LogSyncMetrics syncs,
            LongSupplier freeBytes,
            Environment environment) {
        NetworkContext network = loops.network();
        List<LoopMetrics> metrics = loops.metrics();
        Map<HistorySeries, LongSupplier> gauges = Map.of(
                HistorySeries.CONNECTIONS, network::connections,
                HistorySeries.REQUEST_BYTES, network.memory()::usedBytes,
                HistorySeries.FREE_BYTES, freeBytes);
        history.start(
                new VitalsReader(served, network::now, () -> Totals.of(metrics, syncs), gauges),
                environment.wallClock());
        Insight.Sources sources = new Insight.Sources(
                history,
                network.traffic().slow()::report,
                network.traffic().busiest()::report,
                new ShardedSpace(reads, new SpaceCounter(served, new ReadPool(counts, WAITING_MAX))::count)::count);
        ReadPool bounded = new ReadPool(reports, WAITING_MAX);
        Executor work = task -> {
            if (!bounded.begin(task)) {
                throw new ServiceException(ServiceException.Kind.OVERLOADED, "too many reports are waiting");
            }
        };
        return new Insight(served, questions, sources, work, network::now);
    }

    /** Stops the threads. Must be called before the store is closed. */
    void close() {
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
