package dev.varve.service.watch;

import dev.varve.sequencer.operations.KeyType;
import org.jspecify.annotations.Nullable;

/** Receives a change that a watch reports. */
public interface ChangeVisitor {

    /** The value of a key was set. */
    void put(byte[] key, byte[] value);

    /**
     * A collection was created or changed; or a chunked string, if the watcher {@linkplain Watcher#largeStrings takes
     * its size}.
     *
     * @param size the number of its members or bytes afterwards
     */
    void collection(byte[] key, KeyType type, long size);

    /** A key was deleted. */
    void delete(byte[] key);

    /** A key was deleted because its time had come. */
    void expire(byte[] key);

    /**
     * Every key from {@code start} on was deleted.
     *
     * @param end the first key that stays; null if there is none
     */
    void deleteRange(byte[] start, byte @Nullable [] end);
}
