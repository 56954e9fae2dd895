package dev.varve.redis.rdb;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;

/**
 * Writes a stream. {@code x*} is a count and so many of {@code x}. A raw id is big-endian, and a time little-endian.
 *
 * <pre>
 * stream   = node* length last-id first-id max-deleted-id entries-added group*
 * node     = raw-id:string listpack(count deleted usual-field* 0 entry...)
 * entry    = flags millis-after sequence-after (value... | (field value)*) elements
 * group    = name last-delivered-id entries-read (raw-id delivered:time deliveries)* consumer*
 * consumer = name seen:time active:time raw-id*
 * </pre>
 *
 * In the encoding of Redis 8.8, each group ends with the {@code raw-id*} of its released entries, and the stream ends
 * with its producers.
 */
final class StreamWriter {

    static final int DELETED = 1;
    static final int USUAL_FIELDS = 2;

    /** The limits that Redis has for a node by default. */
    private static final int NODE_ENTRIES = 100;

    private static final int NODE_BYTES = 4096;

    /** The default of Redis for how many seconds, and how many ids, a stream remembers of each producer. */
    private static final int PRODUCER_LIMIT = 100;

    /** The memory of an id in a list. */
    private static final int ID_BYTES = 48;

    private final RdbOutput out;
    private final LongConsumer memory;
    private final ListpackWriter node;
    private final List<Entry> entries = new ArrayList<>();
    private long entriesBytes;

    StreamWriter(RdbOutput out, LongConsumer memory) {
        this.out = out;
        this.memory = memory;
        this.node = new ListpackWriter(memory);
    }

    /** Returns the oldest encoding that has all that the groups contain. */
    static Encoding encoding(Stream stream) {
        boolean[] hasReleased = {false};
        Group.forEach(stream, group -> hasReleased[0] = hasReleased[0] || group.hasReleasedEntries());
        if (hasReleased[0]) {
            return Encoding.STREAM_WITH_RELEASED_ENTRIES;
        }
        return stream.groupCount() == 0 ? Encoding.STREAM_WITH_COUNTERS : Encoding.STREAM_WITH_ACTIVE_TIMES;
    }

    void write(Stream stream, Encoding encoding) {
        int nodes = out.counter();
        stream.scan(StreamId.MIN, StreamId.MAX, false, entry -> {
            entries.add(entry);
            entriesBytes += entry.value().length;
            if (entries.size() == NODE_ENTRIES
                    || entriesBytes >= NODE_BYTES
                    || entry.id().equals(stream.top())) {
                out.increment(nodes);
                writeNode();
            }
            return true;
        });
        out.length(stream.length());
        id(stream.lastId());
        id(stream.first());
        id(stream.maxDeletedId());
        out.length(Math.max(stream.length(), stream.entriesAdded()));
        out.length(stream.groupCount());
        Group.forEach(stream, group -> group(group, encoding));
        if (encoding.includes(Encoding.STREAM_WITH_PRODUCERS)) {
            // Two settings, no producers, and two counters.
            IntStream.of(PRODUCER_LIMIT, PRODUCER_LIMIT, 0, 0, 0).forEach(out::length);
        }
    }

    private void writeNode() {
        StreamId base = entries.getFirst().id();
        List<byte[]> first = words(entries.getFirst());
        node.add(entries.size());
        node.add(0);
        node.add(first.size() / 2);
        for (int i = 0; i < first.size(); i += 2) {
            node.add(first.get(i));
        }
        node.add(0);
        for (Entry entry : entries) {
            List<byte[]> words = words(entry);
            int fields = words.size() / 2;
            boolean isUsual = words.size() == first.size()
                    && IntStream.range(0, fields).allMatch(i -> Arrays.equals(words.get(2 * i), first.get(2 * i)));
            node.add(isUsual ? USUAL_FIELDS : 0);
            node.add(entry.id().millis() - base.millis());
            node.add(entry.id().sequence() - base.sequence());
            if (!isUsual) {
                node.add(fields);
            }
            for (int i = isUsual ? 1 : 0; i < words.size(); i += isUsual ? 2 : 1) {
                node.add(words.get(i));
            }
            node.add(isUsual ? 3L + fields : 4L + words.size());
        }
        out.length(2 * Long.BYTES);
        rawId(base);
        node.moveTo(out);
        entries.clear();
        entriesBytes = 0;
    }

    private static List<byte[]> words(Entry entry) {
        List<byte[]> words = new ArrayList<>();
        entry.forEachWord(words::add);
        return words;
    }

    /** Reads the pending entries once. A scan for each consumer would pass over those of all others. */
    private void group(Group group, Encoding encoding) {
        out.string(group.name());
        id(group.lastDelivered());
        out.length(group.entriesRead());
        out.length(group.pendingCount());
        Map<ByteBuffer, List<StreamId>> byConsumer = new HashMap<>();
        List<StreamId> released = new ArrayList<>();
        group.scanPending(StreamId.MIN, StreamId.MAX, null, pending -> {
            rawId(pending.id());
            out.littleEndian(pending.shownMillis(), Long.BYTES);
            out.length(pending.deliveries());
            List<StreamId> ids = pending.isReleased()
                    ? released
                    : byConsumer.computeIfAbsent(ByteBuffer.wrap(pending.consumer()), _ -> new ArrayList<>());
            memory.accept(ID_BYTES + (ids.isEmpty() ? (long) pending.consumer().length : 0));
            return ids.add(pending.id());
        });
        out.length(group.consumerCount());
        group.forEachConsumer(consumer -> {
            out.string(consumer.name());
            out.littleEndian(consumer.seenMillis(), Long.BYTES);
            out.littleEndian(consumer.activeMillis(), Long.BYTES);
            rawIds(byConsumer.getOrDefault(ByteBuffer.wrap(consumer.name()), List.of()));
        });
        if (encoding.includes(Encoding.STREAM_WITH_RELEASED_ENTRIES)) {
            rawIds(released);
        }
    }

    private void rawIds(List<StreamId> ids) {
        out.length(ids.size());
        ids.forEach(this::rawId);
    }

    private void id(StreamId id) {
        out.length(id.millis());
        out.length(id.sequence());
    }

    private void rawId(StreamId id) {
        out.bigEndian(id.millis(), Long.BYTES);
        out.bigEndian(id.sequence(), Long.BYTES);
    }
}
