package dev.varve.testkit.network;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.atomic.AtomicInteger;

/** Finds ports for servers that are stopped and started again. */
public final class FreePort {

    private static final int FIRST = 20_000;
    private static final int COUNT = 10_000;

    /**
     * Each process starts at another port and counts upwards, so that no port is found again soon. The factor is COUNT
     * divided by the golden ratio, so processes with neighbouring IDs start far apart.
     */
    private static final AtomicInteger NEXT =
            new AtomicInteger((int) (ProcessHandle.current().pid() * 6_181 % COUNT));

    private FreePort() {}

    /**
     * Returns a port of this machine on which nothing listens. It is below the range that the system uses for outgoing
     * connections, so none of those can take it in the meantime.
     */
    public static int find() throws IOException {
        while (true) {
            int port = FIRST + Math.floorMod(NEXT.getAndIncrement(), COUNT);
            try (ServerSocket probe = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return probe.getLocalPort();
            } catch (BindException taken) {
                // Try the next port.
            }
        }
    }
}
