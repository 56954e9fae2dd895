package dev.varve.redis;

import java.util.function.IntConsumer;

/** The subscribers of channels on one node. Thread-safe. */
@FunctionalInterface
public interface Audience {

    /** The audience of a store that no server serves. */
    Audience NOBODY = (channel, message, sharded, spend) -> 0;

    /**
     * Counts the subscriptions that match a channel, without patterns whose user may not receive the message. It never
     * blocks.
     *
     * @param spend receives the work before it is done, in the steps of {@code KeyView.spend}
     */
    long receivers(byte[] channel, byte[] message, boolean sharded, IntConsumer spend);
}
