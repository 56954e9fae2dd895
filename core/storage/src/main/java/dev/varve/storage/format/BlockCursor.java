package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Iterates over a block built by {@link BlockBuilder}. The block's checksum has been verified. Lengths are checked
 * nevertheless. Reusable; not thread-safe.
 */
public final class BlockCursor {

    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private FileName file;

    /** The array that holds the block, from {@link #base} on. Offsets are relative to {@code base}. */
    private byte[] bytes = NOTHING.array();

    private int base;
    private ByteBuffer payload = NOTHING;
    private long offset;
    private int restarts;
    private int entriesEnd;
    private byte[] key = new byte[64];
    private int keyLength;
    private int entryStart;
    private int nextEntry;
    private int payloadStart;
    private int payloadLength;

    /** The index where {@link #varint} stopped. */
    private int at;

    /**
     * Creates a cursor on a block.
     *
     * @param block a block without its trailer, in an array, from index 0 to the limit; shared, never changed
     * @param file the file of the block, for error messages
     * @param offset offset of the block in the file
     * @throws CorruptionException if it is not a block
     */
    public BlockCursor(ByteBuffer block, FileName file, long offset) throws CorruptionException {
        this(file);
        reset(block, offset);
    }

    /** Creates a cursor without a block, for {@link #reset}. */
    public BlockCursor(FileName file) {
        this.file = file;
    }

    /** Switches to blocks of another file. The cursor then has no entry. */
    public void moveTo(FileName newFile) {
        file = newFile;
        restarts = 0;
        entriesEnd = 0;
        nextEntry = 0;
    }

    /**
     * Switches to another block of the file. The parameters are those of the constructor. The cursor then has no entry.
     */
    public void reset(ByteBuffer newBlock, long newOffset) throws CorruptionException {
        bytes = newBlock.array();
        payload = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        base = newBlock.arrayOffset();
        offset = newOffset;
        int limit = newBlock.limit();
        restarts = limit < 4 ? -1 : payload.clear().getInt(base + limit - 4);
        if (restarts < 0 || restarts > (limit - 4) / 4) {
            throw damaged("the restarts do not fit");
        }
        entriesEnd = limit - 4 - 4 * restarts;
        keyLength = 0;
        entryStart = 0;
        nextEntry = 0;
    }

    private CorruptionException damaged(String reason) {
        return new CorruptionException(file.toString(), offset, "malformed block: " + reason);
    }

    /** Moves to the first entry; false if there is none. */
    public boolean first() throws CorruptionException {
        nextEntry = 0;
        keyLength = 0;
        return next();
    }

    /** Moves to the entry at a restart; false if there is none. */
    public boolean moveToRestart(int number) throws CorruptionException {
        if (number >= restarts) {
            return false;
        }
        toRestart(number);
        return next();
    }

    /** Moves to the last entry; false if there is none. */
    public boolean last() throws CorruptionException {
        if (restarts == 0) {
            return false;
        }
        toRestart(restarts - 1);
        boolean found = next();
        while (found && nextEntry < entriesEnd) {
            found = next();
        }
        return found;
    }

    /** Moves to the first entry whose key is at least {@code target}; false if there is none. */
    public boolean seek(byte[] target, int length) throws CorruptionException {
        int low = 0;
        int high = restarts - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            toRestart(middle);
            if (next() && compare(target, length) < 0) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        if (restarts > 0) {
            toRestart(low);
        } else {
            nextEntry = entriesEnd;
        }
        while (next()) {
            if (compare(target, length) >= 0) {
                return true;
            }
        }
        return false;
    }

    private int compare(byte[] target, int length) {
        return Arrays.compareUnsigned(key, 0, keyLength, target, 0, length);
    }

    private int restart(int i) {
        return payload.clear().getInt(base + entriesEnd + 4 * i);
    }

    private void toRestart(int i) throws CorruptionException {
        nextEntry = restart(i);
        if (nextEntry < 0 || nextEntry > entriesEnd) {
            throw damaged("a restart points outside the block");
        }
        keyLength = 0;
    }

    /** Moves to the next entry; false if there is none. */
    public boolean next() throws CorruptionException {
        if (nextEntry >= entriesEnd) {
            return false;
        }
        entryStart = nextEntry;
        at = base + entryStart;
        int shared = varint();
        int unshared = varint();
        payloadLength = varint();
        if ((long) unshared + payloadLength > base + entriesEnd - at) {
            throw damaged("an entry reaches beyond the end of the block");
        }
        if (shared > keyLength) {
            throw damaged("a key shares more bytes than the previous key has");
        }
        if (shared + unshared > key.length) {
            key = Arrays.copyOf(key, Math.max(shared + unshared, 2 * key.length));
        }
        System.arraycopy(bytes, at, key, shared, unshared);
        keyLength = shared + unshared;
        payloadStart = at - base + unshared;
        nextEntry = payloadStart + payloadLength;
        return true;
    }

    private int varint() throws CorruptionException {
        int end = base + entriesEnd;
        int value = 0;
        for (int weight = 1; weight != 0 && at < end; weight <<= 7) { // As in VarInt. The fifth byte may overflow.
            int b = bytes[at++];
            value |= (b & 0x7f) * weight;
            if (b >= 0 && value >= 0) {
                return value;
            }
        }
        throw damaged("a length is invalid");
    }

    /** Moves to the previous entry; false if there is none. Costs an iteration from the last restart. */
    public boolean previous() throws CorruptionException {
        int target = entryStart;
        if (target == 0) {
            return false;
        }
        int low = 0;
        int high = restarts - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (restart(middle) < target) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        toRestart(low);
        boolean found = next();
        while (found && nextEntry < target) {
            found = next();
        }
        return found;
    }

    /** An array that starts with the key; valid until the next move. */
    public byte[] keyBytes() {
        return key;
    }

    /** Length of the key. */
    public int keyLength() {
        return keyLength;
    }

    /** The payload of the entry, from position to limit; valid until the next move. */
    public ByteBuffer payload() {
        return payload.clear().limit(base + payloadStart + payloadLength).position(base + payloadStart);
    }

    /** An error about the current entry. */
    public CorruptionException damagedEntry(String reason) {
        return damaged("entry at " + entryStart + ": " + reason);
    }
}
