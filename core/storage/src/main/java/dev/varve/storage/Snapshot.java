package dev.varve.storage;

import org.jspecify.annotations.Nullable;

/**
 * The store as of one revision: reads see exactly the writes up to it. Thread-safe.
 *
 * <p>Close a snapshot after use, since the old versions that it needs take space. The store may drop them when the
 * snapshot is older than {@link StoreOptions#snapshotAge}. Reads then fail with
 * {@link StoreException.Kind#SNAPSHOT_EXPIRED}; they never return newer data. The same holds for cursors.
 */
public interface Snapshot extends AutoCloseable {

    /** The revision of the last write that this snapshot sees. */
    long revision();

    /** The value of a key, or null if there is none. */
    byte @Nullable [] get(byte[] key);

    /** The entry of a key, or null if there is none. */
    @Nullable
    Entry getEntry(byte[] key);

    /** A cursor in the given order; it stays usable after the snapshot is closed. */
    Cursor range(KeyRange range, Order order);

    /** Like {@link #range}, but reads keys alone, which is faster: {@link Cursor#value} must not be called. */
    Cursor keys(KeyRange range, Order order);

    @Override
    void close();
}
