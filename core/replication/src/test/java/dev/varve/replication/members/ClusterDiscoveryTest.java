package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.RestoreMark;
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
        return search(node, founds, stopped, addresses, words -> {});
    }

    private ClusterDiscovery search(
            String node,
            boolean founds,
            BooleanSupplier stopped,
            PeerAddressBook addresses,
            Consumer<String> onWaiting) {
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
        return new ClusterDiscovery(options, addresses, TransportSecurity.none(), Ticker.system(), stopped, onWaiting);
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

    private static <T> CompletableFuture<T> inBackground(Callable<T> decision) {
        CompletableFuture<T> decided = new CompletableFuture<>();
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

    /** The last node may be the only one with the data. */
    @Test
    void aFounderWaitsForItsLastPeerAndNamesIt() throws Exception {
        listen("a", "b", "c", "d");
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery founder = search("a", true, stopped::get, new PeerAddressBook(peers), messages::add);
                ClusterDiscovery second = search("b", false, stopped::get);
                ClusterDiscovery third = search("c", false, stopped::get);
                ClusterDiscovery last = search("d", false, stopped::get)) {
            List<CompletableFuture<Founding>> joining = List.of(decide(second), decide(third));
            CompletableFuture<Founding> founding = decide(founder);
            awaitMessage(messages, "waits for an answer from d, before", founding);

            CompletableFuture<Founding> late = decide(last);
            assertThat(founding.get(60, TimeUnit.SECONDS).votesForItself()).isTrue();
            assertThat(joining).noneMatch(CompletableFuture::isDone);
            assertThat(late).isNotDone();
        } finally {
            stopped.set(true);
        }
    }

    /** A node that was added to a cluster may know only one member, which has lost its disk. */
    @Test
    void aFounderAlsoWaitsForThePeersOfItsPeers() throws Exception {
        listen("a", "b", "c");
        PeerAddressBook few = new PeerAddressBook(Map.of("b", Objects.requireNonNull(peers.get("b"))));
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery founder = search("a", true, stopped::get, few, messages::add);
                ClusterDiscovery second = search("b", false, stopped::get);
                ClusterDiscovery last = search("c", false, stopped::get)) {
            var _ = decide(second);
            CompletableFuture<Founding> founding = decide(founder);
            awaitMessage(messages, "b: it lets no node found the cluster", founding);

            var _ = decide(last);
            assertThat(founding.get(60, TimeUnit.SECONDS).votesForItself()).isTrue();
        } finally {
            stopped.set(true);
        }
    }

    /** The first node of a restore has lost its directory since, and the second still has its part of the data. */
    @Test
    void aRestoredNodeLetsNoEmptyNodeFoundTheCluster() throws Exception {
        listen("a", "b");
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery empty = search("a", true, stopped::get, new PeerAddressBook(peers), messages::add);
                ClusterDiscovery restored = search("b", false, stopped::get)) {
            var _ = inBackground(() -> restored.foundsRestored(new RestoreMark(7, "b", List.of("a", "b"))));
            awaitMessage(messages, "b: it lets no node found the cluster", decide(empty));
        } finally {
            stopped.set(true);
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
        listen("a", "b", "c");
        Map<String, InetSocketAddress> onlyC = Map.of("c", Objects.requireNonNull(peers.get("c")));
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery voter = search(
                        "c",
                        false,
                        stopped::get,
                        new PeerAddressBook(Map.of("b", Objects.requireNonNull(peers.get("b")))));
                ClusterDiscovery second = search("b", true, stopped::get, new PeerAddressBook(onlyC), messages::add)) {
            var _ = decide(voter);
            try (var _ = waiting("b");
                    ClusterDiscovery first = search("a", true, stopped::get, new PeerAddressBook(onlyC))) {
                assertThat(decide(first).get(60, TimeUnit.SECONDS).votesForItself())
                        .isTrue();
            }
            // It may have founded the cluster, and only be silent.
            awaitMessage(messages, "it lets 'a' found the cluster", decide(second));
            try (ClusterDiscovery again = search("a", true, stopped::get, new PeerAddressBook(onlyC))) {
                assertThat(decide(again).get(60, TimeUnit.SECONDS).votesForItself())
                        .isTrue();
            }
        } finally {
            stopped.set(true);
        }
    }

    /** Starts a node that only answers that it belongs to no cluster. */
    private RaftTransport waiting(String node) throws IOException {
        return RaftTransport.start(
                new TransportIdentity(TransportIdentity.NO_CLUSTER, node),
                TransportSecurity.none(),
                new PeerAddressBook(Map.of()),
                Objects.requireNonNull(peers.get(node)),
                TransportOptions.defaults(),
                Ticker.system());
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
            if (!records.containsKey(asking)) {
                throw new UnknownHostException(name.getHostString());
            }
            List<InetAddress> addresses = new ArrayList<>();
            for (String node : records.getOrDefault(asking, List.of())) {
                addresses.add(InetAddress.getByName(host(node)));
            }
            return addresses;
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

    /** The name of a headless service lists the pods one by one. */
    @Test
    void nodesFoundNothingUntilTheirNameResolvesToAllOfThem() throws Exception {
        ByName nodes = new ByName();
        List<String> all = List.of("a", "b", "c");
        all.forEach(node -> nodes.records.put(node, List.of("a", "b")));
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery first = nodes.search("a", 3, stopped::get, messages::add);
                ClusterDiscovery second = nodes.search("b", 0, stopped::get, words -> {});
                ClusterDiscovery third = nodes.search("c", 0, stopped::get, words -> {})) {
            var _ = decide(second);
            var _ = decide(third);
            CompletableFuture<Founding> founding = decide(first);
            awaitMessage(messages, "an answer from 1 more of the 3 nodes of kv, before", founding);

            all.forEach(node -> nodes.records.put(node, all));
            assertThat(founding.get(60, TimeUnit.SECONDS).votesForItself()).isTrue();
        } finally {
            stopped.set(true);
        }
    }

    /** The cluster may have grown since the number of its nodes was given. */
    @Test
    void aFounderWaitsForEveryAddressOfTheNameAlsoBeyondItsNumber() throws Exception {
        ByName nodes = new ByName();
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery founder = nodes.search("a", 1, stopped::get, messages::add)) {
            CompletableFuture<Founding> deciding = decide(founder);
            awaitMessage(messages, "kv: the name cannot be resolved", deciding);

            nodes.records.put("a", List.of("a", "b"));
            awaitMessage(messages, "an answer from 127.0.0.2, before", deciding);
            try (var _ = nodes.member("b")) {
                assertThat(deciding.get(60, TimeUnit.SECONDS).incarnation()).isEqualTo(7);
            }
        } finally {
            stopped.set(true);
        }
    }

    @Test
    void aFounderOfOneNodeFoundsOnceTheNameResolvesToIt() throws Exception {
        ByName nodes = new ByName();
        nodes.records.put("a", List.of("a"));
        try (ClusterDiscovery founder = nodes.search("a", 1, () -> false, words -> {})) {
            assertThat(decide(founder).get(60, TimeUnit.SECONDS).votesForItself())
                    .isTrue();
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
    void aSingleServerGrowsByNameOnlyWhenAllNodesBelongToNoCluster() throws Exception {
        ByName nodes = ByName.complete();
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery single = nodes.search("a", 3, stopped::get, messages::add);
                ClusterDiscovery empty = nodes.search("b", 0, stopped::get, words -> {});
                ClusterDiscovery last = nodes.search("c", 0, stopped::get, words -> {})) {
            CompletableFuture<Founding> growing = inBackground(single::grow);
            CompletableFuture<Founding> joining = decide(empty);
            awaitMessage(messages, "an answer from 127.0.0.3, before", growing);

            var _ = decide(last);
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
            awaitMessage(messages, "an answer from 127.0.0.2, 127.0.0.3", growing);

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
        ByName nodes = new ByName();
        nodes.records.put("a", List.of("a"));
        nodes.records.put("b", List.of("a", "b"));
        BlockingQueue<String> messages = new LinkedBlockingQueue<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (ClusterDiscovery single = nodes.search("a", 2, stopped::get, words -> {});
                ClusterDiscovery empty = nodes.search("b", 2, stopped::get, messages::add)) {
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
