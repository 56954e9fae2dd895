package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Samples and sums over the entries of a memtable, which help to decide about flushes, merges and later digests. */
public final class MemtableSurvey {

    /** The smallest number of keys from which {@link #usualDigests} derives digests. */
    private static final int USUAL_KEYS_MIN = 16;

    /** It takes so many keys if there are enough, and up to about four times as many. */
    private static final int USUAL_KEYS = 64;

    private MemtableSurvey() {}

    /**
     * A random sample of the keys. The number of entries of a key does not affect its probability.
     *
     * @param keys sorted index keys
     * @param each number of keys of the memtable for each key of the sample
     */
    public record Sample(List<byte[]> keys, int each) {}

    /**
     * Takes a sample: the keys whose newest entry is on the highest level of the skip list that has enough of them.
     *
     * @param atLeast wanted number of keys
     * @return up to about four times that number; all keys if there are fewer
     */
    public static Sample sample(Memtable memtable, int atLeast) {
        for (int level = Memtable.MAX_HEIGHT - 1; level > 0; level--) {
            List<byte[]> keys = newestAt(memtable, level);
            if (keys.size() >= atLeast) {
                return new Sample(keys, 1 << (2 * level));
            }
        }
        return new Sample(newestAt(memtable, 0), 1);
    }

    /** The keys whose newest entry has a link at a level. */
    private static List<byte[]> newestAt(Memtable memtable, int level) {
        List<byte[]> keys = new ArrayList<>();
        byte[] last = new byte[0];
        for (int node = memtable.next(Memtable.HEAD, level); node != 0; node = memtable.next(node, level)) {
            byte[] key = new byte[memtable.keyLength(node)];
            memtable.copyKey(node, key);
            if (!Arrays.equals(last, key)
                    && (level == 0 || memtable.findCeiling(key, key.length, Long.MAX_VALUE) == node)) {
                keys.add(key);
            }
            last = key;
        }
        return keys;
    }

    /**
     * Estimates how many bytes of the log belong to hidden entries: those with a newer entry or range tombstone in this
     * memtable. Iterates over all entries.
     */
    public static long overwrittenBytes(Memtable memtable) {
        RangeTombstones ranges = memtable.rangeTombstones();
        long bytes = 0;
        byte[] last = new byte[0];
        int lastLength = -1;
        MemtableCursor cursor = new MemtableCursor(memtable);
        for (boolean found = cursor.seek(null); found; found = cursor.next()) {
            byte[] key = cursor.keyBytes();
            int length = cursor.keyLength();
            boolean newest = !Arrays.equals(last, 0, Math.max(0, lastLength), key, 0, length);
            if (newest) {
                last = last.length < length ? new byte[2 * length] : last;
                System.arraycopy(key, 0, last, 0, length);
                lastLength = length;
            }
            if (!newest || (!ranges.isEmpty() && ranges.covering(key, length, Long.MAX_VALUE) > cursor.revision())) {
                bytes += Frames.HEADER_BYTES + length + cursor.valueLength();
            }
        }
        return bytes;
    }

    /** Digests for more keys like those of this memtable. If it has too few keys, returns its own digests. */
    public static KeyDigests usualDigests(Memtable memtable) {
        for (int level = Memtable.MAX_HEIGHT - 1; level >= 0; level--) {
            int nodes = 0;
            for (int node = memtable.next(Memtable.HEAD, level); node != 0; node = memtable.next(node, level)) {
                nodes++;
            }
            if (nodes >= (level == 0 ? USUAL_KEYS_MIN : USUAL_KEYS)) {
                return memtable.digests().learn(keysAt(memtable, level));
            }
        }
        return memtable.digests();
    }

    private static List<byte[]> keysAt(Memtable memtable, int level) {
        List<byte[]> keys = new ArrayList<>();
        for (int node = memtable.next(Memtable.HEAD, level); node != 0; node = memtable.next(node, level)) {
            byte[] key = new byte[memtable.keyLength(node)];
            memtable.copyKey(node, key);
            if (keys.isEmpty() || !Arrays.equals(keys.getLast(), key)) {
                keys.add(key);
            }
        }
        return keys;
    }
}
