package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Builds the frames of a record, with plain checksums. The salt is added later, when their place in the log is known.
 * Not thread-safe.
 */
public final class FrameEncoder {

    private static final int LARGE_BYTES = 16 << 10;

    /** A large write gets room for the rows of its request, so that it need not be copied for them. */
    private static final int ROWS_BYTES = 512;

    /** A large array has this many bytes behind the frames, so that Raft can make an entry of it without a copy. */
    private static final int SPARE_BYTES = 128;

    private static final int U16_MAX = 0xffff;

    private static final byte[] NOTHING = {};
    private static final byte[] LISTED = {1};

    private ByteBuffer bytes;
    private int[] offsets = new int[1];
    private int frames;
    private int writes;

    /** The number of frames before the current client write. */
    private int writeStart;

    private boolean addsData;
    private boolean shrinks;

    /** The size of the records into which the write is cut; 0 if it is one record. */
    private int partBytes;

    /** @param expectedBytes initial capacity; it grows as needed */
    public FrameEncoder(int expectedBytes) {
        bytes = allocate(expectedBytes < LARGE_BYTES ? Math.max(64, expectedBytes) : expectedBytes + ROWS_BYTES);
    }

    static ByteBuffer allocate(int size) {
        ByteBuffer bytes = size < LARGE_BYTES
                ? ByteBuffer.allocate(size)
                : ByteBuffer.allocate(size + SPARE_BYTES).slice(0, size);
        return bytes.order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Adds a frame without a deadline: see {@link #add(byte, boolean, int, byte[], byte[], long)}. */
    public FrameEncoder add(byte kind, boolean first, int keyspace, byte[] key, byte[] value) {
        return add(kind, first, keyspace, key, value, 0);
    }

    /**
     * Adds a frame.
     *
     * @param kind see {@link FrameKind}
     * @param first true if this is the first frame of a client write
     * @param keyspace 0 to 65,535
     * @param key at most 65,535 bytes
     * @param value the value, or an empty array
     * @param deadlineMicros 0 for none. A put sets it for the key. A delete with a deadline says that the key has
     *     reached it, so readers of the log tell the end of a key from a delete by a client
     * @throws IllegalArgumentException if the keyspace or key is too large, or the deadline negative; then nothing was
     *     added
     */
    public FrameEncoder add(byte kind, boolean first, int keyspace, byte[] key, byte[] value, long deadlineMicros) {
        return add(kind, first ? Frames.FIRST : 0, keyspace, key, value, deadlineMicros, 0);
    }

    /** Adds the delete of a user's key. If the write lists its keyspace events, readers derive none from it. */
    public FrameEncoder delete(byte[] key, long deadlineMicros, boolean listsEvents) {
        return add(FrameKind.DELETE, beginsWrite(), Frames.USER, key, listsEvents ? LISTED : NOTHING, deadlineMicros);
    }

    /** Adds a put whose value may start with attributes: see {@link #add(byte, boolean, int, byte[], byte[], long)}. */
    public FrameEncoder put(
            boolean first, int keyspace, byte[] key, byte[] value, long deadlineMicros, boolean attributes) {
        return put(first, keyspace, key, value, deadlineMicros, attributes ? Frames.ATTRIBUTES : 0);
    }

    /** Adds a put with any of the {@link Frames#MARKS}. */
    public FrameEncoder put(boolean first, int keyspace, byte[] key, byte[] value, long deadlineMicros, int marks) {
        return put(first, keyspace, key, value, deadlineMicros, marks, 0);
    }

    /** Adds a put with an {@linkplain Frames#ORIGIN origin}, or without one if that is 0. */
    public FrameEncoder put(
            boolean first, int keyspace, byte[] key, byte[] value, long deadlineMicros, int marks, long origin) {
        return add(FrameKind.PUT, first ? marks | Frames.FIRST : marks, keyspace, key, value, deadlineMicros, origin);
    }

    /** Adds the put at which a cursor stands, without a further copy of its value. The cursor must be on an array. */
    public FrameEncoder put(boolean first, FrameCursor put) {
        return put(first, put, put.origin());
    }

    /** Like {@link #put(boolean, FrameCursor)}, with another origin. */
    public FrameEncoder put(boolean first, FrameCursor put, long origin) {
        ByteBuffer source = put.payload();
        return add(
                FrameKind.PUT,
                first ? put.marks() | Frames.FIRST : put.marks(),
                put.keyspace(),
                put.key(),
                source.array(),
                source.arrayOffset() + put.valueOffset(),
                put.valueLength(),
                put.deadlineMicros(),
                origin);
    }

    private FrameEncoder add(
            byte kind, int marks, int keyspace, byte[] key, byte[] value, long deadlineMicros, long origin) {
        return add(kind, marks, keyspace, key, value, 0, value.length, deadlineMicros, origin);
    }

    private FrameEncoder add(
            byte kind,
            int marks,
            int keyspace,
            byte[] key,
            byte[] value,
            int valueFrom,
            int valueLength,
            long deadlineMicros,
            long origin) {
        if (keyspace < 0 || keyspace > U16_MAX) {
            throw new IllegalArgumentException(
                    "a frame's keyspace is " + keyspace + ", 0 to " + U16_MAX + " are possible");
        }
        if (key.length > U16_MAX) {
            throw new IllegalArgumentException(
                    "a frame's key has " + key.length + " bytes, at most " + U16_MAX + " are possible");
        }
        if (deadlineMicros < 0) {
            throw new IllegalArgumentException("the deadline " + deadlineMicros + " is before 1970");
        }
        if (origin < 0) {
            throw new IllegalArgumentException("the origin " + origin + " is no revision");
        }
        int at = bytes.position();
        int flags = Frames.withOrigin(Frames.withDeadline(marks, deadlineMicros), origin);
        int length = Math.addExact(Frames.HEADER_BYTES + Frames.extraBytes(flags) + key.length, valueLength);
        reserve(length);
        if (frames == offsets.length) {
            offsets = Arrays.copyOf(offsets, frames * 4);
        }
        offsets[frames++] = at;
        writes += marks & Frames.FIRST;
        addsData |= FrameKind.addsData(kind, keyspace);
        bytes.putInt(0)
                .put(kind)
                .put((byte) flags)
                .putShort((short) keyspace)
                .putShort((short) key.length)
                .putInt(valueLength);
        if (deadlineMicros != 0) {
            bytes.putLong(deadlineMicros);
        }
        if (origin != 0) {
            bytes.putLong(origin);
        }
        bytes.put(key).put(value, valueFrom, valueLength);
        bytes.putInt(at, Checksum.of(bytes, at + 4, length - 4));
        return this;
    }

    /** Returns whether the next frame is the first one of the current client write. */
    public boolean beginsWrite() {
        return frames == writeStart;
    }

    /** Lets the current client write take a revision even if it has no change. */
    public FrameEncoder fillWrite() {
        return beginsWrite() ? add(FrameKind.STEP, true, Frames.SYSTEM, NOTHING, NOTHING) : this;
    }

    /** {@linkplain #fillWrite Fills} the current client write, and begins another one in the same record. */
    public void nextWrite() {
        writeStart = fillWrite().frames;
    }

    /** Returns a copy of the frames of one record that begins with a revision frame. */
    public FrameEncoder behind(RevisionFrame stamp) {
        FrameEncoder all = stamp.encode();
        all.offsets = Arrays.copyOf(all.offsets, 1 + frames);
        for (int i = 0; i < frames; i++) {
            all.offsets[all.frames++] = all.sizeBytes() + offsets[i];
        }
        all.reserve(sizeBytes());
        all.bytes.put(payload());
        all.writes = writes;
        all.addsData = addsData;
        all.shrinks = shrinks;
        return all;
    }

    /** Makes room for frames of this size, so that a large write is not copied while it grows. */
    public void expect(int moreBytes) {
        reserve(moreBytes < LARGE_BYTES ? moreBytes : moreBytes + ROWS_BYTES);
    }

    private void reserve(int more) {
        int needed = Math.addExact(bytes.position(), more);
        if (needed > bytes.capacity()) {
            long step = bytes.capacity() < LARGE_BYTES ? bytes.capacity() : bytes.capacity() / 8;
            ByteBuffer larger = allocate(
                    Math.max(needed, (int) Math.min(Integer.MAX_VALUE - 16 - SPARE_BYTES, bytes.capacity() + step)));
            larger.put(bytes.flip());
            bytes = larger;
        }
    }

    /**
     * The frames so far, backed by an array, from position 0 to the limit. Later calls of {@link #add} do not change
     * it.
     */
    public ByteBuffer payload() {
        return bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN).flip();
    }

    /** The size of the frames so far. */
    public int sizeBytes() {
        return bytes.position();
    }

    /** Offset of the i-th frame in the payload. */
    public int offset(int i) {
        return offsets[i];
    }

    /** The number of frames. */
    public int frames() {
        return frames;
    }

    /** The number of client writes. */
    public int writes() {
        return writes;
    }

    /** Marks the frames as a write that removes members of collections and adds none. */
    public void markShrinking() {
        shrinks = true;
    }

    /** Lets the frames, which are one client write, reach the log in records of about this size. */
    public void cutInto(int recordBytes) {
        partBytes = recordBytes;
    }

    /** Cuts the finished frames into parts. Returns null if they are one record. */
    public @Nullable WriteParts parts() {
        return partBytes == 0 ? null : new WriteParts(this, partBytes);
    }

    /** How much of the reserve for deletes the frames may use. Keys of users, rows and messages count as data. */
    public SpaceClaim claim() {
        return SpaceClaim.of(addsData, shrinks);
    }
}
