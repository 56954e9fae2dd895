package dev.varve.storage;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Changes that a store makes atomically, under one revision. If several changes concern a key, the last one counts. For
 * example, a range delete removes a put that comes before it, but not one that comes after it.
 *
 * <p>Not thread-safe. A batch may be written again after its first write was answered.
 */
public final class WriteBatch {

    private final List<Mutation> mutations = new ArrayList<>();
    private final List<Mutation> view = Collections.unmodifiableList(mutations);

    /** What the server adds for collections and channels; null if there is nothing. */
    private @Nullable CollectionChanges collections;

    /** Adds a put, which removes the deadline of the key. Does not copy the arrays. */
    public WriteBatch put(byte[] key, byte[] value) {
        mutations.add(new Mutation.Put(key, value));
        return this;
    }

    /**
     * Adds a put that also sets the deadline of the key. Does not copy the arrays.
     *
     * <p>The store keeps the deadline with the key, and returns it ({@link Store#find}, {@link Cursor#deadlineMicros}).
     * It does not delete the key at that time: the program does. In an {@code EmbeddedStore} keys can end by
     * themselves.
     *
     * @param deadlineMicros microseconds since 1970, greater than 0
     */
    public WriteBatch put(byte[] key, byte[] value, long deadlineMicros) {
        mutations.add(new Mutation.PutUntil(key, value, deadlineMicros));
        return this;
    }

    /** Adds a delete. Does not copy the array. */
    public WriteBatch delete(byte[] key) {
        mutations.add(new Mutation.Delete(key));
        return this;
    }

    /**
     * Adds the removal of every key of a range: one change for any number of keys. Does not copy the arrays of the
     * range.
     */
    public WriteBatch deleteRange(KeyRange range) {
        return add(new Mutation.DeleteRange(range));
    }

    /** Adds any mutation. */
    public WriteBatch add(Mutation mutation) {
        mutations.add(requireNonNull(mutation, "mutation"));
        if (collections != null && mutation instanceof Mutation.DeleteRange delete) {
            collections.keysDeleted(delete.range());
        }
        return this;
    }

    /** The changes in the order in which they were added; a view. */
    public List<Mutation> mutations() {
        return view;
    }

    /** How many changes there are. */
    public int size() {
        return mutations.size();
    }

    /**
     * The total length of the keys, values and bounds of the changes.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public long sizeBytes() {
        long bytes = 0;
        for (int i = 0; i < mutations.size(); i++) {
            bytes += switch (mutations.get(i)) {
                case Mutation.OfValue put -> (long) put.key().length + put.value().length;
                case Mutation.Delete delete -> delete.key().length;
                case Mutation.DeleteRange delete ->
                    length(delete.range().start()) + length(delete.range().end());
            };
        }
        return bytes;
    }

    private static long length(byte @Nullable [] bound) {
        return bound == null ? 0 : bound.length;
    }

    /** True if there are no changes. A store refuses an empty batch. */
    public boolean isEmpty() {
        return mutations.isEmpty() && (collections == null || collections.isEmpty());
    }

    @Nullable
    CollectionChanges collections() {
        return collections;
    }

    void attach(CollectionChanges changes) {
        collections = changes;
    }
}
