package dev.varve.server;

import dev.varve.http.net.EventLoopContext;
import dev.varve.http.options.ServerOptions;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A clock that moves only when a test advances it, so that no timeout of a server depends on the speed of the machine.
 * The server must have one event loop.
 */
public final class ManualTime implements Ticker {

    private final AtomicLong nanos = new AtomicLong(1);

    /** The time that the event loop has read for its last check of the timeouts. */
    private volatile long checkedNanos;

    /** Starts a server with this clock. */
    public VarveServer start(ServerOptions.Builder options) {
        return StoppedTime.start(options.eventLoops(1).build(), this);
    }

    /** Advances the clock, and returns at once. */
    public void advance(Duration time) {
        nanos.addAndGet(time.toNanos());
    }

    /** Advances the clock in steps, and lets the event loop check the timeouts after each. Needs an open connection. */
    public void pass(Duration step, int steps) {
        for (int i = 0; i < steps; i++) {
            long now = nanos.addAndGet(step.toNanos());
            HttpCluster.until("the timeouts are checked", () -> checkedNanos == now);
        }
    }

    @Override
    public long nanos() {
        long now = nanos.get();
        if (now != checkedNanos && isCheckOfTimeouts()) {
            checkedNanos = now;
        }
        return now;
    }

    private static boolean isCheckOfTimeouts() {
        return StackWalker.getInstance()
                .walk(frames -> frames.limit(8)
                        .filter(frame -> frame.getClassName().equals(EventLoopContext.class.getName()))
                        .map(StackWalker.StackFrame::getMethodName)
                        .limit(2)
                        .toList())
                .equals(List.of("now", "tick"));
    }
}
