package dev.varve.lua;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The local variables, arguments and results of all calls of one run. */
final class ValueStack {

    private static final int FIRST_SLOTS = 64;

    /** A slot, with the number that it may refer to. */
    private static final int SLOT_BYTES = 20;

    private final Meter meter;

    /** Any call may replace the array, so evaluate a value before reading this field to store it. */
    @Nullable
    Object[] slots = new Object[FIRST_SLOTS];

    /** The first free slot. */
    int top;

    /** Values that nodes have only in variables of Java. Their number is bounded by the depth of the run. */
    private @Nullable Object[] pins = new Object[8];

    /** The number of pinned values. Code that catches an error restores it, like {@link #top}. */
    int pinned;

    ValueStack(Meter meter) {
        this.meter = meter;
    }

    void push(@Nullable Object value) {
        reserve(top + 1);
        slots[top++] = value;
    }

    /** Makes a value count as reachable until {@link #pinned} falls again. */
    void pin(@Nullable Object value) {
        if (pinned == pins.length) {
            pins = Arrays.copyOf(pins, 2 * pinned);
        }
        pins[pinned++] = value;
    }

    /** Counts the values in use, and clears the others so that Java can free them. */
    void addTo(Census census) {
        Arrays.fill(slots, top, slots.length, null);
        Arrays.fill(pins, pinned, pins.length, null);
        census.addBytes((long) SLOT_BYTES * (slots.length - FIRST_SLOTS));
        census.addAll(slots, slots.length);
        census.addAll(pins, pinned);
    }

    /** Pushes copies of some slots. */
    void pushCopies(int from, int count) {
        meter.scan(count);
        reserve(top + count);
        System.arraycopy(slots, from, slots, top, count);
        top += count;
    }

    /** Pushes nil or drops values until the stack has a size. */
    void resize(int size) {
        reserve(size);
        for (int slot = top; slot < size; slot++) {
            slots[slot] = null;
        }
        top = size;
    }

    /** Drops the values from a slot on, and returns the first of them, or nil if there is none. */
    @Nullable
    Object popFrom(int start) {
        Object first = top > start ? slots[start] : null;
        top = start;
        return first;
    }

    /** Moves the values from a slot on to a lower one. */
    void moveDown(int from, int to) {
        int count = top - from;
        if (count == 1) {
            slots[to] = slots[from];
        } else if (count > 1) {
            meter.copy(count);
            System.arraycopy(slots, from, slots, to, count);
        }
        top = to + count;
    }

    void insert(int slot, @Nullable Object value) {
        push(null);
        System.arraycopy(slots, slot, slots, slot + 1, top - 1 - slot);
        slots[slot] = value;
    }

    void reserve(int size) {
        if (size > slots.length) {
            int capacity = Math.max(size, 2 * slots.length);
            meter.allocateWithoutCensus((long) SLOT_BYTES * (capacity - slots.length));
            slots = Arrays.copyOf(slots, capacity);
        }
    }
}
