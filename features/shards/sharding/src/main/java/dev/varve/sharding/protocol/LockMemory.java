package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The memory that locked keys take, and its limit for one command. A key takes about as much in the home as in its
 * participant. So one measure serves both, and a command that its home accepts fits into participants of the same size.
 *
 * @param bytesMax the most that the keys and ranges of one command may take
 */
public record LockMemory(long bytesMax) {

    /** The objects of a key: in the queues of the overlay, in the lock, and in the run or among the prepared keys. */
    private static final int KEY_OBJECT_BYTES = 700;

    /** A key is copied into messages, the prepared row and the log. */
    private static final int KEY_COPIES = 6;

    /** An idle node with a few replicas needs most of this heap. */
    private static final long IDLE_BYTES = 48L << 20;

    private static final int HEAP_DIVISOR = 6;

    /** It has room for the keys of a pipeline. */
    private static final long LIMIT_MIN = 4L << 20;

    /** A sequencer decides nothing else while it queues a command on its keys. */
    private static final long LIMIT_MAX = 256L << 20;

    /** Returns the limit of a node. */
    public static LockMemory ofHeap(long heapBytes) {
        return new LockMemory(Math.clamp((heapBytes - IDLE_BYTES) / HEAP_DIVISOR, LIMIT_MIN, LIMIT_MAX));
    }

    public static long bytesOf(byte[] key) {
        return KEY_OBJECT_BYTES + (long) KEY_COPIES * key.length;
    }

    public static long bytesOf(KeyRange range) {
        return bytesOf(Descriptor.start(range)) + (range.end() == null ? 0 : (long) KEY_COPIES * range.end().length);
    }

    /** Returns the memory of the distinct keys, and of the ranges. It stops counting beyond the limit. */
    public long bytesOf(List<byte[]> keys, List<KeyRange> ranges) {
        long bytes = ranges.stream().mapToLong(LockMemory::bytesOf).sum();
        Set<byte[]> counted = new TreeSet<>(Arrays::compareUnsigned);
        for (int i = 0; i < keys.size() && bytes <= bytesMax; i++) {
            bytes += counted.add(keys.get(i)) ? bytesOf(keys.get(i)) : 0;
        }
        return bytes;
    }

    /** Returns the failure of a command whose keys exceed the limit. */
    public StoreException tooLarge() {
        return new StoreException(
                StoreException.Kind.TOO_LARGE,
                "the command would lock too many keys in shards: the limit is " + bytesMax + " bytes of memory, and a"
                        + " key takes " + KEY_OBJECT_BYTES + " bytes and " + KEY_COPIES + " times its length; nothing"
                        + " was written. Send the keys in parts, "
                        + (bytesMax < LIMIT_MAX ? "start the nodes with a larger --memory, " : "")
                        + "or keep the keys in one shard with `varve shards keep`");
    }
}
