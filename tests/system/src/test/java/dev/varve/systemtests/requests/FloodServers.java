package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.ControlGroup;
import dev.varve.systemtests.Program;
import dev.varve.systemtests.ServerProcess;
import dev.varve.systemtests.requests.Wire.Answer;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One server, or three nodes with shards, of the program as users install it. Its launcher and its AOT cache
 * decide how much memory the JVM takes for itself. Each process has a control group of the size of its
 * {@code --memory}. The users are "root", "greedy" and "modest".
 */
final class FloodServers implements AutoCloseable {

    private static final Pattern OVERFLOW = Pattern.compile("OutOf\\w*Memory|unexpected error");

    /** The cache has at most a little more than this part of the memory. */
    private static final int CACHE_PARTS = 8;

    private static final int BATCH_KEYS = 1000;

    /** The tables hold such a value themselves. */
    private static final int SMALL_VALUE_BYTES = 250;

    /** @param peakBytes the highest sample of anonymous memory since it was last reported */
    private record Node(ControlGroup group, int redisPort, AtomicLong peakBytes) {}

    private final int mebibytes;
    private final List<String> options;
    private final List<Node> nodes = new ArrayList<>();
    private final List<ServerProcess> processes = new ArrayList<>();
    private final Map<String, String> secrets = new ConcurrentHashMap<>();
    private final FloodKeys keys = new FloodKeys(this);
    private @Nullable ClusterProcesses cluster;
    private @Nullable ShardUnrest unrest;

    FloodServers(int mebibytes, String... options) {
        this.mebibytes = mebibytes;
        this.options = List.of(options);
    }

    /** Starts the processes, without users or data. */
    void launch(Path directory, boolean shards) throws IOException {
        List<String> names = ClusterProcesses.NAMES;
        for (int i = 0; i < (shards ? names.size() : 1); i++) {
            nodes.add(new Node(ControlGroup.withMemory((long) mebibytes << 20), FreePort.find(), new AtomicLong()));
        }
        if (shards) {
            cluster = new ClusterProcesses(
                    directory,
                    names,
                    List.of(),
                    (_, _, port) -> port,
                    (name, _, line) -> command(nodes.get(names.indexOf(name)), line));
            names.stream().map(cluster::node).forEach(processes::add);
            cluster.start().awaitCaughtUp();
        } else {
            processes.add(new ServerProcess(directory, line -> command(nodes.getFirst(), line)));
            processes.getFirst().start();
        }
    }

    void start(Path directory, boolean shards) throws IOException {
        launch(directory, shards);
        addUser("root", "{\"admin\":true}");
        addUser("greedy", "{\"admin\":true}");
        addUser("modest", "{\"write\":\"modest/\"}");
        if (cluster != null) {
            unrest = new ShardUnrest(this, cluster);
            unrest.start();
        }
        fillCaches();
    }

    /** A node that has been in use has a full cache. Its memory stays when the keys are deleted. */
    private void fillCaches() {
        int batches = (mebibytes << 20) / CACHE_PARTS / (BATCH_KEYS * SMALL_VALUE_BYTES);
        Random random = new Random(1);
        byte[] value = new byte[SMALL_VALUE_BYTES];
        FloodClient writer = new FloodClient(this, "root", 0);
        for (int batch = 0; batch < batches; batch++) {
            List<String> command = new ArrayList<>(List.of("MSET"));
            for (String key : smallKeys(batch)) {
                random.nextBytes(value);
                command.addAll(List.of(key, new String(value, ISO_8859_1)));
            }
            assertThat(writer.call(command).isError()).as("MSET fails").isFalse();
        }
        for (int node = 0; node < count(); node++) {
            for (int batch = 0; batch < batches; batch++) {
                List<String> command = new ArrayList<>(List.of("MGET"));
                command.addAll(smallKeys(batch));
                assertThat(new FloodClient(this, "root", node).call(command).isError())
                        .as("MGET fails")
                        .isFalse();
            }
        }
        asRoot("DELETE /v1/keys?all=true&prefix=cached/", "");
    }

    private static List<String> smallKeys(int batch) {
        return IntStream.range(0, BATCH_KEYS)
                .mapToObj(i -> "cached/" + batch + "/" + i)
                .toList();
    }

    private List<String> command(Node node, List<String> line) {
        List<String> all = new ArrayList<>(line);
        all.addAll(List.of("--memory=" + mebibytes + "MiB", "--resp=127.0.0.1:" + node.redisPort));
        all.addAll(options);
        return node.group.inside(Program.launcher(all));
    }

    private void addUser(String name, String rights) {
        asRoot("PUT /v1/users/" + name, "{\"rights\":[" + rights + "]}");
        String created = asRoot("POST /v1/users/" + name + "/secrets", "");
        secrets.put(name, created.replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1"));
    }

    /** Repeats a request until it succeeds, and returns the body of the answer. */
    String asRoot(String line, String body) {
        Answer answer = new FloodClient(this, "root", 0).send(new Row(Row.Need.ADMIN, line, body), Input.under(""));
        assertThat(answer.isError()).as("%s: %s", line, answer).isFalse();
        return answer.body();
    }

    /** Returns null until the user exists. */
    @Nullable
    String secret(String user) {
        return secrets.get(user);
    }

    /** Returns the value limit, which the reference gives for this memory. */
    int valueBytesMax() {
        return Math.clamp(mebibytes * 3L / 64 / 8 * 8, 8, 64) << 20;
    }

    FloodKeys keys() {
        return keys;
    }

    int count() {
        return nodes.size();
    }

    Wire connect(int node, boolean redis) throws IOException {
        return new Wire(port(node, redis), null);
    }

    int port(int node, boolean redis) {
        int index = node % count();
        return redis
                ? nodes.get(index).redisPort
                : URI.create(processes.get(index).url()).getPort();
    }

    boolean areAlive() {
        return processes.stream().allMatch(ServerProcess::isAlive);
    }

    /** Fails if a process has ended, or has logged an overflow. */
    void assertSound() {
        for (ServerProcess process : processes) {
            String log = process.log().replaceAll("(?m)^\\{\"time\".*\n", ""); // Without the audit log.
            assertThat(process.isAlive() && !OVERFLOW.matcher(log).find())
                    .withFailMessage(() -> (process.isAlive() ? "a node has logged an error" : "a node has exited")
                            + ". The kernel ends a node without a word if it exceeds its control group.\n"
                            + log.substring(Math.max(0, log.length() - 6000)))
                    .isTrue();
        }
    }

    /** Waits until the shards have had each kind of unrest, and returns how often. */
    String awaitUnrest() {
        return Objects.requireNonNull(unrest).awaitEachKind();
    }

    void sampleMemory() {
        try {
            for (Node node : nodes) {
                node.peakBytes.accumulateAndGet(node.group.anonymousBytes(), Math::max);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the highest sample of each control group since the last call, in MiB. */
    List<Long> takePeaks() {
        return nodes.stream().map(node -> node.peakBytes.getAndSet(0) >> 20).toList();
    }

    @Override
    public void close() throws IOException {
        if (unrest != null) {
            unrest.stop();
        }
        processes.forEach(ServerProcess::close);
        for (Node node : nodes) {
            node.group.close();
        }
    }
}
