package dev.varve.replication.transport;

/**
 * The limits of a transport.
 *
 * @param maxFrameBytes the largest request in bytes. A larger one closes the connection. Must be at least 512 KiB
 *     more than the largest batch of writes. Default: 16 MiB
 * @param maxCallsInFlight the calls to one peer that may wait for an answer. Further calls fail at once. A node does
 *     not read from a connection that has this many calls in progress. Default: 1,024
 * @param maxPendingBytes the bytes that may wait to be sent on one connection. Beyond that the peer counts as not
 *     connected, and the node does not read from the connection. It also does not read while requests of this total
 *     size are in progress. Default: 64 MiB
 * @param maxConnections the number of incoming connections. Further ones are closed at once. Default: 256
 * @param connectMillis the first time limit for a connection, including the handshake in which both sides identify
 *     themselves. It doubles with each timeout, up to 16 s. Default: 1,000
 * @param patienceMillis the time for which a peer may pause. Its connection is kept, and its vote awaited, for at
 *     least so long. Default: 0
 */
public record TransportOptions(
        int maxFrameBytes,
        int maxCallsInFlight,
        int maxPendingBytes,
        int maxConnections,
        int connectMillis,
        int patienceMillis) {

    private static final TransportOptions DEFAULTS = new TransportOptions(16 << 20, 1024, 64 << 20, 256, 1000);

    public TransportOptions {
        check("maxFrameBytes", maxFrameBytes, 4 << 10, 1 << 30);
        check("maxCallsInFlight", maxCallsInFlight, 1, 1 << 20);
        check("maxPendingBytes", maxPendingBytes, 4 << 10, 1 << 30);
        check("maxConnections", maxConnections, 1, 1 << 16);
        check("connectMillis", connectMillis, 1, 60_000);
        check("patienceMillis", patienceMillis, 0, 60_000);
    }

    /** Creates limits with the default patience. */
    public TransportOptions(
            int maxFrameBytes, int maxCallsInFlight, int maxPendingBytes, int maxConnections, int connectMillis) {
        this(maxFrameBytes, maxCallsInFlight, maxPendingBytes, maxConnections, connectMillis, 0);
    }

    /** Returns the default limits. */
    public static TransportOptions defaults() {
        return DEFAULTS;
    }

    private static void check(String name, int value, int min, int max) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(name + " is " + value + ", but must lie between " + min + " and " + max);
        }
    }
}
