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

/**
 * Three processes with both ports, each with 256 MiB and the heap that the launcher gives for that. A cluster with
 * {@linkplain ShardLayout shards} has four.
 */
final class Nodes implements AutoCloseable {

    static final List<String> JVM = List.of("-Xmx96m", "-XX:TieredStopAtLevel=1");

    private final List<String> names = ShardLayout.IS_WANTED ? ShardLayout.NAMES : ClusterProcesses.NAMES;
    private final Map<String, Integer> redisPorts = new HashMap<>();
    private final ClusterProcesses processes;

    Nodes(Path directory, String... options) throws IOException {
        for (String name : names) {
            redisPorts.put(name, FreePort.find());
        }
        processes = new ClusterProcesses(
                directory,
                names,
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

    List<String> names() {
        return names;
    }

    /**
     * Starts all nodes. Returns the leader and a follower.
     *
     * @param boundaries those of the shards, if shards are wanted. The heap allows five
     */
    List<String> start(List<String> boundaries) throws IOException {
        processes.start().awaitCaughtUp();
        String leader = processes.awaitLeader(null);
        if (ShardLayout.IS_WANTED) {
            return ShardLayout.arrange(httpPort(leader), boundaries);
        }
        return List.of(leader, names.get(leader.equals("n2") ? 0 : 1));
    }

    private int httpPort(String node) {
        return URI.create(processes.node(node).url()).getPort();
    }

    int redisPort(String node) {
        return Objects.requireNonNull(redisPorts.get(node));
    }

    Wire connect(String node, boolean redis, @Nullable SSLContext tls) throws IOException {
        return new Wire(redis ? redisPort(node) : httpPort(node), tls);
    }

    @Override
    public void close() {
        processes.close();
    }
}
