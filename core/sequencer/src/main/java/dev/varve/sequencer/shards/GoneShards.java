package dev.varve.sequencer.shards;

import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The ids of the shards that have no replica, and never get one again. A row of the catalogue has them as intervals,
 * from level 9 on: {@code docs/formats/catalogue.md}. So its size depends on the other shards. Immutable.
 */
public final class GoneShards {

    public static final GoneShards NONE = new GoneShards(new TreeMap<>());

    private static final byte FORMAT = 1;

    /** The last id of each interval, by its first one. No two intervals touch. */
    private final NavigableMap<Integer, Integer> intervals;

    private GoneShards(NavigableMap<Integer, Integer> intervals) {
        this.intervals = Collections.unmodifiableNavigableMap(intervals);
    }

    /** Returns these ids and some more. */
    public GoneShards with(Collection<Integer> ids) {
        NavigableMap<Integer, Integer> more = new TreeMap<>(intervals);
        ids.forEach(id -> add(more, id, id));
        return new GoneShards(more);
    }

    /** Returns the ids that are in this set or in another one. */
    public GoneShards with(GoneShards others) {
        NavigableMap<Integer, Integer> more = new TreeMap<>(intervals);
        others.intervals.forEach((first, last) -> add(more, first, last));
        return new GoneShards(more);
    }

    private static void add(NavigableMap<Integer, Integer> intervals, int first, int last) {
        if (first <= Descriptor.ROOT || last < first) {
            throw new IllegalArgumentException("the shards " + first + " to " + last + " cannot be gone");
        }
        Map.Entry<Integer, Integer> before = intervals.floorEntry(first);
        int start = before != null && before.getValue() >= first - 1 ? before.getKey() : first;
        int end = last;
        for (var next = intervals.ceilingEntry(start);
                next != null && next.getKey() - 1 <= end;
                next = intervals.ceilingEntry(start)) {
            end = Math.max(end, next.getValue());
            intervals.remove(next.getKey());
        }
        intervals.put(start, end);
    }

    public boolean contains(int id) {
        Map.Entry<Integer, Integer> interval = intervals.floorEntry(id);
        return interval != null && id <= interval.getValue();
    }

    public boolean isEmpty() {
        return intervals.isEmpty();
    }

    /** Returns the highest id, or 0 if there is none. */
    public int highest() {
        return intervals.isEmpty() ? 0 : intervals.lastEntry().getValue();
    }

    /** Returns the key of the row. */
    public static byte[] key() {
        return new byte[] {12, 3};
    }

    /** Adds the row to a write of the root. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key(), encode());
    }

    /** Returns the value of the row. */
    public byte[] encode() {
        ByteBuffer out = ByteBuffer.allocate(1 + Integer.BYTES * (1 + 2 * intervals.size()))
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(FORMAT)
                .putInt(intervals.size());
        intervals.forEach((first, last) -> out.putInt(first).putInt(last));
        return out.array();
    }

    /**
     * Decodes the row.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no such row
     */
    public static GoneShards decode(byte[] value) {
        try {
            ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
            if (in.get() != FORMAT) {
                throw new IllegalArgumentException("its format is unknown");
            }
            NavigableMap<Integer, Integer> intervals = new TreeMap<>();
            for (long left = Integer.toUnsignedLong(in.getInt()); left > 0; left--) {
                add(intervals, in.getInt(), in.getInt());
            }
            return new GoneShards(intervals);
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            String reason = e.getMessage() == null ? "it ends early" : e.getMessage();
            throw new StoreException(
                    StoreException.Kind.CORRUPTION, "cannot decode the row of deleted shards: " + reason, e);
        }
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof GoneShards gone && intervals.equals(gone.intervals);
    }

    @Override
    public int hashCode() {
        return intervals.hashCode();
    }

    /** Returns a text such as {@code [1-4, 7]}. */
    @Override
    public String toString() {
        return intervals.entrySet().stream()
                .map(each -> each.getKey() + (each.getKey().equals(each.getValue()) ? "" : "-" + each.getValue()))
                .collect(Collectors.joining(", ", "[", "]"));
    }
}
