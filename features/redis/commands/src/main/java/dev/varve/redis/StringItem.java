package dev.varve.redis;

import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.PartReader;
import java.util.List;

/**
 * An item of a string that is exported or imported in parts: its offset, its bytes, and the length of the whole string.
 * The length shows which item is the last one, and lets a server refuse a string before it has replaced the key.
 *
 * <p>All readers cut a string in the same way, so equal strings have equal items. An item begins at a multiple of
 * {@value #BYTES}. Items that have only zeros are left out, except for the last one.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record StringItem(long offset, byte[] bytes, long stringLength) {

    /** The type of the parts that have such items. */
    public static final String TYPE = "string";

    /** A longer string comes in parts. */
    public static final int WHOLE_BYTES_MAX = PartReader.WHOLE_STRING_BYTES_MAX;

    public static final int BYTES = ItemReader.PART_BYTES;

    /** Returns the size of the item that a reader cuts at an offset. */
    public static int sizeAt(long offset, long stringLength) {
        return (int) Math.min(BYTES, stringLength - offset);
    }

    /**
     * Parses an item.
     *
     * @throws IllegalArgumentException if it has another form. The message has no full stop
     */
    public static StringItem of(List<byte[]> item) {
        Long offset = item.size() == 3 ? Numbers.parse(item.getFirst()) : null;
        Long length = item.size() == 3 ? Numbers.parse(item.getLast()) : null;
        if (offset == null || length == null || offset < 0 || length < 0) {
            throw new IllegalArgumentException("an item of a string is an offset, bytes, and the string's length");
        }
        if (item.get(1).length > length - offset) {
            throw new IllegalArgumentException(
                    "the item at offset " + offset + " ends beyond the string's length of " + length);
        }
        return new StringItem(offset, item.get(1), length);
    }

    public long end() {
        return offset + bytes.length;
    }

    public boolean isLast() {
        return end() == stringLength;
    }

    /** Returns the items of a part: this one, or none if it is left out. */
    public List<List<byte[]>> asPart() {
        boolean isNeeded = isLast();
        for (int i = 0; i < bytes.length && !isNeeded; i++) {
            isNeeded = bytes[i] != 0;
        }
        return isNeeded ? List.of(List.of(Numbers.text(offset), bytes, Numbers.text(stringLength))) : List.of();
    }
}
