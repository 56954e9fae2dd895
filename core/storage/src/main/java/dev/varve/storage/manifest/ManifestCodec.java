package dev.varve.storage.manifest;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.format.VarInt;
import dev.varve.storage.index.DeadlineSpan;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.log.ValueSegmentInfo;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes edits.
 *
 * <pre>
 * edits := (u8 tag, varint length, body)*
 * tag 0x81 identity         u64 incarnation, u32 origin, u64 created, bytes node-id
 * tag 0x82 file count       u32 next
 * tag 0x83 segment created  u64 id
 * tag 0x84 segment removed  u64 id
 * tag 0x85 table added      u64 id, u64 size, u64 entries, u64 tombstones, u64 min-revision, u64 max-revision,
 *                           bytes smallest-key, bytes largest-key, varint n, (u64 segment, u64 bytes){n} with ascending
 *                           segments (as signed numbers)
 * tag 0x86 table removed    u64 id
 * tag 0x87 checkpoint       u64 index, u64 term, u64 revision, u64 time, u64 segment, u32 offset,
 *                           bytes configuration, u64 configuration-index, u64 settled-revision if it is lower
 * tag 0x08 closed           u64 segment, u32 offset
 * tag 0x89 log begins       u64 index, u64 revision, u64 segment, u32 offset
 * tag 0x8a table moved      u64 id, u8 level
 * tag 0x8b values added     u64 id, u64 size, u64 original-bytes
 * tag 0x8c values removed   u64 id
 * tag 0x8d table added      as 0x85, then u64 range tombstones: for a table that has some
 * tag 0x8e vote's store     u64 high half, u64 low half
 * tag 0x8f, 0x90            reserved for checkpoint and log of Raft groups other than 0
 * tag 0x91 level            u32 level
 * tag 0x92 shard            u32 id
 * tag 0x93 split            u64 index, bytes value-of-its-frame
 * tag 0x94 table added      as 0x8d, with u64 sum of the bytes in place of the list of segments
 * tag 0x95 live bytes       varint n, (u64 segment, i64 difference){n} with ascending segments
 * tag 0x96 continued        empty
 * bytes := varint length, the bytes
 * </pre>
 *
 * <p>A tag with the high bit set is critical: a reader that does not know it refuses the manifest. Other unknown tags
 * are skipped. A body may be longer than its reader expects; the rest is ignored.
 */
final class ManifestCodec {

    private static final int IDENTITY = 0x81;
    private static final int FILE_COUNT = 0x82;
    private static final int SEGMENT_CREATED = 0x83;
    private static final int SEGMENT_REMOVED = 0x84;
    private static final int TABLE_ADDED = 0x85;
    private static final int TABLE_REMOVED = 0x86;
    private static final int CHECKPOINT = 0x87;
    private static final int CLOSED = 0x08;
    private static final int LOG_BEGINS = 0x89;
    private static final int TABLE_MOVED = 0x8a;
    private static final int VALUES_ADDED = 0x8b;
    private static final int VALUES_REMOVED = 0x8c;
    private static final int TABLE_WITH_RANGES_ADDED = 0x8d;
    private static final int VOTE_BELONGS_TO = 0x8e;
    private static final int LEVEL = 0x91;
    private static final int SHARD = 0x92;
    private static final int SPLIT = 0x93;
    private static final int COUNTED_TABLE_ADDED = 0x94;
    private static final int LIVE_BYTES = 0x95;
    private static final int CONTINUED = 0x96;

    /** An upper limit for valid levels, higher than any level in use. */
    private static final int MAX_LEVEL = 15;

    private static final int CRITICAL = 0x80;

    private ManifestCodec() {}

    static ByteBuffer encode(List<ManifestEdit> edits) {
        List<ByteBuffer> parts = new ArrayList<>();
        int size = 0;
        for (ManifestEdit edit : edits) {
            ByteBuffer body = body(edit);
            ByteBuffer part = ByteBuffer.allocate(11 + body.remaining());
            part.put((byte) tag(edit));
            VarInt.put(part, body.remaining());
            part.put(body).flip();
            parts.add(part);
            size += part.remaining();
        }
        ByteBuffer all = ByteBuffer.allocate(size);
        parts.forEach(all::put);
        return all.flip();
    }

    private static int tag(ManifestEdit edit) {
        return switch (edit) {
            case ManifestEdit.Identity ignored -> IDENTITY;
            case ManifestEdit.FileCount ignored -> FILE_COUNT;
            case ManifestEdit.SegmentCreated ignored -> SEGMENT_CREATED;
            case ManifestEdit.SegmentRemoved ignored -> SEGMENT_REMOVED;
            case ManifestEdit.LiveBytesChanged ignored -> LIVE_BYTES;
            case ManifestEdit.Continued ignored -> CONTINUED;
            case ManifestEdit.TableAdded added when added.segments() == null -> COUNTED_TABLE_ADDED;
            case ManifestEdit.TableAdded added ->
                added.table().rangeTombstones() > 0 ? TABLE_WITH_RANGES_ADDED : TABLE_ADDED;
            case ManifestEdit.TableMoved ignored -> TABLE_MOVED;
            case ManifestEdit.ValueSegmentAdded ignored -> VALUES_ADDED;
            case ManifestEdit.ValueSegmentRemoved ignored -> VALUES_REMOVED;
            case ManifestEdit.TableRemoved ignored -> TABLE_REMOVED;
            case ManifestEdit.Checkpointed ignored -> CHECKPOINT;
            case ManifestEdit.Closed ignored -> CLOSED;
            case ManifestEdit.LogBegins ignored -> LOG_BEGINS;
            case ManifestEdit.VoteBelongsTo ignored -> VOTE_BELONGS_TO;
            case ManifestEdit.LevelRaised ignored -> LEVEL;
            case ManifestEdit.ReplicaOf ignored -> SHARD;
            case ManifestEdit.Split ignored -> SPLIT;
        };
    }

    private static ByteBuffer body(ManifestEdit edit) {
        return switch (edit) {
            case ManifestEdit.Identity e -> {
                byte[] node = e.nodeId().getBytes(StandardCharsets.UTF_8);
                ByteBuffer b = buffer(32 + node.length);
                b.putLong(e.incarnation()).putInt(e.origin()).putLong(e.createdMicros());
                yield put(b, node).flip();
            }
            case ManifestEdit.FileCount e -> buffer(4).putInt(e.next()).flip();
            case ManifestEdit.SegmentCreated e -> buffer(8).putLong(e.id()).flip();
            case ManifestEdit.SegmentRemoved e -> buffer(8).putLong(e.id()).flip();
            case ManifestEdit.TableAdded e -> body(e.table(), e.segments());
            case ManifestEdit.LiveBytesChanged e ->
                put(buffer(5 + 16 * e.differences().size()), e.differences()).flip();
            case ManifestEdit.Continued _ -> buffer(0);
            case ManifestEdit.TableMoved e ->
                buffer(9).putLong(e.id()).put((byte) e.level()).flip();
            case ManifestEdit.TableRemoved e -> buffer(8).putLong(e.id()).flip();
            case ManifestEdit.ValueSegmentAdded e ->
                buffer(24)
                        .putLong(e.segment().id())
                        .putLong(e.segment().sizeBytes())
                        .putLong(e.segment().originalBytes())
                        .flip();
            case ManifestEdit.ValueSegmentRemoved e -> buffer(8).putLong(e.id()).flip();
            case ManifestEdit.Checkpointed e -> body(e.checkpoint());
            case ManifestEdit.Closed e ->
                buffer(12).putLong(e.segmentId()).putInt(e.offset()).flip();
            case ManifestEdit.VoteBelongsTo e ->
                buffer(16)
                        .putLong(e.storeId().high())
                        .putLong(e.storeId().low())
                        .flip();
            case ManifestEdit.LevelRaised e -> buffer(4).putInt(e.level()).flip();
            case ManifestEdit.ReplicaOf e -> buffer(4).putInt(e.shard()).flip();
            case ManifestEdit.Split e -> {
                byte[] mark = e.mark().encode();
                yield put(buffer(13 + mark.length).putLong(e.index()), mark).flip();
            }
            case ManifestEdit.LogBegins e ->
                buffer(28)
                        .putLong(e.index())
                        .putLong(e.revision())
                        .putLong(e.segmentId())
                        .putInt(e.offset())
                        .flip();
        };
    }

    private static ByteBuffer body(TableInfo t, @Nullable SegmentBytes segments) {
        ByteBuffer b = buffer(
                122 + t.smallestKey().length + t.largestKey().length + (segments == null ? 0 : 16 * segments.size()));
        b.putLong(t.id())
                .putLong(t.sizeBytes())
                .putLong(t.entries())
                .putLong(t.tombstones())
                .putLong(t.minRevision())
                .putLong(t.maxRevision());
        put(b, t.smallestKey());
        put(b, t.largestKey());
        if (segments == null) {
            b.putLong(t.pointedBytes());
        } else {
            put(b, segments);
        }
        if (segments == null || t.rangeTombstones() > 0) {
            b.putLong(t.rangeTombstones());
        }
        b.putShort((short) t.oldPerMille());
        DeadlineSpan deadlines = t.deadlines();
        if (t.rows() > 0 || deadlines.count() > 0) {
            b.putLong(t.rows());
        }
        if (deadlines.count() > 0) {
            b.putLong(deadlines.count()).putLong(deadlines.earliestMicros()).putLong(deadlines.latestMicros());
        }
        return b.flip();
    }

    private static ByteBuffer body(ReplayStart c) {
        ByteBuffer b = buffer(70 + c.configuration().length);
        b.putLong(c.appliedIndex())
                .putLong(c.appliedTerm())
                .putLong(c.revision())
                .putLong(c.timeMicros())
                .putLong(c.segmentId())
                .putInt(c.offset());
        put(b, c.configuration()).putLong(c.configurationIndex());
        if (c.settledRevision() != c.revision()) {
            b.putLong(c.settledRevision());
        }
        return b.flip();
    }

    private static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static ByteBuffer put(ByteBuffer target, byte[] bytes) {
        VarInt.put(target, bytes.length);
        return target.put(bytes);
    }

    private static ByteBuffer put(ByteBuffer target, SegmentBytes segments) {
        VarInt.put(target, segments.size());
        for (long idOrBytes : segments.pairs()) {
            target.putLong(idOrBytes);
        }
        return target;
    }

    private static SegmentBytes segments(ByteBuffer source) {
        long[] pairs = new long[2 * VarInt.getInt(source, source.remaining() / 16)];
        source.asLongBuffer().get(pairs); // A bulk read, since there may be many.
        source.position(source.position() + Long.BYTES * pairs.length);
        return SegmentBytes.of(pairs);
    }

    private static byte[] bytes(ByteBuffer source) {
        byte[] bytes = new byte[VarInt.getInt(source, source.remaining())];
        source.get(bytes);
        return bytes;
    }

    /**
     * Decodes edits.
     *
     * @param manifest the file of the edits, for error messages
     * @throws IllegalArgumentException or {@link java.nio.BufferUnderflowException} if the bytes are malformed
     * @throws UnsupportedVersionException if there is an unknown critical edit
     */
    static List<ManifestEdit> decode(ByteBuffer source, FileName manifest) throws UnsupportedVersionException {
        List<ManifestEdit> edits = new ArrayList<>();
        while (source.hasRemaining()) {
            int tag = Byte.toUnsignedInt(source.get());
            int length = VarInt.getInt(source, Integer.MAX_VALUE);
            if (length > source.remaining()) {
                throw new IllegalArgumentException("an edit of " + length + " bytes reaches beyond the end");
            }
            ByteBuffer b = source.slice(source.position(), length).order(ByteOrder.LITTLE_ENDIAN);
            source.position(source.position() + length);
            switch (tag) {
                case IDENTITY ->
                    edits.add(new ManifestEdit.Identity(
                            b.getLong(), b.getInt(), b.getLong(), new String(bytes(b), StandardCharsets.UTF_8)));
                case FILE_COUNT -> edits.add(new ManifestEdit.FileCount(b.getInt()));
                case SEGMENT_CREATED -> edits.add(new ManifestEdit.SegmentCreated(b.getLong()));
                case SEGMENT_REMOVED -> edits.add(new ManifestEdit.SegmentRemoved(b.getLong()));
                case TABLE_ADDED, TABLE_WITH_RANGES_ADDED, COUNTED_TABLE_ADDED -> edits.add(table(b, tag));
                case LIVE_BYTES -> edits.add(new ManifestEdit.LiveBytesChanged(segments(b)));
                case CONTINUED -> edits.add(new ManifestEdit.Continued());
                case TABLE_MOVED -> edits.add(new ManifestEdit.TableMoved(b.getLong(), level(b.get())));
                case TABLE_REMOVED -> edits.add(new ManifestEdit.TableRemoved(b.getLong()));
                case VALUES_ADDED ->
                    edits.add(new ManifestEdit.ValueSegmentAdded(
                            new ValueSegmentInfo(b.getLong(), valueSegmentSize(b.getLong()), b.getLong())));
                case VALUES_REMOVED -> edits.add(new ManifestEdit.ValueSegmentRemoved(b.getLong()));
                case CHECKPOINT -> edits.add(new ManifestEdit.Checkpointed(checkpoint(b)));
                case CLOSED -> edits.add(new ManifestEdit.Closed(b.getLong(), b.getInt()));
                case LOG_BEGINS ->
                    edits.add(new ManifestEdit.LogBegins(b.getLong(), b.getLong(), b.getLong(), b.getInt()));
                case VOTE_BELONGS_TO ->
                    edits.add(new ManifestEdit.VoteBelongsTo(new StoreId(b.getLong(), b.getLong())));
                case LEVEL -> {
                    int level = b.getInt();
                    ClusterLevel.check(level, manifest.toString());
                    edits.add(new ManifestEdit.LevelRaised(level));
                }
                case SHARD -> edits.add(new ManifestEdit.ReplicaOf(b.getInt()));
                case SPLIT -> edits.add(new ManifestEdit.Split(b.getLong(), mark(bytes(b))));
                default -> {
                    if ((tag & CRITICAL) != 0) {
                        throw new UnsupportedVersionException(
                                manifest + " needs a newer Varve: it has an edit with the unknown tag " + tag);
                    }
                }
            }
        }
        return edits;
    }

    private static ReplayStart checkpoint(ByteBuffer b) {
        long index = b.getLong();
        long term = b.getLong();
        long revision = b.getLong();
        return new ReplayStart(
                index,
                term,
                revision,
                b.getLong(),
                b.getLong(),
                b.getInt(),
                bytes(b),
                b.getLong(),
                b.remaining() >= Long.BYTES ? b.getLong() : revision);
    }

    private static SplitMark mark(byte[] value) throws UnsupportedVersionException {
        try {
            return SplitMark.decode(value);
        } catch (CorruptionException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    private static int level(byte level) {
        if (level < 0 || level > MAX_LEVEL) {
            throw new IllegalArgumentException("a table has the invalid level " + level);
        }
        return level;
    }

    private static long valueSegmentSize(long size) {
        if (size < 0 || size > Integer.MAX_VALUE) {
            throw new IllegalArgumentException("a value segment has an invalid size of " + size + " bytes");
        }
        return size;
    }

    private static ManifestEdit.TableAdded table(ByteBuffer b, int tag) {
        long id = b.getLong();
        long size = b.getLong();
        long entries = b.getLong();
        long tombstones = b.getLong();
        long minRevision = b.getLong();
        long maxRevision = b.getLong();
        byte[] smallest = bytes(b);
        byte[] largest = bytes(b);
        SegmentBytes segments = tag == COUNTED_TABLE_ADDED ? null : segments(b);
        long pointed = segments == null ? b.getLong() : segments.total();
        long ranges = tag == TABLE_ADDED ? 0 : b.getLong();
        int old = b.hasRemaining() ? b.getShort() : 0; // Early versions did not write this field.
        long rows = b.remaining() >= Long.BYTES ? b.getLong() : 0;
        TableInfo table = new TableInfo(
                id,
                size,
                entries,
                tombstones,
                ranges,
                smallest,
                largest,
                minRevision,
                maxRevision,
                pointed,
                Math.clamp(old, 0, 1000),
                Math.clamp(rows, 0, Math.max(0, entries)),
                b.remaining() >= 3 * Long.BYTES ? deadlines(b) : DeadlineSpan.NONE);
        return new ManifestEdit.TableAdded(table, segments);
    }

    private static DeadlineSpan deadlines(ByteBuffer b) {
        DeadlineSpan span = new DeadlineSpan(b.getLong(), b.getLong(), b.getLong());
        if (span.count() <= 0 || span.earliestMicros() <= 0 || span.latestMicros() < span.earliestMicros()) {
            throw new IllegalArgumentException("a table has the invalid deadlines " + span);
        }
        return span;
    }
}
