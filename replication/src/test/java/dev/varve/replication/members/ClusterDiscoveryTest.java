package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.storage.files.Founding;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes with empty directories, and nodes with the store of a single server. */
class ClusterDiscoveryTest {

    /** Several rounds of questions. */
    private static final int ROUNDS_MILLIS = 500;

    private final Map<String, InetSocketAddress> peers = new TreeMap<>();

    private ClusterDiscovery search(String node, boolean founds, BooleanSupplier stopped) {
        return search(node, founds, stopped, new PeerAddressBook(peers));
    }

    private ClusterDiscovery search(String node, boolean founds, BooleanSupplier stopped, PeerAddressBook addresses) {
        ClusterOptions options = new ClusterOptions(
                node,
                Objects.requireNonNull(peers.get(node)),
                peers,
                founds,
                null,
                NodeCredentials.NONE,
                ClusterOptions.ELECTION_MILLIS_DEFAULT,
                0,
                ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                false,
                false);
        return new ClusterDiscovery(
                options, addresses, TransportSecurity.none(), Ticker.system(), stopped, words -> {});
    }

    private void listen(String... nodes) throws IOException {
        for (String node : nodes) {
            peers.put(node, new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find()));
        }
    }

    private static BooleanSupplier afterRounds(int rounds) {
        AtomicInteger asked = new AtomicInteger();
        return () -> asked.getAndIncrement() == rounds;
    }

    /** Decides on a thread of its own; the search goes on answering until it is closed. */
    private static CompletableFuture<Founding> decide(ClusterDiscovery search) {
        return inBackground(search::decide);
    }

    private static CompletableFuture<Founding> inBackground(Callable<Founding> decision) {
        CompletableFuture<Founding> decided = new CompletableFuture<>();
        Thread.startVirtualThread(() -> {
            try {
                decided.complete(decision.call());
            } catch (Exception e) {
                decided.completeExceptionally(e);
            }
        });
        return decided;
    }

    @Test
    void aFounderWithoutPeersFoundsAtOnce() throws Exception {
        listen("a");
        try (ClusterDiscovery alone = search("a", true, afterRounds(1))) {
            assertThat(alone.decide().votesForItself()).isTrue();
        }
    }

    @Test
    void aFounderWhosePeersAreSilentFoundsNothing() throws Exception {
        listen("a", "b", "c");
        try (ClusterDiscovery founder = search("a", true, afterRounds(3))) {
            assertThatThrownBy(founder::decide).isInstanceOf(InterruptedIOException.class);
        }
    }

    /** A node that gives up its store keeps its address book, in which either address may have failed last. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSearchTriesBothAddressesOfAPeer(boolean hasMoved) throws Exception {
        listen("a", "b");
        InetSocketAddress given = Objects.requireNonNull(peers.get("b"));
        InetSocketAddress reported = new InetSocketAddress(given.getAddress(), FreePort.find());
        PeerAddressBook addresses = new PeerAddressBook(peers);
        addresses.refresh();
        addresses.learn("b", "127.0.0.1:" + reported.getPort(), Runnable::run);
        if (!hasMoved) {
            addresses.unreachable("b", given);
        }
        try (var _ = RaftTransport.start(
                        new TransportIdentity(MessageIds.cluster(7), "b"),
                        TransportSecurity.none(),
                        new PeerAddressBook(Map.of()),
                        hasMoved ? reported : given,
                        TransportOptions.defaults(),
                        Ticker.system());
                ClusterDiscovery search = search("a", false, afterRounds(20), addresses)) {
            assertThat(search.search().incarnation()).isEqualTo(7);
        }
    }

    @Test
    void aFounderFoundsWhenMostOfTheOthersBelongToNoCluster() throws Exception {
        listen("a", "b", "c", "d");
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery founder = search("a", true, () -> false);
                ClusterDiscovery second = search("b", false, stopped::get);
                ClusterDiscovery third = search("c", false, stopped::get)) {
            List<CompletableFuture<Founding>> joining = List.of(decide(second), decide(third));
            assertThat(decide(founder).get(60, TimeUnit.SECONDS).votesForItself())
                    .isTrue();
            stopped.set(true);
            for (CompletableFuture<Founding> each : joining) {
                assertThatThrownBy(() -> each.get(60, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
            }
        }
    }

    /** The third may be the only member of the cluster that they are to join. */
    @Test
    void twoFoundersOfThreeFoundNothingWhileTheThirdIsAway() throws Exception {
        listen("a", "b", "c");
        try (ClusterDiscovery second = search("b", true, afterRounds(5));
                ClusterDiscovery third = search("c", true, afterRounds(5))) {
            for (CompletableFuture<Founding> each : List.of(decide(second), decide(third))) {
                assertThatThrownBy(() -> each.get(60, TimeUnit.SECONDS))
                        .hasCauseInstanceOf(InterruptedIOException.class);
            }
        }
    }

    /** As with nodes that are all started by the same line. */
    @RepeatedTest(5)
    void ofSeveralFoundersOneFounds() throws Exception {
        listen("a", "b", "c");
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery first = search("a", true, stopped::get);
                ClusterDiscovery second = search("b", true, stopped::get);
                ClusterDiscovery third = search("c", true, stopped::get)) {
            List<CompletableFuture<Founding>> deciding = List.of(decide(third), decide(second), decide(first));
            CompletableFuture.anyOf(deciding.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);

            // Most nodes belong to no cluster still, as long as the one that founds it has not done so.
            TimeUnit.MILLISECONDS.sleep(ROUNDS_MILLIS);
            assertThat(deciding.stream().filter(CompletableFuture::isDone)).hasSize(1);

            stopped.set(true);
            for (CompletableFuture<Founding> each : deciding) {
                each.handle((founding, trouble) -> trouble).get(60, TimeUnit.SECONDS);
            }
            assertThat(deciding.stream().filter(each -> !each.isCompletedExceptionally()))
                    .hasSize(1);
        }
    }

    @Test
    void whereOneMayHaveFoundedTheClusterNoOtherDoes() throws Exception {
        listen("a", "b", "c", "d");
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery voter = search("c", false, stopped::get);
                ClusterDiscovery other = search("d", false, stopped::get)) {
            List<CompletableFuture<Founding>> joining = List.of(decide(voter), decide(other));
            try (ClusterDiscovery first = search("a", true, () -> false)) {
                assertThat(decide(first).get(60, TimeUnit.SECONDS).votesForItself())
                        .isTrue();
            }
            // It may have founded the cluster, and only be silent.
            try (ClusterDiscovery second = search("b", true, afterRounds(5))) {
                assertThatThrownBy(second::decide).isInstanceOf(InterruptedIOException.class);
            }
            try (ClusterDiscovery again = search("a", true, () -> false)) {
                assertThat(decide(again).get(60, TimeUnit.SECONDS).votesForItself())
                        .isTrue();
            }
            stopped.set(true);
            for (CompletableFuture<Founding> each : joining) {
                assertThatThrownBy(() -> each.get(60, TimeUnit.SECONDS)).isInstanceOf(ExecutionException.class);
            }
        }
    }

    /** The nodes a, b and c find each other by one name. */
    private static final class ByName {

        private final InetSocketAddress name = InetSocketAddress.createUnresolved("kv", FreePort.find());

        /** What the name resolves to, for each node. */
        private final Map<String, List<String>> records = new ConcurrentHashMap<>();

        private ByName() throws IOException {}

        private static String host(String node) {
            return "127.0.0." + (node.charAt(0) - 'a' + 1);
        }

        private List<InetAddress> addresses(String asking) throws UnknownHostException {
            List<InetAddress> addresses = new ArrayList<>();
            for (String node : records.getOrDefault(asking, List.of())) {
                addresses.add(InetAddress.getByName(host(node)));
            }
            return addresses;
        }

        private ClusterDiscovery search(String node, BooleanSupplier stopped) {
            return search(node, 3, stopped, words -> {});
        }

        /** @param size the number of {@code --bootstrap}; 0 for a node without that option */
        private ClusterDiscovery search(String node, int size, BooleanSupplier stopped, Consumer<String> onWaiting) {
            ClusterOptions options = new ClusterOptions(
                    node,
                    new InetSocketAddress(host(node), name.getPort()),
                    Map.of(),
                    size > 0,
                    new ClusterOptions.DnsName(name, size),
                    NodeCredentials.NONE,
                    ClusterOptions.ELECTION_MILLIS_DEFAULT,
                    0,
                    ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                    false,
                    false);
            NodeSearch search = NodeSearch.of(node, name, host -> addresses(node), TransportSecurity.none());
            return new ClusterDiscovery(
                    options,
                    new PeerAddressBook(Map.of(), search),
                    TransportSecurity.none(),
                    Ticker.system(),
                    stopped,
                    onWaiting);
        }

        /** Starts a node that answers as a member of a cluster. */
        private RaftTransport member(String node) throws IOException {
            return RaftTransport.start(
                    new TransportIdentity(MessageIds.cluster(7), node),
                    TransportSecurity.none(),
                    new PeerAddressBook(Map.of()),
                    new InetSocketAddress(host(node), name.getPort()),
                    TransportOptions.defaults(),
                    Ticker.system());
        }

        private static ByName complete() throws IOException {
            ByName nodes = new ByName();
            List<String> all = List.of("a", "b", "c");
            all.forEach(node -> nodes.records.put(node, all));
            return nodes;
        }
    }

    @Test
    void nodesThatFindOnlyThemselvesByTheirNameFoundNothingUntilTheyFindOthers() throws Exception {
        ByName nodes = new ByName();
        for (String node : List.of("a", "b", "c")) {
            nodes.records.put(node, List.of(node));
        }
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery first = nodes.search("a", stopped::get);
                ClusterDiscovery second = nodes.search("b", stopped::get);
                ClusterDiscovery third = nodes.search("c", stopped::get)) {
            List<CompletableFuture<Founding>> deciding = List.of(decide(first), decide(second), decide(third));
            TimeUnit.MILLISECONDS.sleep(ROUNDS_MILLIS);
            assertThat(deciding).noneMatch(CompletableFuture::isDone);

            // Each finds one other, and so two of three: only one may found the cluster all the same.
            nodes.records.put("a", List.of("a", "b"));
            nodes.records.put("b", List.of("b", "c"));
            nodes.records.put("c", List.of("c", "b"));
            CompletableFuture.anyOf(deciding.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);
            TimeUnit.MILLISECONDS.sleep(ROUNDS_MILLIS);
            assertThat(deciding.stream().filter(CompletableFuture::isDone)).hasSize(1);

            stopped.set(true);
            for (CompletableFuture<Founding> each : deciding) {
                each.handle((founding, trouble) -> trouble).get(60, TimeUnit.SECONDS);
            }
        }
    }

    /** Waits for a message that has this text. Fails if the node decides first. */
    private static void awaitMessage(BlockingQueue<String> messages, String text, CompletableFuture<Founding> deciding)
            throws InterruptedException {
        for (int round = 0; round < 600; round++) {
            assertThat(deciding).isNotDone();
            String message = messages.poll(100, TimeUnit.MILLISECONDS);
            if (message != null && message.contains(text)) {
                return;
            }
        }
        throw new AssertionError("no message has: " + text);
    }

    /** In the documented steps, the other nodes start later. */
    @Test
    void aSingleServerWithAListOfSilentPeersGrowsAtOnce() throws Exception {
        listen("a", "b", "c");
        try (ClusterDiscovery single = search("a", true, afterRounds(3))) {
            assertThat(single.grow().votesForItself()).isTrue();
        }
    }

    @Test
    void aSingleServerGrowsAtOnceIntoAClusterOfOneByName() throws Exception {
        try (ClusterDiscovery single = ByName.complete().search("a", 1, afterRounds(3), words -> {})) {
            assertThat(single.grow().votesForItself()).isTrue();
        }
    }

    @Test
    void aSingleServerGrowsByNameOnlyWhenAMajorityBelongsToNoCluster() throws Exception {
        ByName nodes = ByName.complete();
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery single = nodes.search("a", 3, stopped::get, messages::add);
                ClusterDiscovery empty = nodes.search("b", 0, stopped::get, words -> {})) {
            CompletableFuture<Founding> growing = inBackground(single::grow);
            awaitMessage(messages, "more of the --peers to start", growing);

            CompletableFuture<Founding> joining = decide(empty);
            assertThat(growing.get(60, TimeUnit.SECONDS).votesForItself()).isTrue();
            assertThat(joining).isNotDone();
        } finally {
            stopped.set(true);
        }
    }

    /** A node that lost its volume and restored a backup again must not found a second cluster with old data. */
    @Test
    void aSingleServerRefusesToGrowWhenAMemberOfAClusterReturns() throws Exception {
        ByName nodes = ByName.complete();
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery restored = nodes.search("a", 3, stopped::get, messages::add)) {
            CompletableFuture<Founding> growing = inBackground(restored::grow);
            awaitMessage(messages, "more of the --peers to start", growing);

            try (var _ = nodes.member("b")) {
                assertThatThrownBy(() -> growing.get(60, TimeUnit.SECONDS))
                        .hasMessageContaining("node 'b' of --peers belongs to the cluster");
            }
        } finally {
            stopped.set(true);
        }
    }

    /** The single server answers that it belongs to no cluster, which must not help to found an empty one. */
    @Test
    void aWaitingSingleServerLetsNoEmptyNodeFoundTheCluster() throws Exception {
        ByName nodes = ByName.complete();
        nodes.records.put("a", List.of("a"));
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery single = nodes.search("a", 3, stopped::get, words -> {});
                ClusterDiscovery empty = nodes.search("b", 3, stopped::get, messages::add)) {
            CompletableFuture<Founding> growing = inBackground(single::grow);
            CompletableFuture<Founding> deciding = decide(empty);
            awaitMessage(messages, "it lets 'a' found the cluster", deciding);

            nodes.records.put("a", List.of("a", "b"));
            assertThat(growing.get(60, TimeUnit.SECONDS).votesForItself()).isTrue();
            assertThat(deciding).isNotDone();
        } finally {
            stopped.set(true);
        }
    }
}
