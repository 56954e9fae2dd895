package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;

/** Samples and sums over the entries of a memtable, which help to decide about flushes, merges and later digests. */
public final class MemtableSurvey {

    /** The smallest number of entries from which {@link #usualDigests} derives digests. */
    private static final int USUAL_KEYS_MIN = 16;

    /** It takes so many entries if there are enough. */
    private static final int USUAL_KEYS = 128;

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
        for (int level = Nodes.MAX_HEIGHT - 1; level > 0; level--) {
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
        SkipList list = memtable.order();
        for (int node = list.next(Nodes.HEAD, level); node != 0; node = list.next(node, level)) {
            byte[] key = memtable.nodes().key(node);
            if (!Arrays.equals(last, key)
                    && (level == 0 || list.findCeiling(key, key.length, Long.MAX_VALUE) == node)) {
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
        byte[] last = null;
        Nodes nodes = memtable.nodes();
        SkipList list = memtable.order();
        for (int node = list.next(Nodes.HEAD, 0); node != 0; node = list.next(node, 0)) {
            byte[] key = nodes.key(node);
            if (Arrays.equals(last, key)
                    || (!ranges.isEmpty() && ranges.covering(key, key.length, Long.MAX_VALUE) > nodes.revision(node))) {
                bytes += Frames.HEADER_BYTES + key.length + nodes.valueLength(node);
            }
            last = key;
        }
        return bytes;
    }

    /** Digests for more keys like those of this memtable. If it has too few keys, returns its own digests. */
    public static KeyDigests usualDigests(Memtable memtable) {
        int entries = memtable.entries();
        if (entries < USUAL_KEYS_MIN) {
            return memtable.digests();
        }
        Nodes nodes = memtable.nodes();
        SplittableRandom random = new SplittableRandom(entries); // Equal steps could miss keys that come in turns.
        List<byte[]> keys = new ArrayList<>();
        for (int i = 0; i < Math.min(entries, USUAL_KEYS); i++) {
            int number = entries <= USUAL_KEYS ? i : random.nextInt(entries);
            keys.add(nodes.key(Nodes.address(nodes.arrival(number))));
        }
        return memtable.digests().learn(keys);
    }
}
