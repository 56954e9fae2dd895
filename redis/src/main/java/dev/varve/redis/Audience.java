package dev.varve.redis;

import java.util.function.IntConsumer;

/** The subscribers of channels on one node. Thread-safe. */
@FunctionalInterface
public interface Audience {

    /** The audience of a store that no server serves. */
    Audience NOBODY = (_, _) -> 0;

    /**
     * Counts the subscriptions that receive a message. It never blocks.
     *
     * @param spend receives the work before it is done, in the steps of {@code KeyView.spend}
     */
    long receivers(Publication publication, IntConsumer spend);
}
