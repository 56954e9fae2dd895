package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.BLOCKING;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;
import static dev.varve.redis.RedisCommand.Flag.TAKES;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Lists the commands on streams, and has those that add, read and remove entries. */
final class StreamCommands {

    private StreamCommands() {}

    static Family family() {
        Keys afterSubcommand = Keys.range(2, 2, 1);
        Keys afterStreams = Keys.NONE.foundBy(StreamRead::findKeys);
        return new Family("stream")
                .write("xadd", -5, Keys.FIRST, StreamCommands::xadd, DENY_OOM, FAST)
                .read("xlen", 2, Keys.FIRST, StreamCommands::xlen, FAST)
                .read("xrange", -4, Keys.FIRST, (call, out) -> range(call, out, false))
                .read("xrevrange", -4, Keys.FIRST, (call, out) -> range(call, out, true))
                .write("xdel", -3, Keys.FIRST, StreamCommands::xdel, FAST)
                .write("xtrim", -4, Keys.FIRST, StreamCommands::xtrim)
                .write("xsetid", -3, Keys.FIRST, StreamCommands::xsetid, DENY_OOM, FAST)
                .read("xread", -4, afterStreams, StreamRead::run, BLOCKING)
                .write("xreadgroup", -7, afterStreams, StreamRead::run, BLOCKING, TAKES)
                .write("xgroup", -2, afterSubcommand, GroupCommands::xgroup)
                .write("xack", -4, Keys.FIRST, PendingCommands::xack, FAST)
                .read("xpending", -3, Keys.FIRST, PendingCommands::xpending)
                .write("xclaim", -6, Keys.FIRST, PendingCommands::xclaim, FAST, TAKES)
                .write("xautoclaim", -6, Keys.FIRST, PendingCommands::xautoclaim, FAST, TAKES)
                .read("xinfo", -2, afterSubcommand, StreamInfo::xinfo)
                .write("xdelex", -5, Keys.FIRST, StreamDeletions::xdelex, FAST)
                .write("xackdel", -6, Keys.FIRST, StreamDeletions::xackdel, FAST)
                .write("xnack", -7, Keys.FIRST, StreamRelease::xnack, FAST);
    }

    private static void xadd(Call call, ReplyWriter out) {
        StreamTrim trim = new StreamTrim();
        boolean create = true;
        int index = 2;
        while (index < call.size()) {
            int next = trim.read(call, index);
            if (next == index && !call.is(index, "NOMKSTREAM")) {
                break;
            }
            create &= next != index;
            index = Math.max(next, index + 1);
        }
        if (index < call.size() && (call.is(index, "IDMP") || call.is(index, "IDMPAUTO"))) {
            throw new CommandException("ERR Varve does not support the options IDMP and IDMPAUTO of XADD. To add an"
                    + " entry only once, send SET with NX and XADD in one script");
        }
        boolean automatic = index == call.size() || call.is(index, "*");
        StreamId open = automatic ? null : withOpenSequence(call.bytes(index));
        boolean automaticSequence = open != null;
        StreamId wanted = automatic
                ? new StreamId(StreamArguments.nowMillis(call), 0)
                : open != null ? open : StreamArguments.id(call, index);
        trim.check(false);
        int words = call.size() - index - 1;
        if (words < 2 || words % 2 != 0) {
            throw CommandException.arity("xadd");
        }
        if (!automatic && !automaticSequence && wanted.equals(StreamId.MIN)) {
            throw new CommandException("ERR The ID specified in XADD must be greater than 0-0");
        }

        Stream stream = StreamArguments.stream(call, 1);
        if (stream == null && !create) {
            out.nil();
            return;
        }
        StreamId id = nextId(stream == null ? StreamId.MIN : stream.lastId(), wanted, automatic, automaticSequence);
        List<byte[]> fields = new ArrayList<>(words);
        for (int i = index + 1; i < call.size(); i++) {
            fields.add(call.bytes(i));
        }
        byte[] value = Entry.encode(fields);
        call.view().spend(words + value.length / StringValue.STEP_BYTES);
        if (stream == null) {
            stream = new Stream(call.view().create(call.key(1), KeyType.STREAM));
        }
        stream.append(id, value);
        call.emit(KeyEvent.XADD, 1);
        call.emitIfAny(KeyEvent.XTRIM, trim.apply(call.view(), stream));
        stream.saveTrimHint();
        out.bulk(id.text());
    }

    /** Returns the first id that a text such as {@code 17-*} allows, or null for any other text. */
    private static @Nullable StreamId withOpenSequence(byte[] text) {
        int dash = text.length - 2;
        if (dash < 0 || text[dash] != '-' || text[dash + 1] != '*') {
            return null;
        }
        byte[] millis = Arguments.numberIn(text, 0, dash);
        StreamId first = StreamId.parse(millis, 0);
        // A text with a sequence number of its own would give the same id both times.
        return Objects.equals(first, StreamId.parse(millis, 1)) ? null : first;
    }

    private static StreamId nextId(StreamId last, StreamId wanted, boolean automatic, boolean automaticSequence) {
        if (last.equals(StreamId.MAX)) {
            throw new CommandException("ERR The stream has exhausted the last possible ID, unable to add more items");
        }
        if (wanted.isAfter(last)) {
            return wanted;
        }
        if (automatic || (automaticSequence && last.millis() == wanted.millis() && last.sequence() != -1)) {
            return last.next();
        }
        throw new CommandException("ERR The ID specified in XADD is equal or smaller than the target stream top item");
    }

    private static void xlen(Call call, ReplyWriter out) {
        Stream stream = StreamArguments.stream(call, 1);
        out.integer(stream == null ? 0 : stream.length());
    }

    private static void range(Call call, ReplyWriter out, boolean descending) {
        StreamId from = StreamArguments.start(call, descending ? 3 : 2);
        StreamId to = StreamArguments.end(call, descending ? 2 : 3);
        long count = Long.MAX_VALUE;
        for (int i = 4; i < call.size(); i += 2) {
            if (!call.is(i, "COUNT") || i + 1 == call.size()) {
                throw CommandException.syntax();
            }
            count = call.number(i + 1);
        }
        Stream stream = StreamArguments.stream(call, 1);
        if (stream == null) {
            out.array(0);
        } else if (count <= 0) {
            out.nilArray();
        } else {
            writeRange(call, out, stream, from, to, descending, count);
        }
    }

    /** Writes an array of up to so many entries, at least one if there is one. */
    static void writeRange(
            Call call, ReplyWriter out, Stream stream, StreamId from, StreamId to, boolean descending, long count) {
        Gathered<Entry> entries = new Gathered<>(call.view());
        stream.scan(from, to, descending, entry -> {
            entries.add(entry, entry.value().length);
            return entries.size() < count;
        });
        entries.reply(out, entry -> write(call, out, entry));
    }

    static void write(Call call, ReplyWriter out, Entry entry) {
        int words = entry.wordCount();
        call.view().spend(words);
        out.array(2);
        out.bulk(entry.id().text());
        out.array(words);
        entry.forEachWord(out::bulk);
    }

    private static void xdel(Call call, ReplyWriter out) {
        Stream stream = StreamArguments.stream(call, 1);
        out.integer(
                stream == null
                        ? 0
                        : call.emitIfAny(KeyEvent.XDEL, stream.delete(StreamArguments.ids(call, 2, call.size()))));
    }

    private static void xtrim(Call call, ReplyWriter out) {
        StreamTrim trim = new StreamTrim();
        for (int index = 2; index < call.size(); ) {
            int next = trim.read(call, index);
            if (next == index) {
                throw CommandException.syntax();
            }
            index = next;
        }
        trim.check(true);
        Stream stream = StreamArguments.stream(call, 1);
        out.integer(stream == null ? 0 : call.emitIfAny(KeyEvent.XTRIM, trim.apply(call.view(), stream)));
    }

    private static void xsetid(Call call, ReplyWriter out) {
        StreamId id = StreamArguments.id(call, 2);
        StreamId maxDeleted = StreamId.MIN;
        long added = -1;
        for (int i = 3; i < call.size(); i += 2) {
            boolean hasValue = i + 1 < call.size();
            if (hasValue && call.is(i, "ENTRIESADDED")) {
                added = call.number(i + 1);
                if (added < 0) {
                    throw new CommandException("ERR entries_added must be positive");
                }
            } else if (hasValue && call.is(i, "MAXDELETEDID")) {
                maxDeleted = StreamArguments.id(call, i + 1);
                requireAtLeast(id, maxDeleted, "the provided max_deleted_entry_id");
            } else {
                throw CommandException.syntax();
            }
        }
        Stream stream = StreamArguments.stream(call, 1);
        if (stream == null) {
            throw new CommandException("ERR no such key");
        }
        requireAtLeast(id, stream.maxDeletedId(), "current max_deleted_entry_id");
        requireAtLeast(id, stream.top(), "the target stream top item");
        if (added >= 0 && added < stream.length()) {
            throw new CommandException(
                    "ERR The entries_added specified in XSETID is smaller than the target stream length");
        }
        stream.setIds(
                id,
                maxDeleted.equals(StreamId.MIN) ? stream.maxDeletedId() : maxDeleted,
                added < 0 ? stream.entriesAdded() : added);
        call.emit(KeyEvent.XSETID, 1);
        out.ok();
    }

    private static void requireAtLeast(StreamId id, StreamId bound, String name) {
        if (id.isBefore(bound)) {
            throw new CommandException("ERR The ID specified in XSETID is smaller than " + name);
        }
    }
}
