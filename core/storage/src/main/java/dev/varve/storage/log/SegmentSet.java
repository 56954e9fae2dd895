package dev.varve.storage.log;

import dev.varve.storage.format.FileKind;
import dev.varve.storage.io.FileCache;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The segments of a store, both of the log and value segments, by number and by id. Thread-safe; lookups take no lock.
 */
public final class SegmentSet implements Closeable {

    private static final long UNCHARGED_BYTES = 2 << 20;

    /** A larger value is never compressed. */
    private static final int COMPRESSED_BYTES_MAX = 16 << 20;

    /** An array takes whole regions of the heap, and a codec may expand a value. */
    private static final int COPY_MARGIN_BYTES = 2 << 20;

    /** In the order of their numbers. Guarded by this. */
    private final List<Segment> segments = new ArrayList<>();

    /** Replaced when it grows and when a segment is removed, so that readers need no lock. */
    private volatile SegmentTable byNumber = new SegmentTable(List.of());

    private final Map<Long, Segment> byId = new ConcurrentHashMap<>();
    private final Allocator allocator;
    private final FileCache fileCache;

    /** Guarded by this. */
    private int nextNumber;

    /** Null after a segment was added or removed. Written under this. */
    private volatile @Nullable LogSegments log;

    /** The segments of the log. Only those that were not sealed yet can still grow. */
    private record LogSegments(List<Segment> all, List<Segment> unsealed, long sealedBytes) {}

    /** Creates a set whose readers have unlimited memory. */
    public SegmentSet() {
        this(Allocator.unlimited());
    }

    /** Creates a set that shares the limit of open files with no other store. */
    public SegmentSet(Allocator allocator) {
        this(allocator, new FileCache());
    }

    /** @param allocator is charged by {@link #awaitMemory} */
    public SegmentSet(Allocator allocator, FileCache fileCache) {
        this.allocator = allocator;
        this.fileCache = fileCache;
    }

    /** Returns the cache for the files of these segments, and for those of the tables that point to them. */
    public FileCache fileCache() {
        return fileCache;
    }

    /**
     * Waits for memory from the node's reserve, in which background work reads from these segments. The caller must
     * close the result before it waits for anything but the disk.
     *
     * @param bytes up to 2 MiB are not charged. Each thread of such work may hold that much
     */
    public Account awaitMemory(long bytes) throws InterruptedIOException {
        Account memory = allocator.open(Purpose.NODE);
        if (bytes > UNCHARGED_BYTES && !memory.awaitBlocking(bytes, () -> false)) {
            throw new InterruptedIOException("interrupted while waiting for memory");
        }
        return memory;
    }

    /** Returns the size of the largest value that is compressed. It must fit into the node's reserve with its copy. */
    public int compressedBytesMax() {
        long bytes = allocator.sureBytes(Purpose.NODE) / 2 - COPY_MARGIN_BYTES;
        return allocator.isLimited() ? Math.clamp(bytes, 4 << 20, COMPRESSED_BYTES_MAX) : COMPRESSED_BYTES_MAX;
    }

    /** Returns the memory that the compression of a value takes. No codec expands a value by more than a 64th. */
    public long compressionBytes(int valueLength) {
        return valueLength > compressedBytesMax() ? 0 : Allocator.sizeOf(valueLength + valueLength / 64L);
    }

    Segment add(SegmentAllocator.Fresh fresh) {
        return add(FileKind.LOG, fresh.id(), fresh.file(), fresh.capacity());
    }

    /** Adds a value segment. */
    Segment addValues(long id, StoreFile file) {
        return add(FileKind.VALUES, id, file, Integer.MAX_VALUE);
    }

    private synchronized Segment add(FileKind kind, long id, StoreFile file, int capacity) {
        Segment segment = new Segment(kind, nextNumber++, id, file, capacity);
        SegmentTable table = byNumber.isFull() ? new SegmentTable(segments) : byNumber;
        table.add(segment);
        byNumber = table;
        segments.add(segment);
        byId.put(segment.id(), segment);
        log = null;
        return segment;
    }

    /** Returns the segment with this number, as in a {@link LogPosition}. */
    public Segment get(int number) {
        Segment segment = byNumber.find(number);
        if (segment == null) {
            throw new IllegalStateException("segment number " + number + " has been removed");
        }
        return segment;
    }

    /** Returns the segment with this number, or null if there is none. */
    public @Nullable Segment find(int number) {
        return byNumber.find(number);
    }

    /** Returns the segment with this id, or null if there is none. */
    public @Nullable Segment find(long id) {
        return byId.get(id);
    }

    /** Returns all segments, in the order of their numbers. */
    public synchronized List<Segment> all() {
        return new ArrayList<>(segments);
    }

    /** Returns the disk space of all segments. */
    public long bytes() {
        return sizes().getSum();
    }

    /** Returns statistics of the disk space of each segment. */
    LongSummaryStatistics sizes() {
        LongSummaryStatistics sizes = new LongSummaryStatistics();
        for (Segment segment : byId.values()) { // A seal frees the rest of a segment, however early it comes.
            sizes.accept(segment.isLog() && !segment.sealed() ? segment.capacity() : segment.end());
        }
        return sizes;
    }

    /** Returns the segments of the log, in its order. */
    public List<Segment> ofLog() {
        return log().all;
    }

    /** Returns the bytes of the records in the log. */
    public long logBytes() {
        LogSegments known = log();
        return known.sealedBytes
                + known.unsealed.stream().mapToLong(Segment::end).sum();
    }

    /** Walks all segments only after one was added, sealed or removed. */
    private LogSegments log() {
        LogSegments known = log;
        return known == null || known.unsealed.stream().anyMatch(Segment::sealed) ? listLog() : known;
    }

    private synchronized LogSegments listLog() {
        List<Segment> all = all().stream().filter(Segment::isLog).toList();
        Map<Boolean, List<Segment>> bySealed = all.stream().collect(Collectors.partitioningBy(Segment::sealed));
        long sealedBytes = bySealed.getOrDefault(true, List.of()).stream()
                .mapToLong(Segment::end)
                .sum();
        LogSegments listed = new LogSegments(all, bySealed.getOrDefault(false, List.of()), sealedBytes);
        log = listed;
        return listed;
    }

    /**
     * Returns the next segment of the log if only the seal follows this offset in the given segment; otherwise null.
     */
    public @Nullable Segment successor(Segment segment, int offset) {
        if (!segment.sealed() || offset != segment.end() - LogWriter.SEAL_BYTES) {
            return null;
        }
        return ofLog().stream()
                .filter(each -> each.number() > segment.number())
                .findFirst()
                .orElse(null);
    }

    /** Removes a segment without closing it. */
    synchronized void remove(Segment segment) {
        segments.removeIf(each -> each.number() == segment.number());
        byNumber = new SegmentTable(segments);
        byId.remove(segment.id());
        log = null;
    }

    /** Closes all segments, even if some fail. Throws the first failure, with the others suppressed. */
    @Override
    public void close() throws IOException {
        IOException failure = null;
        for (Segment segment : all()) {
            try {
                segment.close();
            } catch (IOException e) {
                if (failure == null) {
                    failure = e;
                } else {
                    failure.addSuppressed(e);
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
