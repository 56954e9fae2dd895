package dev.varve.cli.insight;

import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Printable;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Fetches snapshots in a thread of its own, so that a server that hangs does not freeze the screen. Thread-safe. */
final class TopFeed implements AutoCloseable {

    /** A fetch that takes longer is reported, although it may still succeed. */
    private static final Duration PATIENCE = Duration.ofSeconds(5);

    private final UnaryOperator<Snapshot> source;
    private final Duration interval;
    private final Ticker ticker;
    private final Thread thread = Thread.ofVirtual().name("varve-top").unstarted(this::run);

    private volatile State state;

    /**
     * The last snapshot that arrived.
     *
     * @param nanos when it arrived
     * @param failure why the last fetch failed; null if it did not
     */
    private record State(
            Snapshot snapshot, long nanos, @Nullable String failure) {}

    /** @param source fetches the snapshot that follows the given one */
    TopFeed(Snapshot first, UnaryOperator<Snapshot> source, Duration interval, Ticker ticker) {
        this.source = source;
        this.interval = interval;
        this.ticker = ticker;
        this.state = new State(first, ticker.nanos(), null);
    }

    TopFeed start() {
        thread.start();
        return this;
    }

    private void run() {
        try {
            while (true) {
                Thread.sleep(interval);
                State last = state;
                try {
                    state = new State(source.apply(last.snapshot()), ticker.nanos(), null);
                } catch (RuntimeException e) {
                    state = new State(last.snapshot(), last.nanos(), Printable.line(ErrorMessage.of(e)));
                }
            }
        } catch (InterruptedException closed) {
            // The command ends.
        }
    }

    Snapshot snapshot() {
        return state.snapshot();
    }

    /** Returns why the snapshot is old, or null if it is current. */
    @Nullable
    String outage() {
        State last = state;
        Duration age = Duration.ofNanos(ticker.nanos() - last.nanos());
        if (last.failure() == null && age.compareTo(interval.plus(PATIENCE)) < 0) {
            return null;
        }
        return "No update for " + Figures.age(age) + "; still trying. "
                + (last.failure() == null ? "The server does not answer." : last.failure())
                + (last.snapshot().cluster().members().size() > 1
                        ? " With several nodes in --url, top changes to another one."
                        : "");
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
