package dev.varve.server;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.io.Environment;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** A clock that runs as usual, and that a test can move forward. */
public final class SimulatedTime {

    private final AtomicLong skippedNanos = new AtomicLong();

    /** Starts a server that measures all its timeouts by this clock. */
    public VarveServer start(ServerOptions options) {
        Environment system = Environment.system();
        return VarveServer.start(
                options,
                new Environment(
                        system.files(),
                        () -> system.ticker().nanos() + skippedNanos.get(),
                        system.wallClock(),
                        system.random()));
    }

    public void skip(Duration time) {
        skippedNanos.addAndGet(time.toNanos());
    }
}
