package dev.varve.replication.members;

import dev.varve.replication.transport.ClusterEnquiry;
import dev.varve.replication.transport.TransportSecurity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds nodes by one DNS name that resolves to all of them, such as the name of a headless service. It asks each
 * address once for the name of its node, and again after a connection to it has failed, because another node may have
 * taken over the address. The record may be incomplete, so a node that was found once is remembered.
 *
 * <p>Thread-safe.
 */
public final class NodeSearch {

    private final InetSocketAddress name;
    private final Lookup lookup;
    private final Enquiry enquiry;

    /** The names of the nodes by address. */
    private final Map<InetSocketAddress, String> nodes = new ConcurrentHashMap<>();

    /** Why the other addresses have no node, or why the name has no address. */
    private volatile Map<String, String> troubles = Map.of();

    /** Resolves names. */
    @FunctionalInterface
    public interface Lookup {

        /** The lookup of the operating system. */
        Lookup SYSTEM = host -> Arrays.asList(InetAddress.getAllByName(host));

        /** Returns all addresses of a host. */
        List<InetAddress> addresses(String host) throws UnknownHostException;
    }

    /** Asks an address for the name of its node. */
    @FunctionalInterface
    interface Enquiry {

        /** Returns the name of the node, or throws an exception that says why there is none. */
        String nodeAt(InetSocketAddress address) throws IOException;
    }

    NodeSearch(InetSocketAddress name, Lookup lookup, Enquiry enquiry) {
        this.name = name;
        this.lookup = lookup;
        this.enquiry = enquiry;
    }

    /**
     * Creates a search.
     *
     * @param asking the name of this node
     * @param name the DNS name, and the port on which all nodes listen for each other
     */
    public static NodeSearch of(String asking, InetSocketAddress name, Lookup lookup, TransportSecurity security) {
        ClusterEnquiry enquiry = ClusterEnquiry.repeated(asking, security);
        return new NodeSearch(name, lookup, address -> enquiry.at(address).node());
    }

    /** Resolves the name, and asks the addresses whose nodes are unknown. May block. Returns all nodes found so far. */
    synchronized Map<String, InetSocketAddress> refresh() {
        Map<String, String> now = new TreeMap<>();
        try {
            Map<InetAddress, String> silent = new HashMap<>();
            for (InetAddress each : lookup.addresses(name.getHostString())) {
                InetSocketAddress address = new InetSocketAddress(each, name.getPort());
                if (!nodes.containsKey(address)) {
                    try {
                        nodes.put(address, enquiry.nodeAt(address));
                    } catch (IOException e) {
                        silent.put(each, String.valueOf(e.getMessage()));
                    }
                }
            }
            silent.forEach((address, why) -> {
                if (isOfUsedFamily(address)) {
                    now.put(address.getHostAddress(), why);
                }
            });
        } catch (UnknownHostException e) {
            now.put(name.getHostString(), "the name cannot be resolved");
        }
        troubles = now;
        Map<String, InetSocketAddress> found = new TreeMap<>();
        nodes.forEach((address, node) -> found.putIfAbsent(node, address));
        return found;
    }

    /** A name may list each machine with IPv4 and with IPv6, while the nodes listen on only one of the two. */
    private boolean isOfUsedFamily(InetAddress address) {
        return nodes.isEmpty()
                || nodes.keySet().stream().anyMatch(each -> each.getAddress().getClass() == address.getClass());
    }

    /** Called when a connection to an address has failed. */
    void doubt(InetSocketAddress address) {
        nodes.remove(address);
    }

    /** Returns which addresses of the name have no node, and why. */
    Map<String, String> troubles() {
        return troubles;
    }
}
