package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The entries before the position at which replay of the log starts. A member keeps them for other members, which
 * seldom ask for them. So only the first record of each segment is read at first. The others are read, and verified,
 * when an entry of the segment is requested.
 *
 * <p>A truncation may reach back into earlier segments. The first record of a segment does not tell whether its own
 * entry was truncated later. It was not, or was restored unchanged, if one of these is true:
 *
 * <ul>
 * <li>The next segment begins with a later entry of the same term. Two logs that both have an entry of the same index
 *     and term are identical up to it (Raft, section 5.3).
 * <li>The segment was read, and has no truncation that reaches back before it.
 * </ul>
 *
 * <p>If neither is true, the records of the segment are read together with those of the segment before.
 *
 * <p>Thread-safe. Only {@link #find} reads from the device, and only {@link #find} waits for another reader.
 */
final class EarlierEntries {

    /** The last entry is searched for in this many bytes before the end. */
    private static final int TAIL_BYTES = 1 << 20;

    private final int group;
    private final SegmentSet segments;
    private final Part end;

    /** In the order of the log. Guarded by this. */
    private final List<Part> parts = new ArrayList<>();

    /** Entries below this index are no longer needed. Guarded by this. */
    private long firstKept;

    /** Entries above this index are truncated, or lie after the end. */
    private volatile long last;

    /** Held while records are read. */
    private final ReentrantLock reading = new ReentrantLock();

    /** Number of the first segment that is being read. It and its successors must stay open. */
    private volatile int readFrom = Integer.MAX_VALUE;

    /** The records from an entry up to the next part. */
    private static final class Part {

        private final Segment segment;
        private final int offset;

        /** The state of the log before the first entry. */
        private final LogState before;

        /**
         * The term of the first entry, or 0 if it is unknown. For the end of these entries, the term of the last entry.
         */
        private final long term;

        /** True if the first entry is known to be in the log still. */
        private volatile boolean lasting;

        /**
         * The positions of the entries; null until they were read. This and the following fields are guarded by
         * {@link #reading}.
         */
        private @Nullable EntryIndex entries;

        private long lowestKept;

        /** The damage that ended the reading early, or null. */
        private @Nullable CorruptionException damage;

        Part(Segment segment, int offset, LogState before, long term) {
            this.segment = segment;
            this.offset = offset;
            this.before = before;
            this.term = term;
        }

        long first() {
            return before.lastIndex() + 1;
        }

        long position() {
            return LogPosition.of(segment.number(), offset);
        }

        /** True if the first entry is certainly still in the log, as far as that is known without reading. */
        boolean lastsUpTo(Part next) {
            lasting |= term == next.term && first() < next.first();
            return lasting;
        }
    }

    /** A position in the log, and the state of the log before it. */
    record Place(Segment segment, int offset, LogState before) {}

    /**
     * Reads the first record of each segment.
     *
     * @param group the Raft group to which all records must belong
     * @param begin the position of the first of these entries
     * @param end the position after the last one
     */
    EarlierEntries(int group, SegmentSet segments, Place begin, Place end) throws IOException {
        this.group = group;
        this.segments = segments;
        this.end = new Part(end.segment, end.offset, end.before, end.before.lastTerm());
        this.last = end.before.lastIndex();
        Part oldest = new Part(begin.segment, begin.offset, begin.before, 0);
        oldest.lasting = true;
        parts.add(oldest);
        for (Segment segment : segments.ofLog()) {
            if (segment.number() > begin.segment.number()
                    && LogPosition.of(segment.number(), FileHeader.BYTES) < this.end.position()) {
                addPart(segment);
            }
        }
    }

    /**
     * Adds a part for a segment. A segment without a valid first entry is read with the part before it, which then
     * reports the damage.
     */
    private void addPart(Segment segment) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(RecordHeader.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        try {
            if (segment.read(bytes, FileHeader.BYTES) < RecordHeader.BYTES) {
                return;
            }
        } catch (CorruptionException e) {
            return;
        }
        RecordHeader header = RecordHeader.read(bytes, 0, segment.id(), FileHeader.BYTES);
        if (header != null && header.type().isEntry()) {
            LogState before = new LogState(header.index() - 1, 0, header.firstRevision(), header.timeMicros());
            parts.add(new Part(segment, FileHeader.BYTES, before, header.term()));
        }
    }

    /** True if these entries reach up to this index. */
    boolean reach(long index) {
        return index <= last;
    }

    /**
     * Returns where to look for an entry. May read segments.
     *
     * @throws CorruptionException if damage makes the entry unreachable
     * @throws IllegalArgumentException if the entry is no longer needed
     */
    EntryIndex.Start find(long index) throws IOException {
        reading.lock();
        try {
            EntryIndex.Start start = index == end.before.lastIndex() ? findLast() : null;
            return start != null ? start : findInParts(index);
        } finally {
            readFrom = Integer.MAX_VALUE;
            reading.unlock();
            forget();
        }
    }

    private EntryIndex.Start findInParts(long index) throws IOException {
        Part next = end;
        for (Part part : snapshot().reversed()) {
            if (!part.lastsUpTo(next) && !lasts(part, next)) {
                remove(part);
                continue;
            }
            if (part.first() <= index) {
                return find(index, part, next);
            }
            next = part;
        }
        throw new IllegalArgumentException("the log has no entry " + index);
    }

    private boolean lasts(Part part, Part next) throws IOException {
        read(part, next);
        if (part.damage != null) {
            throw part.damage.again(); // A truncation may follow the damage.
        }
        part.lasting = part.lowestKept >= part.first();
        return part.lasting;
    }

    private EntryIndex.Start find(long index, Part part, Part next) throws IOException {
        if (index == part.first()) {
            return new EntryIndex.Start(part.position(), 0);
        }
        EntryIndex.Start start = read(part, next).lookUp(index);
        if (start != null) {
            return start;
        }
        throw part.damage != null
                ? part.damage.again()
                : new CorruptionException(
                        part.segment.name().toString(), part.offset, "entry " + index + " is missing");
    }

    /** See {@link EntryIndex#lastOfRun}. */
    long lastOfRun(long index) {
        reading.lock();
        try {
            for (Part part : snapshot().reversed()) {
                if (part.first() <= index) {
                    return part.entries == null ? 0 : Math.min(last, part.entries.lastOfRun(index));
                }
            }
            return 0;
        } finally {
            reading.unlock();
        }
    }

    private EntryIndex read(Part part, Part next) throws IOException {
        EntryIndex known = part.entries;
        if (known != null) {
            return known;
        }
        readFrom = part.segment.number();
        EntryIndex found = new EntryIndex();
        LogWalk walk = new LogWalk(group, segments, found, part.before);
        try {
            walk(walk, part, next);
        } catch (CorruptionException e) {
            if (e.isUnreadable()) {
                throw e; // The device may be able to read it later.
            }
            part.damage = e;
        }
        part.lowestKept = walk.lowestKept();
        part.entries = found;
        return found;
    }

    private static void walk(LogWalk walk, Part part, Part next) throws IOException {
        Segment segment = part.segment;
        int offset = part.offset;
        while (LogPosition.of(segment.number(), offset) < next.position()) {
            LogScanner scanner = new LogScanner(segment, offset).readingAhead();
            while (LogPosition.of(segment.number(), scanner.offset()) < next.position() && scanner.next()) {
                walk.accept(segment, scanner);
            }
            offset = scanner.offset();
            if (scanner.sealed()) {
                segment = walk.successor(segment, scanner);
                offset = FileHeader.BYTES;
            } else if (LogPosition.of(segment.number(), offset) < next.position()) {
                throw new CorruptionException(segment.name().toString(), offset, scanner.trouble());
            }
        }
    }

    /**
     * Returns the position of the last entry. It usually ends where these entries end; otherwise returns null. Raft
     * asks for this entry at each start. So no whole segment is read for it.
     */
    private EntryIndex.@Nullable Start findLast() throws UnsupportedVersionException {
        Segment segment = end.segment;
        int behind = end.offset;
        if (behind == FileHeader.BYTES) {
            for (Segment each : segments.ofLog()) {
                if (each.number() < end.segment.number()) {
                    segment = each;
                    behind = each.end() - LogWriter.SEAL_BYTES;
                }
            }
        }
        int from = Math.max(FileHeader.BYTES, behind - TAIL_BYTES);
        ByteBuffer tail = ByteBuffer.allocate(Math.max(0, behind - from)).order(ByteOrder.LITTLE_ENDIAN);
        try {
            if (segment.read(tail, from) < tail.capacity()) {
                return null;
            }
        } catch (IOException e) {
            return null; // The entry is then searched for record by record.
        }
        for (int at = tail.capacity() - RecordHeader.BYTES; at >= 0; at--) {
            if (tail.getInt(at + 4) == tail.capacity() - at) {
                RecordHeader header = RecordHeader.read(tail, at, segment.id(), from + at);
                if (header != null && header.type().isEntry() && header.index() == end.before.lastIndex()) {
                    return new EntryIndex.Start(LogPosition.of(segment.number(), from + at), 0);
                }
            }
        }
        return null;
    }

    private synchronized List<Part> snapshot() {
        return List.copyOf(parts);
    }

    private synchronized void remove(Part part) {
        parts.remove(part);
    }

    /** Removes the entries above {@code lastKept}. */
    synchronized void truncateSuffix(long lastKept) {
        last = Math.min(last, lastKept);
        forget();
    }

    /** May remove entries below {@code newFirstKept}. */
    synchronized void truncatePrefix(long newFirstKept) {
        firstKept = Math.max(firstKept, newFirstKept);
        forget();
    }

    /** Removes the parts that contain no needed entries, as far as that is known without reading. */
    private synchronized void forget() {
        if (parts.isEmpty() || last < Math.max(firstKept, parts.getFirst().first())) {
            parts.clear();
            return;
        }
        Part next = end;
        for (int i = parts.size() - 1; i > 0 && parts.get(i).lastsUpTo(next); i--) {
            next = parts.get(i);
            if (next.first() <= firstKept) {
                parts.subList(0, i).clear();
                return;
            }
        }
    }

    /** Adds the first entry of each segment, from the last segment backwards. */
    synchronized void addBegins(List<EntryIndex.Begin> begins) {
        parts.reversed().forEach(part -> begins.add(new EntryIndex.Begin(part.segment.number(), part.first())));
    }

    /** Returns the number of the oldest segment that these entries need or that is being read; -1 if there is none. */
    synchronized int oldestSegment() {
        int needed =
                parts.isEmpty() ? Integer.MAX_VALUE : parts.getFirst().segment.number();
        int oldest = Math.min(needed, readFrom);
        return oldest == Integer.MAX_VALUE ? -1 : oldest;
    }
}
