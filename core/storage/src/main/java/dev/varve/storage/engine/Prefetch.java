package dev.varve.storage.engine;

import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.Misses;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.versions.LogValueReader;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Brings the blocks and values of some keys into memory, with many reads of the device at once.
 *
 * <p>A lookup learns the place of a block only from the block above it. So the blocks come in rounds: all keys are
 * looked up in memory, and their {@link Misses} are loaded together. The values follow in one more round.
 *
 * <p>It returns no data, and reports no error. The reads that follow verify what they find. Not thread-safe.
 */
final class Prefetch {

    /** Enough for two levels of an index, a data block, and a false positive of a filter. */
    private static final int ROUNDS_MAX = 4;

    private final VisibleState visible;
    private final VisibleState.View view;
    private final int keyspace;
    private final List<byte[]> keys;
    private final long maxRevision;

    /** One for each key: cold until its lookup has ended; null if it is absent or unreadable. */
    private final @Nullable IndexEntry[] entries;

    /** The caller holds the view until the end. */
    Prefetch(VisibleState visible, VisibleState.View view, int keyspace, List<byte[]> keys, long maxRevision) {
        this.visible = visible;
        this.view = view;
        this.keyspace = keyspace;
        this.keys = keys;
        this.maxRevision = maxRevision;
        this.entries = new IndexEntry[keys.size()];
        Arrays.fill(entries, IndexEntry.COLD);
    }

    /** Loads the blocks. Returns false if the system takes no hints. */
    boolean loadBlocks() {
        for (int round = 0; ; round++) {
            Misses misses = new Misses();
            for (int i = 0; i < entries.length; i++) {
                int noted = misses.count();
                if (round < ROUNDS_MAX) {
                    lookUp(i, ReadMode.MEMORY, misses);
                }
                if (misses.count() == noted) { // The place of the miss is unknown, as in a table that is not open yet.
                    lookUp(i, ReadMode.DEVICE, misses);
                }
            }
            if (misses.count() == 0) {
                return true;
            } else if (!misses.load()) {
                return false;
            }
        }
    }

    private void lookUp(int index, ReadMode mode, Misses misses) {
        IndexEntry entry = entries[index];
        if (entry != null && entry.isCold()) {
            try {
                entries[index] =
                        visible.read(view, keyspace, keys.get(index), maxRevision, mode, Prefetch::isPointer, misses);
            } catch (IOException _) {
                entries[index] = null;
            }
        }
    }

    private static boolean isPointer(IndexEntry entry) {
        return entry.kind() == EntryKind.POINTER;
    }

    /**
     * Loads the values of the first keys, after {@link #loadBlocks}.
     *
     * @param lengthMax gives for the index of a key the length up to which its value is wanted. Heads always are
     * @return the number of these keys; 0 if the system takes no hints
     */
    int loadValues(LogValueReader values, IntUnaryOperator lengthMax) {
        Misses misses = new Misses();
        int count = 0;
        for (; count < entries.length && !misses.isFull(); count++) {
            IndexEntry entry = entries[count];
            if (entry != null
                    && isPointer(entry)
                    && (entry.attributes() || entry.valueLength() <= lengthMax.applyAsInt(count))) {
                try {
                    values.addTo(misses, keys.get(count), entry);
                } catch (IOException _) {
                    // Its segment is missing.
                }
            }
        }
        return misses.load() ? count : 0;
    }
}
