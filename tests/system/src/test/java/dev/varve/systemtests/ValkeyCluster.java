package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.MissingTool;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;

/**
 * Three masters of Valkey 9 with a replica each, and two databases. The property {@code varve.valkey.program} names
 * another program than {@code valkey-server}. The test is skipped if that is missing.
 */
final class ValkeyCluster implements AutoCloseable {

    private static final String PROGRAM = System.getProperty("varve.valkey.program", "valkey-server");
    private static final List<String> SLOTS = List.of("0 5460", "5461 10922", "10923 16383");

    /** The masters come first. */
    private final List<Integer> ports = new ArrayList<>();

    private final List<Process> processes = new ArrayList<>();

    void start(Path directory) throws IOException, InterruptedException {
        int firstBus = FreePort.find();
        for (int i = 0; i < 2 * SLOTS.size(); i++) {
            startNode(Files.createDirectories(directory.resolve("valkey-" + i)), i == 0 ? firstBus : FreePort.find());
        }
        for (int i = 0; i < SLOTS.size(); i++) {
            await(i, "CLUSTER SET-CONFIG-EPOCH " + (i + 1), "+OK");
            await(i, "CLUSTER ADDSLOTSRANGE " + SLOTS.get(i), "+OK");
        }
        for (int i = 1; i < ports.size(); i++) {
            await(i, "CLUSTER MEET 127.0.0.1 " + port(0) + " " + firstBus, "+OK");
        }
        for (int i = 0; i < SLOTS.size(); i++) {
            String id = await(i, "CLUSTER MYID", "").replace("\"", "");
            await(SLOTS.size() + i, "CLUSTER REPLICATE " + id, "+OK");
            for (int node = 0; node < ports.size(); node++) {
                await(node, "CLUSTER NODES", "slave " + id);
            }
        }
        for (int i = 0; i < ports.size(); i++) {
            await(i, "CLUSTER INFO", "cluster_state:ok");
            await(i, "INFO replication", i < SLOTS.size() ? "state=online" : "master_link_status:up");
        }
    }

    private void startNode(Path home, int bus) throws IOException {
        ports.add(FreePort.find());
        Path settings = Files.writeString(home.resolve("valkey.conf"), """
                port %d
                cluster-port %d
                dir %s
                bind 127.0.0.1
                save ""
                cluster-enabled yes
                cluster-databases 2
                cluster-node-timeout 5000
                cluster-replica-validity-factor 0
                repl-diskless-sync-delay 0
                """.formatted(ports.getLast(), bus, home));
        try {
            processes.add(Program.start(List.of(PROGRAM, settings.toString()), home.resolve("valkey.log")));
        } catch (IOException e) {
            Assumptions.abort(MissingTool.skip(PROGRAM + " is not installed: " + e.getMessage()));
        }
    }

    /** Repeats a command until its reply has a text. */
    private String await(int node, String command, String wanted) throws InterruptedException {
        for (long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(Program.PATIENCE_SECONDS); ; Thread.sleep(50)) {
            String reply;
            try (RedisConnection redis = new RedisConnection(port(node))) {
                reply = redis.call(command.split(" ", -1));
                if (reply.contains(wanted)) {
                    return reply;
                }
            } catch (IOException e) {
                reply = e.toString();
            }
            assertThat(System.nanoTime()).as("%s: %s", command, reply).isLessThan(end);
        }
    }

    int port(int node) {
        return ports.get(node);
    }

    /** Kills a master, and waits until its replica has won the election. */
    void killMaster(int node) throws InterruptedException {
        processes.get(node).destroyForcibly().waitFor();
        await(SLOTS.size() + node, "INFO replication", "role:master");
    }

    /** Returns a client for one thread. */
    Client client(int database) {
        return new Client(database);
    }

    final class Client implements AutoCloseable {
        private final int database;
        private final Map<Integer, RedisConnection> connections = new HashMap<>();
        private int next;

        private Client(int database) {
            this.database = database;
        }

        /** Sends a command to its master. It repeats the command while that is away, so it may apply twice. */
        String call(String... words) throws IOException, InterruptedException {
            int port = port(next);
            for (long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(Program.PATIENCE_SECONDS); ; ) {
                String reply = attempt(port, words);
                assertThat(System.nanoTime()).as(reply).isLessThan(end);
                if (reply.startsWith("-MOVED ")) {
                    port = Integer.parseInt(reply.substring(reply.lastIndexOf(':') + 1));
                } else if (reply.startsWith("-CLUSTERDOWN")) {
                    next = (next + 1) % ports.size();
                    port = port(next);
                    Thread.sleep(20);
                } else {
                    return reply;
                }
            }
        }

        private String attempt(int port, String... words) throws IOException {
            RedisConnection redis = connections.get(port);
            try {
                if (redis == null) {
                    redis = new RedisConnection(port);
                    connections.put(port, redis);
                    redis.call("SELECT", "" + database);
                }
                return redis.call(words);
            } catch (IOException e) {
                if (redis != null) {
                    redis.close();
                }
                connections.remove(port);
                return "-CLUSTERDOWN " + e;
            }
        }

        @Override
        public void close() throws IOException {
            for (RedisConnection redis : connections.values()) {
                redis.close();
            }
        }
    }

    @Override
    public void close() {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
    }
}
