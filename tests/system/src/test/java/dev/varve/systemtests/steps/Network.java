package dev.varve.systemtests.steps;

import dev.varve.http.options.ClusterSettings.Address;
import dev.varve.testkit.network.Conditions;
import dev.varve.testkit.network.FaultProxy;
import dev.varve.testkit.network.Framing;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;

/** A proxy from each node to each other one, and one in front of each HTTP port. Thread-safe. */
final class Network implements AutoCloseable {

    /** Holds a port on which nothing listens. Nodes tell it to each other, so that none bypasses the proxies. */
    private static final Socket NOWHERE = bound();

    private record Link(String from, String to, FaultProxy proxy) {}

    private final List<Link> links = new ArrayList<>();
    private final Map<String, FaultProxy> fronts = new HashMap<>();
    private final Set<String> unplugged = new HashSet<>();
    private Set<String> side = Set.of();
    private boolean resets;

    Network(Collection<Machine> machines, Steps steps, RandomGenerator random) throws IOException {
        for (Machine to : machines) {
            for (Machine from : machines) {
                if (!from.equals(to)) {
                    FaultProxy proxy = new FaultProxy(local(to.raftPort), Framing.LENGTH_PREFIXED, random);
                    proxy.tap(steps::betweenNodes);
                    links.add(new Link(from.name, to.name, proxy));
                }
            }
            FaultProxy front = new FaultProxy(local(to.httpPort), Framing.NONE, random);
            front.tap(steps::ofHttp);
            fronts.put(to.name, front);
        }
    }

    private static InetSocketAddress local(int port) {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    }

    private static Socket bound() {
        try {
            Socket socket = new Socket();
            socket.bind(local(0));
            return socket;
        } catch (IOException e) {
            throw new IllegalStateException("cannot take a port", e);
        }
    }

    /** Returns the addresses that a node is given. */
    Map<String, Address> peers(String node) {
        Map<String, Address> peers = new HashMap<>(Map.of(node, new Address(Machine.HOST, NOWHERE.getLocalPort())));
        links.stream()
                .filter(link -> link.from.equals(node))
                .forEach(link -> peers.put(
                        link.to, new Address(Machine.HOST, link.proxy.address().getPort())));
        return peers;
    }

    /** Returns the address for clients whose requests are steps. */
    String front(String node) {
        return Machine.HOST + ":"
                + Objects.requireNonNull(fronts.get(node)).address().getPort();
    }

    /** Parts some nodes from the others. Without resets, their messages arrive after {@link #heal}. */
    synchronized void partition(Set<String> nodes, boolean withResets) {
        side = nodes;
        resets = withResets;
        apply();
    }

    void heal() {
        partition(Set.of(), false);
    }

    /** Sets whether the connections of a node are reset, as those of a machine whose process has ended. */
    synchronized void setUnplugged(String node, boolean isUnplugged) {
        var _ = isUnplugged ? unplugged.add(node) : unplugged.remove(node);
        refuse(Objects.requireNonNull(fronts.get(node)), isUnplugged);
        apply();
    }

    private void apply() {
        for (Link link : links) {
            boolean parted = side.contains(link.from) != side.contains(link.to);
            refuse(link.proxy, (parted && resets) || unplugged.contains(link.from) || unplugged.contains(link.to));
            link.proxy.set(parted && !resets ? Conditions.CUT : Conditions.GOOD);
        }
    }

    private static void refuse(FaultProxy proxy, boolean refuses) {
        proxy.refuse(refuses);
        if (refuses) {
            proxy.reset();
        }
    }

    @Override
    public void close() throws IOException {
        for (Link link : links) {
            link.proxy.close();
        }
        for (FaultProxy front : fronts.values()) {
            front.close();
        }
    }
}
