package dev.varve.http.net;

import io.netty.channel.SelectStrategy;
import io.netty.util.IntSupplier;

/** Counts the rounds of an event loop, and selects as Netty does by default. Used only on that loop. */
final class RoundCounter implements SelectStrategy {

    private long round;

    /** The number of the loop's present round. In each round it looks for input once. */
    long round() {
        return round;
    }

    @Override
    public int calculateStrategy(IntSupplier selectNow, boolean hasTasks) throws Exception {
        round++;
        return hasTasks ? selectNow.get() : SELECT;
    }
}
