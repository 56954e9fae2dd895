package dev.varve.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Layout;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Exports and imports a stream: its entries, groups, consumers, pending entries and ids, in this order. */
public final class StreamItems implements Items {

    public static final Items STREAM = new StreamItems();

    private StreamItems() {}

    @Override
    public long size(Rows rows) {
        return new Stream(rows).length();
    }

    @Override
    public byte[] from(Rows rows) {
        return new Stream(rows).firstSuffix();
    }

    @Override
    public byte[] to(Rows rows) {
        return new byte[] {Layout.PENDING + 1};
    }

    @Override
    public byte[] membersTo(Rows rows) {
        return new byte[] {Layout.ENTRY + 1};
    }

    @Override
    public List<byte[]> item(Rows rows, Rows.Row row) {
        byte[] suffix = row.suffix();
        return switch (suffix[0]) {
            case Layout.ENTRY -> {
                Entry entry = Entry.of(row);
                List<byte[]> item =
                        new ArrayList<>(List.of(word("entry"), entry.id().text()));
                entry.forEachWord(item::add);
                yield item;
            }
            case Layout.GROUP -> {
                Group.Position group = Group.Position.decode(suffix, row.value());
                yield List.of(
                        word("group"), group.group(), group.lastDelivered().text(), Numbers.text(group.entriesRead()));
            }
            case Layout.CONSUMER -> {
                GroupConsumer consumer = GroupConsumer.decode(suffix, row.value());
                yield List.of(
                        word("consumer"),
                        consumer.group(),
                        consumer.name(),
                        Numbers.text(consumer.seenMillis()),
                        Numbers.text(consumer.activeMillis()));
            }
            default -> {
                Pending pending = Pending.decode(suffix, row.value());
                yield List.of(
                        word("pending"),
                        pending.group(),
                        pending.id().text(),
                        pending.consumer(),
                        Numbers.text(pending.shownMillis()),
                        Numbers.text(pending.deliveries()));
            }
        };
    }

    @Override
    public List<List<byte[]>> lastItems(Rows rows) {
        Stream stream = new Stream(rows);
        return List.of(List.of(
                word("ids"),
                stream.lastId().text(),
                stream.maxDeletedId().text(),
                Numbers.text(stream.entriesAdded())));
    }

    /** Describes a group: name, consumers, pending entries, last delivered id, and lag, which is -1 if unknown. */
    static List<byte[]> progress(Group group) {
        return List.of(
                group.name(),
                Numbers.text(group.consumerCount()),
                Numbers.text(group.pendingCount()),
                group.lastDelivered().text(),
                Numbers.text(Objects.requireNonNullElse(group.lag(), Stream.UNKNOWN)));
    }

    private static byte[] word(String text) {
        return text.getBytes(ISO_8859_1);
    }

    /** Returns whether an item is a pending entry as Redis shows a released one: with an empty consumer and time 0. */
    public static boolean isReleased(List<byte[]> words) {
        if (words.size() != 6 || words.get(3).length != 0) {
            return false;
        }
        Arguments item = new Arguments(words.toArray(byte[][]::new));
        return item.is(0, "PENDING") && item.is(4, "0");
    }

    @Override
    public void add(Rows rows, List<List<byte[]>> items) {
        Stream stream = new Stream(rows);
        for (List<byte[]> words : items) {
            Arguments item = new Arguments(words.toArray(byte[][]::new));
            if (item.size() >= 4 && item.size() % 2 == 0 && item.is(0, "ENTRY")) {
                addEntry(stream, StreamArguments.id(item, 1), words.subList(2, words.size()));
            } else if (item.size() == 4 && item.is(0, "GROUP")) {
                addGroup(stream, item);
            } else if (item.size() == 5 && item.is(0, "CONSUMER")) {
                Group group = group(stream, item);
                group.see(item.bytes(2), atLeast(item, 3, 0)).setActive(atLeast(item, 4, GroupConsumer.NEVER));
                group.save();
            } else if (isReleased(words)) {
                Group group = group(stream, item);
                StreamId id = StreamArguments.id(item, 2);
                group.release(id, group.pending(id), item.number(5));
                group.save();
            } else if (item.size() == 6 && item.is(0, "PENDING")) {
                addPending(group(stream, item), item);
            } else if (item.size() == 4 && item.is(0, "IDS")) {
                setIds(stream, item);
            } else {
                throw new CommandException("ERR an item of a stream is one of: entry ID FIELD VALUE..., group NAME ID"
                        + " ENTRIES-READ, consumer GROUP NAME SEEN ACTIVE, pending GROUP ID CONSUMER TIME DELIVERIES,"
                        + " ids LAST-ID MAX-DELETED-ID ENTRIES-ADDED");
            }
        }
    }

    private static void addEntry(Stream stream, StreamId id, List<byte[]> words) {
        if (!id.isAfter(stream.lastId())) {
            throw new CommandException("ERR the entry " + id + " is not after the stream's last id, " + stream.lastId()
                    + ". Add entries in the order of their ids");
        }
        stream.append(id, Entry.encode(words));
    }

    private static void addGroup(Stream stream, Arguments item) {
        StreamId lastDelivered = StreamArguments.id(item, 2);
        long entriesRead = atLeast(item, 3, Stream.UNKNOWN);
        Group group = Group.find(stream, item.bytes(1));
        if (group == null) {
            Group.create(stream, item.bytes(1), lastDelivered, entriesRead);
        } else {
            group.setPosition(lastDelivered, entriesRead);
            group.save();
        }
    }

    private static Group group(Stream stream, Arguments item) {
        Group group = Group.find(stream, item.bytes(1));
        if (group == null) {
            throw new CommandException("ERR the stream has no group '" + item.shown(1)
                    + "'. Add a group before its consumers and pending entries");
        }
        return group;
    }

    private static void addPending(Group group, Arguments item) {
        StreamId id = StreamArguments.id(item, 2);
        long deliveredMillis = atLeast(item, 4, 0);
        GroupConsumer known = group.consumer(item.bytes(3));
        GroupConsumer consumer = group.see(item.bytes(3), known == null ? deliveredMillis : known.seenMillis());
        group.assign(id, group.pending(id), consumer, deliveredMillis, item.number(5));
        group.save();
    }

    private static void setIds(Stream stream, Arguments item) {
        StreamId lastId = StreamArguments.id(item, 1);
        if (lastId.isBefore(stream.top())) {
            throw new CommandException("ERR the last id " + lastId + " is before the newest entry, " + stream.top());
        }
        stream.setIds(lastId, StreamArguments.id(item, 2), item.number(3));
    }

    private static long atLeast(Arguments item, int index, long min) {
        long number = item.number(index);
        if (number < min) {
            throw new CommandException(
                    "ERR the number " + number + " in the item '" + item.shown(0) + "' is below " + min);
        }
        return number;
    }
}
