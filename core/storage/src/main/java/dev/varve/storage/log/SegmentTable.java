package dev.varve.storage.log;

import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * Finds segments by number: a hash table with linear probing, which is at most half full. Numbers are never reused, so
 * an array indexed by them would grow forever. A map would box the number for each read of a value.
 *
 * <p>One thread at a time may add segments while others look them up. The owner replaces the table to remove one.
 */
final class SegmentTable {

    private final @Nullable Segment[] slots;
    private int count;

    /** Creates a table of the given segments, with room for at least one more. */
    SegmentTable(Collection<Segment> segments) {
        slots = new Segment[4 * Integer.highestOneBit(segments.size() + 1)];
        segments.forEach(this::add);
    }

    boolean isFull() {
        return 2 * count >= slots.length;
    }

    /** The table must not be full. */
    void add(Segment segment) {
        int slot = firstSlot(segment.number());
        while (slots[slot] != null) {
            slot = nextSlot(slot);
        }
        slots[slot] = segment;
        count++;
    }

    @Nullable
    Segment find(int number) {
        for (int slot = firstSlot(number); ; slot = nextSlot(slot)) {
            Segment segment = slots[slot];
            if (segment == null || segment.number() == number) {
                return segment;
            }
        }
    }

    /** Fibonacci hashing, which spreads consecutive numbers evenly. */
    private int firstSlot(int number) {
        return (number * 0x9e3779b9) >>> Integer.numberOfLeadingZeros(slots.length - 1);
    }

    private int nextSlot(int slot) {
        return (slot + 1) & (slots.length - 1);
    }
}
