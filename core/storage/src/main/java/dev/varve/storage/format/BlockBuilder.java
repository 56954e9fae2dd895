package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Builds a block of a table: sorted keys, each with a payload of bytes.
 *
 * <pre>
 * block    := entry* restart* u32 count-of-restarts
 * entry    := varint shared, varint unshared, varint payload-length, unshared bytes of the key, payload
 * restart  := u32 offset of an entry that shares nothing
 * </pre>
 *
 * <p>A key is stored without the first bytes that it shares with the key before it. At every restart the whole key is
 * stored, so that a reader can use binary search.
 *
 * <p>On disk the block may be compressed, and a trailer follows:
 *
 * <pre>
 * stored  := block | compressed bytes, u32 length of the block        codec 0 | codec 1 (LZ4) or 2 (zstd)
 * trailer := u8 codec, u32 CRC32C of stored and codec, salted with table id and offset
 * </pre>
 *
 * <p>Not thread-safe.
 */
public final class BlockBuilder {

    /** Size of the trailer that follows a block on disk. */
    public static final int TRAILER_BYTES = 5;

    /** The usual number of entries from one restart to the next. */
    public static final int RESTART_INTERVAL = 16;

    private static final byte NO_CODEC = 0;
    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    /** Two bytes for each of three lengths below 16 KiB, and a restart. */
    private static final int MAX_ENTRY_OVERHEAD = 3 * 2 + 4;

    private final int restartInterval;
    private ByteBuffer bytes = ByteBuffer.allocate(8 << 10).order(ByteOrder.LITTLE_ENDIAN);
    private ByteBuffer compressed = NOTHING;
    private int[] restarts = new int[64];
    private int restartCount;
    private int entries;
    private byte[] lastKey = new byte[64];
    private int lastKeyLength;

    /** The number and the checksum of the block's bytes that have been {@linkplain #drain drained}. */
    private int drainedBytes;

    private final CRC32C drainedChecksum = new CRC32C();

    /** Builds blocks of few entries, or blocks that are iterated rather than searched: a restart every 16 entries. */
    public BlockBuilder() {
        this(RESTART_INTERVAL);
    }

    /** @param restartInterval number of entries from one restart to the next */
    public BlockBuilder(int restartInterval) {
        this.restartInterval = restartInterval;
    }

    /** Appends an entry. */
    public void add(byte[] key, int keyLength, ByteBuffer payload) {
        int shared = 0;
        if (entries % restartInterval == 0) {
            if (restartCount == restarts.length) {
                restarts = Arrays.copyOf(restarts, 2 * restartCount);
            }
            restarts[restartCount++] = drainedBytes + bytes.position();
        } else {
            int mismatch = Arrays.mismatch(lastKey, 0, lastKeyLength, key, 0, keyLength);
            shared = mismatch < 0 ? keyLength : mismatch;
        }
        reserve(30 + keyLength - shared + payload.remaining());
        VarInt.put(bytes, shared);
        VarInt.put(bytes, keyLength - shared);
        VarInt.put(bytes, payload.remaining());
        bytes.put(key, shared, keyLength - shared).put(payload);
        if (keyLength > lastKey.length) {
            lastKey = new byte[2 * keyLength];
        }
        System.arraycopy(key, 0, lastKey, 0, keyLength);
        lastKeyLength = keyLength;
        entries++;
    }

    private void reserve(int more) {
        if (bytes.remaining() < more) {
            int needed = Math.addExact(bytes.position(), more);
            ByteBuffer larger =
                    ByteBuffer.allocate(Math.max(needed, 2 * bytes.capacity())).order(ByteOrder.LITTLE_ENDIAN);
            bytes = larger.put(bytes.flip());
        }
    }

    /** Size of the block if it were finished now, without the trailer. */
    public int sizeBytes() {
        return drainedBytes + bytes.position() + 4 * restartCount + 4;
    }

    /** Size of the entries that {@link #drain} would return. */
    public int bufferedBytes() {
        return bytes.position();
    }

    /**
     * Returns the buffered entries, so that a large block can be written in pieces. {@link #finish} returns the last
     * piece. Such a block cannot be compressed.
     *
     * @return valid until the next call of {@link #add} or {@link #finish}
     */
    public ByteBuffer drain() {
        ByteBuffer piece = ByteBuffer.wrap(bytes.array(), 0, bytes.position());
        drainedChecksum.update(bytes.array(), 0, bytes.position());
        drainedBytes = Math.addExact(drainedBytes, bytes.position());
        bytes.clear();
        return piece;
    }

    /** True if the block stays within {@code most} bytes with one more entry. Always true for the first entry. */
    public boolean hasRoom(int keyLength, int payloadLength, int most) {
        return entries == 0 || sizeBytes() + MAX_ENTRY_OVERHEAD + keyLength + payloadLength <= most;
    }

    /** The number of entries. */
    public int entries() {
        return entries;
    }

    /** The last key. */
    public byte[] lastKey() {
        return Arrays.copyOf(lastKey, lastKeyLength);
    }

    /**
     * Finishes the block with its trailer and starts a new one.
     *
     * @param fileId id of the table
     * @param offset offset of the block in the table
     * @return block and trailer, valid until the next call of {@link #add}
     */
    public ByteBuffer finish(long fileId, long offset) {
        reserve(4 * restartCount + 4 + TRAILER_BYTES);
        for (int i = 0; i < restartCount; i++) {
            bytes.putInt(restarts[i]);
        }
        bytes.putInt(restartCount);
        ByteBuffer finished = seal(bytes, NO_CODEC, drainedChecksum, fileId, offset);
        drainedChecksum.reset();
        drainedBytes = 0;
        bytes = ByteBuffer.wrap(bytes.array()).order(ByteOrder.LITTLE_ENDIAN);
        restartCount = 0;
        entries = 0;
        lastKeyLength = 0;
        return finished;
    }

    /** Like {@link #finish}, but compresses the block if that saves enough. */
    public ByteBuffer finishCompressed(Codec codec, long fileId, long offset) {
        int length = sizeBytes();
        ByteBuffer finished = finish(fileId, offset);
        int needed = codec.maxCompressedBytes(length) + Integer.BYTES + TRAILER_BYTES;
        if (compressed.capacity() < needed) {
            compressed = ByteBuffer.allocate(needed).order(ByteOrder.LITTLE_ENDIAN);
        }
        int stored = codec.compress(
                finished.array(), finished.arrayOffset(), length, compressed.array(), compressed.arrayOffset());
        return stored == 0
                ? finished
                : seal(
                        compressed.clear().position(stored).putInt(length),
                        codec.number(),
                        new CRC32C(),
                        fileId,
                        offset);
    }

    /** Adds the trailer of a block at the buffer's position and flips it. */
    public static ByteBuffer seal(ByteBuffer block, long fileId, long offset) {
        return seal(block, NO_CODEC, new CRC32C(), fileId, offset);
    }

    /** @param checksum has the earlier pieces of the block */
    private static ByteBuffer seal(ByteBuffer block, byte codec, CRC32C checksum, long fileId, long offset) {
        block.put(codec);
        checksum.update(block.duplicate().flip());
        block.putInt((int) checksum.getValue() ^ Checksum.salt(fileId, offset));
        return block.flip();
    }

    /**
     * Verifies and removes the trailer of a block that was read, and decompresses the block if necessary.
     *
     * @param stored block and trailer from index 0 to the limit
     * @return the block, little-endian, from position 0 to the limit: in {@code stored} if it is not compressed
     * @throws CorruptionException if the checksum does not match
     */
    public static ByteBuffer open(ByteBuffer stored, FileName name, long offset)
            throws CorruptionException, UnsupportedVersionException {
        return open(stored, name, offset, NOTHING);
    }

    /** Like the other {@code open}, but decompresses into {@code spare} if the block fits there. */
    public static ByteBuffer open(ByteBuffer stored, FileName name, long offset, ByteBuffer spare)
            throws CorruptionException, UnsupportedVersionException {
        ByteBuffer b = stored.order(ByteOrder.LITTLE_ENDIAN);
        int end = b.limit() - TRAILER_BYTES;
        if (end < 0 || b.getInt(end + 1) != (Checksum.of(b, 0, end + 1) ^ Checksum.salt(name.id(), offset))) {
            throw new CorruptionException(name.toString(), offset, "a block's checksum does not match");
        }
        return switch (b.get(end)) {
            case NO_CODEC -> b.limit(end).position(0);
            case 1 -> decompressed(Codec.LZ4, b, end, name, offset, spare);
            case 2 -> decompressed(Codec.ZSTD, b, end, name, offset, spare);
            default ->
                throw new UnsupportedVersionException(
                        name + " needs a newer Varve: the block at offset " + offset + " has codec " + b.get(end));
        };
    }

    private static ByteBuffer decompressed(
            Codec codec, ByteBuffer stored, int end, FileName name, long offset, ByteBuffer spare)
            throws CorruptionException, UnsupportedVersionException {
        int length = end - Integer.BYTES;
        try {
            int original = codec.checkedLength(length, length < 0 ? -1 : stored.getInt(length));
            ByteBuffer block = original <= spare.capacity() ? spare.clear() : ByteBuffer.allocate(original);
            codec.decompress(stored, 0, length, block.limit(original));
            return block.order(ByteOrder.LITTLE_ENDIAN);
        } catch (IllegalArgumentException e) {
            throw new CorruptionException(name.toString(), offset, "a block cannot be decompressed: " + e.getMessage());
        }
    }
}
