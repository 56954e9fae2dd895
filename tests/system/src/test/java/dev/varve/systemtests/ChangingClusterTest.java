package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What an operator does with a cluster over the years, under load: it grows from one node to five, each node leads in
 * turn, each disk is replaced, it shrinks, two disks fill up, and in the end one node is left. No acknowledged write is
 * lost, and after each step every node is soon ready.
 *
 * <p>The long form is {@code -Dvarve.changing.mebibytes=100 -Dvarve.changing.ready.seconds=15}. Run
 * {@code ./varve --version} once before it.
 */
@Tag("proof")
class ChangingClusterTest {

    private static final int MEBIBYTES = Integer.getInteger("varve.changing.mebibytes", 4);

    private static final int LONG_MEBIBYTES = 100;

    /** How long a step may take until every node is ready; far longer where other tests run at the same time. */
    private static final int READY_SECONDS =
            Integer.getInteger("varve.changing.ready.seconds", Program.PATIENCE_SECONDS);

    private static final int VALUE_BYTES = 32 << 10;
    private static final int WRITERS = 3;
    private static final int WRITES_BETWEEN_STEPS = 50;
    private static final String HEAP = "-Xmx160m";

    @TempDir
    private Path directory;

    private final Map<String, Integer> raftPorts = new LinkedHashMap<>();
    private final Map<String, ServerProcess> nodes = new LinkedHashMap<>();
    private final Map<String, SmallDisk> disks = new LinkedHashMap<>();
    private final List<String> members = new ArrayList<>();

    @AfterEach
    void close() {
        nodes.values().forEach(ServerProcess::close);
        disks.values().forEach(SmallDisk::close);
    }

    @Test
    void noStepLosesAWriteOrLeavesANodeBehind() throws Exception {
        for (String name : List.of("a", "b", "c", "d", "e")) {
            raftPorts.put(name, FreePort.find());
            SmallDisk disk = SmallDisk.mount(directory.resolve(name), 160 + 6 * MEBIBYTES);
            if (disk != null) {
                disks.put(name, disk);
            }
        }
        for (String name : raftPorts.keySet()) {
            // Each new node knows one member, and the first node knows no other.
            String[] arguments = name.equals("a")
                    ? arguments("a", List.of("a"), "--bootstrap")
                    : arguments(name, List.of("a", name));
            nodes.put(name, new ServerProcess(directory.resolve(name), ChangingClusterTest::command, arguments));
        }
        start("a");
        String urls = nodes.values().stream().map(ServerProcess::url).collect(Collectors.joining(","));
        List<VarveClient> clients =
                Stream.generate(() -> VarveClient.connect(urls)).limit(WRITERS).toList();
        node("a").awaitReady();
        try (VarveClient client = VarveClient.connect(urls)) {
            for (int i = 0; i < values(); i++) {
                client.put(key(i), value(i));
            }
            try (Acknowledgements writers = new Acknowledgements(clients)) {
                live(client, writers);
                writers.stop();
                assertThat(writers.defects()).isEmpty();
                assertThat(writers.lost(ClusterProcesses.entries(client, "w")))
                        .as("lost")
                        .isEmpty();
                System.out.printf(
                        Locale.ROOT,
                        "a cluster of one node grew to five and back: %,d writes acknowledged, 0 lost%n",
                        writers.count());
            }
            int deleted = disks.size() < raftPorts.size() ? 0 : values() / 2;
            for (int i = 0; i < values(); i++) {
                assertThat(client.get(key(i))).as("value %d", i).isEqualTo(i < deleted ? null : value(i));
            }
        }
    }

    /** The long form measures how soon nodes are ready, so its nodes start as those of users do: by the launcher. */
    private static List<String> command(List<String> arguments) {
        if (MEBIBYTES < LONG_MEBIBYTES) {
            return Program.command(List.of(HEAP, "-XX:TieredStopAtLevel=1"), arguments);
        }
        List<String> command = new ArrayList<>(List.of("env", "VARVE_JAVA_OPTS=" + HEAP));
        command.addAll(Program.launcher(arguments));
        return command;
    }

    private void live(VarveClient client, Acknowledgements writers) throws Exception {
        for (String name : List.of("b", "c", "d", "e")) {
            step(name + " is added", writers, () -> {
                ToolClient.of(client).change("POST", "/v1/cluster/members?id=" + name);
                start(name);
            });
        }
        for (String name : List.copyOf(members)) {
            step(name + " leads", writers, () -> lead(client, name));
        }
        lead(client, "e"); // Of which a knew nothing when it was started.
        for (String name : List.of("a", "b", "c", "d", "e")) {
            step("the disk of " + name + " is replaced", writers, () -> {
                node(name).kill();
                if (name.equals("a")) {
                    restartWith("a", List.of("a", "e"));
                }
                delete(directory.resolve(name).resolve("data"));
                node(name).launch();
            });
        }
        for (String name : List.of("a", "b")) {
            step(name + " is removed", writers, () -> remove(client, name));
        }
        if (disks.size() == raftPorts.size()) {
            fillTwoDisks(client, writers);
        }
        step("d is removed", writers, () -> remove(client, "d"));
        step("c is removed", writers, () -> remove(client, "c"));
        step("e is started again, alone", writers, () -> {
            assertThat(node("e").stop()).isZero();
            restartWith("e", List.of("e"));
            node("e").launch();
        });
    }

    /** A step is over when every member is ready and writes go on. */
    private void step(String what, Acknowledgements writers, Step step) throws Exception {
        step.run();
        long begin = System.nanoTime();
        for (String name : members) {
            node(name).awaitReady();
        }
        double seconds = (System.nanoTime() - begin) / 1e9;
        System.out.printf(Locale.ROOT, "%s: every node is ready after %.1f s%n", what, seconds);
        assertThat(seconds).as(() -> what + "\n" + logs()).isLessThan(READY_SECONDS);
        writers.await(WRITES_BETWEEN_STEPS, node(members.getLast()));
    }

    @FunctionalInterface
    private interface Step {
        void run() throws Exception;
    }

    /** Of three members. */
    private void fillTwoDisks(VarveClient client, Acknowledgements writers) throws Exception {
        List<String> full = members.subList(0, 2);
        for (String name : full) {
            disk(name).fill();
        }
        node(members.getLast()).await("puts are refused because two disks are full", () -> isRefused(client));
        for (int i = 0; i < values() / 2; i++) {
            client.delete(key(i));
        }
        for (String name : full) {
            try (VarveClient asked = node(name).client()) {
                ToolClient.Page page = ToolClient.of(asked).page("/readyz");
                assertThat(page.status()).as(page.text()).isEqualTo(503);
                assertThat(page.text()).contains("full");
            }
        }
        step("two disks were full and have space again", writers, () -> {
            for (String name : full) {
                disk(name).empty();
            }
        });
    }

    private static boolean isRefused(VarveClient client) {
        try {
            client.put("large".getBytes(UTF_8), new byte[VALUE_BYTES]);
            return false;
        } catch (RefusedException refusal) {
            assertThat(refusal.status()).as(refusal.getMessage()).isEqualTo(507);
            return true;
        }
    }

    private void start(String name) throws IOException {
        members.add(name);
        node(name).launch();
    }

    private void restartWith(String name, List<String> peers) throws IOException {
        nodes.put(name, node(name).with(arguments(name, peers)));
    }

    private String[] arguments(String name, List<String> peers, String... further) {
        Stream<String> arguments = Stream.of(
                "--node-id",
                name,
                "--raft",
                "127.0.0.1:" + raftPorts.get(name),
                "--peers",
                peers.stream()
                        .map(peer -> peer + "=127.0.0.1:" + raftPorts.get(peer))
                        .collect(Collectors.joining(",")),
                "--memory=40MiB");
        return Stream.concat(arguments, Stream.of(further)).toArray(String[]::new);
    }

    private static void lead(VarveClient client, String name) {
        ToolClient.of(client).change("POST", "/v1/cluster/transfer-leadership?to=" + name);
    }

    private void remove(VarveClient client, String name) throws InterruptedException {
        ToolClient.of(client).change("DELETE", "/v1/cluster/members?id=" + name);
        members.remove(name);
        assertThat(node(name).stop()).isZero();
    }

    private ServerProcess node(String name) {
        return Objects.requireNonNull(nodes.get(name));
    }

    private SmallDisk disk(String name) {
        return Objects.requireNonNull(disks.get(name));
    }

    private String logs() {
        return nodes.entrySet().stream()
                .map(node -> node.getKey() + ":\n" + node.getValue().log())
                .collect(Collectors.joining("\n"));
    }

    private static void delete(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    private static int values() {
        return (MEBIBYTES << 20) / VALUE_BYTES;
    }

    private static byte[] key(int i) {
        return "data/%06d".formatted(i).getBytes(UTF_8);
    }

    private static byte[] value(int i) {
        byte[] value = new byte[VALUE_BYTES];
        new Random(i).nextBytes(value);
        return value;
    }
}
