package dev.varve.testkit.network;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * Listens on a loopback port and connects each client to one address. Each of the two directions has its own
 * conditions. Thread-safe.
 */
public final class FaultProxy implements AutoCloseable {

    private static final int BACKLOG = 128;

    private final InetSocketAddress target;
    private final ServerSocket listener;
    private final Flow toTarget;
    private final Flow fromTarget;
    private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
    private volatile Supplier<Tap> taps = () -> (toTarget, piece) -> {};
    private volatile boolean refusing;
    private volatile boolean closed;

    /** Sees the data of one connection. */
    @FunctionalInterface
    public interface Tap {

        /** Sees a frame or piece before it meets the conditions of its direction. That direction waits meanwhile. */
        void see(boolean toTarget, byte[] piece);
    }

    /** The two ends of a connection. */
    private static final class Connection {

        final Socket from;
        final Socket to = new Socket();
        final Tap tap;
        volatile boolean silent;

        Connection(Socket from, Tap tap) {
            this.from = from;
            this.tap = tap;
        }

        void reset() {
            FaultProxy.reset(from);
            FaultProxy.reset(to);
        }
    }

    /**
     * Starts a proxy on a free port.
     *
     * @param target the address to connect to; nothing needs to listen there yet
     * @param random the source of random faults
     */
    public FaultProxy(InetSocketAddress target, Framing framing, RandomGenerator random) throws IOException {
        this.target = target;
        this.toTarget = new Flow(framing, new SplittableRandom(random.nextLong()));
        this.fromTarget = new Flow(framing, new SplittableRandom(random.nextLong()));
        this.listener = new ServerSocket(0, BACKLOG, InetAddress.getLoopbackAddress());
        Thread.ofVirtual().name("fault-proxy").start(this::accept);
    }

    /** Returns the address on which the proxy listens. */
    public InetSocketAddress address() {
        return new InetSocketAddress(listener.getInetAddress(), listener.getLocalPort());
    }

    /** Returns the direction from the client to the target. */
    public Flow toTarget() {
        return toTarget;
    }

    /** Returns the direction from the target to the client. */
    public Flow fromTarget() {
        return fromTarget;
    }

    /** Sets the conditions of both directions. */
    public void set(Conditions conditions) {
        toTarget.set(conditions);
        fromTarget.set(conditions);
    }

    /** Gives each new connection a tap. */
    public void tap(Supplier<Tap> newTap) {
        taps = newTap;
    }

    /** Sets whether new connections are reset. */
    public void refuse(boolean refuse) {
        refusing = refuse;
    }

    /** Resets all current connections. */
    public void reset() {
        connections.forEach(Connection::reset);
    }

    /**
     * Drops all further data of the current connections without notice to either side, as after a power failure of a
     * machine or a restart of a firewall. New connections work.
     */
    public void silence() {
        connections.forEach(connection -> connection.silent = true);
    }

    private void accept() {
        while (!closed) {
            try {
                Socket from = listener.accept();
                if (refusing) {
                    reset(from);
                } else {
                    Thread.ofVirtual().name("fault-proxy").start(() -> connect(from));
                }
            } catch (IOException e) {
                if (!closed) {
                    throw new IllegalStateException("the proxy cannot accept connections", e);
                }
            }
        }
    }

    private void connect(Socket from) {
        Connection connection = new Connection(from, taps.get());
        connections.add(connection);
        if (refusing) { // It was accepted just before, and so it has missed a reset.
            end(connection);
            return;
        }
        try {
            connection.to.connect(target);
            from.setTcpNoDelay(true);
            connection.to.setTcpNoDelay(true);
        } catch (IOException nobodyThere) {
            end(connection);
            return;
        }
        Thread.ofVirtual().name("fault-proxy").start(() -> pass(fromTarget, connection, connection.to, from));
        pass(toTarget, connection, from, connection.to);
    }

    private void pass(Flow flow, Connection connection, Socket from, Socket to) {
        try {
            flow.pass(
                    from.getInputStream(),
                    to.getOutputStream(),
                    piece -> connection.tap.see(flow == toTarget, piece),
                    () -> connection.silent);
            if (connection.silent) {
                return; // The other side must not notice.
            }
            to.shutdownOutput();
            if (!from.isOutputShutdown()) {
                return; // The other direction continues, and ends the connection later.
            }
        } catch (IOException | InterruptedException gone) {
            if (connection.silent) {
                return;
            }
        }
        end(connection);
    }

    private void end(Connection connection) {
        connection.reset();
        connections.remove(connection);
    }

    private static void reset(Socket socket) {
        try {
            socket.setSoLinger(true, 0);
        } catch (IOException alreadyClosed) {
            // The socket was already closed.
        }
        try {
            socket.close();
        } catch (IOException e) {
            throw new IllegalStateException("cannot close a socket", e);
        }
    }

    @Override
    public void close() throws IOException {
        closed = true;
        listener.close();
        toTarget.close();
        fromTarget.close();
        reset();
    }
}
