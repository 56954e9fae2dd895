package dev.varve.sequencer;

import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteBatch;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/**
 * The ranges that the operations of one command have deleted. It also keeps the command's changed keys in order, so a
 * delete costs only the changes that it takes back. Not thread-safe.
 */
final class DeletedRanges {

    private final RangeSet all = new RangeSet(List.of());
    private final Set<KeyRange> unlogged = new LinkedHashSet<>();
    private final NavigableSet<byte[]> changed = new TreeSet<>(Arrays::compareUnsigned);

    /** Notes that the command has changed a key. */
    void changed(byte[] key) {
        changed.add(key);
    }

    /** Adds a range that is not empty. Returns its changed keys, and forgets them. */
    List<byte[]> add(KeyRange range) {
        all.add(range);
        unlogged.add(range);
        NavigableSet<byte[]> covered = KeyScan.keysIn(changed, range);
        List<byte[]> keys = List.copyOf(covered);
        covered.clear();
        return keys;
    }

    boolean contains(byte[] key) {
        return all.contains(key);
    }

    /** Adds the ranges since the last call to a batch. */
    void logTo(WriteBatch batch) {
        unlogged.forEach(batch::deleteRange);
        unlogged.clear();
    }
}
