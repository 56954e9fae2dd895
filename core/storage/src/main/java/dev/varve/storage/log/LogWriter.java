package dev.varve.storage.log;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.SpaceClaim;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.io.BufferPool;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WaitLog;
import dev.varve.storage.io.WriteStalls;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the end of the log. Appending copies a record into memory and assigns its position in the last segment.
 * Committing writes the appended records and fsyncs them. The two overlap: while one group is being fsynced, the next
 * one gathers.
 *
 * <p>Thread safety: {@link #append} and {@link #take} must be called under one lock of the caller (the append lock).
 * {@link #write} must be called by one thread at a time, in the order of the takes (the commit lock).
 *
 * <p>Invariants: records are written in the order of their positions; a segment is fsynced before its successor is
 * written to; after a failure nothing is written any more.
 */
final class LogWriter {

    private static final Logger logger = LoggerFactory.getLogger(LogWriter.class);

    /**
     * If groups are usually at most this large, zeroes are written ahead to the blocks of the next groups. This costs
     * less than what the file system's journal adds to each fsync otherwise.
     */
    private static final int MAX_BYTES_TO_WRITE_AHEAD = 16 << 10;

    /** A larger record is copied and written in pieces of this size, so it needs no second copy of its own size. */
    static final int PIECE_BYTES = 1 << 20;

    /** The usual size is a moving average over about this many groups. */
    private static final int USUAL_GROUPS = 8;

    /** Size of the seal at the end of every segment: a header, and a frame with the successor's id. */
    static final int SEAL_BYTES = RecordHeader.BYTES + Frames.HEADER_BYTES + Long.BYTES;

    /**
     * While there is no spare segment, data leaves this fraction (1/8) of the last segment free for deletes, but not
     * more than the disk's reserve for deletes.
     */
    private static final int RESERVE_DIVISOR = 8;

    /**
     * An fsync is due once this fraction (1/8) of a usual segment was written without one, even if no thread waits for
     * it.
     */
    private static final int FORCE_DIVISOR = 8;

    private final int group;
    private final Ticker ticker;
    private final SegmentAllocator allocator;
    private final SegmentSet segments;
    private final LogListener listener;
    private final FileSystem.Guard guard;
    private final int forceDueBytes;

    /** The segment of the next record. Written under the append lock. */
    private volatile Segment active;

    /** Offset of the next record in {@link #active}. Written under the append lock. */
    private volatile int appendOffset;

    /** Records that were appended and not yet taken. Guarded by the append lock. */
    private Batch pending = new Batch();

    /** The segment of the last written record. Guarded by the commit lock. */
    private Segment written;

    /** The usual size of a group that is fsynced. Guarded by the commit lock. */
    private long usualBytes;

    /** How often parts were fsynced before the end of their batch. */
    private final AtomicLong partForces = new AtomicLong();

    private final WriteStalls stalls;
    private final WaitLog diskWaits = new WaitLog();
    private final PatientWriter patient = new PatientWriter();
    private final BufferPool buffers;
    private volatile @Nullable IOException failure;

    /** Left free beside the reserve for deletes, since edits of the manifest take space from it. */
    private static final int MANIFEST_BYTES = 4 << 10;

    /** Size of the last record that was refused to keep the reserve for deletes; 0 if there was none. */
    private volatile int refusedBytes;

    LogWriter(LogConfig config, SegmentAllocator allocator, SegmentSet segments, Segment active, WriteStalls stalls) {
        this.stalls = stalls;
        this.group = config.group();
        this.ticker = config.ticker();
        this.listener = config.listener();
        this.guard = config.guard();
        this.forceDueBytes = config.segmentBytes() / FORCE_DIVISOR;
        this.allocator = allocator;
        this.segments = segments;
        this.active = active;
        this.written = active;
        this.appendOffset = active.end();
        this.buffers = config.disk().logBuffers();
        config.disk().watch(this::remainingBytes, () -> allocator.reservedBytes(remainingBytes()));
    }

    /** Records that are written together. */
    static final class Batch {
        private final List<Run> runs = new ArrayList<>(1);
        private int records;
        private long bytes;

        /** The share of {@link #bytes} that belongs to parts of large writes. */
        private long partBytes;

        boolean isEmpty() {
            return records == 0;
        }

        /** Returns the size in bytes of log. */
        long bytes() {
            return bytes;
        }
    }

    /** Adjacent records in one segment. */
    private static final class Run {
        private final Segment segment;
        private final int offset;
        private ByteBuffer bytes;
        private boolean seals;

        /** The run's only record; null if {@link #bytes} has the records. */
        private @Nullable Deferred deferred;

        Run(Segment segment, int offset, ByteBuffer bytes) {
            this.segment = segment;
            this.offset = offset;
            this.bytes = bytes;
        }
    }

    /** A record that is copied only when it is written: a large one, or a part of a large write. */
    private record Deferred(RecordHeader header, Supplier<ByteBuffer> frames, boolean isPart) {}

    /**
     * Appends a record after the last one.
     *
     * @param frames the frames of the record, or null for none. They must not change until they are written
     * @param claim how much of the reserve for deletes the record may use
     * @return its {@link LogPosition}
     * @throws IoErrors.DiskFullException if the segment is full and there is no space for another; the log is unchanged
     * @throws LogFailedException if the log has failed
     */
    long append(
            RecordType type,
            long index,
            long term,
            long timeMicros,
            long firstRevision,
            @Nullable ByteBuffer frames,
            int frameCount,
            SpaceClaim claim)
            throws IOException {
        int length = RecordHeader.BYTES + (frames == null ? 0 : frames.limit());
        makeRoom(index, term, timeMicros, firstRevision, length, claim);
        if (frames != null && length > PIECE_BYTES) {
            RecordHeader header = new RecordHeader(
                    length, group, type, index, term, timeMicros, firstRevision, active.durableEnd(), frameCount);
            return defer(new Deferred(header, () -> frames, false));
        }
        provide(length);
        long position = LogPosition.of(active.number(), appendOffset);
        try {
            put(type, length, index, term, timeMicros, firstRevision, frames, frameCount);
        } catch (RuntimeException | Error e) {
            throw fail(e); // Records that were appended before may be damaged.
        }
        return position;
    }

    /**
     * Makes sure that the last segment takes so many bytes of data behind the given state.
     *
     * @throws IoErrors.DiskFullException if there is no space for them; the log is unchanged
     */
    void makeRoom(LogState state, int length) throws IOException {
        makeRoom(
                state.lastIndex() + 1,
                state.lastTerm(),
                state.timeMicros(),
                state.nextRevision(),
                length,
                SpaceClaim.DATA);
    }

    private void makeRoom(long index, long term, long timeMicros, long revision, int length, SpaceClaim claim)
            throws IOException {
        throwIfFailed();
        boolean reserve = claim != SpaceClaim.DELETES;
        if (reserve) {
            requireReserve(length, claim);
        }
        int left = remainingBytes() - length;
        if (left < 0) {
            roll(index, term, timeMicros, revision, Math.addExact(length, part(length, claim)));
        } else if (reserve && left < part(active.capacity(), claim)) {
            allocator.requireSpare();
        }
    }

    /**
     * Appends a part of a large write, for which {@link #makeRoom(LogState, int)} was called. Its frames are copied
     * only when they are written. So the append lock is held briefly, and one buffer serves all parts.
     *
     * @param after the state of the log after the part
     * @return its {@link LogPosition}
     */
    long appendPart(LogState after, WriteParts parts, int number) {
        int length = RecordHeader.BYTES + parts.sizeBytes(number);
        RecordHeader header = new RecordHeader(
                length,
                group,
                RecordType.WRITES,
                after.lastIndex(),
                after.lastTerm(),
                after.timeMicros(),
                after.nextRevision(),
                active.durableEnd(),
                parts.frames(number));
        pending.partBytes += length;
        return defer(new Deferred(header, () -> parts.part(number), true));
    }

    private long defer(Deferred record) {
        Run run = new Run(active, appendOffset, ByteBuffer.allocate(0));
        run.deferred = record;
        pending.runs.add(run);
        appendOffset = run.offset + record.header().length();
        pending.records++;
        pending.bytes += record.header().length();
        return LogPosition.of(active.number(), run.offset);
    }

    /**
     * Returns the part of a segment that data leaves free until the next segment is ready. Only then is it certain that
     * there will be one.
     */
    private int part(int segmentBytes, SpaceClaim claim) {
        return (int) claim.keptOf(Math.min(allocator.deleteBytes(), segmentBytes / RESERVE_DIVISOR));
    }

    private void requireReserve(int length, SpaceClaim claim) throws IoErrors.DiskFullException {
        long kept = claim.keptOf(allocator.deleteBytes());
        if (!leaves(length, kept)) {
            refusedBytes = length;
            throw new IoErrors.DiskFullException("it needs " + length + " bytes of log; available: "
                    + Math.max(0, room() - kept) + ", and " + kept + " more for deletes");
        }
    }

    /**
     * True if the reserve for deletes remains free after a record of this size. Asks the file system only in case of
     * doubt.
     */
    private boolean leaves(int length) {
        return leaves(length, allocator.deleteBytes());
    }

    private boolean leaves(int length, long kept) {
        return allocator.reservedBytes(remainingBytes()) - length >= kept
                || allocator.isPlenty()
                || room() - length >= kept + MANIFEST_BYTES;
    }

    /** Allocates the memory for a record before anything is changed. */
    private void provide(int length) throws NoMemoryException {
        try {
            room(length);
        } catch (OutOfMemoryError e) {
            throw new NoMemoryException("not enough memory for a record of " + length + " bytes", e);
        }
    }

    /**
     * Seals the last segment after the appended records, and continues in a new one. Does nothing if the segment has no
     * records.
     *
     * @throws IoErrors.DiskFullException if there is no space for another segment; the log is unchanged
     */
    void seal(LogState state) throws IOException {
        throwIfFailed();
        if (appendOffset > FileHeader.BYTES) {
            roll(state.lastIndex() + 1, state.lastTerm(), state.timeMicros(), state.nextRevision(), 0);
        }
    }

    /** @param room size of the records that the next segment must be able to hold, without its seal */
    private void roll(long index, long term, long timeMicros, long revision, int room) throws IOException {
        provide(SEAL_BYTES);
        SegmentAllocator.Fresh fresh = allocator.take(Math.addExact(room, 2 * SEAL_BYTES));
        Segment successor = segments.add(fresh);
        ByteBuffer seal = sealFrame(successor.id());
        put(RecordType.SEAL, SEAL_BYTES, index - 1, term, timeMicros, revision, seal, 1);
        pending.runs.getLast().seals = true;
        active = successor;
        appendOffset = successor.end();
    }

    /** Returns the frame of a seal, which contains the id of the next segment. */
    static ByteBuffer sealFrame(long successorId) {
        byte[] id = ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(successorId)
                .array();
        return new FrameEncoder(SEAL_BYTES)
                .add(FrameKind.OPAQUE, false, Frames.SYSTEM, new byte[0], id)
                .payload();
    }

    private void put(
            RecordType type,
            int length,
            long index,
            long term,
            long timeMicros,
            long firstRevision,
            @Nullable ByteBuffer frames,
            int frameCount) {
        RecordHeader header = new RecordHeader(
                length, group, type, index, term, timeMicros, firstRevision, active.durableEnd(), frameCount);
        int offset = appendOffset;
        encode(room(length), header, frames, active.id(), offset);
        appendOffset = offset + length;
        pending.records++;
        pending.bytes += length;
    }

    /** Writes a record at the target's position. Its checksums are salted with its place in the segment. */
    static void encode(
            ByteBuffer target, RecordHeader header, @Nullable ByteBuffer frames, long segmentId, int offset) {
        int at = target.position();
        header.write(target, at, segmentId, offset);
        target.position(at + RecordHeader.BYTES);
        if (frames != null) {
            target.put(frames.duplicate());
            salt(target, at + RecordHeader.BYTES, at + header.length(), segmentId, offset - at);
        }
    }

    /**
     * Adds the salt to the checksums of the frames between two indexes of a buffer, or removes it.
     *
     * @param base offset in the segment minus index in the buffer
     */
    static void salt(ByteBuffer target, int from, int to, long segmentId, int base) {
        for (int at = from; at < to; at += (int) Frames.length(target, at)) {
            target.putInt(at, target.getInt(at) ^ Checksum.salt(segmentId, base + at));
        }
    }

    /** Returns the buffer of the current run, with this many bytes free at its position. */
    private ByteBuffer room(int bytes) {
        Run run = pending.runs.isEmpty() ? null : pending.runs.getLast();
        if (run == null || run.segment != active || run.deferred != null) {
            run = new Run(active, appendOffset, buffer(bytes));
            pending.runs.add(run);
        }
        if (run.bytes.remaining() < bytes) {
            ByteBuffer larger = buffer(Math.max(run.bytes.position() + bytes, 2 * run.bytes.capacity()));
            larger.put(run.bytes.flip());
            buffers.giveBack(run.bytes);
            run.bytes = larger;
        }
        return run.bytes;
    }

    private ByteBuffer buffer(int bytes) {
        return buffers.take(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Returns the records that were appended since the last call. */
    Batch take() {
        Batch taken = pending;
        pending = new Batch();
        return taken;
    }

    SegmentAllocator allocator() {
        return allocator;
    }

    /** Returns the last segment. */
    Segment active() {
        return active;
    }

    /** Returns the bytes that were appended and not yet taken, without parts. It is 0 only if no record is pending. */
    long pendingBytes() {
        return pending.bytes - pending.partBytes;
    }

    /** Returns how many more bytes fit in the last segment. Exact under the append lock. */
    int remainingBytes() {
        return Math.max(0, active.capacity() - SEAL_BYTES - appendOffset);
    }

    /** Returns how many more bytes of log the disk can take. Exact under the append lock. */
    long room() {
        return allocator.room(remainingBytes());
    }

    /** True if all data is refused, so that the remaining space stays free for deletes. */
    boolean lacksSpace() {
        return patient.isWaiting() || !leaves(0);
    }

    /** True if the last refused data would be refused again. */
    boolean refuses() {
        return patient.isWaiting() || !leaves(refusedBytes);
    }

    /** True if there may soon be no space for data. */
    boolean isNearlyFull() {
        return patient.isWaiting() || !leaves(Math.max(refusedBytes, (int) allocator.deleteBytes()));
    }

    /**
     * Writes a batch, and fsyncs it if {@code force} is true. After a failure the log has failed for good.
     *
     * @param writes number of client writes in the batch, for the listener
     */
    void write(Batch batch, boolean force, int writes) throws IOException {
        if (force) { // A write without an fsync takes less time than the check, and is checked within a second.
            checkDirectory();
        }
        throwIfFailed();
        long beganNanos = force ? ticker.nanos() : 0;
        if (force) {
            usualBytes += (batch.bytes - usualBytes) / USUAL_GROUPS;
            diskWaits.begin(beganNanos);
            stalls.logWriteBegins(beganNanos);
        }
        try {
            for (Run run : batch.runs) {
                Segment segment = run.segment;
                Deferred deferred = run.deferred;
                int end = run.offset
                        + (deferred == null
                                ? run.bytes.position()
                                : deferred.header().length());
                if (deferred == null) {
                    patient.write(segment.file(), run.bytes.flip(), run.offset, !force && !run.seals);
                    buffers.giveBack(run.bytes);
                } else {
                    writeInPieces(run, deferred, !force);
                }
                segment.written(end);
                if (force && !run.seals && Math.max(batch.bytes, usualBytes) <= MAX_BYTES_TO_WRITE_AHEAD) {
                    segment.writeAhead();
                }
                written = segment;
                // One long fsync would look like a stalled disk.
                if (force && deferred != null && deferred.isPart() && isForceDue()) {
                    force(segment, 0, 0);
                    partForces.incrementAndGet();
                }
                if (run.seals) {
                    force(segment, writes, batch.bytes);
                    segment.file().truncate(end); // Only now: a truncated file without a seal counts as damaged.
                    segment.seal(); // Last, since a checkpoint may now pass the segment and delete it.
                }
            }
            if (force) {
                force(written, writes, batch.bytes);
            }
        } catch (IOException | RuntimeException | Error e) {
            throw fail(e);
        } finally {
            if (force) {
                long endedNanos = ticker.nanos();
                diskWaits.end(endedNanos);
                stalls.logWriteEnds(endedNanos);
            }
        }
    }

    /** Makes the log fail if the store no longer owns its directory. */
    private void checkDirectory() {
        try {
            guard.check();
        } catch (IOException e) {
            var _ = fail(e);
        }
    }

    private void writeInPieces(Run run, Deferred record, boolean lazily) throws IOException {
        ByteBuffer frames = record.frames().get().duplicate().order(ByteOrder.LITTLE_ENDIAN);
        int pieceBytes = Math.min(record.header().length(), PIECE_BYTES);
        ByteBuffer piece = buffer(pieceBytes);
        encode(piece, record.header(), null, run.segment.id(), run.offset);
        int base = run.offset + RecordHeader.BYTES;
        int frame = 0;
        for (int from = 0; from < frames.limit(); piece.clear()) {
            int shift = piece.position() - from;
            int to = Math.min(frames.limit(), pieceBytes - shift);
            piece.put(frames.slice(from, to - from));
            for (; frame + Integer.BYTES <= to; frame += (int) Frames.length(frames, frame)) {
                piece.putInt(frame + shift, frames.getInt(frame) ^ Checksum.salt(run.segment.id(), base + frame));
            }
            from = Math.min(to, frame); // A checksum that was cut goes into the next piece.
            patient.write(run.segment.file(), piece.position(0).limit(from + shift), base - shift, lazily);
        }
        buffers.giveBack(piece);
    }

    long partForces() {
        return partForces.get();
    }

    WaitLog diskWaits() {
        return diskWaits;
    }

    /** Makes a write that waits for space fail, and the log with it, since no thread will wait for it any more. */
    void waitNoLonger() {
        patient.end();
    }

    /**
     * True if so many bytes were written since the last fsync that the next one is due. The caller holds the commit
     * lock.
     */
    boolean isForceDue() {
        return written.end() - written.durableEnd() >= forceDueBytes;
    }

    private void force(Segment segment, int writes, long bytes) throws IOException {
        long begin = ticker.nanos();
        if (segment.force()) {
            listener.forced(ticker.nanos() - begin, writes, bytes);
        }
    }

    /**
     * Fsyncs everything written. May run concurrently with {@link #write}. After a failure the log has failed for good.
     */
    void force() throws IOException {
        throwIfFailed();
        try {
            for (Segment segment : segments.ofLog().reversed()) {
                if (segment.sealed()) {
                    break;
                }
                force(segment, 0, 0);
            }
        } catch (IOException | RuntimeException | Error e) {
            throw fail(e);
        }
    }

    /**
     * Records in the last bytes of the segment up to where it is on the device. Only a seal may overwrite these bytes.
     * The mark stays true whatever is written later.
     *
     * <p>The caller excludes appends and commits. The mark is not fsynced.
     *
     * @return false if the disk is too full for the mark
     */
    boolean markEnd(LogState state) throws IOException {
        int offset = active.capacity() - RecordHeader.BYTES;
        ByteBuffer mark = ByteBuffer.allocate(RecordHeader.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        new RecordHeader(
                        RecordHeader.BYTES,
                        group,
                        RecordType.DURABLE,
                        state.lastIndex(),
                        state.lastTerm(),
                        state.timeMicros(),
                        state.nextRevision(),
                        active.durableEnd(),
                        0)
                .write(mark, 0, active.id(), offset);
        try {
            active.file().write(mark, offset);
            return true;
        } catch (IoErrors.DiskFullException e) {
            logger.debug("the log gets no durable mark, since the disk is full", e);
            return false;
        }
    }

    OutcomeUnknownException fail(Throwable e) {
        IOException cause = e instanceof IOException io ? io : new IOException(e);
        if (failure == null) {
            logger.error(
                    "the log has failed, and accepts no writes until the store is reopened: {}",
                    IoErrors.describe(cause));
        }
        failure = cause;
        return new OutcomeUnknownException(cause);
    }

    /** Returns the reason why the log accepts no more writes, or null if it accepts them. */
    @Nullable
    IOException failure() {
        return failure;
    }

    void throwIfFailed() throws LogFailedException {
        IOException cause = failure;
        if (cause != null) {
            throw new LogFailedException(cause);
        }
    }
}
