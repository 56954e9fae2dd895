package dev.varve.redis;

import dev.varve.sequencer.operations.KeyView;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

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

    /** Returns this node's name if the calls of its clients need an {@link Origin}; otherwise null. */
    default @Nullable String originName() {
        return null;
    }

    /** Counts the subscriptions on another node; 0 for this one. It may stop a quick run, and then blocks. */
    default long receiversAt(Origin origin, Publication publication, KeyView view) {
        return 0;
    }
}
