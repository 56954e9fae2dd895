package dev.varve.storage.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;

/** Sends datagrams to Unix sockets, for which Java has no channel. Only on Linux. */
public final class UnixDatagram {

    private static final short AF_UNIX = 1;
    private static final int SOCK_DGRAM = 2;
    private static final int SOCK_CLOEXEC = 0x80000;
    private static final int MSG_NOSIGNAL = 0x4000;

    /** The path in a {@code struct sockaddr_un} stands behind the family, and has this maximum. */
    private static final int PATH_BYTES_MAX = 108;

    private UnixDatagram() {}

    /**
     * Sends one datagram.
     *
     * @param socket the path of the receiving socket, or a name in the abstract namespace with an {@code @} before it
     * @throws IOException if nobody receives there, or the JVM does not allow system calls
     */
    public static void send(String socket, String message) throws IOException {
        byte[] path = socket.getBytes(StandardCharsets.UTF_8);
        if (path.length == 0 || path.length > PATH_BYTES_MAX) {
            throw new IOException(socket + ": not the path of a socket");
        }
        if (path[0] == '@') {
            path[0] = 0;
        }
        if (LinuxCalls.instance() == null) {
            throw new IOException(socket + ": the JVM does not allow system calls");
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment address = arena.allocate(Short.BYTES + (long) path.length, Short.BYTES);
            address.set(ValueLayout.JAVA_SHORT, 0, AF_UNIX);
            MemorySegment.copy(path, 0, address, ValueLayout.JAVA_BYTE, Short.BYTES, path.length);
            byte[] bytes = message.getBytes(StandardCharsets.UTF_8);
            send(
                    arena.allocate(LinuxFunctions.STATE_LAYOUT),
                    socket,
                    address,
                    arena.allocateFrom(ValueLayout.JAVA_BYTE, bytes));
        } catch (IOException | RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e); // Method handles declare Throwable.
        }
    }

    private static void send(MemorySegment state, String name, MemorySegment address, MemorySegment message)
            throws Throwable {
        int socket = LinuxFunctions.socket(state, AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (socket < 0) {
            throw new IOException("socket: " + LinuxFunctions.text(LinuxFunctions.errno(state)));
        }
        try {
            if (LinuxFunctions.sendto(state, socket, message, MSG_NOSIGNAL, address) < 0) {
                throw new IOException(name + ": " + LinuxFunctions.text(LinuxFunctions.errno(state)));
            }
        } finally {
            LinuxFunctions.close(state, socket);
        }
    }
}
