package dev.varve.service;

import dev.varve.commands.collections.Head;
import dev.varve.commands.operations.KeyType;
import dev.varve.commands.users.ReadableRanges;
import dev.varve.commands.users.User;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Iterates over the keys that a user may read, in order. Each call may wait for the disk. Not thread-safe. */
final class ReadableKeys implements AutoCloseable {

    private final Reading reading;
    private final Iterator<KeyRange> ranges;

    private @Nullable StoredCursor cursor;

    /**
     * @param within ranges in order, without overlaps
     * @param after only keys that follow this one; null for all
     */
    ReadableKeys(Reading reading, User user, List<KeyRange> within, byte @Nullable [] after) {
        List<KeyRange> readable = new ArrayList<>();
        for (KeyRange range : within) {
            readable.addAll(ReadableRanges.of(user, after == null ? range : range.after(after)));
        }
        this.reading = reading;
        this.ranges = readable.iterator();
    }

    /** Moves to the next key; returns false if there is none. */
    boolean next() {
        while (cursor == null || !cursor.next()) {
            close();
            if (!ranges.hasNext()) {
                return false;
            }
            try (Snapshot now = reading.snapshot()) {
                cursor = StoredKeys.of(now).keys(ranges.next(), Order.ASCENDING, false);
            }
        }
        return true;
    }

    byte[] key() {
        return Objects.requireNonNull(cursor).key();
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
