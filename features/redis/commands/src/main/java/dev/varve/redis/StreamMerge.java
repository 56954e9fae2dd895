package dev.varve.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Adds lost {@link Items} to a stream. Entries go to the place of their ids. Entries, groups, consumers and pending
 * entries that exist stay as they are, and the stream's ids only rise. A merge has two more kinds of items:
 *
 * <pre>
 * "position" group last-delivered-id    how far a group had read the entries that follow
 * "removed" count                       so many entries had been trimmed or deleted
 * </pre>
 *
 * A group that clients have created again has another position than the lost one. Without its lost position, it would
 * skip entries that nobody has received, or deliver others twice.
 */
final class StreamMerge {

    /** Has the entries that a group has passed without delivering them, so that {@code XAUTOCLAIM} finds them. */
    private static final byte[] CONSUMER = "varve-undo".getBytes(US_ASCII);

    private static final int GROUP_BYTES = 400;

    private final KeyView view;
    private final Rows rows;
    private final Map<byte[], StreamId> positions = new TreeMap<>(Arrays::compare);

    /** The changes for which the groups have not been adjusted yet. */
    private final NavigableSet<StreamId> inserted = new TreeSet<>();

    private long removed;

    StreamMerge(KeyView view, Rows rows) {
        this.view = view;
        this.rows = rows;
    }

    /** @throws CommandException if an item has the wrong form */
    void add(List<List<byte[]>> items) {
        for (List<byte[]> words : items) {
            Arguments item = new Arguments(words.toArray(byte[][]::new));
            Stream stream = new Stream(rows);
            if (item.size() >= 4 && item.size() % 2 == 0 && item.is(0, "ENTRY")) {
                insert(stream, StreamArguments.id(item, 1), words.subList(2, words.size()));
            } else if (item.size() == 3 && item.is(0, "POSITION")) {
                positions.put(item.bytes(1), StreamArguments.id(item, 2));
            } else if (item.size() == 2 && item.is(0, "REMOVED")) {
                countRemoved(stream, item.number(1));
            } else if (item.size() == 4 && item.is(0, "IDS")) {
                stream.setIds(
                        stream.lastId().atLeast(StreamArguments.id(item, 1)),
                        stream.maxDeletedId().atLeast(StreamArguments.id(item, 2)),
                        stream.entriesAdded());
            } else {
                adjustGroups(); // A group that is created now has counted these entries already.
                if (!exists(stream, item)) {
                    StreamItems.STREAM.add(rows, List.of(words));
                }
            }
        }
        adjustGroups();
    }

    private void insert(Stream stream, StreamId id, List<byte[]> words) {
        if (id.equals(StreamId.MIN)) {
            throw new CommandException("ERR the id of an entry must be greater than 0-0");
        }
        if (!stream.has(id)) {
            stream.insert(id, Entry.encode(words));
            inserted.add(id);
        }
    }

    private void countRemoved(Stream stream, long count) {
        if (count < 0 || stream.entriesAdded() + count < 0) {
            throw new CommandException("ERR the number " + count + " in the item 'removed' is out of range");
        }
        stream.setIds(stream.lastId(), stream.maxDeletedId(), stream.entriesAdded() + count);
        removed += count;
    }

    /** Returns whether the stream has the group, consumer or pending entry of an item. */
    private static boolean exists(Stream stream, Arguments item) {
        Group group = item.size() < 4 ? null : Group.find(stream, item.bytes(1));
        if (group == null) {
            return false;
        } else if (item.is(0, "CONSUMER")) {
            return group.consumer(item.bytes(2)) != null;
        }
        return item.is(0, "PENDING") ? group.pending(StreamArguments.id(item, 2)) != null : item.is(0, "GROUP");
    }

    private void adjustGroups() {
        if (inserted.isEmpty() && removed == 0) {
            return;
        }
        List<Group> groups = new ArrayList<>();
        Group.forEach(new Stream(rows), group -> {
            view.hold(GROUP_BYTES + group.name().length);
            groups.add(group);
        });
        for (Group group : groups) {
            view.spend(inserted.size());
            adjust(group, positions.get(group.name()));
            view.hold(-GROUP_BYTES - group.name().length);
        }
        inserted.clear();
        removed = 0;
    }

    private void adjust(Group group, @Nullable StreamId lost) {
        StreamId position = group.lastDelivered();
        if (lost != null && lost.isBefore(position)) {
            for (StreamId id : inserted.subSet(lost, false, position, true)) {
                if (group.pending(id) == null) {
                    group.assign(id, null, group.see(CONSUMER, view.times().wallMicros() / 1000), 0, 0);
                }
            }
        } else if (lost != null && lost.isAfter(position)) {
            position = skipInserted(group.stream(), position, lost);
        }
        long read = group.entriesRead();
        long passed = removed + inserted.headSet(position, true).size();
        group.setPosition(position, read == Stream.UNKNOWN || read + passed < 0 ? Stream.UNKNOWN : read + passed);
        group.save();
    }

    /** Returns the position after the inserted entries that follow a position directly, up to a last id. */
    private StreamId skipInserted(Stream stream, StreamId position, StreamId last) {
        StreamId[] reached = {position};
        stream.scan(position.next(), last, false, entry -> {
            boolean skips = inserted.contains(entry.id());
            reached[0] = skips ? entry.id() : reached[0];
            return skips;
        });
        return reached[0];
    }
}
