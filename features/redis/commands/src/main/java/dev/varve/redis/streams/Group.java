package dev.varve.redis.streams;

import dev.varve.redis.types.Names;
import dev.varve.sequencer.operations.Rows;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A consumer group with its consumers and pending entries. The rows of pending entries change at once. The rows of the
 * group and its consumers change in {@link #save}, so a command writes each of them once.
 */
public final class Group {

    private static final byte[] GROUPS = {Layout.GROUP};

    private final Stream stream;
    private final Rows rows;
    private final byte[] name;
    private final byte[] shortName;
    private final byte[] pendingPrefix;

    /** The consumers that this command has changed, by their names. */
    private final Map<byte[], GroupConsumer> changed = new TreeMap<>(Arrays::compare);

    private final PendingIds pending = new PendingIds();
    private StreamId lastDelivered = StreamId.MIN;
    private long entriesRead = Stream.UNKNOWN;
    private long consumerCount;

    /** The value of the group's row, or null before the first save. */
    private byte @Nullable [] saved;

    /** What the row of a group says. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Position(byte[] group, StreamId lastDelivered, long entriesRead) {

        public static Position decode(byte[] suffix, byte[] value) {
            return read(suffix, ByteBuffer.wrap(value));
        }

        private static Position read(byte[] suffix, ByteBuffer value) {
            return new Position(Layout.name(suffix, 1, suffix.length, value), StreamId.read(value), value.getLong());
        }
    }

    private Group(Stream stream, byte[] name, byte[] shortName) {
        this.stream = stream;
        this.rows = stream.rows();
        this.name = name;
        this.shortName = shortName;
        this.pendingPrefix = Layout.prefix(Layout.PENDING, shortName);
    }

    /** Returns the group with this name, or null. */
    public static @Nullable Group find(Stream stream, byte[] name) {
        if (stream.groupCount() == 0) {
            return null;
        }
        byte[] suffix = Layout.concat(GROUPS, Names.shortened(name));
        byte[] value = stream.rows().get(suffix);
        return value == null ? null : decode(stream, suffix, value);
    }

    /** Visits all groups in the order of their names. */
    public static void forEach(Stream stream, Consumer<Group> visitor) {
        if (stream.groupCount() > 0) {
            stream.rows().scan(GROUPS, Layout.end(GROUPS), false, row -> {
                visitor.accept(decode(stream, row.suffix(), row.value()));
                return true;
            });
        }
    }

    /** Adds a group that does not exist. */
    public static void create(Stream stream, byte[] name, StreamId lastDelivered, long entriesRead) {
        Group group = new Group(stream, name, Names.shortened(name));
        group.setPosition(lastDelivered, entriesRead);
        group.save();
        stream.countGroups(1);
    }

    /** Returns the group for which a row stands. */
    public static Group of(Stream stream, Rows.Row row) {
        return decode(stream, row.suffix(), row.value());
    }

    private static Group decode(Stream stream, byte[] suffix, byte[] bytes) {
        ByteBuffer value = ByteBuffer.wrap(bytes);
        Position position = Position.read(suffix, value);
        Group group = new Group(stream, position.group(), Arrays.copyOfRange(suffix, 1, suffix.length));
        group.setPosition(position.lastDelivered(), position.entriesRead());
        group.consumerCount = value.getLong();
        group.pending.read(value);
        group.saved = bytes;
        return group;
    }

    /** Writes the rows of the group and of its consumers, if they have changed. */
    public void save() {
        changed.values().forEach(consumer -> rows.put(consumerSuffix(consumer.name()), consumer.encode()));
        changed.clear();
        ByteBuffer value = Layout.value(StreamId.BYTES + 2 * Long.BYTES + PendingIds.BYTES, name);
        lastDelivered.writeTo(value).putLong(entriesRead).putLong(consumerCount);
        byte[] bytes = Layout.bytes(pending.writeTo(value));
        if (!Arrays.equals(bytes, saved)) {
            saved = bytes;
            rows.put(Layout.concat(GROUPS, shortName), saved);
        }
    }

    /** Deletes the group with its consumers and pending entries. */
    public void destroy() {
        rows.delete(Layout.concat(GROUPS, shortName));
        if (consumerCount > 0) {
            byte[] prefix = Layout.prefix(Layout.CONSUMER, shortName);
            rows.deleteRange(prefix, Layout.end(prefix));
        }
        deleteAllPending();
        stream.countGroups(-1);
    }

    /** Deletes all pending entries. The caller must delete the consumers that have them. */
    public void deleteAllPending() {
        if (pending.count > 0) {
            rows.deleteRange(pendingSuffix(pending.low), Layout.after(pendingSuffix(pending.high)));
            pending.count = 0;
        }
    }

    public Stream stream() {
        return stream;
    }

    public byte[] name() {
        return name;
    }

    public StreamId lastDelivered() {
        return lastDelivered;
    }

    /** Returns how many entries the group has read, or {@link Stream#UNKNOWN}. */
    public long entriesRead() {
        return entriesRead;
    }

    public long consumerCount() {
        return consumerCount;
    }

    public long pendingCount() {
        return pending.count;
    }

    /** Returns whether the stream has an entry that the group has not delivered. */
    public boolean hasNewEntries() {
        return stream.top().isAfter(lastDelivered);
    }

    public void setPosition(StreamId lastDelivered, long entriesRead) {
        this.lastDelivered = lastDelivered;
        this.entriesRead = entriesRead;
    }

    /** Moves the group past the next entry. */
    public void advanceTo(StreamId id) {
        if (entriesRead != Stream.UNKNOWN
                && !lastDelivered.isBefore(stream.first())
                && !stream.hasHolesFrom(lastDelivered)) {
            entriesRead++;
        } else if (stream.entriesAdded() > 0) {
            entriesRead = stream.entriesAddedUpTo(id);
        }
        lastDelivered = id;
    }

    /** Returns how many entries the group has yet to read, or null if deletions have made that unknown. */
    public @Nullable Long lag() {
        if (stream.entriesAdded() == 0 || stream.length() == 0) {
            return 0L;
        } else if (lastDelivered.atLeast(stream.maxDeletedId()).isBefore(stream.first())) {
            return stream.length();
        }
        boolean counted = entriesRead != Stream.UNKNOWN && !stream.hasHolesFrom(lastDelivered);
        long read = counted ? entriesRead : stream.entriesAddedUpTo(lastDelivered);
        return read == Stream.UNKNOWN ? null : stream.entriesAdded() - read;
    }

    private byte[] consumerSuffix(byte[] consumer) {
        return Layout.concat(Layout.prefix(Layout.CONSUMER, shortName), Names.shortened(consumer));
    }

    /** Returns the consumer with this name, or null. */
    public @Nullable GroupConsumer consumer(byte[] consumerName) {
        GroupConsumer consumer = changed.get(consumerName);
        if (consumer != null || consumerCount == 0) {
            return consumer;
        }
        byte[] suffix = consumerSuffix(consumerName);
        byte[] value = rows.get(suffix);
        return value == null ? null : GroupConsumer.decode(suffix, value);
    }

    /** Returns a consumer to change, and notes that it was seen. Creates it if it does not exist. */
    public GroupConsumer see(byte[] consumerName, long nowMillis) {
        GroupConsumer consumer = consumer(consumerName);
        if (consumer == null) {
            consumer = new GroupConsumer(name, consumerName);
            consumerCount++;
        }
        consumer.setSeen(nowMillis);
        changed.put(consumerName, consumer);
        return consumer;
    }

    private void takeFromOwner(Pending entry) {
        if (!entry.isReleased()) {
            GroupConsumer owner = Objects.requireNonNull(consumer(entry.consumer()), "a pending entry has no consumer");
            changed.put(entry.consumer(), owner);
            owner.pending.remove(entry.id());
        }
    }

    /** Visits the saved consumers in the order of their names. */
    public void forEachConsumer(Consumer<GroupConsumer> visitor) {
        if (consumerCount > 0) {
            byte[] prefix = Layout.prefix(Layout.CONSUMER, shortName);
            rows.scan(prefix, Layout.end(prefix), false, row -> {
                visitor.accept(GroupConsumer.decode(row.suffix(), row.value()));
                return true;
            });
        }
    }

    /** Deletes a consumer whose pending entries have been deleted. */
    public void deleteConsumer(byte[] consumerName) {
        changed.remove(consumerName);
        rows.delete(consumerSuffix(consumerName));
        consumerCount--;
    }

    private byte[] pendingSuffix(StreamId id) {
        return Layout.concat(pendingPrefix, id);
    }

    /** Returns the pending entry with this id, or null. */
    public @Nullable Pending pending(StreamId id) {
        if (!pending.mayHave(id)) {
            return null;
        }
        byte[] suffix = pendingSuffix(id);
        byte[] value = rows.get(suffix);
        return value == null ? null : Pending.decode(suffix, value);
    }

    /**
     * Makes an entry pending for a consumer that {@link #see} has returned.
     *
     * @param before the entry as it is pending now, or null if it is not
     */
    public void assign(
            StreamId id, @Nullable Pending before, GroupConsumer consumer, long deliveredMillis, long deliveries) {
        put(new Pending(name, id, consumer.name(), deliveredMillis, deliveries), before);
        if (before == null || !before.belongsTo(consumer)) {
            if (before != null) {
                takeFromOwner(before);
            }
            consumer.pending.add(id);
        }
    }

    /**
     * Makes an entry pending without a consumer.
     *
     * @param before the entry as it is pending now, or null if it is not
     */
    public void release(StreamId id, @Nullable Pending before, long deliveries) {
        put(new Pending(name, id, new byte[0], Pending.RELEASED, deliveries), before);
        if (before != null) {
            takeFromOwner(before);
        }
    }

    private void put(Pending entry, @Nullable Pending before) {
        if (before == null) {
            rows.add(pendingSuffix(entry.id()), entry.encode());
            pending.add(entry.id());
        } else {
            rows.put(pendingSuffix(entry.id()), entry.encode());
        }
    }

    /** Returns whether some pending entries belong to none of the saved consumers. Reads all consumers. */
    public boolean hasReleasedEntries() {
        long[] owned = {0};
        if (pending.count > 0) {
            forEachConsumer(consumer -> owned[0] += consumer.pendingCount());
        }
        return owned[0] < pending.count;
    }

    /** Acknowledges an entry, and returns whether it was pending. */
    public boolean acknowledge(StreamId id) {
        Pending entry = pending(id);
        if (entry != null) {
            acknowledge(entry);
        }
        return entry != null;
    }

    public void acknowledge(Pending entry) {
        rows.remove(pendingSuffix(entry.id()), entry.encode().length);
        pending.remove(entry.id());
        takeFromOwner(entry);
    }

    /**
     * Visits the pending entries between two ids, both inclusive, until the visitor returns false.
     *
     * @param consumer whose entries are visited; null for all. The scan passes over the entries of other consumers that
     *     lie between its own
     */
    public void scanPending(StreamId from, StreamId to, @Nullable GroupConsumer consumer, Predicate<Pending> visitor) {
        PendingIds ids = consumer == null ? pending : consumer.pending;
        StreamId low = from.atLeast(ids.low);
        StreamId high = to.atMost(ids.high);
        if (ids.count == 0 || low.isAfter(high)) {
            return;
        }
        boolean fromStart = low.equals(ids.low);
        long[] seen = {0};
        Predicate<Pending> filter = entry -> {
            if (consumer != null && !entry.belongsTo(consumer)) {
                return true;
            }
            if (seen[0]++ == 0 && fromStart) {
                ids.low = entry.id(); // Once saved, this keeps later scans away from acknowledged entries.
            }
            return visitor.test(entry) && seen[0] < ids.count;
        };
        if (low.equals(high)) {
            Pending only = pending(low);
            if (only != null) {
                var _ = filter.test(only);
            }
        } else {
            rows.scan(
                    pendingSuffix(low),
                    Layout.after(pendingSuffix(high)),
                    false,
                    row -> filter.test(Pending.decode(row.suffix(), row.value())));
        }
    }

    /** Returns the lowest or the highest pending id. The group must have pending entries. */
    public StreamId pendingEnd(boolean highest) {
        StreamId[] end = {pending.low};
        if (!pending.low.equals(pending.high)) {
            rows.scan(pendingSuffix(pending.low), Layout.after(pendingSuffix(pending.high)), highest, row -> {
                end[0] = StreamId.endOf(row.suffix());
                return false;
            });
        }
        return end[0];
    }
}
