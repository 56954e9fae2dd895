package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import dev.varve.storage.format.VarInt;
import dev.varve.storage.log.LogPosition;
import java.nio.ByteBuffer;

/**
 * Encodes and decodes the payload of an entry in a data block.
 *
 * <pre>
 * payload   := u8 kind, u8 flags, varint revision, until, origin, rest
 * until     := u64 deadline, in microseconds of cluster time                                   if the flags contain 2
 *            | nothing
 * origin    := u64 origin                                                                      if the flags contain 64
 *            | nothing
 * rest      := varint segment, varint offset, varint value-length, u32 checksum, stored      kind 1, pointer
 *            | u32 checksum, value                                                           kind 2, inline
 *            | nothing                                                                       kind 3, tombstone
 * stored    := varint stored-length                                                          if the flags have a codec
 *            | nothing
 * </pre>
 *
 * <p>Flags have the same bits as in frames. A pointer has the codec of the stored value. Pointers and inline values may
 * have a deadline, marks and an origin. The segment is given by its {@linkplain SegmentNames name}. The checksum
 * is the plain checksum of the frame as it was logged, before any compression.
 */
final class EntryCodec {

    static final int MAX_FIXED_BYTES = 2 + 10 + 8 + 8 + 10 + 5 + 5 + 4 + 5;

    private EntryCodec() {}

    /** Writes the payload. {@code segment} and {@code offset} are used for pointers only. */
    static void put(ByteBuffer target, IndexEntry entry, long segment, int offset) {
        target.put(entry.kind()).put((byte) entry.flags());
        VarInt.put(target, entry.revision());
        if (entry.deadlineMicros() != 0) {
            target.putLong(entry.deadlineMicros());
        }
        if (entry.origin() != 0) {
            target.putLong(entry.origin());
        }
        switch (entry.kind()) {
            case EntryKind.POINTER -> {
                VarInt.put(target, segment);
                VarInt.put(target, offset);
                VarInt.put(target, entry.valueLength());
                target.putInt(entry.checksum());
                if (entry.codec() != Frames.NO_CODEC) {
                    VarInt.put(target, entry.storedLength());
                }
            }
            case EntryKind.INLINE -> {
                byte[] value = entry.value();
                target.putInt(entry.checksum());
                if (value != null) {
                    target.put(value);
                }
            }
            default -> {} // A tombstone has no further fields.
        }
    }

    /** The revision in a payload. */
    static long revision(ByteBuffer payload) {
        return VarInt.get(payload.position(payload.position() + 2));
    }

    /** The indexed deadline in a payload, or 0 if it has none. */
    static long indexedMicros(ByteBuffer payload) {
        payload.get();
        if ((payload.get() & Frames.INDEXED) == 0) {
            return 0;
        }
        var _ = VarInt.get(payload);
        return payload.getLong();
    }

    /**
     * Reads a payload.
     *
     * @param segments the segments of its table
     * @throws IllegalArgumentException or {@link java.nio.BufferUnderflowException} if the payload is malformed
     */
    static IndexEntry get(ByteBuffer payload, TableSegments segments) {
        byte kind = payload.get();
        int flags = payload.get();
        if (Frames.areUnsupported(flags, EntryKind.flags(kind))) {
            throw new IllegalArgumentException("unknown flags");
        }
        long revision = VarInt.get(payload);
        long deadline = (flags & Frames.EXPIRES) == 0 ? 0 : positive(payload, "deadline");
        long origin = (flags & Frames.ORIGIN) == 0 ? 0 : positive(payload, "origin");
        int marks = flags & Frames.MARKS;
        return switch (kind) {
            case EntryKind.POINTER -> {
                int segment = segments.number(VarInt.get(payload));
                int offset = VarInt.getInt(payload, Integer.MAX_VALUE);
                int length = VarInt.getInt(payload, Integer.MAX_VALUE);
                int checksum = payload.getInt();
                int codec = flags & Frames.CODEC_MASK;
                int stored = codec == Frames.NO_CODEC ? length : VarInt.getInt(payload, length);
                long position = LogPosition.of(segment, offset);
                byte bits = (byte) (codec | marks);
                yield new IndexEntry(kind, revision, position, length, checksum, null, bits, stored, deadline, origin);
            }
            case EntryKind.INLINE -> {
                int checksum = payload.getInt();
                byte[] value = new byte[payload.remaining()];
                payload.get(value);
                yield new IndexEntry(kind, revision, 0, value.length, checksum, value, deadline, marks, origin);
            }
            case EntryKind.TOMBSTONE -> new IndexEntry(kind, revision, 0, 0, 0, null);
            default -> throw new IllegalArgumentException("unknown kind " + kind);
        };
    }

    private static long positive(ByteBuffer payload, String field) {
        long number = payload.getLong();
        if (number <= 0) {
            throw new IllegalArgumentException("the " + field + " is " + number);
        }
        return number;
    }
}
