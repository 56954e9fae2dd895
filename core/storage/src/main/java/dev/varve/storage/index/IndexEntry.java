package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import org.jspecify.annotations.Nullable;

/**
 * An entry of the index: one version of a key.
 *
 * @param kind see {@link EntryKind}
 * @param revision the revision of the write that made it
 * @param position the {@link dev.varve.storage.log.LogPosition} of its frame; 0 for a tombstone
 * @param valueLength length of the value in bytes
 * @param checksum the plain checksum of its frame as it was logged, equal on all replicas; 0 for a tombstone
 * @param value the value, if it is inline or has been read
 * @param bits the codec of the stored value, and the {@link Frames#MARKS}. They share a byte, since each read allocates
 *     an entry, which then takes 64 bytes
 * @param storedLength length of the stored value; equal to {@code valueLength} if it is not compressed
 * @param deadlineMicros the deadline of the key in microseconds of cluster time; 0 if it has none
 * @param origin see {@link Frames#ORIGIN}; 0 if it has none
 */
public record IndexEntry(
        byte kind,
        long revision,
        long position,
        int valueLength,
        int checksum,
        byte @Nullable [] value,
        byte bits,
        int storedLength,
        long deadlineMicros,
        long origin) {

    /** The result of a lookup in memory that would have to read from the device. */
    public static final IndexEntry COLD = new IndexEntry((byte) 0, 0, 0, 0, 0, null);

    /** Like {@link #COLD}, from a lookup that tells that only the value is missing. */
    public static final IndexEntry COLD_VALUE = new IndexEntry((byte) 0, 0, 0, 1, 0, null);

    /** Creates an entry of a key without a deadline, whose value is not compressed. */
    public IndexEntry(byte kind, long revision, long position, int valueLength, int checksum, byte @Nullable [] value) {
        this(kind, revision, position, valueLength, checksum, value, 0, 0);
    }

    /** Creates an entry without an origin, whose value is not compressed. */
    public IndexEntry(
            byte kind,
            long revision,
            long position,
            int valueLength,
            int checksum,
            byte @Nullable [] value,
            long deadlineMicros,
            int marks) {
        this(kind, revision, position, valueLength, checksum, value, deadlineMicros, marks, 0);
    }

    /** Creates an entry whose value is not compressed. */
    public IndexEntry(
            byte kind,
            long revision,
            long position,
            int valueLength,
            int checksum,
            byte @Nullable [] value,
            long deadlineMicros,
            int marks,
            long origin) {
        this(kind, revision, position, valueLength, checksum, value, (byte) marks, valueLength, deadlineMicros, origin);
    }

    /** This version of the key as a pointer to a frame at a new position. */
    public IndexEntry movedTo(long newPosition, int newCodec, int newStoredLength) {
        return new IndexEntry(
                EntryKind.POINTER,
                revision,
                newPosition,
                valueLength,
                checksum,
                null,
                (byte) (newCodec | marks()),
                newStoredLength,
                deadlineMicros,
                origin);
    }

    /** This entry with the value that it points to. */
    public IndexEntry withValue(byte[] read) {
        return new IndexEntry(
                kind, revision, position, valueLength, checksum, read, bits, storedLength, deadlineMicros, origin);
    }

    /** The revision that clients see: the origin if there is one. The index orders versions by the real revision. */
    public long reportedRevision() {
        return origin == 0 ? revision : origin;
    }

    /** The codec of the stored value: see {@link Frames}. */
    public byte codec() {
        return (byte) (bits & Frames.CODEC_MASK);
    }

    /** See {@link Frames#MARKS}. */
    public int marks() {
        return bits & Frames.MARKS;
    }

    /** True if the value starts with attributes. */
    public boolean attributes() {
        return (bits & Frames.ATTRIBUTES) != 0;
    }

    /** True if the deadline is {@linkplain Frames#INDEXED indexed}. */
    public boolean isIndexed() {
        return (bits & Frames.INDEXED) != 0;
    }

    /**
     * True if the key expires at its deadline, so that nobody has to look for its deadline row. Only servers write
     * heads, and they add that row to each deadline.
     */
    public boolean isSureToExpire() {
        return deadlineMicros != 0 && (isIndexed() || attributes());
    }

    /** The flags in the table, and of the frame except {@link Frames#FIRST}. */
    public int flags() {
        return Frames.withOrigin(Frames.withDeadline(bits, deadlineMicros), origin);
    }

    /**
     * Length of the frame that the entry points to. Damage can make it larger than any file.
     *
     * @param keyLength length of the key without its keyspace
     */
    public long frameBytes(int keyLength) {
        return (long) Frames.HEADER_BYTES + Frames.extraBytes(flags()) + keyLength + storedLength;
    }

    /** True for {@link #COLD} and {@link #COLD_VALUE}. */
    public boolean isCold() {
        return kind == 0;
    }

    /** True if the key was deleted. */
    public boolean isTombstone() {
        return kind == EntryKind.TOMBSTONE;
    }
}
