package dev.varve.redis;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the arguments that several commands on streams have: ids, ranges, streams and groups. */
final class StreamArguments {

    private StreamArguments() {}

    /** Returns the stream that an argument names, or null if the key does not exist. */
    static @Nullable Stream stream(Call call, int index) {
        Rows rows = call.rows(index, KeyType.STREAM);
        return rows == null ? null : new Stream(rows);
    }

    /** Returns a group, or null if it or its stream does not exist. */
    static @Nullable Group group(Call call, int keyIndex, int groupIndex) {
        Stream stream = stream(call, keyIndex);
        return stream == null ? null : Group.find(stream, call.bytes(groupIndex));
    }

    /** Notes that the consumer which an argument names was seen now, and creates it if it is missing. */
    static GroupConsumer see(Call call, int keyIndex, Group group, int consumerIndex, long nowMillis) {
        if (call.view().hasEvents() && group.consumer(call.bytes(consumerIndex)) == null) {
            call.emit(KeyEvent.XGROUP_CREATECONSUMER, keyIndex);
        }
        return group.see(call.bytes(consumerIndex), nowMillis);
    }

    /** Returns the group that the first two arguments name. */
    static Group existingGroup(Call call) {
        Group group = group(call, 1, 2);
        if (group == null) {
            throw noKeyOrGroup(call, 1, 2, "");
        }
        return group;
    }

    static CommandException noKeyOrGroup(Arguments call, int keyIndex, int groupIndex, String ending) {
        return new CommandException("NOGROUP No such key '" + call.shown(keyIndex) + "' or consumer group '"
                + call.shown(groupIndex) + "'" + ending);
    }

    /** Returns an id, whose sequence number may be missing. */
    static StreamId id(Arguments arguments, int index) {
        return id(arguments.bytes(index), 0);
    }

    static StreamId id(byte[] text, long missingSequence) {
        StreamId id = StreamId.parse(text, missingSequence);
        if (id == null) {
            throw new CommandException("ERR Invalid stream ID specified as stream command argument");
        }
        return id;
    }

    /** Returns the ids from one argument (inclusive) to another (exclusive). */
    static List<StreamId> ids(Call call, int first, int end) {
        List<StreamId> ids = new ArrayList<>();
        for (int i = first; i < end; i++) {
            call.view().spend(1);
            ids.add(id(call, i));
        }
        return ids;
    }

    /** Returns an id that may also be {@code -} or {@code +}. */
    static StreamId idOrEnd(Arguments arguments, int index, long missingSequence) {
        if (arguments.is(index, "-")) {
            return StreamId.MIN;
        }
        return arguments.is(index, "+") ? StreamId.MAX : id(arguments.bytes(index), missingSequence);
    }

    /** Returns the first id of a range. A leading {@code (} excludes the given id. */
    static StreamId start(Arguments arguments, int index) {
        StreamId excluded = excluded(arguments.bytes(index), 0);
        if (StreamId.MAX.equals(excluded)) {
            throw new CommandException("ERR invalid start ID for the interval");
        }
        return excluded == null ? idOrEnd(arguments, index, 0) : excluded.next();
    }

    /** Returns the last id of a range. */
    static StreamId end(Arguments arguments, int index) {
        StreamId excluded = excluded(arguments.bytes(index), -1);
        if (StreamId.MIN.equals(excluded)) {
            throw new CommandException("ERR invalid end ID for the interval");
        }
        return excluded == null ? idOrEnd(arguments, index, -1) : excluded.previous();
    }

    private static @Nullable StreamId excluded(byte[] text, long missingSequence) {
        return text.length > 1 && text[0] == '(' ? id(Arguments.numberIn(text, 1, text.length), missingSequence) : null;
    }

    /** Returns a whole number, or refuses the command with this error. */
    static long number(Arguments arguments, int index, String error) {
        Long number = Numbers.parse(arguments.bytes(index));
        if (number == null) {
            throw new CommandException(error);
        }
        return number;
    }

    static long nowMillis(Call call) {
        return call.view().times().wallMicros() / 1000;
    }
}
