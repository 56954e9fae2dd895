package dev.varve.lua;

import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Adds up the memory of the values that a run can reach, like the mark phase of a garbage collector. Java frees the
 * others. Each kind of value knows its size and its references. Not thread-safe.
 */
final class Census {

    /** A longer string counts once. A shorter one may count for each reference, which needs no memory to find out. */
    private static final int SHORT_LENGTH_MAX = 64;

    /** Looking a string up by its identity takes as long as passing so many references. */
    private static final int LOOKUP_ITEMS = 16;

    private static final int OBJECT_ITEMS = 4;

    /** A table or function that has this mark was counted. */
    final byte mark;

    private final Meter meter;
    private final Deque<Object> unvisited = new ArrayDeque<>();
    private final Set<String> longStrings = Collections.newSetFromMap(new IdentityHashMap<>());

    /** Some of the short strings that were counted, so that one which stands in many tables counts once. */
    private final @Nullable Object[] shortStrings = new Object[256];

    private long bytes;
    private long items;

    Census(Meter meter, byte mark) {
        this.meter = meter;
        this.mark = mark;
    }

    /** Counts a value of Lua, or a {@link Cell}. A number counts with the place that refers to it. */
    void add(@Nullable Object value) {
        items++;
        switch (value) {
            case String text -> addString(text);
            case Cell cell -> add(cell.value);
            case LuaTable table when table.mark(mark) -> unvisited.push(table);
            case LuaFunction function when function.mark(mark) -> unvisited.push(function);
            case null, default -> {}
        }
    }

    /** Counts the first values of an array. */
    void addAll(@Nullable Object[] values, int count) {
        for (int i = 0; i < count; i++) {
            add(values[i]);
        }
    }

    void addBytes(long more) {
        bytes += more;
    }

    @SuppressWarnings("ReferenceEquality") // Equal strings may be two objects.
    private void addString(String text) {
        boolean isNew;
        if (text.length() > SHORT_LENGTH_MAX) {
            items += LOOKUP_ITEMS;
            isNew = longStrings.add(text);
        } else {
            items += OBJECT_ITEMS;
            int slot = text.hashCode() & (shortStrings.length - 1);
            isNew = shortStrings[slot] != text;
            shortStrings[slot] = text;
        }
        bytes += isNew ? meter.stringBytes(text.length()) : 0;
    }

    /** Follows all references, and returns the memory. */
    long finish() {
        while (!unvisited.isEmpty()) {
            items += OBJECT_ITEMS;
            if (unvisited.peek() instanceof LuaTable) {
                ((LuaTable) unvisited.pop()).addTo(this);
            } else {
                ((LuaFunction) unvisited.pop()).addTo(this);
            }
        }
        return bytes;
    }

    /** Returns the work so far, in references. */
    long items() {
        return items;
    }
}
