package dev.varve.storage.format;

import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the frames of a record's payload. Lengths are checked against the payload, so that arbitrary bytes
 * cannot cause reads outside of it. Not thread-safe.
 */
public final class FrameCursor {

    /** The window of a {@link #streamed} cursor. It holds the header of a frame with the longest key. */
    private static final int WINDOW_BYTES = 128 << 10;

    /** The file of a {@link #streamed} cursor. */
    @FunctionalInterface
    public interface Source {
        /** Fills a buffer, from index 0 to the limit, with the bytes at an offset of the file. */
        void read(ByteBuffer target, int offset) throws IOException;
    }

    private final ByteBuffer payload;
    /**
     * The file of the frames, for messages. It is not a string, since building a name for each record would cost more
     * than the iteration.
     */
    private final @Nullable FileName file;

    private final long segmentId;
    private final boolean verify;
    private final boolean salted;
    private final int supportedFlags;

    /** Null if the whole payload is in memory. */
    private @Nullable Source source;

    /** The offset of {@link #payload} in its file. */
    private int base;

    /** The start and the end of the record's frames, as indexes of {@link #payload}. A window may have neither. */
    private int start;

    private int limit;
    private int next;
    private int at;
    private int end;

    private FrameCursor(
            ByteBuffer payload,
            @Nullable FileName file,
            long segmentId,
            int base,
            boolean verify,
            boolean salted,
            int supportedFlags) {
        this.payload = payload.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        this.file = file;
        this.segmentId = segmentId;
        this.base = base;
        this.limit = payload.limit();
        this.verify = verify;
        this.salted = salted;
        this.supportedFlags = supportedFlags;
    }

    /** Iterates over a payload, from index 0 to the limit, whose checksums have just been verified or computed. */
    public static FrameCursor trusted(ByteBuffer payload) {
        return new FrameCursor(payload, null, 0, 0, false, false, Frames.SUPPORTED_FLAGS);
    }

    /** Iterates over a payload with plain checksums, and verifies them. */
    public static FrameCursor plain(ByteBuffer payload) {
        return new FrameCursor(payload, null, 0, 0, true, false, Frames.SUPPORTED_FLAGS);
    }

    /**
     * Iterates over a payload as stored in a segment, and verifies its salted checksums.
     *
     * @param payload frames from index 0 to the limit
     * @param segmentId id of the segment that it was read from
     * @param base offset of the payload in that segment
     */
    public static FrameCursor salted(ByteBuffer payload, long segmentId, int base) {
        FileName file = new FileName(FileKind.LOG, segmentId);
        return new FrameCursor(payload, file, segmentId, base, true, true, Frames.SUPPORTED_FLAGS);
    }

    /**
     * Like {@link #salted}, but reads the payload through a small window. It verifies a larger frame piece by piece,
     * and loads its value only for {@link #value}. Offsets and {@link #payload} refer to the window. Both {@link #next}
     * and {@link #value} throw an {@link UncheckedIOException} if they cannot read the file.
     *
     * @param length the size of the payload
     */
    public static FrameCursor streamed(Source source, int length, long segmentId, int base) {
        FrameCursor cursor =
                salted(ByteBuffer.allocate(Math.min(length, WINDOW_BYTES)).limit(0), segmentId, base);
        cursor.source = source;
        cursor.limit = length;
        return cursor;
    }

    /**
     * Iterates over the frames of a log or value segment to read their values, which may be compressed. Verifies their
     * salted checksums.
     *
     * @param payload frames from index 0 to the limit
     * @param file the file that they were read from
     * @param base offset of the payload in that file
     */
    public static FrameCursor stored(ByteBuffer payload, FileName file, int base) {
        return new FrameCursor(payload, file, file.id(), base, true, true, Frames.STORED_FLAGS);
    }

    /**
     * Moves to the next frame.
     *
     * @return false at the end of the payload
     * @throws CorruptionException if the next bytes are not a frame, or if its checksum does not match
     * @throws UnsupportedVersionException if this version does not know the frame and must not skip it
     */
    public boolean next() throws CorruptionException, UnsupportedVersionException {
        at = next;
        if (at == limit) {
            return false;
        } else if (source != null && !isInWindow(at)) {
            moveWindow();
        }
        int left = limit - at;
        long length = left < Frames.HEADER_BYTES ? -1 : Frames.length(payload, at);
        if (length < Frames.HEADER_BYTES || length > left || payload.getInt(at + 10) < 0) {
            throw new CorruptionException(source(), (long) base + at, "a frame does not fit its record");
        }
        end = at + (int) length;
        next = end;
        if (verify && plainChecksum() != checksum()) {
            throw wrongChecksum();
        }
        boolean expires = (flags() & Frames.EXPIRES) != 0;
        if (FrameKind.isUnsupported(kind())
                || Frames.areUnsupported(flags(), supportedFlags)
                || (expires && kind() != FrameKind.PUT && kind() != FrameKind.DELETE)
                || ((marks() != 0 || hasOrigin()) && kind() != FrameKind.PUT)
                || (isIndexed() && keyspace() != Frames.USER)) {
            throw new UnsupportedVersionException(source() + " needs a newer Varve: the frame at offset " + (base + at)
                    + " has kind " + Byte.toUnsignedInt(kind()) + " and flags " + flags());
        }
        if (expires && deadlineMicros() <= 0) {
            throw new CorruptionException(source(), (long) base + at, "a frame has the deadline " + deadlineMicros());
        }
        if (hasOrigin() && origin() <= 0) {
            throw new CorruptionException(source(), (long) base + at, "a frame has the origin " + origin());
        }
        if (FrameKind.isOfShards(kind()) && !isWellFormed()) {
            throw new CorruptionException(
                    source(), (long) base + at, "a frame of kind " + Byte.toUnsignedInt(kind()) + " is malformed");
        }
        return true;
    }

    /** Returns whether the whole frame at an index is in memory. */
    private boolean isInWindow(int frame) {
        int loaded = payload.limit() - frame;
        return loaded >= Frames.HEADER_BYTES && loaded >= Frames.length(payload, frame);
    }

    /** Lets the window begin with the current frame. */
    private void moveWindow() {
        base += at;
        start -= at;
        limit -= at;
        at = 0;
        read(payload.clear().limit(Math.min(payload.capacity(), limit)), 0);
    }

    private void read(ByteBuffer target, int from) {
        try {
            requireNonNull(source).read(target, base + from);
            target.rewind();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private int checksum() {
        if (end <= payload.limit()) {
            return Checksum.of(payload, at + 4, end - at - 4);
        }
        CRC32C crc = checksumUpTo(payload.limit());
        ByteBuffer piece = ByteBuffer.allocate(WINDOW_BYTES);
        for (int from = payload.limit(); from < end; from += piece.limit()) {
            read(piece.clear().limit(Math.min(WINDOW_BYTES, end - from)), from);
            crc.update(piece);
        }
        return (int) crc.getValue();
    }

    private CRC32C checksumUpTo(int index) {
        CRC32C crc = new CRC32C();
        crc.update(payload.slice(at + 4, index - at - 4));
        return crc;
    }

    private CorruptionException wrongChecksum() {
        return new CorruptionException(source(), (long) base + at, "a frame's checksum does not match");
    }

    /** Returns 0 if the rest of the current client write is in memory, and otherwise the size of the record's rest. */
    public int bytesAhead() {
        if (limit <= payload.limit()) {
            return 0;
        }
        int frame = at;
        while (isInWindow(frame) && (frame == at || !Frames.isFirst(payload, frame))) {
            frame += (int) Math.max(Frames.HEADER_BYTES, Frames.length(payload, frame)); // It is not verified yet.
        }
        boolean ends = frame > at && payload.limit() - frame >= Frames.HEADER_BYTES && Frames.isFirst(payload, frame);
        return ends ? 0 : limit - at;
    }

    private boolean isWellFormed() {
        return switch (kind()) {
            case FrameKind.REVISION -> at == start && !first() && valueLength() >= RevisionFrame.VALUE_BYTES;
            case FrameKind.COMMIT_REVISION -> valueLength() >= Long.BYTES;
            default -> true;
        };
    }

    /**
     * Returns the revision of the log after the current frame. This is the one rule by which revisions are counted:
     *
     * <ul>
     * <li>The first frame of a client write takes the next revision.
     * <li>A {@link RevisionFrame} skips the revisions below its least one.
     * <li>If that is the only frame of its entry, it skips at least one. So a reader that waits for the next revision
     * is woken by every revision frame.
     * </ul>
     *
     * @param before the revision before this frame. Before the first one, that is the header's revision less one
     */
    public long revisionAfter(long before) {
        if (kind() == FrameKind.REVISION) {
            return Math.max(isRaise() ? before + 1 : before, RevisionFrame.leastRevision(this) - 1);
        }
        return first() ? before + 1 : before;
    }

    /** Moves to the end, and returns the revision after the last frame: see {@link #revisionAfter}. */
    public long lastRevision(long before) throws CorruptionException, UnsupportedVersionException {
        long revision = before;
        while (next()) {
            revision = revisionAfter(revision);
        }
        return revision;
    }

    /** True if this is a {@link RevisionFrame} that no write follows. */
    public boolean isRaise() {
        return kind() == FrameKind.REVISION && end == limit;
    }

    private String source() {
        return file == null ? "a log entry" : file.toString();
    }

    /** Offset of the frame in the payload. */
    public int offset() {
        return at;
    }

    /** Length of the frame in bytes. */
    public int length() {
        return end - at;
    }

    /** The checksum of the frame without its salt. */
    public int plainChecksum() {
        return payload.getInt(at) ^ (salted ? Checksum.salt(segmentId, base + at) : 0);
    }

    /** The kind: see {@link FrameKind}. */
    public byte kind() {
        return payload.get(at + 4);
    }

    /** The flags: see {@link Frames}. */
    public int flags() {
        return Byte.toUnsignedInt(payload.get(at + 5));
    }

    /** True if this is the first frame of a client write. */
    public boolean first() {
        return (flags() & Frames.FIRST) != 0;
    }

    /** True if the value starts with attributes. */
    public boolean hasAttributes() {
        return (flags() & Frames.ATTRIBUTES) != 0;
    }

    /** True if the deadline is {@linkplain Frames#INDEXED indexed}. */
    public boolean isIndexed() {
        return (flags() & Frames.INDEXED) != 0;
    }

    /** Those of the flags that are {@link Frames#MARKS}. */
    public int marks() {
        return flags() & Frames.MARKS;
    }

    /** The keyspace. */
    public int keyspace() {
        return Short.toUnsignedInt(payload.getShort(at + 6));
    }

    /** Length of the key. */
    public int keyLength() {
        return Short.toUnsignedInt(payload.getShort(at + 8));
    }

    /** Length of the value as stored. */
    public int valueLength() {
        return payload.getInt(at + 10);
    }

    /**
     * The deadline in microseconds of cluster time, or 0 if there is none. In a put it is that of the key. A delete has
     * one if the key has reached it.
     */
    public long deadlineMicros() {
        return (flags() & Frames.EXPIRES) == 0 ? 0 : payload.getLong(at + Frames.HEADER_BYTES);
    }

    /** True if the frame has an {@linkplain Frames#ORIGIN origin}. */
    public boolean hasOrigin() {
        return (flags() & Frames.ORIGIN) != 0;
    }

    /** The {@linkplain Frames#ORIGIN origin}, or 0 if there is none. */
    public long origin() {
        return hasOrigin()
                ? payload.getLong(at + Frames.HEADER_BYTES + Frames.extraBytes(flags() & Frames.EXPIRES))
                : 0;
    }

    /** The revision that clients see for this put: its origin, or else the given revision of its write. */
    public long reportedRevision(long revision) {
        return hasOrigin() ? origin() : revision;
    }

    /** Offset of the key in the payload. */
    public int keyOffset() {
        return at + Frames.HEADER_BYTES + Frames.extraBytes(flags());
    }

    /** Offset of the value in the payload. */
    public int valueOffset() {
        return keyOffset() + keyLength();
    }

    /** A copy of the key. */
    public byte[] key() {
        byte[] key = new byte[keyLength()];
        payload.get(keyOffset(), key);
        return key;
    }

    /** A copy of the value as stored. */
    public byte[] value() {
        byte[] value = new byte[valueLength()];
        if (end <= payload.limit()) {
            payload.get(valueOffset(), value);
            return value;
        }
        read(ByteBuffer.wrap(value), valueOffset());
        CRC32C crc = checksumUpTo(valueOffset());
        crc.update(value); // The file may return other bytes than it did for next().
        if (plainChecksum() != (int) crc.getValue()) {
            throw new UncheckedIOException(wrongChecksum());
        }
        return value;
    }

    /** The codec of the value: see {@link Frames}. */
    public int codec() {
        return flags() & Frames.CODEC_MASK;
    }

    /** Length of the value before compression. */
    public int originalLength() {
        return codec() == Frames.NO_CODEC ? valueLength() : payload.getInt(keyOffset() - Integer.BYTES);
    }

    /**
     * A copy of the value, decompressed.
     *
     * @throws CorruptionException if the value cannot be decompressed to its original length
     * @throws UnsupportedVersionException if the codec's library cannot be loaded
     */
    public byte[] originalValue() throws CorruptionException, UnsupportedVersionException {
        if (codec() == Frames.NO_CODEC) {
            return value();
        }
        boolean inArray = payload.hasArray();
        byte[] bytes = inArray ? payload.array() : value();
        int from = inArray ? payload.arrayOffset() + valueOffset() : 0;
        try {
            return Codec.ofFlags(flags()).decompress(bytes, from, valueLength(), originalLength());
        } catch (IllegalArgumentException e) {
            throw new CorruptionException(
                    source(), (long) base + at, "a value cannot be decompressed: " + e.getMessage());
        }
    }

    /** The payload (little-endian). */
    public ByteBuffer payload() {
        return payload;
    }
}
