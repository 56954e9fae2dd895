package dev.varve.redis;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** {@code XINFO}: describes a stream, its groups and their consumers. */
final class StreamInfo {

    private static final long FULL_COUNT = 10;

    private static final Subcommands SUBCOMMANDS = new Subcommands("xinfo")
            .add(
                    "consumers",
                    4,
                    (call, out) -> new StreamInfo(call, out).consumers(),
                    "<key> <group>",
                    "List the consumers of a group.")
            .add(
                    "groups",
                    3,
                    (call, out) -> new StreamInfo(call, out).groups(),
                    "<key>",
                    "List the groups of a stream.")
            .add(
                    "stream",
                    -3,
                    (call, out) -> new StreamInfo(call, out).stream(),
                    "<key> [FULL [COUNT <count>]]",
                    "Describe a stream. FULL adds entries, groups and pending entries.");

    private final Call call;
    private final ReplyWriter out;
    private final Stream stream;

    private StreamInfo(Call call, ReplyWriter out) {
        Stream found = StreamArguments.stream(call, 2);
        if (found == null) {
            throw new CommandException("ERR no such key");
        }
        this.call = call;
        this.out = out;
        this.stream = found;
    }

    static void xinfo(Call call, ReplyWriter out) {
        SUBCOMMANDS.run(call, out);
    }

    private void consumers() {
        long now = StreamArguments.nowMillis(call);
        eachConsumer(GroupCommands.existingGroup(call, stream), consumer -> {
            long active = consumer.activeMillis();
            out.map(4);
            field("name", consumer.name());
            field("pending", consumer.pendingCount());
            field("idle", Math.max(0, now - consumer.seenMillis()));
            field("inactive", active == GroupConsumer.NEVER ? -1 : Math.max(0, now - active));
        });
    }

    private void groups() {
        eachGroup(group -> {
            out.map(6);
            field("name", group.name());
            field("consumers", group.consumerCount());
            field("pending", group.pendingCount());
            position(group);
        });
    }

    private void position(Group group) {
        field("last-delivered-id", group.lastDelivered().text());
        fieldOrNil("entries-read", group.entriesRead() == Stream.UNKNOWN ? null : group.entriesRead());
        fieldOrNil("lag", group.lag());
    }

    private void stream() {
        boolean full = call.size() > 3;
        if (full && (!call.is(3, "FULL") || (call.size() != 4 && (call.size() != 6 || !call.is(4, "COUNT"))))) {
            throw CommandException.subcommandSyntax(call);
        }
        long given = call.size() == 6 ? call.number(5) : FULL_COUNT;
        long count = given < 0 ? FULL_COUNT : given == 0 ? Long.MAX_VALUE : given;

        // There is no radix tree. Clients require both fields, so they count the blocks of trimming.
        long blocks = Math.ceilDiv(stream.length(), Stream.BLOCK_ENTRIES);
        out.map(full ? 9 : 10);
        field("length", stream.length());
        field("radix-tree-keys", blocks);
        field("radix-tree-nodes", blocks + 1);
        field("last-generated-id", stream.lastId().text());
        field("max-deleted-entry-id", stream.maxDeletedId().text());
        field("entries-added", stream.entriesAdded());
        field("recorded-first-entry-id", stream.first().text());
        if (full) {
            out.bulk("entries");
            StreamCommands.writeRange(call, out, stream, StreamId.MIN, StreamId.MAX, false, count);
            out.bulk("groups");
            eachGroup(group -> fullGroup(group, count));
        } else {
            field("groups", stream.groupCount());
            entry("first-entry", stream.entry(stream.first()));
            entry("last-entry", stream.entry(stream.top()));
        }
    }

    private void fullGroup(Group group, long count) {
        out.map(7);
        field("name", group.name());
        position(group);
        field("pel-count", group.pendingCount());
        pending(group, null, count);
        out.bulk("consumers");
        eachConsumer(group, consumer -> {
            out.map(5);
            field("name", consumer.name());
            field("seen-time", consumer.seenMillis());
            field("active-time", consumer.activeMillis());
            field("pel-count", consumer.pendingCount());
            pending(group, consumer, count);
        });
    }

    private void pending(Group group, @Nullable GroupConsumer consumer, long count) {
        Gathered<Pending> found = new Gathered<>(call.view());
        group.scanPending(StreamId.MIN, StreamId.MAX, consumer, pending -> {
            found.add(pending, pending.sizeBytes());
            return found.size() < count;
        });
        out.bulk("pending");
        found.reply(out, pending -> {
            out.array(consumer == null ? 4 : 3);
            out.bulk(pending.id().text());
            if (consumer == null) {
                out.bulk(pending.consumer());
            }
            out.integer(pending.shownMillis());
            out.integer(pending.deliveries());
        });
    }

    private void eachGroup(Consumer<Group> writer) {
        Gathered<Group> groups = new Gathered<>(call.view());
        Group.forEach(stream, group -> groups.add(group, 3L * group.name().length + 256));
        groups.sortBy(Group::name); // Rows with long names are in the order of their digests.
        groups.reply(out, writer);
    }

    private void eachConsumer(Group group, Consumer<GroupConsumer> writer) {
        Gathered<GroupConsumer> consumers = new Gathered<>(call.view());
        group.forEachConsumer(consumer -> consumers.add(consumer, consumer.sizeBytes()));
        consumers.sortBy(GroupConsumer::name);
        consumers.reply(out, writer);
    }

    private void entry(String name, @Nullable Entry entry) {
        out.bulk(name);
        if (entry == null) {
            out.nil();
        } else {
            StreamCommands.write(call, out, entry);
        }
    }

    private void field(String name, byte[] value) {
        out.bulk(name);
        out.bulk(value);
    }

    private void field(String name, long value) {
        out.bulk(name);
        out.integer(value);
    }

    private void fieldOrNil(String name, @Nullable Long value) {
        out.bulk(name);
        if (value == null) {
            out.nil();
        } else {
            out.integer(value);
        }
    }
}
