package dev.varve.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A table of Lua. Its methods ignore the metatable.
 *
 * <p>The keys from 1 to the length of the array part are in that part, and all others are in the hash part, in the
 * order of their insertion. The parts get their sizes by the rule of Lua 5.1: when the hash part is full, the array
 * part becomes the largest power of two that is more than half used. So the length of a table with holes is usually the
 * one that Lua finds.
 *
 * <p>A table belongs to one run, unless it is {@linkplain #freeze frozen}.
 */
public final class LuaTable {

    /** The position before the first entry, and after the last one. */
    public static final int NO_POSITION = -1;

    private static final int TABLE_BYTES = 64;

    /** An element of the array part, with the number that it may refer to. */
    private static final int ELEMENT_BYTES = 20;

    /** An entry of the hash part, with its place in the index and two numbers. */
    private static final int ENTRY_BYTES = 48;

    /** A hash part with so many entries has no index. */
    private static final int UNINDEXED_MAX = 8;

    private static final Object[] NONE = {};

    /** Null for a table of a library. */
    private final @Nullable Meter meter;

    private @Nullable Object[] array = NONE;

    /** Keys and values alternate. A removed entry keeps its key, so that a traversal can go on. */
    private @Nullable Object[] entries = NONE;

    private int entryCount;

    /** Open addressing; holds the number of an entry plus 1. It is at most half full. */
    private int @Nullable [] index;

    private @Nullable LuaTable metatable;
    private boolean frozen;
    private byte mark;

    /** Creates a table for a library. Its memory is not counted. */
    public LuaTable() {
        this.meter = null;
    }

    public LuaTable(Meter meter) {
        this(meter, 0, 0);
    }

    /** Creates a table with room for the keys from 1 to {@code elements}, and for so many others. */
    public LuaTable(Meter meter, int elements, int others) {
        this.meter = meter;
        meter.allocate(TABLE_BYTES);
        if (elements > 0 || others > 0) {
            resize(elements, others);
        }
    }

    public @Nullable LuaTable metatable() {
        return metatable;
    }

    public void setMetatable(@Nullable LuaTable metatable) {
        requireWritable();
        this.metatable = metatable;
    }

    /** Makes this table, its metatable and the tables among its values read-only, so that threads can share them. */
    public void freeze() {
        if (frozen) {
            return;
        }
        frozen = true;
        for (int at = next(NO_POSITION); at != NO_POSITION; at = next(at)) {
            if (valueAt(at) instanceof LuaTable table) {
                table.freeze();
            }
        }
        if (metatable != null) {
            metatable.freeze();
        }
    }

    public boolean isFrozen() {
        return frozen;
    }

    /** Sets the mark of a census, and returns whether the table must be counted. */
    boolean mark(byte next) {
        if (meter == null || mark == next) {
            return false;
        }
        mark = next;
        return true;
    }

    /** Counts this table and its references. */
    void addTo(Census census) {
        census.addBytes(TABLE_BYTES + (long) ELEMENT_BYTES * array.length + (long) ENTRY_BYTES * (entries.length / 2));
        census.add(metatable);
        census.addAll(array, array.length);
        census.addAll(entries, 2 * entryCount);
    }

    // ---- Reading ----

    public @Nullable Object get(int key) {
        return key > 0 && key <= array.length ? array[key - 1] : entryCount == 0 ? null : get((Object) (double) key);
    }

    public @Nullable Object get(@Nullable Object key) {
        int element = element(key);
        if (element > 0 && element <= array.length) {
            return array[element - 1];
        }
        int entry = key == null ? -1 : find(normal(key));
        return entry < 0 ? null : entries[2 * entry + 1];
    }

    /** Returns what the operator {@code #} returns: an index whose value is not nil and is followed by nil, or 0. */
    public int length() {
        long present = 0;
        long absent = array.length;
        if (absent == 0 || array[array.length - 1] != null) {
            present = absent;
            for (absent++; get((int) absent) != null; absent *= 2) {
                present = absent;
                if (absent > Integer.MAX_VALUE / 2) {
                    return firstGap();
                }
            }
        }
        while (absent - present > 1) {
            int middle = (int) ((present + absent) / 2);
            if (get(middle) == null) {
                absent = middle;
            } else {
                present = middle;
            }
        }
        return (int) present;
    }

    private int firstGap() {
        int length = 0;
        while (get(length + 1) != null) {
            length++;
        }
        scan(length);
        return length;
    }

    // ---- Traversing ----

    /** Returns the position of the next entry. Changing or removing an entry moves no other, but adding one may. */
    public int next(int position) {
        int at = position + 1;
        int end = array.length + entryCount;
        while (at < end && valueAt(at) == null) {
            at++;
        }
        scan(at - position);
        return at < end ? at : NO_POSITION;
    }

    /** Returns the position of a key, which may have been removed; or {@link #NO_POSITION}. */
    public int position(Object key) {
        int element = element(key);
        if (element > 0 && element <= array.length) {
            return element - 1;
        }
        int entry = find(normal(key));
        return entry < 0 ? NO_POSITION : array.length + entry;
    }

    public Object keyAt(int position) {
        return position < array.length ? (Object) (position + 1.0) : entries[2 * (position - array.length)];
    }

    public @Nullable Object valueAt(int position) {
        return position < array.length ? array[position] : entries[2 * (position - array.length) + 1];
    }

    // ---- Writing ----

    public void put(int key, @Nullable Object value) {
        if (key > 0 && key <= array.length && !frozen) {
            array[key - 1] = value;
        } else {
            put((Object) (double) key, value);
        }
    }

    /** Sets a key, which must not be NaN. {@link Frame#rawSet} checks keys and tables that come from a script. */
    public void put(Object key, @Nullable Object value) {
        requireWritable();
        int element = element(key);
        if (element > 0 && element <= array.length) {
            array[element - 1] = value;
            return;
        }
        Object normal = normal(key);
        int entry = find(normal);
        if (entry >= 0) {
            entries[2 * entry + 1] = value;
        } else if (value != null || element > 0) { // In Lua a hole takes a place too, which affects the length.
            if (2 * entryCount < entries.length) {
                append(normal, value);
            } else {
                rehash(element);
                put(normal, value);
            }
        }
    }

    /** Makes the array part hold the keys from 1 to {@code elements}. */
    void reserveElements(int elements) {
        if (elements > array.length) {
            resize(elements, entries.length / 2);
        }
    }

    private void requireWritable() {
        if (frozen) {
            throw new IllegalStateException("the table is read-only");
        }
    }

    // ---- The two parts ----

    /** Returns the index that a key is, or a number below 1. */
    private static int element(@Nullable Object key) {
        return key instanceof Double number && number.intValue() == number ? number.intValue() : 0;
    }

    private static Object normal(Object key) {
        return key instanceof Double number && number == 0 ? (Object) 0.0 : key;
    }

    /** Returns the number of the entry with a key, or -1. */
    private int find(Object key) {
        int[] slots = index;
        if (slots == null) {
            for (int entry = 0; entry < entryCount; entry++) {
                if (isSame(key, entries[2 * entry])) {
                    return entry;
                }
            }
            return -1;
        }
        int slot = slot(key, slots);
        for (int probes = 1; slots[slot] != 0; probes++) {
            if (isSame(key, entries[2 * slots[slot] - 2])) {
                break;
            }
            slot = probe(slot, probes, slots);
        }
        return slots[slot] - 1;
    }

    private boolean isSame(Object key, Object other) {
        if (key instanceof String text && meter != null && text.length() > TABLE_BYTES) {
            return Values.rawEqual(text, other, meter);
        }
        return key.equals(other);
    }

    private static int slot(Object key, int[] slots) {
        return (key.hashCode() * 0x9E3779B9) >>> Integer.numberOfLeadingZeros(slots.length - 1);
    }

    /** Returns the next slot. A script can choose keys that collide, so long searches count as work. */
    private int probe(int slot, int probes, int[] slots) {
        if (probes % 4 == 0) {
            scan(0);
        }
        return (slot + 1) & (slots.length - 1);
    }

    private void append(Object key, @Nullable Object value) {
        int[] slots = index;
        if (slots != null) {
            int slot = slot(key, slots);
            for (int probes = 1; slots[slot] != 0; probes++) {
                slot = probe(slot, probes, slots);
            }
            slots[slot] = entryCount + 1;
        }
        entries[2 * entryCount] = key;
        entries[2 * entryCount + 1] = value;
        entryCount++;
    }

    /** Makes room for one more key, which is this index or, below 1, no index. */
    private void rehash(int newElement) {
        int[] counts = new int[Integer.SIZE]; // counts[b] is the number of indexes in (2^(b-1), 2^b].
        int keys = 1;
        int removed = 0;
        count(counts, newElement);
        scan(array.length + (long) entryCount);
        for (int i = 0; i < array.length; i++) {
            if (array[i] != null) {
                count(counts, i + 1);
                keys++;
            }
        }
        for (int entry = 0; entry < entryCount; entry++) {
            if (entries[2 * entry + 1] == null) {
                removed++;
            } else {
                count(counts, element(entries[2 * entry]));
                keys++;
            }
        }
        int elements = 0;
        int used = 0;
        for (int bits = 0, sum = 0; (1L << bits) / 2 < keys; bits++) {
            sum += counts[bits];
            if (sum > (1 << bits) / 2) {
                elements = 1 << bits;
                used = sum;
            }
        }
        // Without spare entries, a script that adds and removes keys in turn would cause a rehash each time.
        int others = keys - used;
        resize(elements, removed == 0 ? others : others + others / 2 + elements / 16);
    }

    private static void count(int[] counts, int element) {
        if (element > 0) {
            counts[Integer.SIZE - Integer.numberOfLeadingZeros(element - 1)]++;
        }
    }

    private void resize(int elements, int others) {
        int capacity = others <= 1 ? others : Integer.highestOneBit(others - 1) * 2;
        @Nullable Object[] oldArray = array;
        @Nullable Object[] oldEntries = entries;
        int oldCount = entryCount;
        if (meter != null) {
            meter.allocate(
                    (long) ELEMENT_BYTES * Math.max(0, elements - oldArray.length) + (long) ENTRY_BYTES * capacity);
        }
        array = elements == oldArray.length ? oldArray : Arrays.copyOf(oldArray, elements);
        entries = capacity == 0 ? NONE : new Object[2 * capacity];
        index = capacity > UNINDEXED_MAX ? new int[2 * capacity] : null;
        entryCount = 0;
        for (int i = elements; i < oldArray.length; i++) {
            if (oldArray[i] != null) {
                append(i + 1.0, oldArray[i]);
            }
        }
        for (int entry = 0; entry < oldCount; entry++) {
            Object key = oldEntries[2 * entry];
            Object value = oldEntries[2 * entry + 1];
            int element = element(key);
            if (element > 0 && element <= elements) {
                array[element - 1] = value;
            } else if (value != null) {
                append(key, value);
            }
        }
    }

    private void scan(long items) {
        if (meter != null) {
            meter.scan(items);
        }
    }
}
