package dev.varve.redis.streams;

import java.nio.ByteBuffer;

/**
 * An entry that a consumer has received and not acknowledged.
 *
 * @param deliveredMillis the time of the last delivery, by the leader's wall clock
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Pending(byte[] group, StreamId id, byte[] consumer, long deliveredMillis, long deliveries) {

    public static Pending decode(byte[] suffix, byte[] bytes) {
        ByteBuffer value = ByteBuffer.wrap(bytes);
        return new Pending(
                Layout.groupName(suffix, value),
                StreamId.endOf(suffix),
                Layout.get(value),
                value.getLong(),
                value.getLong());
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
