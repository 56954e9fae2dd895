package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The layout of one key in a page of the {@link KeyCache}. The records of a page follow each other.
 *
 * <pre>
 *  0  u16  size of the record, a multiple of 8
 *  2  u8   length of the index key
 *  3  u8   kind (2 bits); 8 if the record has a payload; the marks of the frame; 64 if it has an origin
 *  4  u32  length of the value
 *  8  i64  revision
 * 16  i64  deadline, or 0
 * 24  i64  the revision at which the record was known to be current
 * 32       index key, i64 origin if flag 64, payload
 *
 * payload := inline value | i64 position, i64 number of the version, u32 stored length, u8 codec
 * </pre>
 *
 * <p>A reader may find any bytes, since a page can be reused under it. So the methods that read never leave the page.
 * Their results count only if the seqlock of the bucket confirms them.
 */
final class KeyRecord {

    /** The longest index key that is cached. */
    static final int KEY_BYTES_MAX = 255;

    /** The longest inline value that is cached. */
    static final int VALUE_BYTES_MAX = 1 << 10;

    private static final int KEY_LENGTH = 2;
    private static final int FLAGS = 3;
    private static final int VALUE_LENGTH = 4;
    private static final int REVISION = 8;
    private static final int DEADLINE = 16;
    private static final int NOTED = 24;

    /** The offset of the key, and so the size of the fixed fields. */
    static final int KEY = 32;

    private static final int KIND_MASK = 3;
    private static final int PAYLOAD = 8;

    private static final int VERSION = 8;
    private static final int STORED_LENGTH = 16;
    private static final int CODEC = 20;
    private static final int POINTER_BYTES = 21;

    private static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private KeyRecord() {}

    /** The size of a record, with or without an inline value. */
    static int sizeFor(int keyLength, IndexEntry entry, boolean withValue) {
        int payload = entry.kind() == EntryKind.POINTER ? POINTER_BYTES : withValue ? entry.valueLength() : 0;
        return (KEY + keyLength + originBytes(entry) + payload + 7) & ~7;
    }

    private static int originBytes(IndexEntry entry) {
        return entry.origin() == 0 ? 0 : Long.BYTES;
    }

    /** True if a record can take an entry, at least without its payload. */
    static boolean hasRoom(ByteBuffer page, int at, IndexEntry entry) {
        return entry.origin() == 0 || KEY + keyLength(page, at) + Long.BYTES <= size(page, at);
    }

    /** Writes the parts of a new record that never change. */
    static void create(ByteBuffer page, int at, int size, byte[] indexKey) {
        page.putShort(at, (short) size)
                .put(at + KEY_LENGTH, (byte) indexKey.length)
                .put(at + KEY, indexKey);
    }

    /**
     * Sets the entry of a record that {@linkplain #hasRoom has room}. Leaves out the payload if that does not fit.
     *
     * @param value a buffer with the inline value at {@code valueOffset}; null to leave the value out
     */
    static void set(
            ByteBuffer page,
            int at,
            IndexEntry entry,
            @Nullable ByteBuffer value,
            int valueOffset,
            long noted,
            long version) {
        int payload = at + KEY + keyLength(page, at) + originBytes(entry);
        int room = at + size(page, at) - payload;
        int flags = Frames.withOrigin(entry.kind() | entry.marks(), entry.origin());
        if (entry.origin() != 0) {
            page.putLong(payload - Long.BYTES, entry.origin());
        }
        if (entry.kind() == EntryKind.POINTER && room >= POINTER_BYTES) {
            flags |= PAYLOAD;
            page.putLong(payload, entry.position())
                    .putLong(payload + VERSION, version)
                    .putInt(payload + STORED_LENGTH, entry.storedLength())
                    .put(payload + CODEC, entry.codec());
        } else if (entry.kind() == EntryKind.INLINE && value != null && room >= entry.valueLength()) {
            flags |= PAYLOAD;
            page.put(payload, value, valueOffset, entry.valueLength());
        }
        page.put(at + FLAGS, (byte) flags)
                .putInt(at + VALUE_LENGTH, entry.valueLength())
                .putLong(at + REVISION, entry.revision())
                .putLong(at + DEADLINE, entry.deadlineMicros())
                .putLong(at + NOTED, noted);
    }

    static int size(ByteBuffer page, int at) {
        return page.getShort(at);
    }

    private static int keyLength(ByteBuffer page, int at) {
        return Byte.toUnsignedInt(page.get(at + KEY_LENGTH));
    }

    /** Copies the index key to the start of an array, and returns its length. */
    static int copyKey(ByteBuffer page, int at, byte[] target) {
        int length = keyLength(page, at);
        page.get(at + KEY, target, 0, length);
        return length;
    }

    static boolean hasKey(ByteBuffer page, int at, byte[] indexKey, int length) {
        if (keyLength(page, at) != length || !isInPage(at, KEY + length)) {
            return false;
        }
        int i = 0;
        for (; i + Long.BYTES <= length; i += Long.BYTES) {
            if (page.getLong(at + KEY + i) != (long) LONGS.get(indexKey, i)) {
                return false;
            }
        }
        for (; i < length; i++) {
            if (page.get(at + KEY + i) != indexKey[i]) {
                return false;
            }
        }
        return true;
    }

    private static boolean isInPage(int at, int bytes) {
        return (at & (BlockCache.FRAME_BYTES - 1)) + bytes <= BlockCache.FRAME_BYTES;
    }

    static long noted(ByteBuffer page, int at) {
        return page.getLong(at + NOTED);
    }

    /** The entry without its value, position and checksum. */
    static IndexEntry entry(ByteBuffer page, int at) {
        int flags = page.get(at + FLAGS);
        return new IndexEntry(
                (byte) (flags & KIND_MASK),
                page.getLong(at + REVISION),
                0,
                page.getInt(at + VALUE_LENGTH),
                0,
                null,
                page.getLong(at + DEADLINE),
                flags & Frames.MARKS,
                (flags & Frames.ORIGIN) == 0 ? 0 : origin(page, at));
    }

    private static long origin(ByteBuffer page, int at) {
        int offset = KEY + keyLength(page, at);
        return isInPage(at, offset + Long.BYTES) ? page.getLong(at + offset) : 0;
    }

    /**
     * Adds the inline value or the pointer to the result of {@link #entry}.
     *
     * @return null if the record has no payload, or a pointer that belongs to another version
     */
    static @Nullable IndexEntry withPayload(ByteBuffer page, int at, int keyLength, IndexEntry entry, long version) {
        boolean inline = entry.kind() == EntryKind.INLINE;
        int bytes = inline ? entry.valueLength() : POINTER_BYTES;
        if ((page.get(at + FLAGS) & PAYLOAD) == 0
                || bytes < 0
                || bytes > BlockCache.FRAME_BYTES
                || !isInPage(at, KEY + keyLength + originBytes(entry) + bytes)) {
            return null;
        }
        int payload = at + KEY + keyLength + originBytes(entry);
        if (inline) {
            byte[] value = new byte[bytes];
            page.get(payload, value);
            return entry.withValue(value);
        }
        return page.getLong(payload + VERSION) == version
                ? entry.movedTo(page.getLong(payload), page.get(payload + CODEC), page.getInt(payload + STORED_LENGTH))
                : null;
    }
}
