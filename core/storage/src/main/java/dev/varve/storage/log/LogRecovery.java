package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the log from a known position to its end when a store is opened, and decides how it ended.
 *
 * <p>Segments are chained: a seal names its successor. After the last valid record of the last segment there is one of
 * three things:
 *
 * <ul>
 * <li>Zeroes to the end of the file. The log ends here.
 * <li>Other bytes, and no proof that they were durable. They are the unsynced tail of a process that died or a machine
 *     that lost power. Any sectors of the last group may be missing, with valid records after the gap. The tail is
 *     truncated.
 * <li>Damage to durable records. The proof is in a later record, in a later segment that is in use, in the manifest, or
 *     in the durable mark. Nothing is truncated. A {@link CorruptionException} names the position.
 * </ul>
 *
 * <p>A segment with a truncated tail is sealed there, and the log continues in a new one. So a valid record after the
 * truncation is never taken for a continuation of later records. On a full disk without space for another segment, the
 * tail is overwritten with zeroes for the same reason.
 */
final class LogRecovery {

    private static final Logger logger = LoggerFactory.getLogger(LogRecovery.class);

    private static final int CLEAR_BYTES = 1 << 20;

    private final LogConfig config;
    private final SegmentSet segments;
    private final SegmentAllocator allocator;
    private final EntryIndex entries;
    private final Log.Replay sink;
    private final LogStart start;
    private final LogWalk walk;
    private final Set<Long> visited = new HashSet<>();
    private final LogSurvey survey = new LogSurvey();
    private long firstIndex;
    private long records;

    /**
     * @param segments an empty set, which this fills
     * @param allocator creates a segment if one is needed
     * @param entries an empty index, which this fills
     * @param sink receives the entries
     * @param start what is known about the log
     */
    LogRecovery(
            LogConfig config,
            SegmentSet segments,
            SegmentAllocator allocator,
            EntryIndex entries,
            Log.Replay sink,
            LogStart start) {
        this.config = config;
        this.segments = segments;
        this.allocator = allocator;
        this.entries = entries;
        this.sink = sink;
        this.start = start;
        this.walk = new LogWalk(config.group(), segments, entries, start.before());
    }

    /** The segment in which the log ends. */
    private record End(Segment segment, boolean torn, List<Doubt> doubtful) {}

    /** The end of a segment, from an offset on, that may not be on the device. */
    private record Doubt(Segment segment, int from) {}

    /**
     * Opens the segments, reads the log to its end, and repairs the end.
     *
     * @throws CorruptionException if durable data is damaged; then nothing has been changed
     */
    RecoveredLog recover() throws IOException {
        SegmentOpener opener =
                new SegmentOpener(config.files(), config.directory(), config.storeId(), segments.fileCache());
        for (SegmentOpener.Opened opened : opener.log(start.segmentIds(), start.segmentId())) {
            Segment segment = segments.add(new SegmentAllocator.Fresh(opened.id(), opened.file(), opened.capacity()));
            if (opened.isDeferred()) {
                segment.finish(opened.capacity());
            }
        }
        firstIndex = start.before().lastIndex() + 1;
        survey.begin(start.before());
        if (start.segmentId() == 0) {
            List<Segment> unused = segments.ofLog();
            for (Segment segment : unused) {
                checkEmpty(segment);
            }
            Segment active = segments.add(allocator.create(0));
            return new RecoveredLog(active, walk.state(), firstIndex, 0, 0, Set.of(), survey, unused);
        }
        Segment first = begin(start.segmentId());
        LogStart.Earlier earlier = start.earlier() != null || config.changeBytes() == 0
                ? start.earlier()
                : new PrecedingSegments(segments).atMost(config.changeBytes(), first);
        if (earlier != null) {
            firstIndex = earlier.before().lastIndex() + 1;
            entries.follow(new EarlierEntries(
                    config.group(),
                    segments,
                    new EarlierEntries.Place(begin(earlier.segmentId()), earlier.offset(), earlier.before()),
                    new EarlierEntries.Place(first, start.offset(), start.before())));
        }
        End end = read(first);
        List<Segment> unused = unused();
        for (Segment segment : segments.ofLog()) {
            if (segment.sealed() || visited.contains(segment.id()) || unused.contains(segment)) {
                continue;
            }
            SegmentOpener.reportDamage(segment.file());
            if (!(segment.file() instanceof DamagedFile)) {
                segment.finish((int) segment.file().size()); // Segments before the one in which replay started.
            }
        }
        for (Doubt doubt : end.doubtful()) {
            doubt.segment().forceAgain(doubt.from());
        }
        Segment active = end.segment();
        active.keepOpen();
        long cutBytes = 0;
        if (end.torn()) {
            cutBytes = active.file().size() - active.end();
            active = cutTail(active);
        }
        return new RecoveredLog(
                active, walk.state(), firstIndex, records, cutBytes, Set.copyOf(visited), survey, unused);
    }

    private Segment begin(long segmentId) throws CorruptionException {
        Segment segment = segments.find(segmentId);
        if (segment == null) {
            throw new CorruptionException(
                    new FileName(FileKind.LOG, segmentId).toString(),
                    0,
                    "the log starts in this segment, which is missing");
        }
        return segment;
    }

    /**
     * Throws if a segment has records. Before the first checkpoint none has. Otherwise the manifest has lost its last
     * edits.
     */
    private static void checkEmpty(Segment segment) throws IOException {
        if (inUse(segment)) {
            throw new CorruptionException(
                    segment.name().toString(),
                    FileHeader.BYTES,
                    "it has records, but the manifest has no checkpoint: the manifest was truncated");
        }
    }

    private static boolean inUse(Segment segment) throws IOException {
        if (segment.file() instanceof DamagedFile) {
            return false;
        }
        return new LogScanner(segment, FileHeader.BYTES, RecordHeader.BYTES).next();
    }

    /** Returns segments that an earlier process prepared and the log never reached. */
    private List<Segment> unused() {
        return segments.ofLog().stream()
                .filter(segment -> segment.id() == start.segmentId() || isLater(segment, start.segmentId()))
                .filter(segment -> !visited.contains(segment.id()))
                .toList();
    }

    /** True if this node created the segment after the one with the given id. */
    private static boolean isLater(Segment segment, long id) {
        return FileName.origin(segment.id()) == FileName.origin(id)
                && Integer.compareUnsigned(FileName.count(segment.id()), FileName.count(id)) > 0;
    }

    private End read(Segment first) throws IOException {
        Segment segment = first;
        int from = start.offset();
        List<Doubt> doubtful = new ArrayList<>();
        while (true) {
            visited.add(segment.id());
            LogScanner scanner = new LogScanner(segment, from).readingAhead();
            int proven = from;
            if (scanner.next()) {
                doubtful.clear(); // A segment is used only after the previous one is on the device.
                do {
                    proven = Math.max(proven, scanner.header().durableOffset());
                    accept(segment, scanner);
                } while (scanner.next());
            }
            segment.written(scanner.offset());
            segment.forced(Math.min(proven, scanner.offset()));
            if (proven < scanner.offset()) {
                doubtful.add(new Doubt(segment, proven));
            }
            if (!scanner.sealed()) {
                boolean torn = !scanner.onlyZeroesFollow();
                checkTail(segment, scanner, torn, Math.max(proof(segment), scanner.markedEnd()));
                return new End(segment, torn, doubtful);
            }
            segment.forced(scanner.offset());
            segment.seal();
            segment = walk.successor(segment, scanner);
            from = segment.end();
        }
    }

    private void accept(Segment segment, LogScanner scanner) throws IOException {
        RecordHeader header = scanner.header();
        records++;
        walk.accept(segment, scanner);
        survey.add(header);
        if (header.type().isEntry()) {
            sink.entry(header, LogPosition.of(segment.number(), scanner.recordOffset()), scanner.payload());
        } else if (header.type() == RecordType.RESET) {
            firstIndex = header.index() + 1;
        }
    }

    /** Returns the offset up to which the manifest and later segments prove that the last segment was durable. */
    private int proof(Segment end) throws IOException {
        for (Segment segment : segments.ofLog()) {
            if (isLater(segment, end.id()) && inUse(segment)) {
                return Integer.MAX_VALUE; // A segment is used only after the previous one is on the device.
            }
        }
        return end.id() == start.durableSegmentId() ? start.durableOffset() : 0;
    }

    private static void checkTail(Segment segment, LogScanner scanner, boolean torn, int provenElsewhere)
            throws IOException {
        int proven = torn ? Math.max(provenElsewhere, scanner.durabilityProvenBehind()) : provenElsewhere;
        if (scanner.offset() < proven) {
            throw new CorruptionException(
                    segment.name().toString(),
                    scanner.offset(),
                    scanner.trouble() + ", although the log had been durable "
                            + (proven == Integer.MAX_VALUE ? "to its end" : "up to offset " + proven)
                            + ". Nothing was truncated");
        }
        long size = segment.file().size();
        if (size < segment.capacity()) {
            throw new CorruptionException(
                    segment.name().toString(),
                    scanner.offset(),
                    scanner.trouble() + ", and the file ends at offset " + size
                            + " without a seal: it was truncated, or its end is damaged. Nothing was changed");
        }
    }

    /**
     * Seals a segment after its last valid record, truncates the rest, and continues in a new segment. If the disk has
     * no space for one, overwrites the rest with zeroes and continues in the same segment.
     */
    private Segment cutTail(Segment torn) throws IOException {
        Segment successor;
        try {
            successor = segments.add(allocator.create(0));
        } catch (IOException e) {
            if (!IoErrors.isDiskFull(e) || allocator.isPrepared()) { // The manifest lacks space.
                throw e;
            }
            clearTail(torn);
            return torn;
        }
        ByteBuffer seal = ByteBuffer.allocate(LogWriter.SEAL_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        LogState state = walk.state();
        RecordHeader header = new RecordHeader(
                LogWriter.SEAL_BYTES,
                config.group(),
                RecordType.SEAL,
                state.lastIndex(),
                state.lastTerm(),
                state.timeMicros(),
                state.nextRevision(),
                torn.end(),
                1);
        LogWriter.encode(seal, header, LogWriter.sealFrame(successor.id()), torn.id(), torn.end());
        logger.warn(
                "{}: truncated an unsynced tail at offset {}: it was never acknowledged as durable",
                torn.name(),
                torn.end());
        int newEnd = torn.end() + LogWriter.SEAL_BYTES;
        torn.file().write(seal.flip(), torn.end());
        torn.file().sync();
        torn.file().truncate(newEnd);
        torn.file().sync();
        torn.written(newEnd);
        torn.forced(newEnd);
        torn.seal();
        return successor;
    }

    /**
     * Overwrites everything after the last valid record with zeroes, so that none of it is ever taken for later
     * records. This needs no new space. The first byte is cleared last. If an fsync fails, the page cache may return
     * zeroes that are not on the device. That byte then makes the next process clear the tail again.
     */
    private static void clearTail(Segment torn) throws IOException {
        long size = torn.file().size();
        torn.file().write(ByteBuffer.wrap(new byte[] {1}), torn.end());
        ByteBuffer zeroes = ByteBuffer.allocateDirect(CLEAR_BYTES);
        for (long at = torn.file().nextData(torn.end() + 1L); at < size; ) {
            zeroes.clear().limit((int) Math.min(CLEAR_BYTES, size - at));
            torn.file().write(zeroes, at);
            at = torn.file().nextData(at + zeroes.limit());
        }
        torn.file().sync();
        torn.file().write(ByteBuffer.allocate(1), torn.end());
        torn.file().sync();
        torn.forced(torn.end());
        logger.warn(
                "{}: cleared an unsynced tail from offset {} on: it was never acknowledged as durable. The disk is too"
                        + " full for another segment",
                torn.name(),
                torn.end());
    }
}
