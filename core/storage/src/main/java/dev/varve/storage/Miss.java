package dev.varve.storage;

import dev.varve.storage.format.Frames;
import java.util.List;
import java.util.function.IntUnaryOperator;

/**
 * A point read that is about to wait for the device. Its caller can start its next reads with it: see
 * {@link ReadBatch}.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class Miss {

    /** Learns of the misses of some {@link StoredKeys}, on the thread of the read. */
    @FunctionalInterface
    public interface Listener {

        /** Returns whether further misses should be reported. May wait for the disk. */
        boolean missed(Miss miss);
    }

    final StoreReader reader;

    /** Whether the blocks were in memory, and only the value is not. */
    final boolean isOfValue;

    private final int keyspace;
    private final byte[] key;
    private final long revision;

    Miss(StoreReader reader, int keyspace, byte[] key, long revision, boolean isOfValue) {
        this.reader = reader;
        this.keyspace = keyspace;
        this.key = key;
        this.revision = revision;
        this.isOfValue = isOfValue;
    }

    public boolean isOfRow() {
        return keyspace == Frames.ROWS;
    }

    /** Returns the key, or the whole key of the row. */
    public byte[] key() {
        return key;
    }

    /** Returns a new reader of the same store and revision. It hides no key that has expired. */
    public StoredKeys keys(Listener listener) {
        if (revision == StoreReader.NOW) {
            return reader.newest(listener);
        }
        StoredKeys keys = reader.asOf(revision);
        keys.reportMisses(listener);
        return keys;
    }

    /** Loads for some keys what this read lacks for its own. Returns for how many; 0 if the system takes no hints. */
    int prefetch(List<byte[]> keys, IntUnaryOperator lengthMax) {
        return reader.prefetch(keyspace, keys, revision, isOfValue ? lengthMax : null);
    }
}
