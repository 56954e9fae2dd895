package dev.varve.replication.members;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.GrowingPause;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.ClusterEnquiry;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.storage.files.Founder;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.RestoreMark;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides how a node with an empty directory starts: it joins a cluster, or founds one.
 *
 * <p>If one of its peers belongs to a cluster, the node joins that cluster, even if it was told to found one: a founder
 * that has lost its disk must not found another.
 *
 * <p>The node founds a cluster only if every other node says that it belongs to none. A node that does not answer may
 * be the only one with the data. Therefore searching nodes listen, and answer that they belong to none.
 *
 * <p>If nodes find each other by a DNS name, the record may be incomplete, and the given size of the cluster may be out
 * of date. So every address of the name must answer, and at least the given number of nodes, this one included.
 *
 * <p>All these nodes must also let the node found the cluster. A node does so only after all of its own peers have
 * answered, and for only one founder at a time. So if several nodes are told to found the cluster, only one does.
 *
 * <p>The store of a single node may start a cluster with its data. It never joins one. With a list of peers, or a size
 * of one, it founds the cluster at once, unless a peer belongs to one. Otherwise it waits like an empty directory: an
 * orchestrator may have restored the store from a backup while the cluster is only out of reach. While it waits, it
 * lets no other node found the cluster.
 *
 * <p>A {@linkplain #foundsRestored restored node} of a cluster with shards accepts only the cluster of its restore.
 *
 * <p>Must be closed when the store has been founded, before the node itself listens.
 */
public final class ClusterDiscovery implements Founder, AutoCloseable {

    private static final byte[] LET_FOUND = {1};
    private static final byte[] FOUNDS_NOT = {0};

    private static final Logger logger = LoggerFactory.getLogger(ClusterDiscovery.class);

    /** Long enough for a slow node. A call to a node that does not accept the connection fails sooner. */
    private static final int ASK_MILLIS = 5000;

    private static final long PAUSE_MILLIS = 100;
    private static final long SAY_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long SAY_NANOS_MAX = TimeUnit.MINUTES.toNanos(5);

    private final ClusterOptions options;
    private final PeerAddressBook addresses;
    private final TransportSecurity security;
    private final Ticker ticker;
    private final BooleanSupplier stopped;
    private final Consumer<String> onWaiting;
    private @Nullable RaftTransport answering;

    /** Whether this node has the store of a single node. It then remains its own choice as {@link #founder}. */
    private boolean growing;

    /** Null unless this node was restored with shards. */
    private @Nullable RestoreMark restored;

    /**
     * The node that this one lets found the cluster, or null. It stays until that node says that it does not found one.
     */
    @GuardedBy("this")
    private @Nullable String founder;

    /** Whether all expected nodes have said in the last round that they belong to no cluster. */
    private volatile boolean allAnswered;

    /**
     * @param stopped returns true if the decision is no longer needed
     * @param onWaiting receives a message after each undecided round of questions: what the node waits for
     */
    public ClusterDiscovery(
            ClusterOptions options,
            PeerAddressBook addresses,
            TransportSecurity security,
            Ticker ticker,
            BooleanSupplier stopped,
            Consumer<String> onWaiting) {
        this.stopped = stopped;
        this.onWaiting = onWaiting;
        this.options = options;
        this.addresses = addresses;
        this.security = security;
        this.ticker = ticker;
    }

    @Override
    public Founding decide() throws IOException {
        boolean mayFindOthers = !others().isEmpty() || options.dns() != null;
        if (!mayFindOthers && !options.bootstrap()) {
            throw new IOException("the directory is empty, and no other node is known. Name the nodes of the cluster"
                    + " with --peers, or found a cluster with --bootstrap");
        }
        if (mayFindOthers) {
            listen();
        }
        return search();
    }

    /**
     * Waits until a restored node may found its cluster, or finds it. Only the first node founds, and only if all other
     * restored nodes say that they belong to no cluster. Each of them would know if the cluster had run before.
     *
     * @return false if the node must join
     */
    @SuppressWarnings("exports") // RestoreMark is exported to the modules that use this package.
    public boolean foundsRestored(RestoreMark mark) throws IOException {
        if (!mark.node().equals(options.node())) {
            throw new IOException("the directory was restored for node '" + mark.node() + "', not for '"
                    + options.node() + "': start it with --node-id " + mark.node() + ", or give another --data");
        }
        restored = mark;
        listen();
        return search().votesForItself();
    }

    private void listen() throws IOException {
        answering = RaftTransport.start(
                new TransportIdentity(TransportIdentity.NO_CLUSTER, options.node()),
                security,
                addresses,
                options.listen(),
                TransportOptions.defaults(),
                ticker);
        answering.handle(
                MessageIds.FOUND,
                (from, body, reply) -> reply.answer(
                        letFound(from, Arrays.equals(body, LET_FOUND)).getBytes(UTF_8)));
    }

    /** Searches like {@link #decide}, but does not answer other nodes. For a node whose directory is not empty. */
    public Founding search() throws IOException {
        Found found = awaitClusterOrConsent();
        if (found == null) {
            return new Founding(options.node(), 0, true);
        }
        logger.info("node '{}' joins the cluster {} of '{}'", options.node(), found.cluster(), found.peer());
        return new Founding(options.node(), found.incarnation(), false);
    }

    /** Asks the peers repeatedly. Returns the first that belongs to a cluster, or null once this node may found one. */
    private @Nullable Found awaitClusterOrConsent() throws IOException {
        GrowingPause pause = new GrowingPause(ticker, SAY_NANOS, SAY_NANOS_MAX);
        ClusterEnquiry enquiry = ClusterEnquiry.repeated(options.node(), security);
        while (true) {
            checkNotStopped();
            Answers answers = ask(enquiry);
            Found found = answers.found();
            if (found != null) {
                return found;
            }
            allAnswered = restored == null && silent(answers).isEmpty();
            if (mayFound(answers)) {
                return null;
            }
            String words = waitingFor(answers);
            onWaiting.accept(words);
            if (pause.tryBegin()) {
                logger.info("{}", words);
            }
            pause();
        }
    }

    private boolean mayFound(Answers answers) {
        RestoreMark mark = restored;
        if (mark == null) {
            return options.bootstrap() && allAnswered && areLettingFound(answers);
        }
        return mark.first().equals(options.node())
                && answers.free()
                        .containsAll(mark.nodes().subList(1, mark.nodes().size()))
                && areMostFree(answers);
    }

    private void checkNotStopped() throws InterruptedIOException {
        if (stopped.getAsBoolean()) {
            throw new InterruptedIOException("stopped while waiting for a node of the cluster");
        }
    }

    /** Returns whether the nodes that belong to no cluster leave no majority for an older one. */
    private boolean areMostFree(Answers answers) {
        ClusterOptions.DnsName dns = options.dns();
        return dns == null ? answers.areMostFree() : answers.free().size() + 1 > dns.clusterSize() / 2;
    }

    /** Names the expected nodes that have not said that they belong to no cluster. */
    private List<String> silent(Answers answers) {
        List<String> silent = new ArrayList<>(others());
        silent.removeAll(answers.free());
        silent.addAll(addresses.troubles().keySet());
        ClusterOptions.DnsName dns = options.dns();
        int unknown = dns == null ? 0 : dns.clusterSize() - 1 - answers.free().size() - silent.size();
        if (dns != null && unknown > 0) {
            silent.add(unknown + " more of the " + dns.clusterSize() + " nodes of "
                    + dns.address().getHostString());
        }
        return silent;
    }

    private String waitingFor(Answers answers) {
        StringBuilder words = new StringBuilder("the node waits for ").append(awaited(answers));
        if (!answers.free().isEmpty()) {
            words.append("; these nodes are waiting too: ").append(String.join(", ", answers.free()));
        }
        answers.troubles()
                .forEach((peer, trouble) ->
                        words.append("; ").append(peer).append(": ").append(trouble));
        addresses
                .troubles()
                .forEach((address, trouble) ->
                        words.append("; ").append(address).append(": ").append(trouble));
        return words.toString();
    }

    private String awaited(Answers answers) {
        RestoreMark mark = restored;
        if (mark == null && !options.bootstrap()) {
            return "a node of --peers that belongs to a cluster, or founds one (--bootstrap)";
        }
        if (mark == null) {
            return (allAnswered ? "all --peers to agree" : "an answer from " + String.join(", ", silent(answers)))
                    + ", before it founds the cluster: any node of --peers may have the data";
        }
        return mark.first().equals(options.node())
                ? "all restored nodes (" + String.join(", ", mark.nodes())
                        + ") and most of the --peers to start, before it founds the cluster"
                : "node '" + mark.first() + "' to found the restored cluster";
    }

    @Override
    public Founding grow() throws IOException {
        if (!options.bootstrap()) {
            throw new IOException("it holds the data of a single node, which can start a cluster but not join one. Use"
                    + " --bootstrap to start a cluster with its data, or give an empty directory with --data to"
                    + " join one");
        }
        Found found;
        ClusterOptions.DnsName dns = options.dns();
        if (dns == null || dns.clusterSize() == 1) {
            found = ask(ClusterEnquiry.once(options.node(), security)).found();
        } else {
            growing = true;
            synchronized (this) {
                founder = options.node();
            }
            listen();
            found = awaitClusterOrConsent();
        }
        if (found != null) {
            throw new IOException(
                    "it holds the data of a single node, which cannot join a cluster, and node '" + found.peer()
                            + "' of --peers belongs to the cluster " + found.cluster()
                            + ". Give an empty directory with --data"
                            + " to join it, and import the data; or remove the nodes of that cluster from --peers");
        }
        return new Founding(options.node(), 0, true);
    }

    @Override
    public boolean foundsAgain() {
        return options.forceNewCluster();
    }

    @Override
    public void requireAlone(long incarnation) throws IOException {
        String cluster = MessageIds.cluster(incarnation);
        addresses.refresh();
        List<String> running = new ArrayList<>();
        ClusterEnquiry enquiry = ClusterEnquiry.once(options.node(), security);
        for (String peer : others()) {
            InetSocketAddress address = addresses.resolve(peer);
            try {
                if (address != null && enquiry.cluster(peer, address).equals(cluster)) {
                    running.add("'" + peer + "' at " + addresses.words(peer));
                }
            } catch (IOException e) {
                logger.info("'{}' does not prevent a new cluster: {}", peer, e.getMessage());
            }
        }
        if (!running.isEmpty()) {
            throw new IOException("--force-new-cluster is for the last node of a cluster, and others run: "
                    + String.join(", ", running)
                    + ". If they and this node are most of the cluster, leave the option out; else stop them first");
        }
    }

    private record Found(String peer, String cluster, long incarnation) {}

    /**
     * The answers of the peers.
     *
     * @param found the first peer that belongs to a cluster, or null
     * @param free the peers that belong to none
     * @param troubles why the other peers gave no usable answer
     */
    private record Answers(@Nullable Found found, Set<String> free, Map<String, String> troubles) {

        /** Returns whether most of the other nodes belong to no cluster, or there are no other nodes. */
        boolean areMostFree() {
            return free.size() > troubles.size() || (free.isEmpty() && troubles.isEmpty());
        }
    }

    /**
     * Asks this node and all nodes that belong to no cluster to let this one found it. They are asked in the order of
     * their names, up to the first that lets another node found the cluster. So founders that start together do not
     * block each other.
     */
    private boolean areLettingFound(Answers answers) {
        Set<String> asked = new TreeSet<>(answers.free());
        asked.add(options.node());
        for (String node : asked) {
            String trouble = whyNotLetting(node);
            if (trouble != null) {
                answers.troubles().put(node, trouble);
                letFound(options.node(), growing);
                answers.free().forEach(free -> tell(free, FOUNDS_NOT, new CompletableFuture<>()));
                return false;
            }
        }
        return true;
    }

    /** Returns why a node, which may be this one, does not let this one found the cluster; null if it does. */
    private @Nullable String whyNotLetting(String node) {
        if (node.equals(options.node())) {
            return whyNot(letFound(node, true));
        }
        CompletableFuture<@Nullable String> trouble = new CompletableFuture<>();
        tell(node, LET_FOUND, trouble);
        return trouble.join();
    }

    private @Nullable String whyNot(String let) {
        if (let.isEmpty()) {
            return "it lets no node found the cluster, since it waits for its own --peers or has restored data";
        }
        return let.equals(options.node()) ? null : "it lets '" + let + "' found the cluster";
    }

    private void tell(String node, byte[] body, CompletableFuture<@Nullable String> trouble) {
        RaftTransport transport = Objects.requireNonNull(answering, "a search that does not listen");
        transport.call(node, MessageIds.FOUND, body, ASK_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] let) {
                trouble.complete(whyNot(new String(let, UTF_8)));
            }

            @Override
            public void failed(boolean unsent, String why) {
                trouble.complete(why);
            }
        });
    }

    /**
     * Lets a node found the cluster, or notes that the node does not found it. No node is let while another one is, or
     * while an expected node is silent.
     *
     * @return the node that may found the cluster; empty if there is none
     */
    private synchronized String letFound(String node, boolean founds) {
        if (founder == null && founds && allAnswered) {
            founder = node;
        } else if (node.equals(founder) && !founds) {
            founder = null;
        }
        return founder == null ? "" : founder;
    }

    private Set<String> others() {
        Set<String> others = addresses.names();
        if (restored != null) {
            others.addAll(restored.nodes());
        }
        others.remove(options.node());
        return others;
    }

    /** Asks each peer once for its cluster. */
    private Answers ask(ClusterEnquiry enquiry) throws InterruptedIOException {
        addresses.refresh();
        Set<String> free = new TreeSet<>();
        Map<String, String> troubles = new TreeMap<>();
        for (String peer : others()) {
            checkNotStopped();
            InetSocketAddress address = addresses.resolve(peer);
            if (address == null) {
                troubles.put(peer, "its address is unknown");
                continue;
            }
            try {
                String cluster = enquiry.cluster(peer, address);
                RestoreMark mark = restored;
                if (cluster.equals(TransportIdentity.NO_CLUSTER)) {
                    free.add(peer);
                } else if (mark == null || mark.incarnation() == MessageIds.incarnation(cluster)) {
                    return new Answers(new Found(peer, cluster, MessageIds.incarnation(cluster)), free, troubles);
                } else {
                    troubles.put(
                            peer,
                            "it belongs to the cluster " + cluster + ", but this node was restored for "
                                    + MessageIds.cluster(mark.incarnation()) + ". Stop it if it is an old node."
                                    + " Otherwise restore both with the same --to, --nodes and --restore-id");
                }
            } catch (IOException | IllegalArgumentException e) {
                addresses.unreachable(peer, address);
                troubles.put(peer, String.valueOf(e.getMessage()));
            }
        }
        return new Answers(null, free, troubles);
    }

    @Override
    public void close() {
        if (answering != null) {
            answering.close();
        }
    }

    private static void pause() throws InterruptedIOException {
        try {
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("stopped while waiting for a node of the cluster");
        }
    }
}
