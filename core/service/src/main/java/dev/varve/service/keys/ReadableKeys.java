package dev.varve.service.keys;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredCursor;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Iterates over the keys that a user may read, in order. Each call may wait for the disk. Not thread-safe. */
final class ReadableKeys implements AutoCloseable {

    private final Iterator<KeyRange> ranges;
    private final Function<KeyRange, StoredCursor> cursors;

    private @Nullable StoredCursor cursor;

    /**
     * @param readable ranges in order, without overlaps
     * @param cursors opens one of them
     */
    ReadableKeys(List<KeyRange> readable, Function<KeyRange, StoredCursor> cursors) {
        this.ranges = readable.iterator();
        this.cursors = cursors;
    }

    /** Moves to the next key or pause; returns false if there is none. */
    boolean next() {
        while (cursor == null || !cursor.next()) {
            close();
            if (!ranges.hasNext()) {
                return false;
            }
            cursor = cursors.apply(ranges.next()).pausing();
        }
        return true;
    }

    byte[] key() {
        return Objects.requireNonNull(cursor).key();
    }

    boolean isPause() {
        return Objects.requireNonNull(cursor).isPause();
    }

    KeyType type() {
        return Head.typeAt(Objects.requireNonNull(cursor));
    }

    @Override
    public void close() {
        if (cursor != null) {
            cursor.close();
            cursor = null;
        }
    }
}
