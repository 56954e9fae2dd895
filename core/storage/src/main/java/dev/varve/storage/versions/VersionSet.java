package dev.varve.storage.versions;

import dev.varve.storage.compaction.PassedTombstones;
import dev.varve.storage.index.DeletedStretches;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.LazyMemory;
import dev.varve.storage.io.ObjectPool;
import dev.varve.storage.memory.Allocator;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The current {@link Version}, and earlier ones that are still in use. The memory of a flushed memtable is reused or
 * freed when no version that has it is in use. Dropped files are deleted when, in addition, no {@linkplain #pin pin}
 * keeps them. A version is in use for the time of one read. Longer operations, merges above all, pin the files instead,
 * so that they keep no memtables.
 *
 * <p>Thread-safe. Acquiring a version takes no lock.
 */
public final class VersionSet {

    private static final Logger logger = LoggerFactory.getLogger(VersionSet.class);

    private final int memtableBytes;
    private final BooleanSupplier shared;
    private final DeletedStretches.Memory stretchMemory;
    private final PassedTombstones passedTombstones = new PassedTombstones();

    /** Superseded versions that may be in use, oldest first. Guarded by this. */
    private final Deque<Superseded> superseded = new ArrayDeque<>();

    /** Files of versions that are no longer in use, oldest first. Pins may keep them. Guarded by this. */
    private final Deque<Dropped> dropped = new ArrayDeque<>();

    /** Oldest first. Guarded by this. */
    private final List<Pin> pins = new ArrayList<>();

    /** Number of versions before the current one. Guarded by this. */
    private long number;

    /** Memory for the next memtable. While flushes keep up, no more is needed. Guarded by this. */
    private @Nullable MemorySegment spare;

    /**
     * Parked iterations over the current version, to be continued or reused. There are only a few, so that idle cursors
     * do not hold memory for long.
     */
    private final ObjectPool<RangeWalk> walks = new ObjectPool<>(() -> RangeWalk.NONE);

    private volatile Version current;
    private volatile DeletedStretches deletedStretches;
    private volatile boolean opensRowTables;

    /**
     * A version that is no longer the current one.
     *
     * @param flushed the memtable that the next version does not have; null if it has all of them
     * @param files the files that the next version does not have
     */
    private record Superseded(Version version, @Nullable Memtable flushed, Dropped files) {}

    /**
     * Files that the current version no longer has.
     *
     * @param number number of versions before the last one that had them
     * @param disposal deletes them
     */
    private record Dropped(long number, Runnable disposal) {}

    /** Keeps the files of a version until it is closed, but not the memtables. */
    public final class Pin implements AutoCloseable {

        private final long number;
        private final Levels tables;

        private Pin(long number, Levels tables) {
            this.number = number;
            this.tables = tables;
        }

        public Levels tables() {
            return tables;
        }

        @Override
        public void close() {
            unpin(this);
        }
    }

    /** Creates the versions of a store that is alone. */
    public VersionSet(int memtableBytes, Levels tables) {
        this(
                memtableBytes,
                tables,
                () -> false,
                new DeletedStretches.Memory(Allocator.unlimited(), () -> memtableBytes));
    }

    /** @param shared returns true while other stores share the memory. Then a flushed memtable keeps no pages */
    public VersionSet(int memtableBytes, Levels tables, BooleanSupplier shared, DeletedStretches.Memory stretchMemory) {
        this.stretchMemory = stretchMemory;
        this.shared = shared;
        this.memtableBytes = memtableBytes;
        this.current = new Version(new Memtable(newMemory(memtableBytes), tables.usualDigests()), List.of(), tables);
        this.deletedStretches = new DeletedStretches(current.active(), stretchMemory);
    }

    /** The current version, without adding a user. For the thread that changes it. */
    public Version current() {
        return current;
    }

    /** The tables of the current version. */
    public Levels tables() {
        return current.tables();
    }

    /** The deleted keys that cursors have passed since the active memtable was created. Closed with the store. */
    public DeletedStretches deletedStretches() {
        return deletedStretches;
    }

    /** The tombstones that cursors have passed in tables. */
    public PassedTombstones passedTombstones() {
        return passedTombstones;
    }

    /** Adds a user to the current version, who must {@link #release} it. */
    public Version acquire() {
        while (true) {
            Version version = current;
            if (version.tryAcquire()) {
                return version;
            }
        }
    }

    public void release(Version version) {
        if (version.release()) {
            dispose();
        }
    }

    /** Keeps the files of the current version. */
    public synchronized Pin pin() {
        Pin pin = new Pin(number, current.tables());
        pins.add(pin);
        return pin;
    }

    private void unpin(Pin pin) {
        synchronized (this) {
            pins.remove(pin);
        }
        dispose();
    }

    /** Freezes the active memtable, and creates a new one with room for an entry of the given size. */
    void freeze(Applied through, int entryBytes) {
        change(
                old -> {
                    List<Version.Frozen> frozen = new ArrayList<>();
                    frozen.add(new Version.Frozen(old.active(), through));
                    frozen.addAll(old.frozen());
                    Memtable next = old.active().successor(newMemory(Math.max(memtableBytes, entryBytes)));
                    deletedStretches.close();
                    deletedStretches = new DeletedStretches(next, stretchMemory);
                    return new Version(next, frozen, old.tables());
                },
                null,
                () -> {});
    }

    /** Replaces the oldest frozen memtable by its table, or by nothing if it had no live entries. */
    void flushed(Version.Frozen flushed, @Nullable TableReader table, Runnable disposal) {
        change(
                old -> {
                    List<Version.Frozen> frozen = new ArrayList<>(old.frozen());
                    frozen.remove(flushed);
                    Levels tables = table == null ? old.tables() : old.tables().withNewest(table);
                    return new Version(old.active(), frozen, tables);
                },
                flushed.memtable(),
                disposal);
    }

    /** Replaces tables by others. */
    void replaced(UnaryOperator<Levels> change, Runnable disposal) {
        change(old -> new Version(old.active(), old.frozen(), change.apply(old.tables())), null, disposal);
    }

    private void change(UnaryOperator<Version> change, @Nullable Memtable flushed, Runnable disposal) {
        Version old;
        synchronized (this) {
            old = current;
            current = change.apply(old);
            superseded.add(new Superseded(old, flushed, new Dropped(number++, disposal)));
        }
        walks.clear();
        release(old);
    }

    /** Takes a parked iteration over a version, which the caller must hold; {@link RangeWalk#NONE} if there is none. */
    RangeWalk resume(Version version) {
        RangeWalk walk = walks.take();
        return version.equals(walk.version()) ? walk : RangeWalk.NONE;
    }

    /** From now on, new tables with rows are opened before readers get them. A {@link RowListener} opens none. */
    public void openRowTables() {
        opensRowTables = true;
    }

    /** Called before a new table joins a version. */
    void prepare(TableReader table) {
        if (opensRowTables) {
            table.openForRows();
        }
    }

    /** Parks an iteration. */
    void park(RangeWalk walk) {
        if (current.equals(walk.version())) {
            walks.giveBack(walk);
        }
    }

    private void dispose() {
        List<Runnable> due = new ArrayList<>();
        synchronized (this) {
            while (!superseded.isEmpty() && superseded.getFirst().version.unused()) {
                Superseded version = superseded.removeFirst();
                if (version.flushed != null && !recycle(version.flushed.memory())) {
                    due.add(() -> LazyMemory.discard(version.flushed.memory()));
                }
                dropped.add(version.files);
            }
            long pinned = pins.isEmpty() ? Long.MAX_VALUE : pins.getFirst().number;
            while (!dropped.isEmpty() && dropped.getFirst().number < pinned) {
                due.add(dropped.removeFirst().disposal);
            }
        }
        due.forEach(VersionSet::disposeOf);
    }

    /**
     * Catches all errors, such as a lack of memory, since they are no failure of the operation that released the
     * version.
     */
    static void disposeOf(Runnable disposal) {
        try {
            disposal.run();
        } catch (RuntimeException | Error e) {
            logger.error("cannot free unused files or memory; they are freed when the store is reopened", e);
        }
    }

    private synchronized MemorySegment newMemory(int bytes) {
        MemorySegment memory = bytes > memtableBytes ? null : takeSpare();
        return memory != null ? memory : LazyMemory.allocate(bytes);
    }

    private synchronized @Nullable MemorySegment takeSpare() {
        MemorySegment memory = spare;
        spare = null;
        return memory;
    }

    /** Returns the memory that was kept for the next memtable to the system. */
    public void discardSpareMemory() {
        MemorySegment memory = takeSpare();
        if (memory != null) {
            LazyMemory.discard(memory);
        }
    }

    /** Keeps memory for the next memtable; false if it has some already. */
    private synchronized boolean recycle(MemorySegment memory) {
        boolean kept = spare == null && memory.byteSize() == memtableBytes;
        if (kept) {
            if (shared.getAsBoolean()) {
                LazyMemory.discard(memory);
            }
            spare = memory;
        }
        return kept;
    }
}
