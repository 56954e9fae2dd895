package dev.varve.storage;

import org.jspecify.annotations.Nullable;

/**
 * Gets the result of a submitted write, once. One thread of the store runs the callbacks, in the order of the log.
 *
 * <p>A callback may read the store, write with a blocking method, close the store, and call {@link System#exit}. It
 * should not throw. It cannot wait for another submitted write, whose callback runs after this one: {@code join} and
 * {@code get} of that write's future throw an {@link IllegalStateException}. The same holds for the stages that depend
 * on the future of {@link Store#writeAsync}.
 *
 * <p>Within the server, the thread that commits runs the callbacks. There they must be quick, and must not close the
 * store.
 */
@FunctionalInterface
public interface WriteCallback {

    /**
     * The write has ended.
     *
     * @param revision the revision of the write, if {@code failure} is null
     * @param failure why it failed, or null if it is as durable as was asked
     */
    void completed(long revision, @Nullable StoreException failure);
}
