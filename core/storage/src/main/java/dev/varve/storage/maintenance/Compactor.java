package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.ColdLog;
import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.versions.Damages;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.SnapshotRegistry;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Merges tables in the background, several merges at once. Owns its threads.
 *
 * <ul>
 * <li>Due merges come first, then those that spare cursors many tombstones. While nobody writes, level 0 is merged
 * before it is due.
 * <li>When nothing else is due, tables are rewritten to free space, on all threads. If disk space is scarce, this comes
 * first, one table at a time. In a quiet store they are also rewritten to compress and order the cold log.
 * <li>A failed merge changes nothing. It is retried after a pause, which grows with each failure, or when
 * {@link #awaitMerged} is called.
 * <li>Tables in which a merge met damage are excluded ({@link DamagedTables}), and others are merged around them. No
 * entry is dropped without having been read.
 * <li>The stores of a node take turns ({@link MergeTurns}).
 * </ul>
 */
public final class Compactor implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Compactor.class);

    /**
     * Two, so that level 0 need not wait for a merge below it. On a machine with two processors they share these with
     * reads and writes.
     */
    private static final int THREADS = 2;

    private static final long FIRST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(16);

    /** How often a thread that waits for tables checks whether it was cancelled. */
    private static final long CLAIM_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Manifest manifest;
    private final VersionSet versions;
    private final VersionEditor editor;
    private final Collector collector;
    private final CompactionPicker picker;
    private final CompactionRunner runner;
    private final SnapshotRegistry snapshots;
    private final Damages damages;
    private final MergeTurns turns;

    /** The number of callers that wait for merges, or for their tables. */
    private final AtomicInteger awaiting = new AtomicInteger();

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    /** Signalled when a thread finds nothing to do, and when a merge ends or fails. */
    private final Condition looked = lock.newCondition();

    private final List<OwnedThread> threads = new ArrayList<>();
    private volatile boolean closed;

    /** True if something has changed, and the threads have not been signalled. Cleared under the lock. */
    private volatile boolean wakeDue;

    /** The {@linkplain CompactionPicker#backlog backlog} of some tables. Each write asks for it. */
    private record Backlog(Levels tables, double flushes) {}

    private volatile @Nullable Backlog backlog;

    /** Ids of the tables that are being merged. Guarded by lock. */
    private final Set<Long> busy = new HashSet<>();

    /** Guarded by lock. */
    private final List<Compaction> running = new ArrayList<>();

    /** Guarded by lock. */
    private final DamagedTables damaged;

    /** Number of tables that are being rewritten to free space. Guarded by lock. */
    private int collecting;

    /** Number of merges that have ended. Guarded by lock. */
    private long endedMerges;

    /**
     * The damage that excludes a table from merges, or may do so again soon; null if there is none. Written under the
     * lock.
     */
    private volatile @Nullable CorruptionException damage;

    /** Why the last merge failed, damage excepted; null if it succeeded. Written under the lock. */
    private volatile @Nullable IOException failure;

    /** Length of the last pause after a failure; 0 if the last merge succeeded. Guarded by lock. */
    private long pauseNanos;

    /** True while no merge starts after a failure. Guarded by lock. */
    private boolean paused;

    /** Number of callers that wait until nothing is left to merge. Guarded by lock. */
    private int asked;

    /** Guarded by lock. */
    private final Idleness idleness;

    Compactor(
            Ticker ticker,
            Manifest manifest,
            VersionSet versions,
            VersionEditor editor,
            Collector collector,
            CompactionPicker picker,
            CompactionRunner runner,
            ReadHorizon readers,
            Damages damages,
            SharedWork work) {
        this.turns = new MergeTurns(work, () -> closed);
        this.manifest = manifest;
        this.versions = versions;
        this.editor = editor;
        this.collector = collector;
        this.picker = picker;
        this.runner = runner;
        this.snapshots = readers.snapshots();
        this.damages = damages;
        this.damaged = new DamagedTables(ticker, damages);
        this.idleness = new Idleness(ticker, readers.writtenRevision());
        for (int i = 1; i <= THREADS; i++) {
            threads.add(OwnedThread.patient("varve-compactor-" + i, this::run));
        }
    }

    /** Starts the threads. */
    void start() {
        threads.forEach(OwnedThread::start);
    }

    /** See {@link Flusher.FlushListener#flushed}. */
    void flushed(MergeResult written, double overwriting) {
        picker.flushed(versions.tables().infos());
        collector.flushed(written, overwriting);
        wake();
    }

    /** See {@link Collector#surveyed}. */
    void surveyed(ColdLog cold) {
        collector.surveyed(cold);
        wake();
    }

    /** See {@link Collector#split}. */
    public void split() {
        collector.split();
    }

    /** Reports that the log was truncated. Segments that a split has left may now be collected, without any flush. */
    public void truncated() {
        if (turns.isShared() || editor.hasUnused()) {
            wake();
        }
    }

    /**
     * Wakes the threads without waiting for the lock, which a thread holds while it chooses a merge. That thread looks
     * again before it sleeps. {@link #repeatWake} covers any other holder.
     */
    private void wake() {
        wakeDue = true;
        repeatWake();
    }

    /** Wakes the threads if cursors may have made a merge due. To be called about once a second. */
    void wakeForCursors() {
        if (versions.passedTombstones().takeGrowth()) {
            wake();
        }
    }

    /** Wakes the threads if an earlier attempt has found the lock taken. To be called about once a second. */
    void repeatWake() {
        if (wakeDue && lock.tryLock()) {
            try {
                wakeDue = false;
                changed.signalAll();
            } finally {
                lock.unlock();
            }
        }
    }

    /**
     * Merges everything that is due, including damaged tables, and what is merged when the store is idle. Waits until
     * nothing is left. Ends the pause after a failure.
     */
    public void awaitMerged() throws IOException {
        awaiting.incrementAndGet();
        lock.lock();
        try {
            asked++;
            damaged.clear();
            damage = null;
            failure = null;
            paused = false;
            pauseNanos = 0;
            long before;
            do { // Segments that await deletion count as live data, and so can hide that another pass is due.
                before = endedMerges;
                deleteUnusedWithoutLock();
                changed.signalAll();
                while (!busy.isEmpty() || due() != null) {
                    throwIfFailed();
                    looked.awaitUninterruptibly();
                }
                throwIfFailed();
            } while (endedMerges != before);
        } finally {
            asked--;
            lock.unlock();
            awaiting.decrementAndGet();
        }
    }

    private void throwIfFailed() throws IOException {
        CorruptionException bad = damage;
        if (bad != null) {
            throw bad.again();
        }
        IOException cause = failure != null ? failure : manifest.failure();
        if (cause != null) {
            throw new IOException("tables could not be merged: " + cause.getMessage(), cause);
        }
        if (closed) {
            throw new IOException("the store is closed");
        }
    }

    /**
     * How far merging is behind: see {@link CompactionPicker#debt}. Returns 0 if merges fail or have met damage, since
     * waiting would not help.
     *
     * @param fill the filled part of the active memtable. With it the debt rises evenly between two flushes
     */
    @SuppressWarnings("ReferenceEquality") // Comparing all tables would cost each write more than the cache saves.
    public double debt(double fill) {
        if (failure != null || damage != null) {
            return 0;
        }
        Version version = versions.current();
        Levels tables = version.tables();
        Backlog known = backlog;
        if (known == null || known.tables != tables) {
            known = new Backlog(tables, picker.backlog(tables.infos()));
            backlog = known;
        }
        return CompactionPicker.debt(known.flushes + version.frozen().size() + Math.min(1, fill));
    }

    /** How far collection is behind. Returns 0 if merges fail or have met damage, since waiting would not help. */
    public double spaceDebt() {
        return failure != null || damage != null ? 0 : collector.debt();
    }

    /**
     * Claims tables for an operation that is not a merge, as soon as no merge uses them. The caller must
     * {@linkplain #giveBack return} them.
     *
     * @param choice chooses the tables
     * @param cancelled checked while a merge uses one of them
     */
    List<TableInfo> claim(Function<Levels, List<TableInfo>> choice, BooleanSupplier cancelled) throws IOException {
        awaiting.incrementAndGet();
        lock.lock();
        try {
            while (!closed && !cancelled.getAsBoolean()) {
                List<TableInfo> chosen = choice.apply(versions.current().tables());
                if (chosen.stream().noneMatch(table -> busy.contains(table.id()))) {
                    chosen.forEach(table -> busy.add(table.id()));
                    return chosen;
                }
                changed.awaitNanos(CLAIM_LOOK_NANOS);
            }
            throw new IOException("the store is closed");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for a merge", e);
        } finally {
            lock.unlock();
            awaiting.decrementAndGet();
        }
    }

    /** Returns claimed tables, or those that replaced them, to merges. */
    void giveBack(List<TableInfo> claimed) {
        lock.lock();
        try {
            claimed.forEach(table -> busy.remove(table.id()));
            forgetRepaired();
            changed.signalAll();
            looked.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Records a repair: tables that were excluded because of the damage are merged again. */
    void repaired() {
        lock.lock();
        try {
            forgetRepaired();
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void forgetRepaired() {
        damaged.forgetRepaired(versions.current().tables().all().stream()
                .map(table -> table.info().id())
                .collect(Collectors.toSet()));
        damage = damaged.cause(busy);
    }

    /** Number of tables that are excluded because of damage. */
    int damagedTables() {
        return leftAlone().size();
    }

    private void run() {
        boolean open = true;
        while (open) {
            try {
                open = step();
            } catch (RuntimeException | Error e) {
                broken(e);
            }
            if (editor.hasUnused()) { // Also before a pause, which may be for lack of space.
                editor.deleteUnused();
            }
            pause();
        }
    }

    /** Waits for the next merge and runs it; false if the store is closed. */
    private boolean step() {
        Compaction next = next();
        if (next == null) {
            return false;
        }
        try {
            runInTurn(next);
            succeeded();
        } catch (CorruptionException e) {
            damaged(next, e);
        } catch (IOException e) {
            failed(e);
        } catch (RuntimeException | Error e) {
            broken(e); // Before others can take its tables and fail in the same way.
        } finally {
            ended(next);
        }
        return true;
    }

    private void runInTurn(Compaction next) throws IOException {
        if (next.isMove()) { // It only edits the manifest.
            runner.run(next, this::leftAlone, () -> closed);
            return;
        }
        boolean scarce = turns.isShared() && collector.isScarce();
        if (!turns.begin(next.isRewriting(), () -> scarce || awaiting.get() > 0 || debt(0) > 0 || spaceDebt() > 0)) {
            throw new IOException("the store is closed");
        }
        try {
            runner.run(next, this::leftAlone, () -> closed);
        } finally {
            turns.end();
        }
    }

    /** Waits for something to do, and takes its tables; null if the store is closed. */
    private @Nullable Compaction next() {
        lock.lock();
        try {
            while (!closed) {
                if (editor.hasUnused()) {
                    deleteUnusedWithoutLock();
                    continue;
                }
                // When a reader ends, entries that were kept for it can be dropped, but nothing signals that.
                boolean reading = snapshots.size() > 0 || editor.expectsUnused();
                if (!damaged.isEmpty()) {
                    forgetRepaired();
                }
                Compaction next = paused ? null : due();
                if (collecting == 0) {
                    turns.betweenSteps(
                            next != null && next.isRewriting() ? collector.victims() : Set.of(), collector::isScarce);
                }
                if (next != null) {
                    running.add(next);
                    next.inputs().forEach(table -> busy.add(table.id()));
                    damage = damaged.cause(busy);
                    collecting += next.isRewriting() ? 1 : 0;
                    return next;
                }
                looked.signalAll();
                boolean looking =
                        reading || !damaged.isEmpty() || hasIdleMerge() || collector.isScarce() || collector.isOwed();
                if (wakeDue) {
                    repeatWake();
                } else {
                    changed.awaitNanos(looking ? Idleness.NANOS : Long.MAX_VALUE);
                }
            }
            return null;
        } catch (InterruptedException e) {
            closed = true;
            return null;
        } finally {
            lock.unlock();
        }
    }

    private void deleteUnusedWithoutLock() {
        lock.unlock();
        try {
            editor.deleteUnused();
        } finally {
            lock.lock();
        }
    }

    private @Nullable Compaction due() {
        if (manifest.failure() != null) {
            return null;
        }
        List<List<TableInfo>> tables = versions.current().tables().infos();
        Set<Long> held = held(tables);
        boolean scarce = collector.isScarce();
        Compaction due = scarce ? collection(tables, held) : null;
        if (due == null) {
            due = picker.pick(tables, held);
        }
        if (due == null) {
            due = picker.pickAround(tables, held, leftAlone());
        }
        if (due == null) {
            due = versions.passedTombstones().pick(tables, held);
        }
        if (due == null && (idleness.isThere() || asked > 0)) {
            due = picker.pickWhenIdle(tables, held);
        }
        return due == null && !scarce ? collection(tables, held) : due;
    }

    /**
     * The next step of collection. Only one step runs at a time in two cases. If space is scarce, since each step holds
     * old and new files. If a merge is due that waits for its tables, since it would never get all of them.
     */
    private @Nullable Compaction collection(List<List<TableInfo>> tables, Set<Long> held) {
        boolean alone = collector.isScarce() || picker.isDue(tables);
        return collecting == 0 || (collecting < THREADS && !alone && turns.allowsSecondStep())
                ? collector.next(held, collecting > 0, asked > 0)
                : null;
    }

    /** True if there will be a merge once nobody has written for a while. */
    private boolean hasIdleMerge() {
        List<List<TableInfo>> tables = versions.current().tables().infos();
        return !paused && manifest.failure() == null && picker.pickWhenIdle(tables, held(tables)) != null;
    }

    private Set<Long> leftAlone() {
        lock.lock();
        try {
            return damaged.leftAlone();
        } finally {
            lock.unlock();
        }
    }

    /** Ids of the tables that a compaction which is chosen from the given ones must not use. */
    private Set<Long> held(List<List<TableInfo>> tables) {
        Set<Long> held = new HashSet<>(busy);
        running.forEach(compaction -> compaction.held(tables).forEach(table -> held.add(table.id())));
        held.addAll(leftAlone());
        return held;
    }

    private void succeeded() {
        lock.lock();
        try {
            if (failure != null) {
                logger.info("tables can be merged again");
            }
            failure = null;
            pauseNanos = 0;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Excludes the damaged table from merges. If the damage is not in a table, excludes the upper tables of the merge.
     */
    private void damaged(Compaction compaction, CorruptionException e) {
        Set<Long> bad = versions.current().tables().all().stream()
                .map(table -> table.info().id())
                .filter(id -> e.file().equals(new FileName(FileKind.TABLE, id).toString()))
                .collect(Collectors.toSet());
        damages.met(e);
        lock.lock();
        try {
            if (bad.isEmpty()) {
                compaction.upper().forEach(table -> bad.add(table.id()));
            }
            if (!damaged.hasAll(bad)) {
                logger.warn(
                        "{} is damaged; tables that need it are not merged for now, others are merged around them",
                        e.file());
            }
            damaged.add(bad, e);
            damage = damaged.cause(busy);
        } finally {
            lock.unlock();
        }
    }

    /** Handles an unexpected error, such as a lack of memory, which may pass. */
    private void broken(Throwable e) {
        logger.error("unexpected error while merging tables", e);
        failed(new IOException(e));
    }

    private void failed(IOException e) {
        lock.lock();
        try {
            if (closed || paused) {
                return;
            }
            if (failure == null) {
                logger.warn("cannot merge tables; will retry: {}", e.getMessage());
            }
            failure = e;
            collector.failed(e);
            paused = true;
            looked.signalAll();
            pauseNanos = Math.clamp(2 * pauseNanos, FIRST_PAUSE_NANOS, LONGEST_PAUSE_NANOS);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until the pause after a failure is over, or until somebody asks for merges. The tables of the failed merge
     * are free meanwhile.
     */
    private void pause() {
        lock.lock();
        try {
            if (paused && collecting == 0) {
                turns.endPass();
            }
            for (long left = pauseNanos; paused && left > 0 && !closed; ) {
                left = changed.awaitNanos(left);
            }
            if (paused) {
                paused = false;
                changed.signalAll();
            }
        } catch (InterruptedException e) {
            closed = true;
        } finally {
            lock.unlock();
        }
    }

    private void ended(Compaction compaction) {
        lock.lock();
        try {
            running.remove(compaction);
            compaction.inputs().forEach(table -> busy.remove(table.id()));
            collecting -= compaction.isRewriting() ? 1 : 0;
            endedMerges++;
            changed.signalAll();
            looked.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Cancels running merges, and stops the threads. */
    @Override
    public void close() {
        lock.lock();
        try {
            closed = true;
            changed.signalAll();
            looked.signalAll();
        } finally {
            lock.unlock();
        }
        turns.wake();
        threads.forEach(OwnedThread::join);
        turns.endPass();
    }
}
