package dev.varve.backup.format;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive entries of the log, as one object of the archive.
 *
 * <pre>
 * piece = previousTerm:u64 previousTime:u64 since:u64 offset:i64 entry+
 * entry = type:u8 term:u64 time:u64 firstRevision:u64 length:u32 frames
 * </pre>
 *
 * @param name its name, which has the indexes of the entries
 * @param previous the entry before the first one
 * @param since the wall-clock time before which the timeline had all writes without this piece
 * @param offsetMicros the leader's wall clock less its cluster time
 * @param entries at least one entry; their frames have plain checksums
 */
public record Piece(PieceName name, EntryMark previous, Instant since, long offsetMicros, List<LogEntry> entries) {

    private static final int HEADER_BYTES = 4 * Long.BYTES;
    private static final int ENTRY_HEADER_BYTES = 1 + 3 * Long.BYTES + Integer.BYTES;
    private static final int COPY_BYTES = 64 << 10;

    /** Twice the largest batch that any store accepts. */
    private static final int ENTRY_BYTES_MAX = 128 << 20;

    public Piece {
        entries = List.copyOf(entries);
        if (previous.index() + 1 != name.firstIndex() || previous.index() + entries.size() != name.lastIndex()) {
            throw new IllegalArgumentException(entries.size() + " entries after " + previous + " are not " + name);
        }
    }

    /**
     * Returns the wall-clock time of an entry. It is kept within the time that the piece covers, since the difference
     * between the clocks may have changed after the entry was logged.
     */
    public Instant time(LogEntry entry) {
        return Times.earlier(Times.later(Times.ofMicros(entry.timeMicros() + offsetMicros), since), name.until());
    }

    /** Returns the mark of an entry of this piece, or of the entry before it. */
    public EntryMark mark(long index) {
        return index == previous.index() ? previous : EntryMark.of(entries.get((int) (index - name.firstIndex())));
    }

    /** Returns the revision after an entry. Verifies the checksums of its frames. */
    public static long lastRevision(LogEntry entry) throws IOException {
        return FrameCursor.plain(entry.payload()).lastRevision(entry.firstRevision() - 1);
    }

    /**
     * Returns the settled revision after an entry: later entries have only writes with higher commit revisions. Without
     * shards that is its {@link #lastRevision}. Verifies the checksums of its frames.
     *
     * @param before the settled revision before the entry
     */
    public static long settledRevision(LogEntry entry, long before) throws IOException {
        long revision = lastRevision(entry);
        FrameCursor first = FrameCursor.trusted(entry.payload());
        if (first.next() && first.kind() == FrameKind.REVISION) {
            return RevisionFrame.settledAfter(before, RevisionFrame.settledLimit(first), revision);
        }
        return revision < entry.firstRevision() ? before : revision;
    }

    /** Returns the cluster level that a version must be able to read for entries whose checksums were verified. */
    public static int level(List<LogEntry> entries) throws IOException {
        int level = 0;
        for (LogEntry entry : entries) {
            FrameCursor frames = FrameCursor.trusted(entry.payload());
            while (frames.next()) {
                level = Math.max(level, ClusterLevel.neededBy(frames));
            }
        }
        return level;
    }

    /** Returns the revision after the last entry that has a write, and not just a raise; 0 if there is none. */
    public long writtenRevision() throws IOException {
        for (LogEntry entry : entries.reversed()) {
            FrameCursor first = FrameCursor.trusted(entry.payload());
            if (first.next() && !first.isRaise() && entry.lastRevision() >= entry.firstRevision()) {
                return entry.lastRevision();
            }
        }
        return 0;
    }

    /** Returns the link of each shard that these entries split off, by its id. */
    public Map<Integer, Description> links(int parent) throws IOException {
        Map<Integer, Description> links = new TreeMap<>();
        for (LogEntry entry : name.level() < ClusterLevel.SHARDS ? List.<LogEntry>of() : entries) {
            long revision = entry.firstRevision() - 1;
            FrameCursor frames = FrameCursor.trusted(entry.payload());
            while (frames.next()) {
                revision = frames.revisionAfter(revision);
                if (frames.kind() == FrameKind.SPLIT) {
                    links.put(
                            SplitMark.decode(frames.value()).child(),
                            Description.link(parent, name.timeline().incarnation(), EntryMark.of(entry), revision));
                }
            }
        }
        return links;
    }

    /** Returns the end of a shard if one of these entries retires it; otherwise null. */
    public @Nullable ShardEnd end(int shard) throws IOException {
        byte[] key = Descriptor.key(shard);
        for (LogEntry entry : name.level() < ClusterLevel.SHARDS ? List.<LogEntry>of() : entries) {
            long revision = entry.firstRevision() - 1;
            FrameCursor frames = FrameCursor.trusted(entry.payload());
            while (frames.next()) {
                revision = frames.revisionAfter(revision);
                Merge merge =
                        puts(frames, key) ? Descriptor.decode(frames.value()).mergedInto() : null;
                if (merge != null) { // The write of the target is the decision. The source learns of it later.
                    long decided = shard == merge.target() ? revision : merge.revision();
                    return new ShardEnd(
                            name.timeline().incarnation(), EntryMark.of(entry).epoch(), decided, merge.merged());
                }
            }
        }
        return null;
    }

    private static boolean puts(FrameCursor frame, byte[] systemKey) {
        return frame.keyspace() == Frames.SYSTEM
                && frame.kind() == FrameKind.PUT
                && frame.keyLength() == systemKey.length
                && Arrays.equals(frame.key(), systemKey);
    }

    public void writeTo(OutputStream out) throws IOException {
        ByteBuffer start = ByteBuffer.allocate(HEADER_BYTES);
        out.write(start.order(ByteOrder.LITTLE_ENDIAN)
                .putLong(previous.term())
                .putLong(previous.timeMicros())
                .putLong(Times.micros(since))
                .putLong(offsetMicros)
                .array());
        ByteBuffer header = ByteBuffer.allocate(ENTRY_HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        for (LogEntry entry : entries) {
            out.write(header.clear()
                    .put((byte) entry.type().code())
                    .putLong(entry.term())
                    .putLong(entry.timeMicros())
                    .putLong(entry.firstRevision())
                    .putInt(entry.payload().limit())
                    .array());
            write(entry.payload(), out);
        }
    }

    private static void write(ByteBuffer payload, OutputStream out) throws IOException {
        if (payload.hasArray()) {
            out.write(payload.array(), payload.arrayOffset(), payload.limit());
            return;
        }
        byte[] copy = new byte[Math.min(COPY_BYTES, payload.limit())];
        for (int at = 0; at < payload.limit(); at += copy.length) {
            int length = Math.min(copy.length, payload.limit() - at);
            payload.get(at, copy, 0, length);
            out.write(copy, 0, length);
        }
    }

    /** Reads a piece to the end of the stream. */
    public static Piece read(PieceName name, InputStream in) throws IOException {
        ByteBuffer header = read(name, in, HEADER_BYTES);
        EntryMark previous = new EntryMark(name.firstIndex() - 1, header.getLong(), header.getLong());
        List<LogEntry> entries = new ArrayList<>();
        for (long index = name.firstIndex(); index <= name.lastIndex(); index++) {
            entries.add(readEntry(name, in, index));
        }
        if (in.read() >= 0) {
            throw new DamagedObjectException(name.object(), "it has more entries than its name says");
        }
        return new Piece(name, previous, Times.ofMicros(header.getLong()), header.getLong(), entries);
    }

    private static LogEntry readEntry(PieceName name, InputStream in, long index) throws IOException {
        ByteBuffer header = read(name, in, ENTRY_HEADER_BYTES);
        int code = Byte.toUnsignedInt(header.get());
        RecordType type = RecordType.of(code);
        if (type == null) {
            throw new UnsupportedVersionException(
                    "The object " + name.object() + " needs a newer Varve: it has an entry of type " + code + ".");
        }
        long term = header.getLong();
        long timeMicros = header.getLong();
        long firstRevision = header.getLong();
        int length = header.getInt();
        if (!type.isEntry() || length < 0 || length > ENTRY_BYTES_MAX) {
            throw new DamagedObjectException(name.object(), "the header of entry " + index + " is not valid");
        }
        return new LogEntry(type, index, term, timeMicros, firstRevision, read(name, in, length));
    }

    private static ByteBuffer read(PieceName name, InputStream in, int length) throws IOException {
        byte[] bytes = new byte[length];
        if (in.readNBytes(bytes, 0, length) < length) {
            throw new DamagedObjectException(name.object(), "it has fewer entries than its name says");
        }
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
