package dev.varve.server;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.server.metrics.LoopMetrics;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.MemoryFiles;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has the code of requests compiled before clients come, since the first requests after a start take thirty times the
 * processor time of later ones. This class sends requests of all kinds to a second server in this process. That server
 * listens on a free port of the loopback interface, and keeps its store in {@link MemoryFiles}.
 *
 * <p>The warm-up ends after some 13,000 requests, which takes a few seconds on two processors. It ends earlier when
 * the real server has answered a client, because both would compete for the processors.
 *
 * <p>A node of a cluster does not warm up. Its cluster needs it back at once, and the entries that it replicates would
 * compete with the warm-up. This also holds while the launcher records the AOT cache for nodes: with the profiles of a
 * warm-up in that cache, each start would compile the code of requests first.
 */
final class WarmUp implements AutoCloseable {

    /** A bound for busy machines. */
    private static final long NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

    /** So short that little is left to do when a client comes. */
    private static final int ROUNDS = 180;

    private static final int CONNECTIONS = 4;
    private static final int KEYS = 8;
    private static final int BUFFER_BYTES = 64 << 10;
    private static final long MEMORY_BYTES = 8 << 20;

    /** A smaller heap belongs to clients alone. */
    private static final long HEAP_BYTES_MIN = 128 << 20;

    private static final Logger logger = LoggerFactory.getLogger(WarmUp.class);

    private final ClientPorts ports;
    private final Environment environment;
    private final OwnedThread thread = new OwnedThread("varve-warm-up", this::run);

    private WarmUp(ClientPorts ports, Environment environment) {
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
    static WarmUp start(ClientPorts ports, Environment environment) {
        WarmUp warmUp = new WarmUp(ports, environment);
        warmUp.thread.start();
        return warmUp;
    }

    private void run() {
        long begin = environment.ticker().nanos();
        int rounds = 0;
        try (MemoryFiles files = new MemoryFiles();
                VarveServer scratch = VarveServer.startScratch(options(), environment(files))) {
            byte[] requests = requests().getBytes(US_ASCII);
            while (rounds < ROUNDS
                    && !thread.isStopping()
                    && !hasClients()
                    && environment.ticker().nanos() - begin < NANOS_MAX) {
                exchange(scratch.httpAddress(), requests);
                rounds++;
            }
        } catch (IOException | RuntimeException e) {
            logger.debug("Cannot warm up; the first requests will be slower", e);
        } finally {
            ports.http().setWarmingUp(false);
        }
        logger.debug("Warmed up in {} ms, {} rounds", (environment.ticker().nanos() - begin) / 1_000_000, rounds);
    }

    private static ServerOptions options() {
        return ServerOptions.builder(Path.of("/warm-up"))
                .http("127.0.0.1", 0)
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

    /** Returns requests of all kinds, one after another. Each of them is answered with 200. */
    static String requests() {
        StringBuilder requests = new StringBuilder();
        String value = "value-".repeat(40);
        // Writes come first: a read waits until all writes before it are answered.
        for (int key = 0; key < KEYS; key++) {
            requests.append(request("PUT /put?key=warm-up-" + key, value));
        }
        requests.append(request("POST /batchput", "{\"warm-up-a\":\"" + value + "\",\"warm-up-b\":\"" + value + "\"}"));
        for (int key = 0; key < KEYS; key++) {
            requests.append(request("GET /read?key=warm-up-" + key, ""));
        }
        requests.append(request("GET /range?start=warm-up-&end=warm-up-z", ""));
        requests.append(request("DELETE /delete?key=warm-up-a", ""));
        return requests.toString();
    }

    private static String request(String line, String body) {
        return line + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
    }

    /** Sends requests over several new connections at once, and reads all answers. */
    private static void exchange(InetSocketAddress server, byte[] requests) throws IOException {
        List<Socket> sockets = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS; i++) {
                Socket socket = new Socket(server.getAddress(), server.getPort());
                sockets.add(socket);
                socket.setSoTimeout((int) TimeUnit.NANOSECONDS.toMillis(NANOS_MAX));
                OutputStream out = socket.getOutputStream();
                out.write(requests);
                socket.shutdownOutput(); // The server closes the connection behind the last answer.
            }
            byte[] answers = new byte[BUFFER_BYTES];
            for (Socket socket : sockets) {
                while (socket.getInputStream().read(answers) >= 0) {
                    // Only the code that runs for the answers matters.
                }
            }
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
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
