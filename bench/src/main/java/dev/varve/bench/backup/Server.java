package dev.varve.bench.backup;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The measured server. It keeps its address and its data across restarts. */
final class Server implements AutoCloseable {

    private static final String NAME = "varve";

    private final Processes processes;
    private final String program;
    private final InetSocketAddress address =
            new InetSocketAddress(InetAddress.getLoopbackAddress(), ServerStarter.freePort());

    private @Nullable ServerStarter running;

    Server(Processes processes, String program) {
        this.processes = processes;
        this.program = program;
    }

    InetSocketAddress address() {
        return address;
    }

    String url() {
        return "http://" + listen();
    }

    private String listen() {
        return "127.0.0.1:" + address.getPort();
    }

    /** Stops the server if it runs, starts it, and waits until it is ready. */
    void restart() {
        close();
        ServerStarter starter = new ServerStarter(processes);
        running = starter;
        starter.start(NAME, List.of(program, "server", "--data", "data", "--http", listen()));
        starter.await(NAME, () -> starter.answers(url() + "/readyz"));
    }

    @Override
    public void close() {
        if (running != null) {
            running.close();
            running = null;
        }
    }
}
