package dev.varve.redis.streams;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * An entry that a consumer has received and not acknowledged. After {@code XNACK} it is released: it has no consumer.
 *
 * @param consumer empty if the entry is released
 * @param deliveredMillis the time of the last delivery, by the leader's wall clock; or {@link #RELEASED}
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Pending(byte[] group, StreamId id, byte[] consumer, long deliveredMillis, long deliveries) {

    static final long RELEASED = -1;

    public static Pending decode(byte[] suffix, byte[] bytes) {
        ByteBuffer value = ByteBuffer.wrap(bytes);
        return new Pending(
                Layout.groupName(suffix, value),
                StreamId.endOf(suffix),
                Layout.get(value),
                value.getLong(),
                value.getLong());
    }

    public boolean isReleased() {
        return deliveredMillis == RELEASED;
    }

    /** Returns the time of the last delivery as Redis shows and dumps it: 0 if the entry is released. */
    public long shownMillis() {
        return isReleased() ? 0 : deliveredMillis;
    }

    /** Returns the number of deliveries after one more. {@code XNACK FATAL} sets the maximum, which stays. */
    public long nextDeliveries() {
        return deliveries == Long.MAX_VALUE ? deliveries : deliveries + 1;
    }

    boolean belongsTo(GroupConsumer owner) {
        return !isReleased() && Arrays.equals(consumer, owner.name());
    }

    /** Returns the size of the names. */
    public long sizeBytes() {
        return (long) group.length + consumer.length;
    }

    byte[] encode() {
        ByteBuffer value = Layout.value(Layout.sizeOf(consumer) + 2 * Long.BYTES, group);
        Layout.put(value, consumer);
        value.putLong(deliveredMillis).putLong(deliveries);
        return Layout.bytes(value);
    }
}
