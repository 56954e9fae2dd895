package dev.varve.storage;

import java.util.function.Supplier;

/**
 * Receives the changes and messages of a client write from {@link Changes#visitNext}, in their order. It may keep the
 * arrays. A supplier copies its bytes, and is valid only during the call. A large value takes no memory unless
 * the visitor asks for it, and {@code LazyBytes.lengthOf} returns its length beforehand.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public interface WriteVisitor {

    /** Ignores everything. */
    WriteVisitor NONE = new WriteVisitor() {
        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {}

        @Override
        public void delete(byte[] key, boolean expired) {}

        @Override
        public void deleteRange(KeyRange range) {}

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}
    };

    /**
     * A string was set, or a collection was created or changed.
     *
     * @param isHead true if the value is the attributes and the head of a collection
     */
    void put(byte[] key, boolean isHead, Supplier<byte[]> value);

    /** A key was deleted, whether it existed or not; {@code expired} if that was because of its deadline. */
    void delete(byte[] key, boolean expired);

    /** Like {@link #delete}, in a write that lists its {@linkplain #event events}. */
    default void listedDelete(byte[] key, boolean expired) {
        delete(key, expired);
    }

    /** The write lists a keyspace event of a key. */
    default void event(byte[] key, Supplier<byte[]> event) {}

    /** Every key of a range was deleted. The keys that the same write puts are not. */
    void deleteRange(KeyRange range);

    /** A message was published, with a {@linkplain dev.varve.storage.format.ScopedChannel scope}. */
    void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message);
}
