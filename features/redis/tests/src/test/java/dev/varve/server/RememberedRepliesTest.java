package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.Arguments;
import dev.varve.redis.RedisCall;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.RedisNode;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.network.FreePort;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A Redis command that is repeated under its name takes effect once, and gets its first reply. */
@Timeout(300)
class RememberedRepliesTest {

    private static final int POPS = 9;

    private final Map<String, GatedFiles> disks = new HashMap<>();

    @TempDir
    private Path directory;

    private StandaloneStore open() {
        return new StandaloneStore(Store.open(directory, StoreOptions.defaults()), "n", Thread::startVirtualThread);
    }

    private static List<String> forward(ServedStore store, int number, String... lines) {
        return submit(store, command(lines).named(RequestId.ofNode(1, 0, number)));
    }

    /** Returns commands as the leader gets them from another node. */
    private static Command command(String... lines) {
        RedisNode node = new RedisNode();
        Write write = new Write().continueOnFailure(Integer.MAX_VALUE);
        for (String line : lines) {
            byte[][] words = Stream.of(line.split(" ", -1))
                    .map(word -> word.getBytes(ISO_8859_1))
                    .toArray(byte[][]::new);
            RedisCall call = new RedisCall(
                    Objects.requireNonNull(RedisCommands.find(words[0])), new Arguments(words), false, node);
            write.add(node.decode(call.encode()));
        }
        return write.command(Sender.ANONYMOUS);
    }

    /** Returns the replies; none if they are not remembered. */
    private static List<String> submit(ServedStore node, Command command) {
        CompletableFuture<Outcome> ended = new CompletableFuture<>();
        node.replica().submit(command, Durability.MAJORITY, deadline(node), ended::complete);
        assertThat(ended.join()).isInstanceOf(Outcome.Committed.class);
        return ((Outcome.Committed) ended.join())
                .results().stream()
                        .map(result -> new String(Objects.requireNonNull(result.value()), ISO_8859_1))
                        .toList();
    }

    private static long deadline(ServedStore node) {
        return node.nanos() + TimeUnit.MINUTES.toNanos(2);
    }

    @Test
    void theRowOfARequestHoldsUpToAMebibyteOfReplies() throws Exception {
        String large = "x".repeat(600_000);
        String[] pipeline = {"LPOP l", "LPOP l", "INCR l"};
        List<String> first;
        try (StandaloneStore store = open()) {
            forward(store, 1, "RPUSH l a " + large + " " + large + " " + large + " z");
            first = forward(store, 2, pipeline);
            assertThat(first).hasSize(3).startsWith("$1\r\na\r\n");
        }
        try (StandaloneStore store = open()) {
            assertThat(forward(store, 2, pipeline)).isEqualTo(first);

            assertThat(forward(store, 3, "LPOP l 2")).hasSize(1);
            assertThat(forward(store, 3, "LPOP l 2")).as("too large").isEmpty();
            assertThat(forward(store, 4, "LRANGE l 0 -1")).containsExactly("*1\r\n$1\r\nz\r\n");
        }
    }

    @Test
    @Tag("proof")
    void popsThroughAFollowerLoseNoElementWhenTheLeaderStops() throws Exception {
        Map<String, ClusterNode> nodes = new ConcurrentHashMap<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                start(nodes, threads);
                ClusterNode first = Objects.requireNonNull(nodes.get("a"));
                forward(first, 1, "RPUSH jobs 0 1 2 3 4 5 6 7 8 9");
                String leader = Objects.requireNonNullElse(first.view().leader(), "a");
                ClusterNode follower = Objects.requireNonNull(nodes.get(leader.equals("a") ? "b" : "a"));

                // The followers get the pops, but the leader stops before it learns that.
                List<GatedFiles> followers = disks.entrySet().stream()
                        .filter(disk -> !disk.getKey().equals(leader))
                        .map(Map.Entry::getValue)
                        .toList();
                followers.forEach(GatedFiles::closeGate);
                List<Future<List<String>>> pops = new ArrayList<>();
                for (int i = 0; i < POPS; i++) {
                    pops.add(threads.submit(() -> submit(follower, command("LPOP jobs"))));
                }
                followers.forEach(GatedFiles::awaitHeld);
                Objects.requireNonNull(nodes.remove(leader)).close();
                followers.forEach(GatedFiles::openGate);

                List<String> replies = new ArrayList<>();
                for (Future<List<String>> pop : pops) {
                    replies.addAll(pop.get());
                }
                assertThat(replies)
                        .containsExactlyInAnyOrderElementsOf(IntStream.range(0, POPS)
                                .mapToObj(i -> "$1\r\n" + i + "\r\n")
                                .toList());
                assertThat(submit(follower, command("LRANGE jobs 0 -1"))).containsExactly("*1\r\n$1\r\n9\r\n");
            } finally {
                disks.values().forEach(GatedFiles::openGate);
                nodes.values().forEach(ClusterNode::close);
            }
        }
    }

    private void start(Map<String, ClusterNode> nodes, ExecutorService threads) throws Exception {
        Map<String, InetSocketAddress> peers = new HashMap<>();
        for (String name : HttpCluster.NODES) {
            peers.put(name, new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find()));
        }
        List<Future<?>> starting = new ArrayList<>();
        peers.forEach((name, address) -> {
            ClusterOptions options = new ClusterOptions(
                    name,
                    address,
                    peers,
                    true,
                    null,
                    NodeCredentials.NONE,
                    ClusterOptions.ELECTION_MILLIS_DEFAULT,
                    ClusterOptions.LOG_RETENTION_BY_DISK,
                    ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                    false,
                    false,
                    new NodeProfile(ClusterLevel.HIGHEST, List::of, new RedisNode()));
            Path data = directory.resolve(name);
            Environment environment =
                    disks.computeIfAbsent(name, absent -> new GatedFiles()).environment();
            starting.add(threads.submit(() -> nodes.put(
                    name, new ClusterNode(options, data, StoreOptions.defaults(), environment, threads, why -> {}))));
        });
        for (Future<?> node : starting) {
            node.get();
        }
        HttpCluster.until(
                "all vote",
                () -> nodes.values().stream()
                        .allMatch(node -> node.unready() == null
                                && node.view().members().stream()
                                                .filter(ClusterView.MemberView::voter)
                                                .count()
                                        == 3));
    }
}
