package dev.varve.redis.streams;

import java.nio.ByteBuffer;

/**
 * The number of pending entries of a group or a consumer, and bounds of their ids. The bounds need not be exact, so an
 * acknowledgement needs no scan.
 */
final class PendingIds {

    static final int BYTES = Long.BYTES + 2 * StreamId.BYTES;

    long count;

    /** Invariant: no pending id is before {@code low} or after {@code high}. Meaningless while there is none. */
    StreamId low = StreamId.MIN;

    StreamId high = StreamId.MIN;

    void read(ByteBuffer source) {
        count = source.getLong();
        low = StreamId.read(source);
        high = StreamId.read(source);
    }

    ByteBuffer writeTo(ByteBuffer target) {
        return high.writeTo(low.writeTo(target.putLong(count)));
    }

    boolean mayHave(StreamId id) {
        return count > 0 && !id.isBefore(low) && !id.isAfter(high);
    }

    void add(StreamId id) {
        low = count == 0 ? id : low.atMost(id);
        high = count == 0 ? id : high.atLeast(id);
        count++;
    }

    void remove(StreamId id) {
        count--;
        if (id.equals(low)) {
            low = id.next();
        } else if (id.equals(high)) {
            high = id.previous();
        }
    }
}
