package dev.varve.storage.engine;

import dev.varve.storage.files.StateOptions;
import dev.varve.storage.index.CacheMemory;
import dev.varve.storage.index.DeletedStretches;
import dev.varve.storage.index.KeyCache;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.ReadThreads;
import dev.varve.storage.io.Reclaimer;
import dev.varve.storage.log.SharedDisk;
import dev.varve.storage.maintenance.IdleCache;
import dev.varve.storage.maintenance.MemtableBudget;
import dev.varve.storage.maintenance.MergePacer;
import dev.varve.storage.maintenance.MetadataBudget;
import dev.varve.storage.maintenance.SharedWork;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The resources that the stores of a node share: the cache, the memory of memtables, the turns at background work, and
 * the disk. The limits are those of one store, and hold for all together.
 *
 * <p>Stores join when they are opened, and leave when they are closed. One of them is the root, and the others belong
 * to shards. While the root is alone, nothing is divided. Thread-safe.
 */
public final class NodeResources {

    /** The limit for the filters of tables is the memory budget divided by this number. */
    private static final int FILTERS_DIVISOR = 4;

    /** All stores together may use the heap divided by this number to remember deleted keys. */
    private static final int STRETCHES_DIVISOR = 32;

    private static final long STRETCHES_BYTES_MAX = 16 << 20;

    /** The heap that a node must have for each replica of a shard. */
    public static final long HEAP_BYTES_OF_A_REPLICA = 12 << 20;

    /** The most replicas of shards on a node with any heap. */
    public static final int REPLICAS_MAX = 64;

    private final Environment environment;
    private final Path root;
    private final int segmentBytes;
    private final CacheMemory cache;
    private final IdleCache idleCache;
    private final MemtableBudget memtables;
    private final SharedWork work;
    private final SharedDisk disk = new SharedDisk();

    /** Changed under the monitor. */
    private final List<Seat> seats = new CopyOnWriteArrayList<>();

    /** Guarded by this. */
    private final Map<Class<?>, Object> objects = new HashMap<>();

    /** Written under the monitor. */
    private volatile int shardStores;

    private volatile boolean keepsCache;

    /**
     * Creates resources that no store uses yet. They own neither threads nor files, and need not be closed.
     *
     * @param root the directory of the root's store
     * @param options the sizes of a store that is alone
     */
    public NodeResources(Environment environment, Path root, StateOptions options) {
        this.environment = environment;
        this.root = root.toAbsolutePath().normalize();
        this.segmentBytes = options.segmentBytes();
        this.cache = new CacheMemory(options.cacheBytes(), environment.heapBytes() / FILTERS_DIVISOR);
        this.idleCache =
                new IdleCache(environment.ticker(), () -> sum(StoreUse::requests), this::lookups, cache::clear);
        this.memtables = new MemtableBudget(environment.ticker(), options.memtableBytes(), this::isShared);
        this.work = new SharedWork(
                new MergePacer(environment.ticker(), this::waitsForMerges),
                this::isShared,
                new MetadataBudget(environment.heapBytes() / MetadataBudget.HEAP_DIVISOR));
    }

    /** The most replicas of shards that the node should hold. The root does not count. */
    public int replicaLimit() {
        return Math.clamp(environment.heapBytes() / HEAP_BYTES_OF_A_REPLICA, 1, REPLICAS_MAX);
    }

    /** The most replicas that splits should lead to. The rest of {@link #replicaLimit} is left for replacements. */
    public int splitLimit() {
        return Math.max(1, replicaLimit() * 3 / 4);
    }

    /** The number of open stores of shards. */
    public int shardStores() {
        return shardStores;
    }

    /** True while the store of a shard is open. */
    public boolean isShared() {
        return shardStores > 0;
    }

    /** Returns a store's even share of the memory for stretches of deleted keys. */
    DeletedStretches.Memory stretchMemory() {
        long bytes = Math.min(environment.heapBytes() / STRETCHES_DIVISOR, STRETCHES_BYTES_MAX);
        return new DeletedStretches.Memory(environment.allocator(), () -> bytes / (shardStores + 1));
    }

    /** Returns the free space of the disk that no store reserves. Asks the file system. */
    public long roomBytes() throws IOException {
        return disk.commonBytes(
                environment.files().usableBytes(root), environment.files().totalBytes(root), segmentBytes);
    }

    /** The estimated heap for the files of all stores. */
    public long metadataBytes() {
        return work.metadata().usedBytes();
    }

    /** Above these {@link #metadataBytes}, the stores take no new data. */
    public long metadataLimitBytes() {
        return work.metadata().limitBytes();
    }

    /** True if the stores have too many files for the heap. */
    public boolean hasTooManyFiles() {
        return work.metadata().isExceeded();
    }

    /** The number of threads that wait for their turn to flush, merge, collect or scrub. */
    public int waitingWork() {
        return work.waiting();
    }

    /**
     * Returns the node's one object of a type, for the budgets of other modules. It is made at its first use, and
     * forgotten when the last store is closed.
     */
    public synchronized <T> T shared(Class<T> type, Supplier<T> maker) {
        Object known = objects.get(type);
        if (known == null) {
            known = maker.get();
            objects.put(type, known);
        }
        return type.cast(known);
    }

    /** Adds the store in a directory. */
    synchronized Seat join(Path directory) {
        boolean isRoot = directory.toAbsolutePath().normalize().equals(root);
        Seat seat = seats.isEmpty()
                ? new Seat(isRoot, new ReadThreads(), newReclaimer())
                : new Seat(isRoot, seats.getFirst().readThreads, seats.getFirst().reclaimer);
        seats.add(seat);
        if (!isRoot) {
            shardStores = shardStores + 1;
            environment.allocator().addReplica();
        }
        return seat;
    }

    private Reclaimer newReclaimer() {
        return new Reclaimer(environment.files(), this::roomBytes, work.pacer()::logIsIdle);
    }

    private synchronized void leave(Seat seat) {
        if (!seats.remove(seat)) {
            return;
        }
        if (!seat.isRoot) {
            shardStores = shardStores - 1;
            environment.allocator().removeReplica();
        }
        cache.close(seat.keys);
        seat.diskSeat.leave();
        if (seats.isEmpty()) {
            seat.readThreads.close();
            objects.clear();
            seat.reclaimer.close();
        }
    }

    private long sum(ToLongFunction<StoreUse> figure) {
        long sum = 0;
        for (Seat seat : seats) {
            StoreUse use = seat.use;
            sum += use == null ? 0 : figure.applyAsLong(use);
        }
        return sum;
    }

    private long lookups() {
        return cache.blocks().lookups() + sum(StoreUse::lookups);
    }

    private boolean waitsForMerges() {
        return sum(use -> use.pacer().waitsForMerges() ? 1 : 0) > 0;
    }

    /** The load of clients on all stores so far, counted in reads. Idle-time work yields to all of them. */
    public long load() {
        return sum(StoreUse::requests) + lookups() + sum(StoreUse::valueLoad);
    }

    /** Keeps the cache from now on, however long the node is idle. For a node whose memory an operator has granted. */
    public void keepCache() {
        keepsCache = true;
    }

    /** Empties the cache if no store has been used for long. To be called about once a second. */
    public void look() {
        if (!keepsCache) {
            synchronized (idleCache) {
                idleCache.look();
            }
        }
    }

    SharedWork work() {
        return work;
    }

    /** The place of one open store. */
    final class Seat {

        private final boolean isRoot;
        private final ReadThreads readThreads;
        private final Reclaimer reclaimer;
        private final KeyCache keys = cache.open();
        private final SharedDisk.Seat diskSeat;
        private volatile @Nullable StoreUse use;
        private volatile MemtableBudget.@Nullable Account account;

        private Seat(boolean isRoot, ReadThreads readThreads, Reclaimer reclaimer) {
            this.reclaimer = reclaimer;
            this.isRoot = isRoot;
            this.readThreads = readThreads;
            this.diskSeat = disk.join(isRoot);
        }

        NodeResources node() {
            return NodeResources.this;
        }

        KeyCache keys() {
            return keys;
        }

        ReadThreads readThreads() {
            return readThreads;
        }

        Reclaimer reclaimer() {
            return reclaimer;
        }

        SharedDisk.Seat disk() {
            return diskSeat;
        }

        /** See {@link MemtableBudget#open}. */
        MemtableBudget.Account memtables(VersionSet versions, Applier applier, BooleanSupplier flushes) {
            MemtableBudget.Account opened = memtables.open(versions, applier, flushes);
            account = opened;
            return opened;
        }

        /** Adds the store's clients to the load of the node. */
        void count(StoreUse clients) {
            use = clients;
        }

        /** Releases all resources of the store. */
        void leave() {
            MemtableBudget.Account opened = account;
            if (opened != null) {
                opened.close();
            }
            NodeResources.this.leave(this);
        }
    }
}
