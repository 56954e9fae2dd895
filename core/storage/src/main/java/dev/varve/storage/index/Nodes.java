package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The layout of the memory of a {@link Memtable}. Nodes fill it from its start, and are never removed or moved. The
 * address of a node is the offset of its first field in units of 8 bytes; 0 means none. Its links precede that field:
 * the link of level n is at {@code -8 * (n + 1)}.
 *
 * <pre>
 *  0  i64  revision
 *  8  u32  length of the index key
 * 12  u32  length of the value
 * 16  u64  position of the frame in the log
 * 24  u32  plain checksum of the frame
 * 28  u8   kind
 * 29  u8   how many links there are
 * 30  u8   flags: 2 if the key has a deadline, 64 if it has an origin, and the marks of the frame; 1 byte not used
 * 32  u32  the previous node of the same bucket
 * 36  u32  the same, or an earlier one if the nodes in between have the key of this one
 * 40       index key, inline value, u64 deadline if flag 2, u64 origin if flag 64
 * </pre>
 *
 * <p>A link has the {@linkplain KeyDigests digest} of a node's key (37 bits with a sign), and its address (27 bits).
 * The <em>list of arrivals</em> fills the memory from its end. It has a link to each node, in the order of addition.
 */
final class Nodes {
    /** Number of bits of a link that address the node. */
    static final int ADDRESS_BITS = 27;

    static final int ADDRESS_MASK = (1 << ADDRESS_BITS) - 1;
    static final int MAX_HEIGHT = 12;

    /** The node before the first entry. It has links only. */
    static final int HEAD = MAX_HEIGHT;

    /** Size of a node without its links, key and value. */
    static final int FIELD_BYTES = 40;

    private static final int KEY_LENGTH = 8;
    private static final int VALUE_LENGTH = 12;
    private static final int POSITION = 16;
    private static final int CHECKSUM = 24;
    private static final int KIND = 28;
    private static final int HEIGHT = 29;
    private static final int FLAGS = 30;
    private static final int PREVIOUS = 32;
    private static final int OTHER = 36;
    private static final int KEY = FIELD_BYTES;

    /** A buffer is several times faster than a segment until the JVM has optimized the code, which takes less time. */
    private final ByteBuffer buffer;

    private final int endBytes;

    Nodes(MemorySegment memory) {
        this.buffer = memory.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
        this.endBytes = buffer.capacity() & -Long.BYTES;
    }

    static int address(long link) {
        return (int) link & ADDRESS_MASK;
    }

    static long digest(long link) {
        return link >> ADDRESS_BITS;
    }

    // ---- Fields ----

    void setFields(int node, int height, byte kind, long revision, long position, int checksum, int flags) {
        int at = 8 * node;
        buffer.putLong(at, revision)
                .putLong(at + POSITION, position)
                .putLong(
                        at + CHECKSUM,
                        (checksum & 0xffffffffL) | (kind & 0xffL) << 32 | (long) height << 40 | (long) flags << 48);
    }

    void setBucketLinks(int node, int previous, int other) {
        buffer.putLong(8 * node + PREVIOUS, previous | (long) other << 32);
    }

    /** @param value a buffer with the value, or null if the node does not hold it */
    void setContents(
            int node,
            byte[] indexKey,
            int keyLength,
            int valueLength,
            @Nullable ByteBuffer value,
            int valueOffset,
            long deadlineMicros,
            long origin) {
        int at = 8 * node;
        buffer.putLong(at + KEY_LENGTH, keyLength | (long) valueLength << 32).put(at + KEY, indexKey, 0, keyLength);
        int end = at + KEY + keyLength;
        if (value != null && valueLength > 0) {
            ByteBuffer source = value.limit() >= valueOffset + valueLength
                    ? value
                    : value.duplicate().clear();
            buffer.put(end, source, valueOffset, valueLength);
            end += valueLength;
        }
        if (deadlineMicros != 0) {
            buffer.putLong(end, deadlineMicros);
            end += Long.BYTES;
        }
        if (origin != 0) {
            buffer.putLong(end, origin);
        }
    }

    long revision(int node) {
        return buffer.getLong(8 * node);
    }

    int height(int node) {
        return buffer.get(8 * node + HEIGHT);
    }

    int previous(int node) {
        return buffer.getInt(8 * node + PREVIOUS);
    }

    /** The next node of the bucket that may have another key, or 0. */
    int other(int node) {
        return buffer.getInt(8 * node + OTHER);
    }

    int keyLength(int node) {
        return buffer.getInt(8 * node + KEY_LENGTH);
    }

    /** Copies a node's key to the start of an array that is large enough. */
    void copyKey(int node, byte[] target) {
        buffer.get(8 * node + KEY, target, 0, keyLength(node));
    }

    byte[] key(int node) {
        byte[] key = new byte[keyLength(node)];
        copyKey(node, key);
        return key;
    }

    int valueLength(int node) {
        return buffer.getInt(8 * node + VALUE_LENGTH);
    }

    /** The memory, in which an inline value starts at {@link #valueOffset}. */
    ByteBuffer buffer() {
        return buffer;
    }

    int valueOffset(int node) {
        return 8 * node + KEY + keyLength(node);
    }

    boolean isIndexed(int node) {
        return (buffer.get(8 * node + FLAGS) & Frames.INDEXED) != 0;
    }

    /** The deadline of a node that has one. */
    long deadlineMicros(int node) {
        return buffer.getLong(valueEnd(node));
    }

    private int valueEnd(int node) {
        return valueOffset(node) + (buffer.get(8 * node + KIND) == EntryKind.INLINE ? valueLength(node) : 0);
    }

    /** @param withValue false to leave out an inline value */
    IndexEntry entry(int node, boolean withValue) {
        int at = 8 * node;
        byte kind = buffer.get(at + KIND);
        int flags = buffer.get(at + FLAGS);
        byte[] value = null;
        if (kind == EntryKind.INLINE && withValue) {
            value = new byte[valueLength(node)];
            buffer.get(valueOffset(node), value);
        }
        return new IndexEntry(
                kind,
                revision(node),
                buffer.getLong(at + POSITION),
                valueLength(node),
                buffer.getInt(at + CHECKSUM),
                value,
                (flags & Frames.EXPIRES) == 0 ? 0 : deadlineMicros(node),
                flags & Frames.MARKS,
                (flags & Frames.ORIGIN) == 0
                        ? 0
                        : buffer.getLong(valueEnd(node) + Frames.extraBytes(flags & Frames.EXPIRES)));
    }

    // ---- Links ----

    /** Reads a link with acquire semantics. */
    long link(int node, int level) {
        long link = plainLink(node, level);
        VarHandle.acquireFence();
        return link;
    }

    long plainLink(int node, int level) {
        return buffer.getLong(8 * (node - level - 1)); // HotSpot accesses an aligned long in one piece.
    }

    void setLink(int node, int level, long link) {
        buffer.putLong(8 * (node - level - 1), link);
    }

    /** The offset at which a list of so many arrivals starts. */
    int arrivalsOffset(int count) {
        return endBytes - Long.BYTES * count;
    }

    /** The link to the entry that was added after so many others. */
    long arrival(int number) {
        return buffer.getLong(arrivalsOffset(number + 1));
    }

    void setArrival(int number, long link) {
        buffer.putLong(arrivalsOffset(number + 1), link);
    }

    // ---- Order ----

    /** Compares the key of a node with an index key. */
    int compareKey(int node, byte[] indexKey, int keyLength) {
        int length = keyLength(node);
        int at = 8 * node + KEY;
        int common = Math.min(length, keyLength);
        int i = 0;
        for (; i + Long.BYTES <= common; i += Long.BYTES) {
            long bytes = Long.reverseBytes(buffer.getLong(at + i));
            long otherBytes = IndexKey.head(indexKey, i, keyLength);
            if (bytes != otherBytes) {
                return Long.compareUnsigned(bytes, otherBytes);
            }
        }
        for (; i < common; i++) {
            int difference = Byte.compareUnsigned(buffer.get(at + i), indexKey[i]);
            if (difference != 0) {
                return difference;
            }
        }
        return Integer.compare(length, keyLength);
    }

    /** Compares two nodes in index order. With equal keys and revisions, the node that was added later comes first. */
    int compare(int node, int other) {
        int at = 8 * node + KEY;
        int otherAt = 8 * other + KEY;
        int length = keyLength(node);
        int otherLength = keyLength(other);
        int common = Math.min(length, otherLength);
        int i = 0;
        for (; i + Long.BYTES <= common; i += Long.BYTES) {
            long bytes = buffer.getLong(at + i);
            long otherBytes = buffer.getLong(otherAt + i);
            if (bytes != otherBytes) {
                return Long.compareUnsigned(Long.reverseBytes(bytes), Long.reverseBytes(otherBytes));
            }
        }
        for (; i < common; i++) {
            int difference = Byte.compareUnsigned(buffer.get(at + i), buffer.get(otherAt + i));
            if (difference != 0) {
                return difference;
            }
        }
        if (length != otherLength) {
            return Integer.compare(length, otherLength);
        }
        int byRevision = Long.compare(revision(other), revision(node));
        return byRevision != 0 ? byRevision : Integer.compare(other, node);
    }
}
