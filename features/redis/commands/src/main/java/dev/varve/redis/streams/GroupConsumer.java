package dev.varve.redis.streams;

import java.nio.ByteBuffer;

/** A consumer of a {@link Group}, which saves its changes. Times are those of the leader's wall clock. */
public final class GroupConsumer {

    /** The active time of a consumer that has never received an entry. */
    public static final long NEVER = -1;

    private final byte[] group;
    private final byte[] name;
    final PendingIds pending = new PendingIds();
    private long seenMillis;
    private long activeMillis = NEVER;

    GroupConsumer(byte[] group, byte[] name) {
        this.group = group;
        this.name = name;
    }

    public static GroupConsumer decode(byte[] suffix, byte[] bytes) {
        ByteBuffer value = ByteBuffer.wrap(bytes);
        GroupConsumer consumer = new GroupConsumer(
                Layout.groupName(suffix, value),
                Layout.name(suffix, Layout.prefixLength(suffix), suffix.length, value));
        consumer.seenMillis = value.getLong();
        consumer.activeMillis = value.getLong();
        consumer.pending.read(value);
        return consumer;
    }

    byte[] encode() {
        ByteBuffer value = Layout.value(2 * Long.BYTES + PendingIds.BYTES, group, name);
        return Layout.bytes(pending.writeTo(value.putLong(seenMillis).putLong(activeMillis)));
    }

    public byte[] group() {
        return group;
    }

    public byte[] name() {
        return name;
    }

    /** Returns the size of the names. */
    public long sizeBytes() {
        return (long) group.length + name.length;
    }

    public long pendingCount() {
        return pending.count;
    }

    /** Returns when the consumer last tried to read or claim. */
    public long seenMillis() {
        return seenMillis;
    }

    /** Returns when the consumer last received a new or claimed entry, or {@link #NEVER}. */
    public long activeMillis() {
        return activeMillis;
    }

    void setSeen(long millis) {
        seenMillis = millis;
    }

    public void setActive(long millis) {
        activeMillis = millis;
    }
}
