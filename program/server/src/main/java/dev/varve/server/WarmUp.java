package dev.varve.server;

import dev.varve.http.Node;
import dev.varve.http.metrics.LoopMetrics;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.MemoryFiles;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has the code of requests compiled before clients come, since the first requests after a start take thirty times the
 * processor time of later ones. This class sends the {@link SampleLoad} to a second server in this process. That server
 * listens on free ports of the loopback interface, and keeps its store in {@link MemoryFiles}. It gets Redis commands
 * only if the real server has a port for them.
 *
 * <p>The warm-up ends after some 100,000 HTTP requests or three seconds. It ends earlier when the real server has
 * answered a client, because both would compete for the processors.
 *
 * <p>A node of a cluster does not warm up. Its cluster needs it back at once, and the entries that it replicates would
 * compete with the warm-up. This also holds while the launcher records the AOT cache for nodes: with the profiles of a
 * warm-up in that cache, each start would compile the code of requests first.
 */
final class WarmUp implements AutoCloseable {

    private static final long NANOS_MAX = TimeUnit.SECONDS.toNanos(3);
    private static final int ROUNDS = 2_000;
    private static final long MEMORY_BYTES = 8 << 20;

    /** A smaller heap belongs to clients alone. */
    private static final long HEAP_BYTES_MIN = 128 << 20;

    private static final Logger logger = LoggerFactory.getLogger(WarmUp.class);

    private final Node ports;
    private final Environment environment;
    private final OwnedThread thread = new OwnedThread("varve-warm-up", this::run);

    private WarmUp(Node ports, Environment environment) {
        this.ports = ports;
        this.environment = environment;
    }

    /** Returns whether a server should warm up: it is asked to, it belongs to no cluster, and it can afford it. */
    static boolean isWanted(ServerOptions options) {
        return options.warmUp() && options.cluster() == null && isAffordable();
    }

    /** Returns whether the process has the memory for it, and a second processor for the first clients. */
    private static boolean isAffordable() {
        return Runtime.getRuntime().availableProcessors() > 1
                && Runtime.getRuntime().maxMemory() >= HEAP_BYTES_MIN;
    }

    /**
     * Starts to warm up in the background.
     *
     * @param ports the ports of the real server, which is ready afterwards
     */
    static WarmUp start(Node ports, Environment environment) {
        WarmUp warmUp = new WarmUp(ports, environment);
        warmUp.thread.start();
        return warmUp;
    }

    private void run() {
        long begin = environment.ticker().nanos();
        int rounds = 0;
        try (MemoryFiles files = new MemoryFiles();
                VarveServer scratch = VarveServer.startScratch(options(), environment(files));
                SampleLoad load = new SampleLoad(scratch.httpAddress(), scratch.respAddress())) {
            while (rounds < ROUNDS
                    && !thread.isStopping()
                    && !hasClients()
                    && environment.ticker().nanos() - begin < NANOS_MAX) {
                load.round();
                rounds++;
            }
        } catch (IOException | RuntimeException e) {
            logger.debug("Cannot warm up; the first requests will be slower", e);
        } finally {
            ports.http().setWarmingUp(false);
        }
        logger.debug("Warmed up in {} ms, {} rounds", (environment.ticker().nanos() - begin) / 1_000_000, rounds);
    }

    private ServerOptions options() {
        return ServerOptions.builder(Path.of("/warm-up"))
                .http("127.0.0.1", 0)
                .resp(ports.options().resp() == null ? null : new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMemory(MEMORY_BYTES))
                .eventLoops(1)
                .build();
    }

    private Environment environment(FileSystem files) {
        return new Environment(files, environment.ticker(), environment.wallClock(), environment.random());
    }

    private boolean hasClients() {
        return ports.loops().metrics().stream().anyMatch(LoopMetrics::hasServedData);
    }

    /** Makes the warm-up end soon. */
    void stop() {
        thread.stop();
    }

    /** Ends the warm-up, and returns when nothing of it is left. */
    @Override
    public void close() {
        stop();
        thread.join();
    }
}
