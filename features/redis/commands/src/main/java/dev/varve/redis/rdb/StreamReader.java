package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.Encoding.STREAM_WITH_ACTIVE_TIMES;
import static dev.varve.redis.rdb.Encoding.STREAM_WITH_COUNTERS;
import static dev.varve.redis.rdb.Encoding.STREAM_WITH_PRODUCERS;
import static dev.varve.redis.rdb.Encoding.STREAM_WITH_RELEASED_ENTRIES;
import static dev.varve.redis.rdb.RdbException.require;
import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.Numbers;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Reads a stream, which {@link StreamWriter} describes. It checks all that a stream demands of its items. */
final class StreamReader {

    /** The memory of the objects around a string, or for a pending entry. */
    private static final int OBJECT_BYTES = 64;

    private record Delivery(long millis, long count) {}

    private final RdbInput in;
    private final Encoding encoding;
    private final Consumer<List<byte[]>> items;
    private StreamId first = StreamId.MIN;
    private StreamId top = StreamId.MIN;
    private long length;

    StreamReader(RdbInput in, Encoding encoding, Consumer<List<byte[]>> items) {
        this.in = in;
        this.encoding = encoding;
        this.items = items;
    }

    void read() {
        in.repeat(this::node);
        require(in.length() == length, "the length of a stream is not the number of its entries");
        StreamId lastId = id();
        StreamId maxDeletedId = StreamId.MIN;
        long added = length;
        if (encoding.includes(STREAM_WITH_COUNTERS)) {
            id(); // That of the first entry.
            maxDeletedId = id();
            added = atLeast(length, in.length());
        }
        require(!lastId.isBefore(top), "the last id of a stream is before its newest entry");
        in.repeat(() -> group(lastId));
        if (encoding.includes(STREAM_WITH_PRODUCERS)) {
            skipProducers();
        }
        items.accept(List.of(word("ids"), lastId.text(), maxDeletedId.text(), Numbers.text(added)));
    }

    // ---- Entries ----

    private void node() {
        ByteBuffer key = ByteBuffer.wrap(in.string());
        require(key.remaining() == 2 * Long.BYTES, "the key of a node of a stream is no id");
        StreamId base = new StreamId(key.getLong(), key.getLong());
        Elements node = new Elements(Elements.Form.LISTPACK, in.string());
        node.next(); // The number of entries,
        node.next(); // and that of deleted ones.
        List<byte[]> usualFields = new ArrayList<>();
        for (long left = node.nextNumber(); left > 0; left--) {
            usualFields.add(kept(node));
        }
        node.next(); // A zero.
        while (node.hasNext()) {
            in.briefly(() -> entry(node, base, usualFields));
        }
    }

    private void entry(Elements node, StreamId base, List<byte[]> usualFields) {
        long flags = node.nextNumber();
        StreamId id = new StreamId(base.millis() + node.nextNumber(), base.sequence() + node.nextNumber());
        boolean isUsual = (flags & StreamWriter.USUAL_FIELDS) != 0;
        long fields = atLeast(1, isUsual ? usualFields.size() : node.nextNumber());
        List<byte[]> item = new ArrayList<>(List.of(word("entry"), id.text()));
        for (int i = 0; i < fields; i++) {
            item.add(isUsual ? usualFields.get(i) : kept(node));
            item.add(kept(node));
        }
        node.next(); // The number of the entry's elements.
        if ((flags & StreamWriter.DELETED) == 0) {
            require(id.isAfter(top), "the entries of a stream are not in order");
            first = length == 0 ? id : first;
            top = id;
            length++;
            items.accept(item);
        }
    }

    private byte[] kept(Elements node) {
        in.hold(OBJECT_BYTES);
        return node.next();
    }

    // ---- Groups ----

    private void group(StreamId lastId) {
        byte[] name = in.string();
        StreamId lastDelivered = id();
        long entriesRead = encoding.includes(STREAM_WITH_COUNTERS) ? in.length() : entriesUpTo(lastDelivered, lastId);
        items.accept(
                List.of(word("group"), name, lastDelivered.text(), Numbers.text(atLeast(Stream.UNKNOWN, entriesRead))));
        Map<StreamId, Delivery> pending = new TreeMap<>();
        for (long left = in.count(); left > 0; left--) {
            in.hold(OBJECT_BYTES);
            pending.put(rawId(), new Delivery(time(0), atLeast(0, in.length())));
        }
        in.repeat(() -> consumer(name, pending));
        if (encoding.includes(STREAM_WITH_RELEASED_ENTRIES)) {
            // After XNACK an entry has no consumer, and the time 0. Its item has the empty name that Redis shows.
            assign(name, new byte[0], pending);
        }
        require(pending.isEmpty(), "a pending entry has no consumer");
    }

    /** Counts the entries up to an id, if the ends of the stream show that. Redis stores the count since 7.0. */
    private long entriesUpTo(StreamId id, StreamId lastId) {
        if (length == 0 || id.equals(lastId)) {
            return length;
        }
        return id.isBefore(first) ? 0 : id.equals(first) ? 1 : Stream.UNKNOWN;
    }

    private void consumer(byte[] group, Map<StreamId, Delivery> pending) {
        byte[] name = in.string();
        long seen = time(0);
        long active = encoding.includes(STREAM_WITH_ACTIVE_TIMES) ? time(GroupConsumer.NEVER) : seen;
        items.accept(List.of(word("consumer"), group, name, Numbers.text(seen), Numbers.text(active)));
        assign(group, name, pending);
    }

    private void assign(byte[] group, byte[] consumer, Map<StreamId, Delivery> pending) {
        in.repeat(() -> {
            StreamId id = rawId();
            Delivery last = pending.remove(id);
            if (last == null) {
                throw new RdbException("a consumer has an entry that is not pending");
            }
            items.accept(List.of(
                    word("pending"), group, id.text(), consumer, Numbers.text(last.millis), Numbers.text(last.count)));
        });
    }

    /** Skips what Redis remembers for {@code XADD ... IDMP}, which Varve does not have. */
    private void skipProducers() {
        id(); // Two settings.
        in.repeat(() -> {
            in.string();
            in.repeat(() -> {
                in.string();
                id();
            });
        });
        id(); // Two counters.
    }

    private StreamId id() {
        return new StreamId(in.length(), in.length());
    }

    private StreamId rawId() {
        return new StreamId(in.bigEndian(Long.BYTES), in.bigEndian(Long.BYTES));
    }

    private long time(long min) {
        return atLeast(min, in.littleEndian(Long.BYTES));
    }

    private static long atLeast(long min, long number) {
        require(number >= min, "a count or a time of a stream is too low");
        return number;
    }

    private static byte[] word(String text) {
        return text.getBytes(US_ASCII);
    }
}
