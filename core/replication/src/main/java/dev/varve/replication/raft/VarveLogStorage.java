package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.LogSurvey;
import dev.varve.storage.log.TermRuns;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets JRaft use the store's log as the Raft log.
 *
 * <p>JRaft's disk thread appends and truncates. Each call is durable when it returns. Any thread reads. A failure is
 * reported by the result, as JRaft expects, and JRaft then stops the node. The log itself accepts no more writes
 * either.
 *
 * <p>A full disk is not a failure: the disk thread waits until there is space. Meanwhile the node acknowledges nothing,
 * and refuses entries that would exceed its memory. Afterwards it catches up by itself.
 *
 * <p>This class also knows which entries are on this node's own disk, for {@link #awaitDurable}. An index alone does
 * not identify them. While JRaft replaces the end of a log, the old entries are durable, and the new ones are not. But
 * the new ones are already in JRaft's memory, and other nodes may have committed them. So callers also pass the term:
 * index and term together identify one entry (Raft, section 5.3).
 *
 * <p>The log belongs to the store, which opens and closes it.
 */
public final class VarveLogStorage implements LogStorage {

    private static final Logger logger = LoggerFactory.getLogger(VarveLogStorage.class);
    private static final long SPACE_POLL_MILLIS = 100;

    private final Log log;
    private final LogReader reader;
    private final RecentEntries recent;
    private final LargeEntries large;
    private final LogMembers members;
    private final Consumer<Exception> onUnreadable;
    private final Consumer<Runnable> later;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    /** The terms of exactly the durable entries. */
    @GuardedBy("lock")
    private final TermRuns durableTerms = new TermRuns();

    @GuardedBy("lock")
    private @Nullable Throwable failure;

    @GuardedBy("lock")
    private boolean stopped;

    /** True once a change fails if the disk is full, and no longer waits for space. */
    @GuardedBy("lock")
    private boolean stopping;

    private volatile boolean waitsForSpace;
    private volatile IntConsumer onEntry = bytes -> {};

    /** The first index of the log as JRaft knows it. */
    private volatile long raftFirstIndex;

    /** See {@link #neverTruncate}. */
    private volatile long appliedBefore;

    /**
     * @param log the log; other code may only read it
     * @param recentBytes total size of the recent entries that are kept in memory, so that a follower that lags a
     *     little is served without reading the log
     * @param large has the data of the entries that are a {@link StandIn}
     * @param members receives the members in the log
     * @param onUnreadable called when an entry cannot be read, after which the node must stop; called by the reader,
     *     which may hold locks of JRaft
     * @param later runs a truncation of the log's start after the reads that have begun there: JRaft stops the node if
     *     it cannot read an entry that it knows
     */
    VarveLogStorage(
            Log log,
            LongSupplier recentBytes,
            LargeEntries large,
            LogMembers members,
            Consumer<Exception> onUnreadable,
            Consumer<Runnable> later) {
        this.log = log;
        this.reader = new LogReader(log);
        this.recent = new RecentEntries(recentBytes);
        this.large = large;
        this.members = members;
        this.onUnreadable = onUnreadable;
        this.later = later;
    }

    /**
     * Drops the recent entries below an index, and those for which there is no memory any more. They are then read from
     * the log.
     */
    void trimRecent(long firstNeeded) {
        recent.dropBefore(firstNeeded);
        recent.trim();
    }

    /** Returns the number of entries that are kept in memory. */
    int recentEntries() {
        return recent.size();
    }

    /** Returns the memory of these entries. */
    long recentBytes() {
        return recent.bytes();
    }

    /** Reports the size of each entry that is appended, or read from the disk. */
    void onEntry(IntConsumer listener) {
        onEntry = listener;
    }

    @Override
    public boolean init(LogStorageOptions options) {
        raftFirstIndex = log.firstIndex();
        return change("the log cannot be read", () -> {
            LogSurvey found = log.recovered().survey();
            for (long index : found.configurations()) {
                dev.varve.storage.log.LogEntry entry = log.entry(index);
                if (entry != null) {
                    LogEntry configuration = RaftEntries.toRaft(entry);
                    options.getConfigurationManager().add(Configurations.entry(configuration));
                    members.add(index, Configurations.of(configuration));
                }
            }
            durable(known -> known.copyOf(found.terms()));
        });
    }

    /** Ends all waits for disk space, so that JRaft can stop. Entries that fit still become durable. */
    void stopWaitingForSpace() {
        lock.lock();
        try {
            stopping = true;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Ends all waits for durability. The log stays open. */
    @Override
    public void shutdown() {
        lock.lock();
        try {
            stopping = true;
            stopped = true;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public long getFirstLogIndex() {
        return log.firstIndex();
    }

    @Override
    public long getLastLogIndex() {
        return log.lastIndex();
    }

    @Override
    public @Nullable LogEntry getEntry(long index) {
        if (index < log.firstIndex()) {
            return null;
        }
        RecentEntries.Recent known = recent.get(index);
        if (known != null && known.entry() != null) {
            return known.entry();
        }
        long term = known != null ? known.term() : durableTerm(index);
        return term == 0 || members.hasEntry(index) ? stored(index) : new LazyEntry(index, term, () -> stored(index));
    }

    /** Returns whether {@link #getEntry} needs neither the lock of the appends nor the disk for an entry's term. */
    boolean knowsTerm(long index) {
        RecentEntries.Recent known = recent.get(index);
        return (known != null && known.entry() != null)
                || (!members.hasEntry(index) && (known != null || durableTerm(index) != 0));
    }

    private @Nullable LogEntry stored(long index) {
        try {
            return read(index);
        } catch (IOException | RuntimeException e) {
            logger.error("entry {} of the log cannot be read", index, e);
            long term = durableTerm(index);
            onUnreadable.accept(e);
            if (term == 0 && index < raftFirstIndex) {
                return null;
            }
            return new LazyEntry(index, term == 0 ? LazyEntry.UNKNOWN_TERM : term, () -> {
                throw new IllegalStateException("entry " + index + " of the log cannot be read", e);
            });
        }
    }

    private @Nullable LogEntry read(long index) throws IOException {
        LogEntry entry = reader.entry(index);
        if (entry != null && entry.getType() == EntryType.ENTRY_TYPE_DATA) {
            StandIn standIn = StandIn.in(entry.getData());
            onEntry.accept(standIn == null ? entry.getData().remaining() : standIn.sizeBytes());
        }
        return entry;
    }

    /**
     * Returns the data of an entry for a follower, which the caller must close. Returns null if there is no memory for
     * it now, or if the log no longer has the entry.
     */
    LargeEntries.@Nullable Data tryLoad(LogId id, StandIn entry) {
        LargeEntries.Data data = large.find(entry);
        if (data != null) {
            return data;
        }
        Account memory = large.open();
        try {
            return memory.tryCharge(memoryOf(entry)) ? load(id, memory) : null;
        } catch (IOException | RuntimeException e) {
            if (id.getIndex() >= log.firstIndex() && durableTerm(id.getIndex()) == id.getTerm()) {
                logger.error("entry {} of the log cannot be read", id.getIndex(), e);
                onUnreadable.accept(e);
            }
            return null;
        }
    }

    /** Returns the data of a committed and durable entry, which the caller must close. May wait for memory. */
    LargeEntries.Data loadCommitted(LogId id, StandIn entry) throws IOException {
        LargeEntries.Data data = large.find(entry);
        if (data != null) {
            large.applied(entry);
            return data;
        }
        Account memory = large.open();
        if (!memory.awaitBlocking(memoryOf(entry), this::isStopped)) {
            throw new IOException("entry " + id.getIndex() + " is not read: the node is stopping");
        }
        try {
            return load(id, memory);
        } catch (CorruptionException e) {
            onUnreadable.accept(e);
            throw e;
        }
    }

    private static long memoryOf(StandIn entry) {
        return Allocator.sizeOf(RecordHeader.BYTES + (long) entry.sizeBytes());
    }

    /** The result takes over the account. A failure closes it. */
    private LargeEntries.Data load(LogId id, Account memory) throws IOException {
        try {
            dev.varve.storage.log.LogEntry entry = log.entry(id.getIndex());
            if (entry == null || entry.term() != id.getTerm()) {
                throw new IOException("entry " + id.getIndex() + " has left the log");
            }
            return new LargeEntries.Data(RaftEntries.takeOver(entry), memory);
        } catch (IOException | RuntimeException e) {
            memory.close();
            throw e;
        }
    }

    private boolean isStopped() {
        lock.lock();
        try {
            return stopped;
        } finally {
            lock.unlock();
        }
    }

    private long durableTerm(long index) {
        lock.lock();
        try {
            return durableTerms.term(index);
        } finally {
            lock.unlock();
        }
    }

    @Override
    @SuppressWarnings("deprecation") // The interface of JRaft still demands this method.
    public long getTerm(long index) {
        LogEntry entry = getEntry(index);
        return entry == null ? 0 : entry.getId().getTerm();
    }

    @Override
    public boolean appendEntry(LogEntry entry) {
        return appendEntries(List.of(entry)) == 1;
    }

    @Override
    public int appendEntries(List<LogEntry> entries) {
        if (entries.isEmpty()) {
            return 0;
        }
        boolean done = change("entries cannot be appended", () -> {
            requireKept(entries.getFirst().getId().getIndex() - 1); // JRaft skips a truncation into its snapshot.
            // The time of a new log is the time when its node was created, which differs between nodes.
            long before = log.lastIndex() == 0 ? 0 : log.state().timeMicros();
            long time = before;
            List<dev.varve.storage.log.LogEntry> converted = new ArrayList<>(entries.size());
            for (LogEntry entry : entries) {
                dev.varve.storage.log.LogEntry next = toLog(entry, time);
                onEntry.accept(next.payload().limit());
                time = next.timeMicros();
                converted.add(next);
            }
            append(entries, converted);
            if (time > before) { // Otherwise these entries have no time of their own.
                log.clock().logged(time);
            }
        });
        return done ? entries.size() : 0;
    }

    private dev.varve.storage.log.LogEntry toLog(LogEntry entry, long previousMicros) {
        StandIn standIn = StandIn.in(entry.getData());
        if (standIn == null) {
            return RaftEntries.toLog(entry, previousMicros);
        }
        try (LargeEntries.Data data = large.find(standIn)) { // It stays until it is written.
            LogId id = entry.getId();
            if (data == null) {
                throw new IllegalStateException("the data of entry " + id.getIndex() + " has been dropped");
            }
            return RaftEntries.writes(id.getIndex(), id.getTerm(), 0, data.data());
        }
    }

    private void append(List<LogEntry> entries, List<dev.varve.storage.log.LogEntry> converted) throws IOException {
        long before = log.lastIndex();
        int[] done = new int[1];
        onceThereIsSpace(() -> {
            try {
                long[] positions = log.append(converted.subList(done[0], converted.size()));
                for (int i = 0; i < positions.length; i++) {
                    recent.add(entries.get(done[0] + i), positions[i]);
                }
            } finally { // There may have been space for some of the entries.
                int now = (int) (log.lastIndex() - before);
                for (LogEntry entry : entries.subList(done[0], now)) {
                    if (entry.getType() == EntryType.ENTRY_TYPE_CONFIGURATION) {
                        members.add(entry.getId().getIndex(), Configurations.of(entry));
                    }
                    StandIn standIn = StandIn.in(entry.getData());
                    if (standIn != null) {
                        large.written(standIn);
                    }
                }
                List<dev.varve.storage.log.LogEntry> appended = converted.subList(done[0], now);
                durable(terms -> appended.forEach(entry -> terms.append(entry.index(), entry.term())));
                done[0] = now;
            }
        });
    }

    /** Runs a step that leaves the log usable when there is no space for it. Repeats it until there is space. */
    private void onceThereIsSpace(Change step) throws IOException {
        for (boolean logged = false; ; logged = true) {
            try {
                step.run();
                waitsForSpace = false;
                return;
            } catch (IOException e) {
                if (!IoErrors.isDiskFull(e) || log.failure() != null) {
                    throw e;
                }
                if (!logged) {
                    logger.warn("the disk is full; the log continues when there is space: {}", e.getMessage());
                }
                waitsForSpace = true;
                awaitSpace(e);
            }
        }
    }

    /** Pauses before another attempt on a full disk. Throws the reason if the node is stopping. */
    void awaitSpace(IOException reason) throws IOException {
        lock.lock();
        try {
            long left = TimeUnit.MILLISECONDS.toNanos(SPACE_POLL_MILLIS);
            while (left > 0 && !stopping) {
                left = changed.awaitNanos(left);
            }
            if (stopping) {
                throw reason;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw reason;
        } finally {
            lock.unlock();
        }
    }

    /** Returns the {@link dev.varve.storage.log.LogPosition} of an entry that the log has. */
    long position(long index) throws IOException {
        RecentEntries.Recent known = recent.get(index);
        return known != null ? known.position() : log.position(index);
    }

    /**
     * Truncates the start of the log without JRaft, for a follower whose log waits for space. JRaft truncates only at
     * its own checkpoints. It makes no checkpoint before the committed entries are applied, for which the log is
     * needed.
     *
     * <p>JRaft must make checkpoints while {@link #isReleased}, since a leader fails if it tries to read truncated
     * entries.
     */
    public void release(long firstIndexKept) {
        log.truncatePrefix(firstIndexKept);
    }

    /** True if JRaft does not know yet that the start of the log was truncated. */
    public boolean isReleased() {
        return raftFirstIndex < log.firstIndex() && log.firstIndex() <= log.lastIndex();
    }

    @Override
    public boolean truncatePrefix(long firstIndexKept) {
        raftFirstIndex = firstIndexKept;
        return change("the start of the log cannot be truncated", () -> {
            if (firstIndexKept > log.lastIndex() + 1) {
                resetBehind(firstIndexKept - 1);
            } else {
                later.accept(() -> log.archives().truncate(log, firstIndexKept));
                members.truncatePrefix(firstIndexKept);
                durable(terms -> terms.truncatePrefix(firstIndexKept));
            }
        });
    }

    /** Makes the node fail rather than drop an entry up to this one, which it has applied before its restart. */
    void neverTruncate(long index) {
        appliedBefore = index <= log.lastIndex() ? index : 0; // Otherwise the log itself is an old copy.
    }

    private void requireKept(long lastIndexKept) throws IOException {
        if (lastIndexKept < appliedBefore) {
            throw new IOException("the leader lacks the committed entries " + (lastIndexKept + 1) + " to "
                    + appliedBefore + ", so other nodes have started on old copies of their files. This node may"
                    + " have the only copy of these writes. Keep its directory, and start it with an empty one");
        }
    }

    @Override
    public boolean truncateSuffix(long lastIndexKept) {
        return change("the end of the log cannot be truncated", () -> {
            requireKept(lastIndexKept);
            durable(terms -> terms.truncateSuffix(lastIndexKept));
            recent.truncateSuffix(lastIndexKept);
            members.truncateSuffix(lastIndexKept);
            onceThereIsSpace(() -> log.truncateSuffix(lastIndexKept));
            log.clock().logged(log.state().timeMicros());
        });
    }

    @Override
    public boolean reset(long nextLogIndex) {
        if (nextLogIndex < 1) {
            throw new IllegalArgumentException("a log starts at index 1, not " + nextLogIndex);
        }
        return change("the log cannot be reset", () -> resetBehind(nextLogIndex - 1));
    }

    private void resetBehind(long lastIndex) throws IOException {
        LogState before = log.state();
        raftFirstIndex = lastIndex + 1;
        recent.clear();
        durable(terms -> terms.reset(lastIndex));
        onceThereIsSpace(() -> log.reset(new LogState(lastIndex, 0, before.nextRevision(), before.timeMicros())));
    }

    /**
     * Waits until this node's own disk has the entry.
     *
     * @throws IOException if it never will: the log has failed, or the node is stopping
     */
    public void awaitDurable(long index, long term) throws IOException, InterruptedException {
        lock.lockInterruptibly();
        try {
            while (durableTerms.term(index) != term) {
                if (failure != null) {
                    throw new IOException(
                            "entry " + index + " is not on this node's disk: the log has failed", failure);
                }
                if (stopped) {
                    throw new IOException("entry " + index + " is not on this node's disk: the node is stopping");
                }
                changed.await();
            }
        } finally {
            lock.unlock();
        }
    }

    /** True while the disk has no space for an entry. */
    public boolean waitsForSpace() {
        return waitsForSpace;
    }

    /** Returns the reason why the log failed, or null. */
    public @Nullable Throwable failure() {
        lock.lock();
        try {
            return failure;
        } finally {
            lock.unlock();
        }
    }

    /** A change of the log. */
    private interface Change {
        void run() throws IOException;
    }

    /** Runs a change on the disk thread. If it throws, the log has failed for good, and the result tells JRaft. */
    @SuppressWarnings("CatchingUnchecked") // Otherwise the disk thread would end, and nothing would stop the node.
    private boolean change(String problem, Change change) {
        if (failure() != null) {
            return false;
        }
        try {
            change.run();
            return true;
        } catch (Throwable e) {
            logger.error("{}; the node stops", problem, e);
            lock.lock();
            try {
                failure = e;
                changed.signalAll();
            } finally {
                lock.unlock();
            }
            return false;
        }
    }

    /**
     * Updates the terms of the durable entries. The lock is never held during disk access, since applying entries must
     * not wait for it.
     */
    private void durable(Consumer<TermRuns> change) {
        lock.lock();
        try {
            change.accept(durableTerms);
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }
}
