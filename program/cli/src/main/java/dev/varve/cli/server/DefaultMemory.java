package dev.varve.cli.server;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.LazyMemory;
import dev.varve.storage.io.MachineMemory;
import org.jspecify.annotations.Nullable;

/**
 * The sizes of a server without {@code --memory}. They shrink if the machine or container is too small for the full
 * sizes. On a larger machine, the cache grows with the machine.
 *
 * @param machineBytes the memory of the machine or container; {@link Long#MAX_VALUE} if it is unknown
 * @param cacheBytesMax a limit for the growth of the cache beyond its full size
 * @param servers the number of servers that share the machine
 */
public record DefaultMemory(long machineBytes, long cacheBytesMax, int servers) {

    /** The system property with the number of servers that share the machine. {@code dev-cluster} sets it. */
    public static final String SERVERS_PROPERTY = "varve.servers-on-machine";

    private static final long MIB = 1 << 20;

    /** The full cache is larger than that of a store inside another program. */
    private static final long CACHE_BYTES = 80 * MIB;

    /** The caches of all servers may take this fraction of a large machine: 1/8. */
    private static final long CACHE_PARTS = 8;

    /** A cache needs a 50th of its size on the heap. So a small {@code -Xmx} limits it to twice the heap. */
    private static final long CACHE_HEAPS = 2;

    private static final long CACHE_BYTES_BOUND = 1L << 40;

    /** The full size of the cache, the three memtables, and the writes that wait for the disk. */
    private static final long STORE_BYTES = 192 * MIB;

    private static final long STORE_BYTES_MIN = 16 * MIB;

    /** The part that does not shrink: a heap of 96 MiB, the JVM's own memory, and the buffers of requests. */
    private static final long FIXED_BYTES = 192 * MIB;

    /** The largest write takes 8 MiB of this. Without room beside it, small writes are refused as an overload. */
    private static final long PENDING_BYTES_MIN = 12 * MIB;

    /** Below this, the launcher sets the heap. */
    private static final long SMALL_MACHINE_BYTES = 512 * MIB;

    /** How often the heap must be able to hold the largest write. */
    private static final long HEAP_WRITES = 12;

    /** The heap holds requests so often: the collector gives a large array up to twice its size, and writes copy it. */
    private static final long HEAP_REQUESTS = 4;

    /** The sizes of the only server of a machine. */
    DefaultMemory(long machineBytes) {
        this(machineBytes, CACHE_BYTES_BOUND, 1);
    }

    /**
     * Without the system's own calls, the cache does not grow. Its memory would count against the JVM's limit for
     * direct buffers, and could not be returned.
     */
    static DefaultMemory ofThisMachine() {
        long heap = Math.min(Runtime.getRuntime().maxMemory(), CACHE_BYTES_BOUND / CACHE_HEAPS);
        return new DefaultMemory(
                MachineMemory.reportedBytes(),
                LazyMemory.canDiscard() ? CACHE_HEAPS * heap : 0,
                Math.max(1, Integer.getInteger(SERVERS_PROPERTY, 1)));
    }

    /**
     * Sizes the cache and the write buffers. They get three eighths of the memory beyond the fixed part, up to their
     * full sizes. The rest is for a larger heap, filters, unsent answers, and the system's cache of files.
     *
     * @param defaults options with the default memtables and pending writes
     */
    StoreOptions store(StoreOptions defaults) {
        long share = Math.clamp((machineBytes - FIXED_BYTES) / 8 * 3, STORE_BYTES_MIN, STORE_BYTES);
        return defaults.withCacheBytes(share < STORE_BYTES ? scaled(CACHE_BYTES, share) : largeCacheBytes())
                .withMemtableBytes((int) scaled(defaults.memtableBytes(), share))
                .withMaxPendingBytes((int) Math.max(PENDING_BYTES_MIN, scaled(defaults.maxPendingBytes(), share)));
    }

    private long largeCacheBytes() {
        long part = machineBytes == Long.MAX_VALUE ? 0 : machineBytes / CACHE_PARTS / servers;
        return Math.max(CACHE_BYTES, Math.min(part, cacheBytesMax) / MIB * MIB);
    }

    /** Returns the memory for requests, or null if the heap is large enough for the server's default. */
    @Nullable
    Long requestBytes(StoreOptions store) {
        Long heap = heapBytes(store);
        if (heap == null || heap >= SMALL_MACHINE_BYTES / 4) {
            return null;
        }
        return Math.max(heap / HEAP_REQUESTS, ServerOptions.largestBodyBytes(store));
    }

    /** Rounds down to whole mebibytes. */
    private static long scaled(long full, long share) {
        return full * share / STORE_BYTES / MIB * MIB;
    }

    /** Returns the largest heap that the launcher sets, or null if it leaves that to the JVM. */
    @Nullable
    Long heapBytes(StoreOptions store) {
        if (machineBytes >= SMALL_MACHINE_BYTES) {
            return null;
        }
        long needed = HEAP_WRITES * Math.max(store.maxValueBytes(), store.maxBatchBytes());
        long heap = Math.max(machineBytes / 8 * 3, Math.min(needed, machineBytes / 2));
        return Math.min(heap, SMALL_MACHINE_BYTES / 4);
    }
}
