package dev.varve.redis;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import org.jspecify.annotations.Nullable;

/** {@code XGROUP}: creates, moves and deletes groups and consumers. */
final class GroupCommands {

    /** So many pending entries of a deleted consumer are collected at a time. */
    private static final int BATCH_ENTRIES = 256;

    private static final Subcommands SUBCOMMANDS = new Subcommands("xgroup")
            .add(
                    "create",
                    -5,
                    GroupCommands::create,
                    "<key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
                    "Create a group that reads the entries after the id. MKSTREAM creates a missing stream.")
            .add(
                    "createconsumer",
                    5,
                    GroupCommands::createConsumer,
                    "<key> <group> <consumer>",
                    "Add a consumer to a group.")
            .add(
                    "delconsumer",
                    5,
                    GroupCommands::deleteConsumer,
                    "<key> <group> <consumer>",
                    "Delete a consumer and its pending entries.")
            .add("destroy", 4, GroupCommands::destroy, "<key> <group>", "Delete a group.")
            .add(
                    "setid",
                    -5,
                    GroupCommands::setId,
                    "<key> <group> <id|$> [ENTRIESREAD <count>]",
                    "Let a group read the entries after the id.");

    private record Options(boolean makeStream, long entriesRead) {}

    private GroupCommands() {}

    static void xgroup(Call call, ReplyWriter out) {
        SUBCOMMANDS.run(call, out);
    }

    private static Options options(Call call, boolean creating) {
        boolean makeStream = false;
        long entriesRead = Stream.UNKNOWN;
        for (int i = 5; i < call.size(); i++) {
            if (creating && call.is(i, "MKSTREAM")) {
                makeStream = true;
            } else if (call.is(i, "ENTRIESREAD") && i + 1 < call.size()) {
                entriesRead = call.number(++i);
                if (entriesRead < Stream.UNKNOWN) {
                    throw new CommandException("ERR value for ENTRIESREAD must be positive or -1");
                }
            } else {
                throw CommandException.subcommandSyntax(call);
            }
        }
        return new Options(makeStream, entriesRead);
    }

    private static Stream existing(@Nullable Stream stream) {
        if (stream == null) {
            throw new CommandException("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you"
                    + " may want to use the MKSTREAM option to create an empty stream automatically.");
        }
        return stream;
    }

    /** Returns the group that the fourth argument names. */
    static Group existingGroup(Call call, @Nullable Stream stream) {
        Group group = Group.find(existing(stream), call.bytes(3));
        if (group == null) {
            throw new CommandException(
                    "NOGROUP No such consumer group '" + call.shown(3) + "' for key name '" + call.shown(2) + "'");
        }
        return group;
    }

    private static void create(Call call, ReplyWriter out) {
        Options options = options(call, true);
        Stream stream = StreamArguments.stream(call, 2);
        if (!options.makeStream()) {
            existing(stream);
        }
        if (call.size() > 8) {
            throw CommandException.subcommandSyntax(call);
        }
        StreamId lastId = stream == null ? StreamId.MIN : stream.lastId();
        StreamId id = call.is(4, "$") ? lastId : StreamArguments.id(call, 4);
        if (stream == null) {
            stream = new Stream(call.view().create(call.key(2), KeyType.STREAM));
        } else if (Group.find(stream, call.bytes(3)) != null) {
            throw new CommandException("BUSYGROUP Consumer Group name already exists");
        }
        Group.create(stream, call.bytes(3), id, options.entriesRead());
        call.emit(KeyEvent.XGROUP_CREATE, 2);
        out.ok();
    }

    private static void setId(Call call, ReplyWriter out) {
        Options options = options(call, false);
        Group group = existingGroup(call, StreamArguments.stream(call, 2));
        if (call.size() > 7) {
            throw CommandException.subcommandSyntax(call);
        }
        StreamId id = call.is(4, "$") ? group.stream().lastId() : StreamArguments.idOrEnd(call, 4, 0);
        group.setPosition(id, options.entriesRead());
        group.save();
        call.emit(KeyEvent.XGROUP_SETID, 2);
        out.ok();
    }

    private static void destroy(Call call, ReplyWriter out) {
        Group group = Group.find(existing(StreamArguments.stream(call, 2)), call.bytes(3));
        if (group != null) {
            group.destroy();
            call.emit(KeyEvent.XGROUP_DESTROY, 2);
        }
        out.integer(group == null ? 0 : 1);
    }

    private static void createConsumer(Call call, ReplyWriter out) {
        Group group = existingGroup(call, StreamArguments.stream(call, 2));
        boolean isNew = group.consumer(call.bytes(4)) == null;
        if (isNew) {
            group.see(call.bytes(4), StreamArguments.nowMillis(call));
            group.save();
            call.emit(KeyEvent.XGROUP_CREATECONSUMER, 2);
        }
        out.integer(isNew ? 1 : 0);
    }

    private static void deleteConsumer(Call call, ReplyWriter out) {
        Group group = existingGroup(call, StreamArguments.stream(call, 2));
        GroupConsumer consumer = group.consumer(call.bytes(4));
        if (consumer == null) {
            out.integer(0);
            return;
        }
        long pendingCount = consumer.pendingCount();
        if (pendingCount == group.pendingCount()) {
            group.deleteAllPending(); // One range, so the size of a write does not limit it.
        } else {
            Gathered<Pending> own = new Gathered<>(call.view());
            for (long left = pendingCount; left > 0; left -= BATCH_ENTRIES) {
                group.scanPending(StreamId.MIN, StreamId.MAX, group.consumer(call.bytes(4)), pending -> {
                    own.add(pending, pending.sizeBytes());
                    return own.size() < BATCH_ENTRIES;
                });
                own.drain(group::acknowledge);
            }
        }
        group.deleteConsumer(call.bytes(4));
        group.save();
        call.emit(KeyEvent.XGROUP_DELCONSUMER, 2);
        out.integer(pendingCount);
    }
}
