package dev.varve.sequencer.shards;

import dev.varve.storage.StoreException;
import org.jspecify.annotations.Nullable;

/**
 * The cause of a failure that says: this shard does not have the key, and here is its descriptor. Nothing was written.
 * The router learns the descriptor, and tries again.
 */
public final class WrongShard extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient Descriptor descriptor;

    private WrongShard(Descriptor descriptor) {
        super(null, null, false, false);
        this.descriptor = descriptor;
    }

    /** Returns the failure with which a shard refuses a foreign key. */
    public static StoreException failure(Descriptor descriptor) {
        return new StoreException(
                StoreException.Kind.BLOCKED,
                "shard " + descriptor.id() + " has been " + (descriptor.isRetired() ? "merged" : "split")
                        + ", and the key has moved; nothing was written. Try again",
                new WrongShard(descriptor));
    }

    /** Returns the descriptor in such a failure, or null if the failure is another one. */
    public static @Nullable Descriptor of(StoreException failure) {
        return failure.getCause() instanceof WrongShard wrong ? wrong.descriptor : null;
    }
}
