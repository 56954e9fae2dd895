package dev.varve.storage.versions;

import dev.varve.storage.files.StateOptions;
import dev.varve.storage.format.Attributes;
import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.index.CacheUpdates;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyCache;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Adds the changes of log entries to the active memtable, and freezes the memtable when it is full or covers much log.
 * One thread at a time applies entries. Any thread may freeze.
 *
 * <p>A memtable may become full in the middle of an entry. Then the frozen part of the entry is flushed with a
 * checkpoint before the entry. So a replay repeats the entry. A repeated change has the same key and revision, so it
 * replaces itself.
 *
 * <p>The {@linkplain WriteParts parts} of a large write are applied together with its commit, as if they were one
 * entry. Until then {@link #applied} stays before the first part, and so does every checkpoint.
 */
public final class Applier {

    /** So many ranges of one write enter the memtable together. They may exceed its limit by that much. */
    private static final int RANGES_AT_ONCE = 1024;

    private final StateOptions options;
    private final VersionSet versions;
    private final KeyCache keys;
    private final CacheUpdates updates;
    private final EditHistory history;
    private final RowOwners owners;
    private final RecentDeletes deletes;
    private final Runnable onFreeze;
    private final SystemListener onSystem;
    private final OpenWrite open;
    private final AtomicLong partSteps = new AtomicLong();

    /** Held while an entry is applied or the memtable is frozen, since different threads may do these. */
    private final ReentrantLock lock = new ReentrantLock();

    /** Set under the lock, with release semantics. A volatile write would wait for the cache misses of the entry. */
    private final AtomicReference<Applied> applied;

    /**
     * Bytes of log that no frozen memtable or table covers. Written under the lock. Other threads see its value as of
     * the last write of {@link #applied}, or a later one.
     */
    private long coveredBytes;

    /** Number of changes that no frozen memtable or table covers. Threads see it like {@link #coveredBytes}. */
    private int coveredRecords;

    /** The revision of the last client write, as opposed to a raise. Threads see it like {@link #coveredBytes}. */
    private long writtenRevision;

    /** The limit for the settled revision in the entry that is being applied. */
    private long settledLimit;

    /** The cluster time of that entry. */
    private long entryMicros;

    /** Consecutive range deletes of one write that the memtable does not have yet. Each addition copies its set. */
    private final List<RangeTombstones.Fragment> ranges = new ArrayList<>();

    /** Guarded by the lock. */
    private final List<RowListener> rowListeners = new ArrayList<>(1);

    private byte[] key = new byte[256];
    private int keyLength;

    /**
     * @param segments has the entries
     * @param keys learns of every change
     * @param history learns of the edits of chunked strings
     * @param owners learns of rows, and of the plain writes that may replace their heads
     * @param deletes learns of every delete
     * @param begin how far the tables cover the log
     * @param onFreeze called when a memtable has been frozen; may block
     * @param onSystem called before a frame is applied that is no plain change of a user's key
     */
    public Applier(
            StateOptions options,
            VersionSet versions,
            SegmentSet segments,
            KeyCache keys,
            EditHistory history,
            RowOwners owners,
            RecentDeletes deletes,
            Applied begin,
            Runnable onFreeze,
            SystemListener onSystem) {
        this.options = options;
        this.versions = versions;
        this.keys = keys;
        this.history = history;
        this.owners = owners;
        this.deletes = deletes;
        this.onFreeze = onFreeze;
        this.onSystem = onSystem;
        this.open = new OpenWrite(segments);
        this.updates = new CacheUpdates(keys);
        this.applied = new AtomicReference<>(begin);
        this.writtenRevision = begin.revision();
        byte[] beforeRows = IndexKey.endOf(Frames.SYSTEM);
        if (versions.current().tables().all().stream()
                .anyMatch(table -> Arrays.compareUnsigned(table.info().largestKey(), beforeRows) > 0)) {
            owners.noteRows();
        }
    }

    /** Receives the frames outside the keyspace of users, and those with a deadline, attributes or an origin. */
    public interface SystemListener {

        /** The current frame of the cursor is about to be applied. */
        void applying(FrameCursor frame) throws IOException;
    }

    /** Adds a listener unless it is known. Returns the revision after which it learns of every change. */
    public long listenToRows(RowListener listener) {
        lock.lock();
        try {
            if (!rowListeners.contains(listener)) {
                rowListeners.add(listener);
            }
            return applied().revision();
        } finally {
            lock.unlock();
        }
    }

    /** How far the log has been applied. */
    public Applied applied() {
        return Objects.requireNonNull(applied.get());
    }

    /** The revision of the last client write. Unlike the applied revision, it stays while the store is only raised. */
    public long writtenRevision() {
        long applied = applied().revision(); // Read first, since this volatile read makes the other field visible.
        return Math.min(applied, writtenRevision);
    }

    /** The last entry that was passed to this object. It is later than {@link #applied} within a large write. */
    public long lastIndex() {
        return Math.max(open.lastIndex(), applied().index());
    }

    /** True if the last entries are parts of a write that may still be committed. */
    public boolean isWithinWrite() {
        return open.lastIndex() != 0;
    }

    /** Grows whenever a part of a large write arrives or is applied. All later writes wait for that work. */
    public long partSteps() {
        return partSteps.get();
    }

    /** Takes the parts at the end of the log as void, since their writer is gone. */
    public void abandonOpenWrite() {
        lock.lock();
        try {
            voidOpenWrite();
        } finally {
            lock.unlock();
        }
    }

    /** How full the active memtable is, by the limit that it is closest to: 0 to about 1. */
    public double fill() {
        Applied seen = applied(); // Read first, since this volatile read makes the other fields visible.
        long bytes = seen.index() == 0 ? 0 : versions.current().active().usedBytes();
        return Math.max(
                (double) bytes / options.memtableBytes(),
                Math.max(
                        (double) coveredBytes / options.checkpointBytes(),
                        (double) coveredRecords / options.checkpointRecords()));
    }

    /**
     * Applies an entry; its checksums are salted with this segment id, or plain if that is 0. If the disk is full for a
     * split, nothing of its entry has been applied, and the call may be repeated.
     */
    public void apply(EntryHead entry, long position, ByteBuffer payload, long saltedWith) throws IOException {
        lock.lock();
        try {
            applyNext(entry, position, payload, saltedWith);
            endBatch();
        } finally {
            lock.unlock();
        }
    }

    /** Applies consecutive entries of client writes with plain checksums. That is faster than one at a time. */
    public void apply(List<EntryHead> entries, long[] positions, List<ByteBuffer> payloads) throws IOException {
        lock.lock();
        try {
            for (int i = 0; i < positions.length; i++) {
                applyNext(entries.get(i), positions[i], payloads.get(i), 0);
            }
            endBatch();
        } finally {
            lock.unlock();
        }
    }

    /** Prepares the new entries of the memtable for their readers. */
    private void endBatch() {
        Version version = versions.current();
        updates.report(version.active(), version.number());
        version.active().endBatch();
        version.active().covers(coveredBytes);
    }

    private void applyNext(EntryHead entry, long position, ByteBuffer payload, long saltedWith) throws IOException {
        if (entry.index() != lastIndex() + 1) {
            throw new IllegalStateException("entry " + entry.index() + " cannot be applied after entry " + lastIndex());
        }
        if (open.add(entry, position, payload)) {
            partSteps.incrementAndGet();
            return;
        }
        settledLimit = RevisionFrame.SETTLES_ALL;
        entryMicros = entry.timeMicros();
        int parts = WriteParts.committedBy(payload);
        if (parts != WriteParts.NONE) {
            commit(entry, position, payload, saltedWith, parts);
            return;
        }
        if (open.parts() > 0) {
            voidOpenWrite();
            if (open.add(entry, position, payload)) {
                return;
            }
        }
        if (entry.type() == RecordType.WRITES && SplitMark.isIn(payload)) {
            announceSplit(payload);
        }
        freezeIfDue(position);
        long revision = entry.firstRevision() - 1;
        boolean isVoid = WriteParts.numberOf(payload) != WriteParts.NONE; // Raft has refused an earlier part.
        if (entry.type() == RecordType.CONFIGURATION) {
            configuration(entry, payload);
        } else if (entry.type() == RecordType.WRITES && !isVoid) {
            announce(entry);
            revision = changes(revision, position, payload, saltedWith, position);
        }
        finish(entry, revision, position, payload.limit());
    }

    /** Shows the listener the mark of a split ahead of the other frames, because it needs disk space for the mark. */
    private void announceSplit(ByteBuffer payload) throws IOException {
        FrameCursor frames = FrameCursor.trusted(payload);
        while (frames.next()) {
            if (frames.kind() == FrameKind.SPLIT) {
                onSystem.applying(frames);
            }
        }
    }

    private void announce(EntryHead entry) {
        for (int i = 0; i < rowListeners.size(); i++) {
            rowListeners.get(i).entry(entry.firstRevision());
        }
    }

    private void freezeIfDue(long position) {
        if (coveredBytes >= options.checkpointBytes() || coveredRecords >= options.checkpointRecords()) {
            freeze(position, 0);
        }
    }

    /** Applies the parts of the open write, and the entry that commits them. */
    private void commit(EntryHead entry, long position, ByteBuffer payload, long saltedWith, int parts)
            throws IOException {
        if (parts == 0 || parts != open.parts()) {
            throw new CorruptionException(
                    "the log",
                    0,
                    "entry " + entry.index() + " commits " + parts + " parts, but follows " + open.parts());
        }
        long start = open.entries().getFirst().position();
        freezeIfDue(start);
        announce(entry);
        long revision = changes(entry.firstRevision() - 1, position, payload, saltedWith, start);
        for (OpenWrite.Entry part : open.entries()) {
            if (part.configuration() == null) {
                try (var _ = open.awaitMemory(part)) {
                    changes(
                            revision,
                            part.position(),
                            open.read(part),
                            open.segment(part).id(),
                            start);
                }
                partSteps.incrementAndGet();
            }
        }
        endOpenWrite();
        finish(entry, revision, position, payload.limit());
        open.clear();
    }

    /** Moves behind the postponed entries, whose parts are void. */
    private void voidOpenWrite() {
        if (open.parts() > 0) {
            endOpenWrite();
            OpenWrite.Entry last = open.entries().getLast();
            finish(last.head(), last.head().firstRevision() - 1, last.position(), last.payloadBytes());
            open.clear();
        }
    }

    /** Counts the postponed entries, and records the configurations among them. Does not move {@link #applied}. */
    private void endOpenWrite() {
        for (OpenWrite.Entry each : open.entries()) {
            coveredBytes += each.payloadBytes();
            ByteBuffer configuration = each.configuration();
            if (configuration != null) {
                configuration(each.head(), configuration);
            }
        }
    }

    /**
     * Adds the changes of a record to the memtable.
     *
     * @param before the revision of the frames that precede the first one of a client write
     * @param position position of the record
     * @param payload its frames
     * @param saltedWith id of the segment if the checksums are salted, as on disk; else 0
     * @param start where a replay must begin if the memtable becomes full
     * @return the revision of the last frame
     */
    private long changes(long before, long position, ByteBuffer payload, long saltedWith, long start)
            throws IOException {
        long revision = before;
        FrameCursor frames = FrameCursor.trusted(payload);
        int base = LogPosition.offset(position) + RecordHeader.BYTES;
        int changes = 0;
        ranges.clear(); // An entry that has failed may have left some.
        owners.beginRecord();

        while (frames.next()) {
            if (frames.first() || frames.kind() != FrameKind.RANGE_DELETE || ranges.size() >= RANGES_AT_ONCE) {
                endRanges(start);
            }
            revision = frames.revisionAfter(revision);
            if (frames.first()) {
                writtenRevision = revision;
            } else if (frames.kind() == FrameKind.REVISION) {
                settledLimit = RevisionFrame.settledLimit(frames);
            }
            if (frames.keyspace() != Frames.USER || (frames.flags() & ~Frames.FIRST) != 0) {
                onSystem.applying(frames);
            }
            followHeads(frames, revision);
            deletes.applying(frames, revision);
            if (frames.kind() == FrameKind.PUT || frames.kind() == FrameKind.DELETE) {
                int offset = base + frames.offset();
                int checksum = frames.payload().getInt(frames.offset())
                        ^ (saltedWith == 0 ? 0 : Checksum.salt(saltedWith, offset));
                add(frames, revision, LogPosition.of(LogPosition.segmentNumber(position), offset), checksum, start);
                if (frames.isIndexed() && frames.deadlineMicros() < entryMicros) {
                    addRowOfLatePut(frames, revision, start);
                }
                changes++;
            } else if (frames.kind() == FrameKind.RANGE_DELETE) {
                addRange(frames, revision);
                changes++;
            }
        }
        endRanges(start);
        owners.endRecord(payload);
        coveredRecords += changes;
        history.applied(payload.limit());
        return revision;
    }

    /**
     * Gives a put a deadline row if its deadline has passed before it was logged. So no indexed deadline that lacks a
     * row is earlier than its entry, and the leader never has to search the past for new ones.
     */
    private void addRowOfLatePut(FrameCursor put, long revision, long recordPosition) throws IOException {
        byte[] rowKey = DeadlineRow.of(put.deadlineMicros(), put.key());
        FrameCursor row = FrameCursor.trusted(new FrameEncoder(0)
                .add(FrameKind.PUT, false, Frames.SYSTEM, rowKey, new byte[0])
                .payload());
        while (row.next()) {
            add(row, revision, 0, row.plainChecksum(), recordPosition); // An empty value is always inline.
        }
    }

    /** Passes on the frames that concern collections and chunked strings, or may replace one. */
    private void followHeads(FrameCursor frame, long revision) {
        if (frame.keyspace() == Frames.ROWS) {
            owners.rows(frame, revision);
        } else if (frame.keyspace() != Frames.USER
                || (frame.kind() != FrameKind.PUT && frame.kind() != FrameKind.DELETE)) {
            return;
        } else if (!frame.hasAttributes()) {
            owners.replaced(frame, revision);
        } else if (Attributes.isChunked(frame)) {
            history.edited(revision);
        }
    }

    private void add(FrameCursor frames, long revision, long framePosition, int checksum, long recordPosition) {
        for (int i = 0; i < rowListeners.size() && frames.keyspace() == Frames.ROWS; i++) {
            rowListeners.get(i).row(frames, revision);
        }
        indexKey(frames);
        boolean put = frames.kind() == FrameKind.PUT;
        boolean inline = put && frames.valueLength() <= options.inlineValueBytes();
        byte kind = !put ? EntryKind.TOMBSTONE : inline ? EntryKind.INLINE : EntryKind.POINTER;
        if (!addTo(versions.current().active(), frames, kind, revision, framePosition, checksum)) {
            freeze(recordPosition, Memtable.bytesFor(keyLength, inline ? frames.valueLength() : 0));
            if (!addTo(versions.current().active(), frames, kind, revision, framePosition, checksum)) {
                throw new IllegalStateException("an entry does not fit into an empty memtable");
            }
        }
    }

    /**
     * A range delete hides earlier revisions only. So its order among the changes of its write does not matter.
     *
     * <p>The rows of the deleted keys are deleted here, and not by a frame of their own. So no writer can forget them,
     * and a writer need not know whether the writes before its own have created a collection.
     */
    private void addRange(FrameCursor frames, long revision) {
        addRange(frames.keyspace(), frames.key(), frames.value(), revision);
        if (frames.keyspace() == Frames.USER && owners.hasRows()) {
            addRange(Frames.ROWS, RowKeys.bound(frames.key()), RowKeys.bound(frames.value()), revision);
        }
    }

    /** @param to empty for the end of the keyspace */
    private void addRange(int keyspace, byte[] from, byte[] to, long revision) {
        byte[] start = IndexKey.of(keyspace, from);
        byte[] end = to.length == 0 ? IndexKey.endOf(keyspace) : IndexKey.of(keyspace, to);
        if (Arrays.compareUnsigned(start, end) >= 0) {
            return;
        }
        for (int i = 0; i < rowListeners.size() && keyspace == Frames.ROWS; i++) {
            rowListeners.get(i).range(from, to, revision);
        }
        keys.deleteRange(start, end, revision);
        ranges.add(new RangeTombstones.Fragment(start, end, new long[] {revision}));
    }

    /** Adds the collected {@link #ranges} to the memtable. */
    private void endRanges(long recordPosition) {
        if (ranges.isEmpty()) {
            return;
        }
        RangeTombstones rest = versions.current().active().addRangeTombstones(RangeTombstones.ofWrite(ranges));
        ranges.clear();
        while (!rest.isEmpty()) {
            freeze(recordPosition, 0);
            rest = versions.current().active().addRangeTombstones(rest);
        }
    }

    private boolean addTo(
            Memtable memtable, FrameCursor frames, byte kind, long revision, long position, int checksum) {
        return memtable.add(
                key,
                keyLength,
                kind,
                revision,
                kind == EntryKind.TOMBSTONE ? 0 : position,
                kind == EntryKind.TOMBSTONE ? 0 : checksum,
                kind == EntryKind.TOMBSTONE ? 0 : frames.valueLength(),
                kind == EntryKind.INLINE ? frames.payload() : null,
                frames.valueOffset(),
                kind == EntryKind.TOMBSTONE ? 0 : frames.deadlineMicros(),
                frames.marks(),
                frames.origin());
    }

    private void indexKey(FrameCursor frames) {
        int length = frames.keyLength();
        if (key.length < length + 3) {
            key = new byte[2 * (length + 3)];
        }
        int prefix = IndexKey.writePrefix(key, frames.keyspace());
        frames.payload().get(frames.keyOffset(), key, prefix, length);
        keyLength = prefix + length;
    }

    /** Records a Raft configuration. */
    private void configuration(EntryHead entry, ByteBuffer payload) {
        byte[] bytes = new byte[payload.limit()];
        payload.get(0, bytes);
        Applied before = applied();
        applied.setRelease(new Applied(
                before.index(),
                before.term(),
                before.revision(),
                before.timeMicros(),
                before.position(),
                bytes,
                entry.index(),
                before.settledRevision()));
    }

    private void finish(EntryHead entry, long revision, long position, int payloadBytes) {
        int length = RecordHeader.BYTES + payloadBytes;
        coveredBytes += length;
        Applied before = applied();
        applied.setRelease(new Applied(
                entry.index(),
                entry.term(),
                revision,
                entry.timeMicros(),
                position + length,
                before.configuration(),
                before.configurationIndex(),
                revision > before.revision()
                        ? RevisionFrame.settledAfter(before.settledRevision(), settledLimit, revision)
                        : before.settledRevision()));
    }

    /** An action that must not see a partly applied entry. */
    @FunctionalInterface
    public interface Action<T> {
        T run() throws IOException;
    }

    /** Runs an action while no entry is being applied. */
    public <T> T betweenEntries(Action<T> action) throws IOException {
        lock.lock();
        try {
            return action.run();
        } finally {
            lock.unlock();
        }
    }

    /** Freezes the active memtable if anything has been applied to it. May block. */
    public void freeze() {
        lock.lock();
        try {
            if (coveredBytes > 0) {
                freeze(applied().position(), 0);
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Like {@link #freeze()}, but never blocks: does nothing if another memtable is frozen, or if another thread is
     * applying an entry or freezing.
     */
    public void freezeUnlessOneWaits() {
        if (lock.tryLock()) {
            try {
                if (versions.current().frozen().isEmpty()) {
                    freeze();
                }
            } finally {
                lock.unlock();
            }
        }
    }

    /** Returns the unused memory of the memtables to the system, unless another thread is applying or freezing. */
    public void discardUnusedMemory() {
        versions.discardSpareMemory();
        if (lock.tryLock()) {
            try {
                versions.current().active().discardUnused();
            } finally {
                lock.unlock();
            }
        }
    }

    /** Freezes the active memtable. A replay after its flush starts at the given position. */
    private void freeze(long position, int entryBytes) {
        Applied through = applied();
        endBatch();
        versions.freeze(
                new Applied(
                        through.index(),
                        through.term(),
                        through.revision(),
                        through.timeMicros(),
                        position,
                        through.configuration(),
                        through.configurationIndex(),
                        through.settledRevision()),
                entryBytes);
        coveredBytes = 0;
        coveredRecords = 0;
        onFreeze.run();
    }
}
