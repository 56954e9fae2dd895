package dev.varve.systemtests.requests;

import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.Program;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** Three processes with both ports, each with 256 MiB and the heap that the launcher gives for that. */
final class Nodes implements AutoCloseable {

    private static final List<String> JVM = List.of("-Xmx96m", "-XX:TieredStopAtLevel=1");

    private final Map<String, Integer> redisPorts = new HashMap<>();
    private final ClusterProcesses processes;

    Nodes(Path directory, String... options) throws IOException {
        for (String name : ClusterProcesses.NAMES) {
            redisPorts.put(name, FreePort.find());
        }
        processes = new ClusterProcesses(
                directory,
                ClusterProcesses.NAMES,
                List.of(options),
                (from, to, port) -> port,
                (name, usual, arguments) -> Program.command(
                        JVM,
                        Stream.concat(
                                        arguments.stream(),
                                        Stream.of("--memory=256MiB", "--resp=127.0.0.1:" + redisPorts.get(name)))
                                .toList()));
    }

    ClusterProcesses processes() {
        return processes;
    }

    /** Starts all nodes. Returns the leader and a follower. */
    List<String> start() throws IOException {
        processes.start().awaitCaughtUp();
        String leader = processes.awaitLeader(null);
        return List.of(leader, ClusterProcesses.NAMES.get(leader.equals("n2") ? 0 : 1));
    }

    int redisPort(String node) {
        return Objects.requireNonNull(redisPorts.get(node));
    }

    Wire connect(String node, boolean redis, @Nullable SSLContext tls) throws IOException {
        return new Wire(
                redis ? redisPort(node) : URI.create(processes.node(node).url()).getPort(), tls);
    }

    @Override
    public void close() {
        processes.close();
    }
}
