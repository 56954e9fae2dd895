package dev.varve.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;

/** A port that refuses connections. An outgoing connection occupies it, so the system gives it to no server. */
final class ClosedPort implements AutoCloseable {

    private final InetAddress loopback = InetAddress.getLoopbackAddress();
    private final ServerSocket peer = new ServerSocket(0, 1, loopback);
    private final Socket holder = new Socket(loopback, peer.getLocalPort(), loopback, 0);

    ClosedPort() throws IOException {}

    String url() {
        return "http://127.0.0.1:" + holder.getLocalPort();
    }

    @Override
    public void close() throws IOException {
        holder.close();
        peer.close();
    }
}
