package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.VarveCluster;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Three servers with the same data. A write counts when two of them have it, and each syncs every write. */
final class Replicas implements RedisService {

    static final int COUNT = 3;

    private static final Duration START = Duration.ofMinutes(2);

    private final Processes processes;
    private final String name;
    private final ServerStarter starter;
    private final List<Integer> ports =
            Stream.generate(ServerStarter::freePort).distinct().limit(COUNT).toList();
    private final List<Process> servers = new ArrayList<>();
    private int leader;
    private @Nullable String http;

    private Replicas(Processes processes, String name) {
        this.processes = processes;
        this.name = name;
        this.starter = new ServerStarter(processes, START);
    }

    /**
     * Starts a cluster of Varve, and waits until all nodes vote.
     *
     * @param name begins the names of the directories and logs
     * @param options further options for {@code varve server}
     */
    static Replicas ofVarve(Processes processes, String name, Path launcher, List<String> options) throws IOException {
        return ofVarve(processes, name, launcher, options, (_, command) -> command);
    }

    /** @param wrapper gets the number and the command of a node, and returns the command to run */
    static Replicas ofVarve(
            Processes processes,
            String name,
            Path launcher,
            List<String> options,
            BiFunction<Integer, List<String>, List<String>> wrapper)
            throws IOException {
        Replicas cluster = new Replicas(processes, name);
        List<String> http = addresses();
        List<String> raft = addresses();
        for (int node = 0; node < COUNT; node++) {
            List<String> command = new ArrayList<>(
                    RedisServer.varve(launcher, cluster.name(node), http.get(node), cluster.ports.get(node)));
            command.addAll(VarveCluster.options(raft, node));
            command.addAll(options);
            cluster.start(node, wrapper.apply(node, command));
        }
        try {
            cluster.http = VarveCluster.awaitLeader(cluster.starter, cluster.name(0), http);
        } catch (Failure e) {
            cluster.close(); // A control group cannot be removed while a node runs in it.
            throw e;
        }
        cluster.leader = http.indexOf(cluster.http);
        return cluster;
    }

    private static List<String> addresses() {
        return Stream.generate(ServerStarter::freeAddress)
                .distinct()
                .limit(COUNT)
                .toList();
    }

    /** Starts a Valkey with two replicas, and waits until both follow it. */
    static Replicas ofValkey(Processes processes, String name) throws IOException {
        Replicas group = new Replicas(processes, name);
        for (int node = 0; node < COUNT; node++) {
            List<String> command = new ArrayList<>(RedisServer.VALKEY.command(
                    Path.of(RedisServer.VALKEY.program), group.name(node), group.ports.get(node)));
            command.addAll(
                    node == 0
                            ? List.of("--repl-diskless-sync-delay", "0")
                            : List.of("--replicaof", "127.0.0.1", "" + group.port()));
            group.start(node, command);
        }
        group.starter.await(
                group.name(0),
                () -> RespConnection.ask(group.port(), "WAIT", "2", "100").equals(":2"));
        return group;
    }

    private String name(int node) {
        return name + "-" + node;
    }

    private void start(int node, List<String> command) throws IOException {
        Files.createDirectories(processes.directory().resolve(name(node)));
        servers.add(starter.start(name(node), command));
    }

    @Override
    public int port() {
        return ports.get(leader);
    }

    @Override
    public @Nullable String http() {
        return http;
    }

    @Override
    public List<Process> servers() {
        return servers;
    }

    @Override
    public List<Path> directories() {
        return IntStream.range(0, COUNT)
                .mapToObj(node -> processes.directory().resolve(name(node)))
                .toList();
    }

    @Override
    public void copyLogs(Path target) throws IOException {
        for (int node = 0; node < COUNT; node++) {
            processes.copyLog(name(node), target);
        }
    }

    /** Varve answers a write when a majority has it. Valkey must be asked to wait for a replica. */
    @Override
    public List<List<String>> afterWrite() {
        return http == null ? List.of(List.of("WAIT", "1", "0")) : List.of();
    }

    @Override
    public void close() throws IOException {
        servers.forEach(processes::kill);
        starter.close();
        for (int node = 0; node < servers.size(); node++) {
            processes.remove(name(node));
        }
    }
}
