package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.LiveVersions;
import dev.varve.storage.compaction.MergeRequest;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.compaction.RemovedRuns;
import dev.varve.storage.compaction.TableMerger;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WriteStalls;
import dev.varve.storage.log.Log;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes frozen memtables as tables, oldest first. Each flush also makes a checkpoint.
 *
 * <p>Order of a flush: fsync the log up to the memtable's last entry, so that no pointer is left without its value;
 * write and fsync the table; fsync the directory; edit the manifest. If space is lacking, the table is deleted, and the
 * flush is retried every second.
 *
 * <p>While nothing is frozen, a callback may freeze a memtable that should be flushed although nobody writes. It also
 * runs every second. Owns one thread.
 */
public final class Flusher implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Flusher.class);
    private static final long RETRY_SECONDS = 1;
    private static final long IDLE_LOOK_SECONDS = 1;

    /** Number of frozen memtables above which the threads that apply entries must wait. */
    private static final int MAX_FROZEN = 2;

    private final Ticker ticker;
    private final Log log;
    private final Manifest manifest;
    private final VersionSet versions;
    private final VersionEditor editor;
    private final TableMerger merger;
    private final ReadHorizon readers;
    private final Runnable idle;
    private final FlushListener onFlushed;
    private final StateListener listener;
    private final Turns turns;
    private final FlushDebt debt;

    /** What the thread is doing, for the message about a stall. */
    private volatile String activity = "starting";

    /** The number of threads that wait for a flush. */
    private final AtomicInteger awaiting = new AtomicInteger();

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final OwnedThread thread;

    /** Written under the lock. */
    private volatile boolean closed;

    /** Guarded by lock. */
    private long flushes;

    /** The memtable whose flush has not ended. Its table may be in use already. Guarded by lock. */
    private Version.@Nullable Frozen flushing;

    /** Why the last flush failed; null if it succeeded. */
    private volatile @Nullable IOException failure;

    /** Receives each flush. */
    @FunctionalInterface
    interface FlushListener {
        /**
         * Called when a memtable has been flushed.
         *
         * @param written the table that has joined level 0, or nothing
         * @param overwriting the part of its entries that overwrite or delete an entry of another table
         */
        void flushed(MergeResult written, double overwriting);
    }

    /**
     * @param idle may freeze a memtable although nobody writes; called when nothing is frozen, and then every second
     * @param onFlushed called when a table has joined level 0
     */
    Flusher(
            Ticker ticker,
            Log log,
            Manifest manifest,
            VersionSet versions,
            VersionEditor editor,
            TableMerger merger,
            ReadHorizon readers,
            Runnable idle,
            FlushListener onFlushed,
            StateListener listener,
            Turns turns) {
        this.turns = turns;
        this.debt = new FlushDebt(ticker);
        this.ticker = ticker;
        this.log = log;
        this.manifest = manifest;
        this.versions = versions;
        this.editor = editor;
        this.merger = merger;
        this.readers = readers;
        this.idle = idle;
        this.onFlushed = onFlushed;
        this.listener = listener;
        this.thread = new OwnedThread("varve-flusher", this::run);
    }

    /** Starts the thread. */
    void start() {
        thread.start();
    }

    /**
     * Must be called when a memtable was frozen. Blocks while too many are frozen. While flushes fail it does not
     * block, so that no writer hangs on a full disk.
     */
    public void frozen() {
        lock.lock();
        try {
            changed.signalAll();
            log.stalls()
                    .await(
                            WriteStalls.Reason.FLUSH,
                            changed,
                            () -> versions.current().frozen().size() > MAX_FROZEN && works(),
                            () -> "all memtables are full, and the flusher is " + activity);
        } finally {
            lock.unlock();
        }
    }

    /** Waits until no memtable is frozen. */
    public void awaitFlushed() throws IOException {
        awaitNone(frozen -> true);
    }

    /** Waits until the memtables that are frozen now have been flushed. Does not wait for later ones. */
    public void awaitFrozenSoFar() throws IOException {
        List<Version.Frozen> awaited = new ArrayList<>(versions.current().frozen());
        lock.lock();
        try {
            if (flushing != null) { // It leaves the version before its flush has ended.
                awaited.add(flushing);
            }
        } finally {
            lock.unlock();
        }
        awaitNone(awaited::contains);
    }

    private void awaitNone(Predicate<Version.Frozen> awaited) throws IOException {
        awaiting.incrementAndGet();
        lock.lock();
        try {
            changed.signalAll();
            while (versions.current().frozen().stream().anyMatch(awaited)
                    || (flushing != null && awaited.test(flushing))) {
                IOException cause = failure;
                if (cause != null) {
                    throw new IOException("the flush failed: " + cause.getMessage(), cause);
                }
                if (closed) {
                    throw new IOException("the store is closed");
                }
                changed.awaitUninterruptibly();
            }
        } finally {
            lock.unlock();
            awaiting.decrementAndGet();
        }
    }

    /** True if frozen memtables can be expected to be flushed. */
    public boolean works() {
        return failure == null && !closed;
    }

    /** Why the last flush failed; null if it succeeded. */
    @Nullable
    IOException failure() {
        return failure;
    }

    long flushes() {
        lock.lock();
        try {
            return flushes;
        } finally {
            lock.unlock();
        }
    }

    private void run() {
        while (true) {
            Version.Frozen next = next();
            if (next == null) {
                return;
            }
            IOException problem = null;
            try {
                if (!flush(next)) {
                    return;
                }
            } catch (IOException e) {
                problem = e;
            } catch (RuntimeException | Error e) { // For example a lack of memory, which may pass.
                problem = new IOException(e);
                logger.error("unexpected error while flushing a memtable", e);
            }
            ended(problem);
        }
    }

    /** Waits for a frozen memtable; null if the store is closed. */
    private Version.@Nullable Frozen next() {
        while (true) {
            look();
            lock.lock();
            try {
                if (!closed && versions.current().frozen().isEmpty()) {
                    changed.await(IDLE_LOOK_SECONDS, TimeUnit.SECONDS);
                }
                if (closed) {
                    return null;
                }
                List<Version.Frozen> frozen = versions.current().frozen();
                if (!frozen.isEmpty()) {
                    flushing = frozen.getLast();
                    return flushing;
                }
            } catch (InterruptedException e) {
                closed = true;
            } finally {
                lock.unlock();
            }
        }
    }

    private void look() {
        activity = "doing the upkeep between two flushes, such as deleting old log";
        try {
            idle.run();
        } catch (RuntimeException | Error e) { // The thread must survive, since writers would wait for it forever.
            logger.error("unexpected error while starting an idle flush", e);
        }
    }

    private void ended(@Nullable IOException problem) {
        if (problem != null) {
            debt.failed();
        }
        lock.lock();
        try {
            if (problem == null) {
                flushes++;
                if (failure != null) {
                    logger.info("memtables can be flushed again");
                }
            } else if (failure == null) {
                logger.warn("cannot flush a memtable; will retry: {}", problem.getMessage());
            }
            failure = problem;
            flushing = null;
            changed.signalAll();
            long pause = problem == null ? 0 : TimeUnit.SECONDS.toNanos(RETRY_SECONDS);
            while (pause > 0 && !closed) {
                pause = changed.awaitNanos(pause);
            }
        } catch (InterruptedException e) {
            closed = true;
        } finally {
            lock.unlock();
        }
    }

    /** Returns false if the store was closed while the flush waited for its turn. */
    private boolean flush(Version.Frozen frozen) throws IOException {
        long begin = ticker.nanos();
        IOException failed = manifest.failure();
        if (failed != null) {
            throw failed;
        }
        debt.began(begin);
        activity = "waiting for an fsync of the log";
        log.force();
        if (log.durableIndex() < frozen.through().index()) {
            throw new IllegalStateException("entry " + frozen.through().index()
                    + " was applied, but the log is durable only up to entry " + log.durableIndex());
        }
        MergeResult written;
        double overwriting;
        activity = "waiting for the flushes of other shards";
        if (!turns.take(this::isUrgent, () -> closed)) {
            return false;
        }
        try (VersionSet.Pin pin = versions.pin()) {
            activity = "writing a table";
            written = merger.write(merge(frozen, pin.tables()));
            activity = "looking up a sample of the keys";
            overwriting = Overwriting.shareOf(frozen.memtable(), pin.tables());
        } finally {
            turns.giveBack();
        }
        activity = "editing the manifest, and deleting the files that it drops";
        editor.flushed(frozen, written);
        long end = ticker.nanos();
        debt.ended(end, !versions.current().frozen().isEmpty());
        activity = "computing the space use";
        TableInfo table = written.tables().isEmpty() ? null : written.tables().getFirst();
        onFlushed.flushed(written, overwriting);
        listener.flushed(end - begin, table == null ? 0 : table.entries(), table == null ? 0 : table.sizeBytes());
        return true;
    }

    /** True if a caller waits for a flush, or writers are slowed for one. */
    private boolean isUrgent() {
        return awaiting.get() > 0 || versions.current().frozen().size() >= MAX_FROZEN;
    }

    /** @param tables all tables that exist already */
    private MergeRequest merge(Version.Frozen frozen, Levels tables) {
        Memtable memtable = frozen.memtable();
        FragmentSource ranges = memtable.ranges().forFlush();
        long last = frozen.through().revision();
        LiveVersions live = readers.live(last, ranges, (key, length) -> true);
        long first = Math.min(last, readers.checkpointRevision().getAsLong() + 1);
        RemovedRuns removed = RemovedRuns.of(
                memtable.memory().byteSize(),
                live,
                last,
                List.of(new RemovedRuns.Source(memtable.entries(), first, last)),
                tables.elsewhere(ranges));
        return MergeRequest.flush(memtable.cursor(), live, removed);
    }

    /** How far flushing is behind: see {@link FlushDebt}. Returns 0 if flushes fail, since waiting would not help. */
    public double debt(Applier applier) {
        int frozen = versions.current().frozen().size();
        return frozen == 0 || failure != null ? 0 : debt.of(frozen, applier.fill());
    }

    /** True if flushes fail for lack of space. */
    public boolean diskFull() {
        return IoErrors.isDiskFull(failure);
    }

    /** Why no further memtable may be filled: flushes fail, and many memtables wait. Null if writes may continue. */
    @Nullable
    public IOException blocked() {
        return versions.current().frozen().size() > 2 * MAX_FROZEN ? failure : null;
    }

    @Override
    public void close() {
        lock.lock();
        try {
            closed = true;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
        turns.wake();
        thread.join();
    }
}
