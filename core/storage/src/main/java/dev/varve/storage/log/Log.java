package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.SpaceClaim;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.io.WaitLog;
import dev.varve.storage.io.WriteStalls;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The write-ahead log: entries with consecutive indexes, in a chain of segments.
 *
 * <p>It is used in one of two ways, never both. On a single node, writers go through {@link #groupCommit}. Under Raft,
 * one thread at a time calls {@link #append(List)}, {@link #truncateSuffix} and similar methods, which return when
 * their change is durable.
 *
 * <p>Thread-safe. Reads take no lock.
 */
public final class Log implements Closeable {

    /** More than the commit of a write in parts takes, with a jump of the clock. */
    private static final int COMMIT_BYTES_MAX = 256;

    private final SegmentSet segments;
    private final EntryIndex entries = new EntryIndex();
    private final SegmentAllocator allocator;
    private final WriteStalls stalls;
    private final ReentrantLock appendLock = new ReentrantLock();
    private final ReentrantLock commitLock = new ReentrantLock();
    private final LogWriter writer;
    private final ClusterClock clock;
    private final RecoveredLog recovered;
    private final EntryReader reader;
    private final ChangeRetention retention;
    private final ArchiveRetention archives;
    private final LogSpace space;

    /** The state after the last appended record. Guarded by the append lock. */
    private LogState state;

    /** Lowest index that can be read. */
    private volatile long firstIndex;

    /** Highest index that can be read. */
    private volatile long lastIndex;

    /** Every entry up to this index is on the device. Written under this. */
    private volatile long durableIndex;

    /** The last entry that {@link #seal} has written ahead of its group. Guarded by the commit lock. */
    private long writtenBySeal;

    /** Receives the entries that are read when the log is opened. */
    @FunctionalInterface
    public interface Replay {
        /**
         * Receives an entry.
         *
         * @param header its header
         * @param position its {@link LogPosition}
         * @param payload its frames, with verified checksums; valid only during the call
         */
        void entry(RecordHeader header, long position, ByteBuffer payload) throws IOException;
    }

    private Log(LogConfig config, SegmentSet segments, LogStart start, Replay replay) throws IOException {
        this.segments = segments;
        this.reader = new EntryReader(segments, entries);
        this.archives = new ArchiveRetention(config.ticker());
        this.retention = new ChangeRetention(config.changeBytes(), archives);
        this.stalls = new WriteStalls(config.ticker());
        this.allocator = new SegmentAllocator(
                config.files(),
                config.directory(),
                config.storeId(),
                config.segmentBytes(),
                config.segmentBytesMax(),
                config.registry(),
                segments,
                config.disk(),
                stalls);
        try {
            RecoveredLog found = new LogRecovery(config, segments, allocator, entries, replay, start).recover();
            LogState end = found.state();
            this.recovered = found;
            this.state = end;
            this.lastIndex = end.lastIndex();
            this.durableIndex = end.lastIndex();
            this.firstIndex = found.firstIndex();
            this.clock = new ClusterClock(config.ticker(), end.timeMicros());
            this.writer = new LogWriter(config, allocator, segments, found.active(), stalls);
            this.space = new LogSpace(writer, allocator, appendLock);
        } catch (IOException | RuntimeException | Error e) {
            allocator.abandon();
            segments.close();
            throw e;
        }
    }

    /**
     * Opens or creates a log.
     *
     * @param segments an empty set, which the log fills and owns from now on
     * @param replay receives every entry from the start position on, before this method returns
     * @throws CorruptionException if durable data is damaged
     */
    public static Log open(LogConfig config, SegmentSet segments, LogStart start, Replay replay) throws IOException {
        return new Log(config, segments, start, replay);
    }

    /**
     * Starts to keep a spare segment. Called after the spares of earlier processes were removed, and before the first
     * append that may need one. So a log that is opened repeatedly without being used leaves no segments behind.
     */
    public void keepSpare() {
        allocator.start(!recovered.unused().isEmpty());
    }

    // ---------------------------------------------------------------------------------------------- one node alone

    /** Starts to accept writes from many threads; see {@link GroupCommit}. */
    public GroupCommit groupCommit(GroupCommit.Sink sink, long maxPendingBytes) {
        return new GroupCommit(this, sink, maxPendingBytes);
    }

    ReentrantLock appendLock() {
        return appendLock;
    }

    /** Returns when batches were being written and fsynced. */
    public WaitLog diskWaits() {
        return writer.diskWaits();
    }

    /** Returns the stalls of the store's writes. */
    public WriteStalls stalls() {
        return stalls;
    }

    /** Returns a number that grows while a single node writes the parts of a large write to its disk. */
    public long partForces() {
        return writer.partForces();
    }

    LogWriter writer() {
        return writer;
    }

    /**
     * Appends a client write with the next index and revision. The caller holds the append lock.
     *
     * @throws dev.varve.storage.io.IoErrors.DiskFullException if there is no space for it; writes that add data leave a
     *     reserve for deletes
     */
    void append(GroupCommit.Write write) throws IOException {
        WriteParts parts = write.parts();
        if (parts == null) {
            appendLastRecord(write);
            return;
        }
        writer.makeRoom(state, Math.addExact(parts.logBytes(), COMMIT_BYTES_MAX));
        try {
            appendParts(parts);
            write.partsPlaced(state.timeMicros());
            appendLastRecord(write);
        } catch (IOException | RuntimeException | Error e) {
            throw writer.fail(e); // The log has entries that will never be applied.
        }
    }

    /** Parts may become void. So they cannot log a jump of the clock, and keep the time of the entry before them. */
    private void appendParts(WriteParts parts) throws IOException {
        for (int number = 0; number < parts.count(); number++) {
            LogState next = new LogState(
                    state.lastIndex() + 1, Math.max(1, state.lastTerm()), state.nextRevision(), state.timeMicros());
            appended(next, writer.appendPart(next, parts, number));
        }
    }

    private void appendLastRecord(GroupCommit.Write write) throws IOException {
        FrameEncoder record = write.lastRecord();
        long index = state.lastIndex() + 1;
        long term = Math.max(1, state.lastTerm());
        long revision = state.nextRevision();
        int frames = record.frames();
        long time = clock.stamp(record, record.writes() == 0);
        ByteBuffer payload = record.payload();
        boolean stamped = RevisionFrame.begins(payload);
        long last = stamped ? FrameCursor.trusted(payload).lastRevision(revision - 1) : revision - 1 + record.writes();
        LogState next = new LogState(index, term, last + 1, time);
        long position =
                writer.append(RecordType.WRITES, index, term, time, revision, payload, record.frames(), record.claim());
        appended(next, position);
        if (record.frames() > frames) { // Otherwise the time may have jumped since this write got its own.
            clock.jumpLogged();
        }
        write.placed(position, index, Math.max(revision, last + 1 - Math.max(1, record.writes())), time);
    }

    /** Records an appended entry. If that fails, so does the log: the next entry would get the same index. */
    private void appended(LogState next, long position) throws IOException {
        try {
            entries.add(next.lastIndex(), position);
        } catch (RuntimeException | Error e) {
            throw writer.fail(e);
        }
        state = next;
    }

    /**
     * Writes the batch of some writes, and fsyncs it if {@code force} is true. The caller holds the commit lock.
     */
    void write(LogWriter.Batch batch, boolean force, List<GroupCommit.Write> writes) throws IOException {
        long index = writes.getLast().index();
        try {
            writer.write(batch, force, writes.size());
        } catch (LogFailedException e) {
            throw writes.getFirst().index() <= writtenBySeal ? new OutcomeUnknownException(e) : e;
        }
        lastIndex = index;
        if (force) {
            raiseDurableIndex(index);
        }
    }

    /**
     * True if so many bytes were written since the last fsync that the next one is due. The caller holds the commit
     * lock.
     */
    boolean isForceDue() {
        return writer.isForceDue();
    }

    ReentrantLock commitLock() {
        return commitLock;
    }

    /** Fsyncs everything written, so that {@link #durableIndex} reaches the current {@link #lastIndex}. */
    public void force() throws IOException {
        long written = lastIndex;
        writer.force();
        raiseDurableIndex(written);
    }

    private synchronized void raiseDurableIndex(long index) {
        durableIndex = Math.max(durableIndex, index);
    }

    // -------------------------------------------------------------------------------------------------- under Raft

    /**
     * Appends entries with consecutive indexes after the last one, and fsyncs them.
     *
     * @return the {@link LogPosition} of each
     * @throws IllegalArgumentException if an entry does not follow the last one; the entries before it are in the log
     * @throws dev.varve.storage.io.IoErrors.DiskFullException if there is no space for an entry; the entries before it
     *     are in the log
     */
    public long[] append(List<LogEntry> newEntries) throws IOException {
        long[] positions = new long[newEntries.size()];
        appendLock.lock();
        try {
            for (int i = 0; i < positions.length; i++) {
                positions[i] = append(newEntries.get(i));
            }
            commitAppended();
            return positions;
        } catch (IOException | RuntimeException e) {
            if (writer.failure() == null) {
                commitAppended(); // Earlier entries are in the log, and later ones must follow them.
            }
            throw e;
        } finally {
            appendLock.unlock();
        }
    }

    private long append(LogEntry entry) throws IOException {
        if (entry.index() != state.lastIndex() + 1) {
            throw new IllegalArgumentException(
                    "entry " + entry.index() + " does not follow entry " + state.lastIndex());
        }
        int frames = 0;
        long revision = state.nextRevision() - 1;
        FrameCursor cursor = FrameCursor.plain(entry.payload());
        while (cursor.next()) {
            frames++;
            revision = cursor.revisionAfter(revision);
        }
        LogState next = new LogState(entry.index(), entry.term(), revision + 1, entry.timeMicros());
        long position = writer.append(
                entry.type(),
                entry.index(),
                entry.term(),
                entry.timeMicros(),
                state.nextRevision(),
                entry.payload(),
                frames,
                SpaceClaim.DELETES);
        appended(next, position);
        return position;
    }

    /**
     * Durably truncates every entry above {@code lastIndexKept}. Later entries reuse their indexes.
     *
     * @throws IllegalArgumentException if the log does not have that entry, unless it is the one before the first
     */
    public void truncateSuffix(long lastIndexKept) throws IOException {
        appendLock.lock();
        try {
            if (lastIndexKept >= state.lastIndex()) {
                return;
            }
            LogState kept = stateBehind(lastIndexKept);
            mark(RecordType.TRUNCATION, kept);
            entries.truncateSuffix(lastIndexKept);
        } finally {
            appendLock.unlock();
        }
    }

    private LogState stateBehind(long index) throws IOException {
        LogEntry entry = entry(index);
        if (entry == null) {
            LogEntry next = entry(index + 1);
            if (next == null) {
                throw new IllegalArgumentException("the log has no entry " + index + " to truncate after");
            }
            return new LogState(index, 0, next.firstRevision(), next.timeMicros());
        }
        return new LogState(index, entry.term(), entry.lastRevision() + 1, entry.timeMicros());
    }

    /** Durably truncates the whole log. The next entry will have index {@code after.lastIndex() + 1}. */
    public void reset(LogState after) throws IOException {
        appendLock.lock();
        try {
            mark(RecordType.RESET, after);
            entries.truncateSuffix(0);
            synchronized (this) {
                firstIndex = after.lastIndex() + 1;
            }
        } finally {
            appendLock.unlock();
        }
    }

    /**
     * Seals the last segment if it is one of the given ones, so that all of them are complete and never change again.
     * Durable on return. Waits for a running commit, and so perhaps for a flush.
     *
     * @throws dev.varve.storage.io.IoErrors.DiskFullException if there is no space for another segment
     */
    public void seal(Set<Long> segmentIds) throws IOException {
        commitLock.lock(); // On a single node, no group may be between its take and its write.
        appendLock.lock();
        try {
            if (segmentIds.contains(writer.active().id())) {
                writer.seal(state);
            }
            // The seal of an earlier segment may still wait in the pending group.
            if (writer.pendingBytes() > 0) {
                writer.throwIfFailed();
                writtenBySeal = state.lastIndex();
                commitAppended();
            }
        } finally {
            appendLock.unlock();
            commitLock.unlock();
        }
    }

    private void mark(RecordType type, LogState after) throws IOException {
        writer.append(
                type,
                after.lastIndex(),
                after.lastTerm(),
                after.timeMicros(),
                after.nextRevision(),
                null,
                0,
                SpaceClaim.DELETES);
        synchronized (this) {
            lastIndex = Math.min(lastIndex, after.lastIndex());
            durableIndex = Math.min(durableIndex, after.lastIndex());
        }
        state = after;
        commitAppended();
    }

    private void commitAppended() throws IOException {
        writer.write(writer.take(), true, 1);
        synchronized (this) {
            lastIndex = state.lastIndex();
            durableIndex = state.lastIndex();
        }
    }

    /** Makes entries below {@code firstIndexKept} unreadable by index. It is durable once the manifest has it. */
    public void truncatePrefix(long firstIndexKept) {
        synchronized (this) {
            firstIndex = Math.max(firstIndex, firstIndexKept);
        }
        entries.truncatePrefix(firstIndexKept);
    }

    // ---------------------------------------------------------------------------------------------------- reading

    /** Returns the lowest index that can be read, or {@link #lastIndex} plus one if there are no entries. */
    public long firstIndex() {
        return firstIndex;
    }

    /** Returns the index of the last entry. */
    public long lastIndex() {
        return lastIndex;
    }

    /** Returns the last index up to which every entry is on this node's device. */
    public long durableIndex() {
        return durableIndex;
    }

    /** Returns the state after the last appended entry. */
    public LogState state() {
        appendLock.lock();
        try {
            return state;
        } finally {
            appendLock.unlock();
        }
    }

    /** Returns the entry with this index, or null if the log does not have it. */
    public @Nullable LogEntry entry(long index) throws IOException {
        if (index < firstIndex || index > lastIndex) {
            return null;
        }
        return reader.entry(index);
    }

    /** Returns the term of the entry with this index, or 0 if the log does not have it. */
    public long term(long index) throws IOException {
        if (index < firstIndex || index > lastIndex) {
            return 0;
        }
        return reader.header(index).term();
    }

    /**
     * Returns the lowest revision that a client write can have in the entry with this index, or after it.
     *
     * @throws IllegalArgumentException if the log does not have the entry
     */
    public long firstRevision(long index) throws IOException {
        return reader.header(index).firstRevision();
    }

    /** Returns the last entry up to {@code last} whose first revision is not higher; see {@link EntryReader}. */
    public long entryOfRevision(long revision, long last) throws IOException {
        return reader.ofRevision(revision, firstIndex, last);
    }

    /**
     * Returns the first entry of the last segments that together have at least this many bytes, or of all segments if
     * they have fewer. Returns 0 if there are no entries.
     */
    public long firstOfLast(long bytes) {
        return entries.firstOfLast(bytes, number -> segments.get(number).end());
    }

    /** Returns a new reader of consecutive entries. */
    public EntryScanner scanner() {
        return new EntryScanner(segments, entries, reader);
    }

    /** Decides what a single node keeps for those who follow its changes. */
    public ChangeRetention retention() {
        return retention;
    }

    /** Decides what a node keeps for archivers. */
    public ArchiveRetention archives() {
        return archives;
    }

    /** Returns the number of the oldest segment with an entry that can be read by its index, or -1 if there is none. */
    public int oldestEntrySegment() {
        return entries.oldestSegment();
    }

    /**
     * Returns the {@link LogPosition} of the entry with this index.
     *
     * @throws IllegalArgumentException if the log does not have the entry
     */
    public long position(long index) throws IOException {
        return reader.position(index);
    }

    // ---------------------------------------------------------------------------------------------------- the rest

    /** Returns the segments. */
    public SegmentSet segments() {
        return segments;
    }

    /** Returns the segment to which records are appended. */
    public Segment activeSegment() {
        return writer.active();
    }

    /** Removes a segment that is no longer referenced. Does not touch its file. */
    public void forget(Segment segment) {
        segments.remove(segment);
    }

    /** Returns what is known of the space for further entries. */
    public LogSpace space() {
        return space;
    }

    /** Returns what was found when the log was opened. */
    public RecoveredLog recovered() {
        return recovered;
    }

    /** Returns the cluster clock. */
    public ClusterClock clock() {
        return clock;
    }

    /** Makes a write that waits for space fail, and the log with it, so that closing the log does not wait for ever. */
    public void waitNoLonger() {
        writer.waitNoLonger();
    }

    /** Makes the log fail, so that it accepts no more writes. */
    public void fail(IOException cause) {
        var _ = writer.fail(cause);
    }

    /** Returns the reason why the log accepts no more writes, or null if it accepts them. */
    public @Nullable IOException failure() {
        return writer.failure();
    }

    /**
     * Fsyncs everything written, marks in the log that it is on the device, and creates no more segments. Nothing
     * changes after this.
     */
    public void end() throws IOException {
        allocator.stop();
        allocator.giveBack();
        force();
        var _ = writer.markEnd(state()); // The manifest records the same, so the mark needs no fsync.
    }

    /**
     * Fsyncs everything written, and then a mark that proves it; see {@link IdleMark}. After a failure the log has
     * failed for good.
     *
     * @return false if a write was running or the disk is full, so that the call should be repeated
     */
    boolean markDurable() throws IOException {
        force();
        if (writer.active().end() == FileHeader.BYTES) {
            return true; // A seal ends the records of the segment before.
        }
        try {
            Segment marked = tryMark();
            if (marked != null) {
                marked.forceMark(); // Outside the locks, so that a write can begin meanwhile.
            }
            return marked != null;
        } catch (IOException | RuntimeException | Error e) {
            throw writer.fail(e);
        }
    }

    /** Waits for no lock, since a commit may wait for the flusher, on whose thread this runs. */
    private @Nullable Segment tryMark() throws IOException {
        if (!commitLock.tryLock()) {
            return null;
        }
        try {
            if (!appendLock.tryLock()) {
                return null;
            }
            try {
                return writer.failure() == null && writer.markEnd(state) ? writer.active() : null;
            } finally {
                appendLock.unlock();
            }
        } finally {
            commitLock.unlock();
        }
    }

    @Override
    public void close() throws IOException {
        allocator.close();
        segments.close();
    }
}
