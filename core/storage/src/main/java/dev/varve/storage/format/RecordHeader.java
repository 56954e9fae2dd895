package dev.varve.storage.format;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The header of a record of the log. The record's frames follow it without a gap.
 *
 * <pre>
 *  0  u32  salted CRC32C of bytes 4 to 55; the salt is that of the segment's id and the record's offset
 *  4  u32  length of the record in bytes, header and frames
 *  8  u32  Raft group
 * 12  u8   type: see {@link RecordType}
 * 13  u8   flags; none is defined
 * 14  u16  zero
 * 16  u64  index of the entry (for a truncation or reset: see {@link RecordType})
 * 24  u64  term of the entry
 * 32  u64  cluster time, in microseconds since 1970
 * 40  u64  the log's next revision; the record's first write gets it, unless a {@link RevisionFrame} skips it
 * 48  u32  offset up to which this segment was known to be durable when the record was appended
 * 52  u32  number of frames
 * </pre>
 *
 * <p>The header has its own checksum, so that its length can be trusted before the frames are read. Each frame has its
 * own checksum, so that it can be read alone. Length and number of frames bind header and frames together. A reader
 * that finds a valid header with an unknown type or flag refuses the log, instead of treating the record as a torn
 * tail.
 *
 * @param length length of the record in bytes
 * @param group Raft group
 * @param type type of the record
 * @param index index of the entry
 * @param term term of the entry
 * @param timeMicros cluster time in microseconds since 1970
 * @param firstRevision the next revision before this record: see {@link FrameCursor#revisionAfter}
 * @param durableOffset offset up to which this segment was known to be durable
 * @param frames number of frames
 */
public record RecordHeader(
        int length,
        int group,
        RecordType type,
        long index,
        long term,
        long timeMicros,
        long firstRevision,
        int durableOffset,
        int frames) {

    /** Size in bytes. */
    public static final int BYTES = 56;

    /**
     * Writes the header at the absolute index {@code at} of {@code target} (little-endian).
     *
     * @param segmentId id of the segment that it goes to
     * @param offset offset of the record in that segment
     */
    public void write(ByteBuffer target, int at, long segmentId, int offset) {
        target.putInt(at + 4, length)
                .putInt(at + 8, group)
                .putInt(at + 12, type.code())
                .putLong(at + 16, index)
                .putLong(at + 24, term)
                .putLong(at + 32, timeMicros)
                .putLong(at + 40, firstRevision)
                .putInt(at + 48, durableOffset)
                .putInt(at + 52, frames);
        target.putInt(at, Checksum.of(target, at + 4, BYTES - 4) ^ Checksum.salt(segmentId, offset));
    }

    /**
     * Reads the header at the absolute index {@code at} of {@code source} (little-endian), which must hold 56 bytes
     * from there.
     *
     * @param segmentId id of the segment that it was read from
     * @param offset offset of the record in that segment
     * @return the header, or null if the bytes are not a valid header for this place
     * @throws UnsupportedVersionException if the header is valid, but this version does not know its type or flags
     */
    public static @Nullable RecordHeader read(ByteBuffer source, int at, long segmentId, int offset)
            throws UnsupportedVersionException {
        int length = source.getInt(at + 4);
        if (length < BYTES
                || source.getShort(at + 14) != 0
                || source.getInt(at) != (Checksum.of(source, at + 4, BYTES - 4) ^ Checksum.salt(segmentId, offset))) {
            return null;
        }
        RecordType type = RecordType.of(source.getInt(at + 12));
        if (type == null) {
            throw new UnsupportedVersionException(
                    new FileName(FileKind.LOG, segmentId) + " needs a newer Varve: the record at offset " + offset
                            + " has type " + Byte.toUnsignedInt(source.get(at + 12)) + " and flags "
                            + Byte.toUnsignedInt(source.get(at + 13)));
        }
        return new RecordHeader(
                length,
                source.getInt(at + 8),
                type,
                source.getLong(at + 16),
                source.getLong(at + 24),
                source.getLong(at + 32),
                source.getLong(at + 40),
                source.getInt(at + 48),
                source.getInt(at + 52));
    }
}
