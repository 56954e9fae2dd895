package dev.varve.systemtests.requests;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Many connections that send as fast as the server takes their bytes, and never read. */
final class Crowd implements AutoCloseable {

    private record Member(SocketChannel socket, ByteBuffer unsent, boolean leaves) {}

    private final List<Member> members = new ArrayList<>();
    private final Thread sender = Thread.ofPlatform().unstarted(this::keepSending);
    private volatile boolean closed;

    /** Joins the pieces of some requests. */
    static byte[] join(List<byte[]> pieces) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        pieces.forEach(all::writeBytes);
        return all.toByteArray();
    }

    /** @param leaves whether the connection is closed as soon as all is sent */
    void add(int port, byte[] requests, boolean leaves) throws IOException {
        SocketChannel socket = SocketChannel.open();
        members.add(new Member(socket, ByteBuffer.wrap(requests), leaves));
        socket.setOption(StandardSocketOptions.SO_RCVBUF, 4096);
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        socket.configureBlocking(false);
    }

    /** Returns when each connection has sent what its socket takes. The rest follows in the background. */
    void send() {
        if (sendSome()) {
            sender.start();
        }
    }

    private void keepSending() {
        while (!closed && sendSome()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    /** Returns whether bytes are left. */
    private boolean sendSome() {
        boolean left = false;
        for (Member member : members) {
            ByteBuffer unsent = member.unsent;
            try {
                while (unsent.hasRemaining() && write(member.socket, unsent)) {}
                if (member.leaves && !unsent.hasRemaining()) {
                    member.socket.close();
                }
            } catch (IOException closedByServer) {
                unsent.position(unsent.limit());
            }
            left |= unsent.hasRemaining();
        }
        return left;
    }

    /** Writes a piece, since a channel copies all that it is offered. */
    private static boolean write(SocketChannel socket, ByteBuffer unsent) throws IOException {
        int written = socket.write(unsent.slice(unsent.position(), Math.min(unsent.remaining(), 64 << 10)));
        unsent.position(unsent.position() + written);
        return written > 0;
    }

    /** Resets all connections, as when the machine of their client restarts. */
    @Override
    public void close() throws IOException {
        closed = true;
        while (sender.isAlive()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
        for (Member member : members) {
            if (member.socket.isOpen()) {
                member.socket.setOption(StandardSocketOptions.SO_LINGER, 0);
                member.socket.close();
            }
        }
    }
}
