package dev.varve.replication.members;

import dev.varve.replication.group.ReadRounds;
import dev.varve.replication.transport.PeerAddresses;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The addresses of the other nodes. A node may have two: the given one, from this node's {@code --peers}, and the one
 * that the node itself reports. The given address is tried first, because it may lead through a proxy that the other
 * node does not know. If a node cannot be reached at one address, the other is tried.
 *
 * <p>Host names are resolved again every few seconds, because a node may move, or have no address at first. The thread
 * that asks for an address must not wait, and never resolves names.
 *
 * <p>Thread-safe.
 */
public final class PeerAddressBook implements PeerAddresses {

    private static final Logger logger = LoggerFactory.getLogger(PeerAddressBook.class);

    private static final long REFRESH_MILLIS = 5000;

    private final Map<String, InetSocketAddress> given;
    private final UnaryOperator<InetSocketAddress> lookup;
    private final @Nullable NodeSearch search;

    /** The reported addresses whose host could be resolved. */
    private final Map<String, String> told = new ConcurrentHashMap<>();

    /** The nodes whose reported host is being resolved. */
    private final Set<String> resolving = ConcurrentHashMap.newKeySet();

    private final Map<String, InetSocketAddress> resolvedGiven = new ConcurrentHashMap<>();
    private final Map<String, InetSocketAddress> resolvedTold = new ConcurrentHashMap<>();

    /** The nodes that were last unreachable at the given address. Their reported address is used. */
    private final Set<String> moved = ConcurrentHashMap.newKeySet();

    /** @param given the unresolved addresses, by node name */
    public PeerAddressBook(Map<String, InetSocketAddress> given) {
        this(given, null);
    }

    /**
     * @param given the unresolved addresses, by node name
     * @param search finds further nodes, whose addresses count as given; or null
     */
    public PeerAddressBook(Map<String, InetSocketAddress> given, @Nullable NodeSearch search) {
        this(given, search, address -> new InetSocketAddress(address.getHostString(), address.getPort()));
    }

    /** @param lookup returns the current address: resolved, if the host is known */
    PeerAddressBook(
            Map<String, InetSocketAddress> given,
            @Nullable NodeSearch search,
            UnaryOperator<InetSocketAddress> lookup) {
        this.given = given;
        this.search = search;
        this.lookup = lookup;
    }

    /**
     * Resolves all host names regularly.
     *
     * @param blocking runs tasks that may block; if it refuses one, the names are resolved later
     * @param delay runs nothing once the node is closed
     */
    public void keepFresh(Executor blocking, ReadRounds.Delay delay) {
        Runnable lookUp = () -> {
            try {
                refresh();
            } finally { // Not before: while lookups are slow, they would take one thread after another.
                keepFresh(blocking, delay);
            }
        };
        delay.run(
                () -> {
                    try {
                        blocking.execute(lookUp);
                    } catch (RejectedExecutionException e) {
                        logger.debug("no thread is free to resolve host names; retrying soon", e);
                        keepFresh(blocking, delay);
                    }
                },
                REFRESH_MILLIS);
    }

    /** Resolves all host names. May block. */
    public void refresh() {
        given.forEach((name, address) -> {
            InetSocketAddress now = lookup.apply(address);
            if (!now.isUnresolved()) {
                resolvedGiven.put(name, now);
            }
        });
        if (search != null) {
            search.refresh().forEach((name, address) -> {
                resolvedGiven
                        .entrySet()
                        .removeIf(each -> each.getValue().equals(address)
                                && !each.getKey().equals(name)); // Another node has taken over the address.
                resolvedGiven.put(name, address);
            });
        }
        told.forEach(this::resolveReported);
    }

    /** Returns whether this node was told to expect a node: it was given, or found by its DNS name. */
    boolean isExpected(String name) {
        return given.containsKey(name) || resolvedGiven.containsKey(name);
    }

    /** Returns why addresses of the DNS name have no node, by address. */
    Map<String, String> troubles() {
        return search == null ? Map.of() : search.troubles();
    }

    /**
     * Stores the address that a node reports, once its host is resolved.
     *
     * @param address {@code HOST:PORT}; anything else is ignored
     * @param blocking runs tasks that may block; if it refuses one, the node must report the address again
     */
    void learn(String name, String address, Executor blocking) {
        if (address.equals(told.get(name)) || !resolving.add(name)) {
            return;
        }
        try {
            blocking.execute(() -> {
                resolveReported(name, address);
                resolving.remove(name);
            });
        } catch (RejectedExecutionException e) {
            resolving.remove(name);
        }
    }

    private void resolveReported(String name, String address) {
        int colon = address.lastIndexOf(':');
        if (colon <= 0) {
            return;
        }
        try {
            InetSocketAddress now = lookup.apply(InetSocketAddress.createUnresolved(
                    address.substring(0, colon), Integer.parseInt(address.substring(colon + 1))));
            if (!now.isUnresolved()) {
                resolvedTold.put(name, now);
                told.put(name, address);
            }
        } catch (IllegalArgumentException e) {
            logger.warn("node '{}' reports the invalid address '{}'", name, address, e);
        }
    }

    /** Returns all nodes with a given or reported address. */
    Set<String> names() {
        Set<String> names = new TreeSet<>(given.keySet());
        names.addAll(resolvedGiven.keySet());
        names.addAll(told.keySet());
        return names;
    }

    /** Returns the reported address of a node, {@code HOST:PORT}; null if there is none or its host is unknown. */
    @Nullable
    String told(String name) {
        return told.get(name);
    }

    /** Returns the address of a node for messages. */
    String words(String name) {
        InetSocketAddress address = given.get(name);
        String said = told.get(name);
        return said != null
                ? said
                : address == null ? "an unknown address" : address.getHostString() + ":" + address.getPort();
    }

    @Override
    public @Nullable InetSocketAddress resolve(String peer) {
        InetSocketAddress first = resolvedGiven.get(peer);
        InetSocketAddress second = resolvedTold.get(peer);
        return second != null && (first == null || moved.contains(peer)) ? second : first;
    }

    @Override
    public void unreachable(String peer, InetSocketAddress address) {
        if (address.equals(resolvedTold.get(peer)) && moved.remove(peer)) {
            return;
        }
        if (search != null) {
            search.doubt(address);
        }
        if (address.equals(resolvedGiven.get(peer))) {
            moved.add(peer);
        }
    }

    /** Formats addresses for rows and messages, like {@code --peers}: {@code NAME=HOST:PORT,...}, sorted by name. */
    static String text(Map<String, String> addresses) {
        return new TreeMap<>(addresses)
                .entrySet().stream()
                        .map(each -> each.getKey() + "=" + each.getValue())
                        .collect(Collectors.joining(","));
    }

    /** Parses such a text. Skips malformed parts. */
    static Map<String, String> parse(String text) {
        Map<String, String> addresses = new TreeMap<>();
        for (String each : text.split(",", -1)) {
            int equals = each.indexOf('=');
            if (equals > 0) {
                addresses.put(each.substring(0, equals), each.substring(equals + 1));
            }
        }
        return addresses;
    }
}
