package dev.varve.transfer.exporter;

import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Where exported entries go. For one thread. */
public interface Sink extends AutoCloseable {

    /**
     * Keeps an entry, or returns why one with this key cannot be kept here. Keys come in ascending order.
     *
     * @param expires the deadline of the key; null if it has none
     */
    @Nullable
    String write(Entry entry, @Nullable Instant expires) throws IOException;

    /** Whether it takes the parts of collections and of long strings. */
    default boolean keepsCollections() {
        return false;
    }

    /** Keeps a part of a collection, if it {@linkplain #keepsCollections takes them}. */
    default void write(CollectionPart part, @Nullable Instant expires) throws IOException {
        throw new UnsupportedOperationException("this format has no collections");
    }

    /** Whether it keeps the times after which keys end. */
    boolean keepsTtl();

    /** Whether all that was given to {@link #write} is written, and stays of use if {@link #finish} is never called. */
    boolean keepsParts();

    /** Everything is written: makes it whole. Without this call a file stays marked as a part. */
    void finish() throws IOException;

    @Override
    void close() throws IOException;
}
