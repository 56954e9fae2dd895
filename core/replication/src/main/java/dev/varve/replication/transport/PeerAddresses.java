package dev.varve.replication.transport;

import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Finds the addresses of peers. A peer's name never changes, but its address may. Called from many threads; must not
 * block.
 */
@FunctionalInterface
public interface PeerAddresses {

    /** Returns the current address of a peer, or null if it is unknown. */
    @Nullable
    InetSocketAddress resolve(String peer);

    /** Reports that a connection to the peer failed at this address. The next attempt may use another one. */
    default void unreachable(String peer, InetSocketAddress address) {}
}
