package dev.varve.lua.library;

import dev.varve.lua.Frame;
import dev.varve.lua.LuaFunction;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Values;
import org.jspecify.annotations.Nullable;

/**
 * {@code table.sort}: a quicksort whose pivot is the median of three. The sort is not stable, so it compares and swaps
 * in the order of Lua 5.1, and leaves equal elements where Lua leaves them.
 */
final class TableSort {

    private final Frame frame;
    private final LuaTable table;
    private final @Nullable LuaFunction comparator;

    TableSort(Frame frame) {
        this.frame = frame;
        this.table = frame.table(1);
        this.comparator = frame.get(2) == null ? null : frame.function(2);
    }

    void sort() {
        // The larger part of a range waits here, so a part that is sorted first has at most half of its range.
        int[] ranges = new int[2 * (Integer.SIZE + 2)];
        int size = 0;
        ranges[size++] = 1;
        ranges[size++] = table.length();
        while (size > 0) {
            int high = ranges[--size];
            int low = ranges[--size];
            if (low < high && orderEnds(low, high)) {
                int pivot = partition(low, high);
                boolean lowerFirst = pivot - low < high - pivot;
                ranges[size++] = lowerFirst ? pivot + 1 : low;
                ranges[size++] = lowerFirst ? high : pivot - 1;
                ranges[size++] = lowerFirst ? low : pivot + 1;
                ranges[size++] = lowerFirst ? pivot - 1 : high;
            }
        }
    }

    /** Orders the first, the middle and the last element. Returns whether the range has further ones. */
    private boolean orderEnds(int low, int high) {
        if (isLess(table.get(high), table.get(low))) {
            swap(low, high);
        }
        int middle = (low + high) >>> 1;
        if (middle == low) {
            return false;
        } else if (isLess(table.get(middle), table.get(low))) {
            swap(middle, low);
        } else if (isLess(table.get(high), table.get(middle))) {
            swap(middle, high);
        }
        return high - low > 2;
    }

    /** Moves the middle element behind all smaller ones, and returns its place. */
    private int partition(int low, int high) {
        int middle = (low + high) >>> 1;
        Object pivot = table.get(middle);
        swap(middle, high - 1);
        int up = low;
        int down = high - 1;
        while (true) {
            while (isLess(table.get(++up), pivot)) {
                requireOrder(up <= high);
            }
            while (isLess(pivot, table.get(--down))) {
                requireOrder(down >= low);
            }
            if (down < up) {
                swap(high - 1, up);
                return up;
            }
            swap(up, down);
        }
    }

    private void requireOrder(boolean holds) {
        if (!holds) {
            throw frame.error("invalid order function for sorting");
        }
    }

    private boolean isLess(@Nullable Object left, @Nullable Object right) {
        frame.meter().spend(1);
        return comparator == null ? frame.isLess(left, right) : Values.isTrue(frame.call(comparator, left, right));
    }

    private void swap(int first, int second) {
        frame.requireWritable(table);
        Object value = table.get(first);
        table.put(first, table.get(second));
        table.put(second, value);
    }
}
