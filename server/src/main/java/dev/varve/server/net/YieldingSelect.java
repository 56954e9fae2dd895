package dev.varve.server.net;

import io.netty.channel.SelectStrategy;
import io.netty.util.IntSupplier;

/**
 * Lets other threads run before an event loop with many writers looks for input. Mostly there is some by then, so the
 * loop need not sleep and be woken. Used only on that loop.
 */
final class YieldingSelect implements SelectStrategy {

    /** A loop that answers the writes of so many connections at once has many writers. */
    private static final int CONNECTIONS_MIN = 4;

    /** It then yields in so many rounds. */
    private static final int ROUNDS = 16;

    private final Runnable yieldToOthers;
    private int rounds;
    private long round;

    YieldingSelect(Runnable yieldToOthers) {
        this.yieldToOthers = yieldToOthers;
    }

    /** Notes that writes of some connections were answered together. */
    void answered(int connections) {
        if (connections >= CONNECTIONS_MIN) {
            rounds = ROUNDS;
        }
    }

    /** The number of the loop's present round. In each round it looks for input once. */
    long round() {
        return round;
    }

    @Override
    public int calculateStrategy(IntSupplier selectNow, boolean hasTasks) throws Exception {
        round++;
        if (hasTasks) {
            return selectNow.get();
        }
        if (rounds > 0) {
            rounds--;
            yieldToOthers.run();
        }
        return SELECT;
    }
}
