package dev.varve.server;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** Cluster time that moves only when a test advances it, so that a TTL is exact. Timeouts run as usual. */
public final class StoppedTime implements Ticker {

    private final AtomicLong elapsedNanos = new AtomicLong();

    /** Starts a server whose keys expire by this clock. */
    public VarveServer start(ServerOptions options) {
        return start(options, this);
    }

    /** Starts a server with any clock. */
    public static VarveServer start(ServerOptions options, Ticker clock) {
        Environment system = Environment.system();
        return VarveServer.start(options, new Environment(system.files(), clock, system.wallClock(), system.random()));
    }

    public void advance(Duration time) {
        elapsedNanos.addAndGet(time.toNanos());
    }

    @Override
    public long nanos() {
        return Ticker.system().nanos();
    }

    @Override
    public long elapsedNanos() {
        return elapsedNanos.get();
    }
}
