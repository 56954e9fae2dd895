package dev.varve.redis;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.KeyType;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * {@code XREAD} and {@code XREADGROUP}. The command never waits: without entries it answers nil. The client's node does
 * the waiting, with the public methods of this class. Those only read, and need no scan.
 */
public final class StreamRead {

    /** Stands for {@code >}: the entries that the group has not delivered. */
    private static final StreamId NEW = StreamId.MAX;

    /** A busy consumer waits again right after a delivery. Within this time, that causes no second write. */
    private static final long SEEN_PRECISION_MILLIS = 100;

    /** An estimate of what the row of a pending entry takes in a write, without its key and names. */
    private static final int PENDING_ROW_BYTES = 80;

    private final String name;
    private long blockMillis = -1;
    private long count = Long.MAX_VALUE;
    private boolean noAck;

    /** The index of the group's name, which the consumer's name follows; 0 for none. */
    private int groupIndex;

    private int firstKey;
    private int keyCount;

    /** How many bytes this call may still deliver to a group. */
    private long deliverableBytes;

    /** The entries of one stream. An entry of a consumer's history may have been deleted. */
    private record Found(int keyIndex, Gathered<Delivery> entries) {}

    private record Delivery(StreamId id, @Nullable Entry entry) {}

    private StreamRead(Arguments arguments) {
        boolean grouped = arguments.is(0, "XREADGROUP");
        name = grouped ? "xreadgroup" : "xread";
        for (int i = 1; i < arguments.size() && firstKey == 0; i++) {
            int more = arguments.size() - i - 1;
            if (more > 0 && arguments.is(i, "BLOCK")) {
                blockMillis = timeout(arguments, ++i);
            } else if (more > 0 && arguments.is(i, "COUNT")) {
                long number = arguments.number(++i);
                count = number > 0 ? number : Long.MAX_VALUE;
            } else if (more > 0 && arguments.is(i, "STREAMS")) {
                if (more % 2 != 0) {
                    throw new CommandException("ERR Unbalanced '" + name + "' list of streams: for each stream key an"
                            + " ID or '" + (grouped ? '>' : '$') + "' must be specified.");
                }
                firstKey = i + 1;
                keyCount = more / 2;
            } else if (more > 1 && arguments.is(i, "GROUP")) {
                requireGrouped(grouped, "GROUP");
                groupIndex = i + 1;
                i += 2;
            } else if (arguments.is(i, "NOACK")) {
                requireGrouped(grouped, "NOACK");
                noAck = true;
            } else {
                throw CommandException.syntax();
            }
        }
        if (firstKey == 0) {
            throw CommandException.syntax();
        } else if (grouped && groupIndex == 0) {
            throw new CommandException("ERR Missing GROUP option for XREADGROUP");
        }
    }

    private static long timeout(Arguments arguments, int index) {
        long millis = StreamArguments.number(arguments, index, "ERR timeout is not an integer or out of range");
        if (millis < 0) {
            throw new CommandException("ERR timeout is negative");
        }
        return millis;
    }

    private static void requireGrouped(boolean grouped, String option) {
        if (!grouped) {
            throw new CommandException(
                    "ERR The " + option + " option is only supported by XREADGROUP. You called XREAD instead.");
        }
    }

    /** Returns the indexes of the keys, or none if the options are wrong. */
    static int[] findKeys(Arguments arguments) {
        try {
            StreamRead read = new StreamRead(arguments);
            return IntStream.range(read.firstKey, read.firstKey + read.keyCount).toArray();
        } catch (CommandException e) {
            return new int[0];
        }
    }

    /**
     * Returns how long a command wants to wait: -1 without {@code BLOCK}, and 0 for ever.
     *
     * @throws CommandException if its options are wrong
     */
    public static long blockMillis(Arguments arguments) {
        return new StreamRead(arguments).blockMillis;
    }

    /**
     * Returns the arguments with the last id of its stream in place of each {@code $}. A {@code +} stays, since
     * it means the newest entry at the time of the reply.
     *
     * @throws CommandException if the command would be refused now
     */
    public static Arguments resolved(Call call) {
        StreamRead read = new StreamRead(call);
        StreamId[] ids = read.check(call);
        byte[][] all = IntStream.range(0, call.size()).mapToObj(call::bytes).toArray(byte[][]::new);
        for (int i = 0; i < ids.length; i++) {
            int index = read.firstKey + read.keyCount + i;
            all[index] = call.is(index, "$") ? ids[i].text() : all[index];
        }
        return new Arguments(all, call.database());
    }

    /**
     * Returns whether a {@linkplain #resolved resolved} command would now do more than answer nil. {@code XREAD} waits
     * on while a key has another type. {@code XREADGROUP} is also ready to fail, and to create its consumer.
     */
    public static boolean isReady(Call call) {
        return new StreamRead(call).isReady(call, false);
    }

    /**
     * Like {@link #isReady}, for the first look of a command. It is also ready if its consumer was not seen just
     * now, so that a consumer that keeps waiting does not look dead in {@code XINFO CONSUMERS}.
     */
    public static boolean isReadyAtFirst(Call call) {
        return new StreamRead(call).isReady(call, true);
    }

    private boolean isReady(Call call, boolean first) {
        for (int key = firstKey; key < firstKey + keyCount; key++) {
            call.view().spend(1);
            boolean isStream = call.view().type(call.key(key)) == KeyType.STREAM;
            Stream stream = isStream ? StreamArguments.stream(call, key) : null;
            if (groupIndex == 0) {
                if (stream != null && stream.top().isAfter(id(call, key, stream))) {
                    return true;
                }
                continue;
            }
            Group group = stream == null ? null : Group.find(stream, call.bytes(groupIndex));
            if (group == null || group.hasNewEntries() || !id(call, key, stream).equals(NEW)) {
                return true;
            }
            GroupConsumer consumer = group.consumer(call.bytes(groupIndex + 1));
            if (consumer == null
                    || (first && StreamArguments.nowMillis(call) - consumer.seenMillis() >= SEEN_PRECISION_MILLIS)) {
                return true;
            }
        }
        return false;
    }

    /** Checks the timeout and all keys, groups and ids. Returns the id after which each stream is read. */
    private StreamId[] check(Call call) {
        if (blockMillis > Long.MAX_VALUE - StreamArguments.nowMillis(call)) {
            throw new CommandException("ERR timeout is out of range");
        }
        StreamId[] ids = new StreamId[keyCount];
        for (int i = 0; i < keyCount; i++) {
            call.view().spend(1);
            Stream stream = StreamArguments.stream(call, firstKey + i);
            if (groupIndex != 0 && (stream == null || Group.find(stream, call.bytes(groupIndex)) == null)) {
                throw StreamArguments.noKeyOrGroup(call, firstKey + i, groupIndex, " in XREADGROUP with GROUP option");
            }
            ids[i] = id(call, firstKey + i, stream);
        }
        return ids;
    }

    private StreamId id(Call call, int keyIndex, @Nullable Stream stream) {
        int index = keyIndex + keyCount;
        if (groupIndex != 0 && (call.is(index, "$") || call.is(index, "+"))) {
            String sign = call.text(index);
            throw new CommandException("ERR The " + sign + " ID is meaningless in the context of XREADGROUP: you want"
                    + " to read the history of this consumer by specifying a proper ID, or use the > ID to get new"
                    + " messages. The " + sign + " ID would just return an empty result set.");
        } else if (call.is(index, "$")) {
            return stream == null ? StreamId.MIN : stream.lastId();
        } else if (call.is(index, "+")) {
            return stream == null || stream.length() == 0
                    ? StreamId.MIN
                    : stream.top().previous();
        } else if (call.is(index, ">")) {
            if (groupIndex == 0) {
                throw new CommandException("ERR The > ID can be specified only when calling XREADGROUP using the GROUP"
                        + " <group> <consumer> option.");
            }
            return NEW;
        }
        return StreamArguments.id(call, index);
    }

    static void run(Call call, ReplyWriter out) {
        new StreamRead(call).read(call, out);
    }

    private void read(Call call, ReplyWriter out) {
        StreamId[] ids = check(call);
        deliverableBytes = call.view().limits().writeBytesMax() / 2;
        Gathered<Found> streams = new Gathered<>(call.view());
        for (int i = 0; i < keyCount; i++) {
            int key = firstKey + i;
            Gathered<Delivery> entries = new Gathered<>(call.view());
            if (groupIndex == 0) {
                readAfter(StreamArguments.stream(call, key), ids[i], entries);
            } else {
                readGroup(call, key, ids[i], entries);
            }
            if (entries.size() > 0 || (groupIndex != 0 && !ids[i].equals(NEW))) {
                streams.add(new Found(key, entries), 0);
            }
        }
        if (streams.size() == 0) {
            out.nilArray();
        } else if (out.isVersion3()) {
            out.map(streams.size());
        } else {
            out.array(streams.size());
        }
        streams.drain(found -> {
            if (!out.isVersion3()) {
                out.array(2);
            }
            out.bulk(call.bytes(found.keyIndex()));
            found.entries().reply(out, delivery -> write(call, out, delivery));
        });
    }

    private static void write(Call call, ReplyWriter out, Delivery delivery) {
        if (delivery.entry() != null) {
            StreamCommands.write(call, out, delivery.entry());
        } else {
            out.array(2);
            out.bulk(delivery.id().text());
            out.nilArray();
        }
    }

    private void readAfter(@Nullable Stream stream, StreamId id, Gathered<Delivery> entries) {
        if (stream != null && stream.top().isAfter(id)) {
            stream.scan(id.next(), StreamId.MAX, false, entry -> {
                entries.add(new Delivery(entry.id(), entry), entry.value().length);
                return entries.size() < count;
            });
        }
    }

    private void readGroup(Call call, int key, StreamId id, Gathered<Delivery> entries) {
        Group group = Objects.requireNonNull(StreamArguments.group(call, key, groupIndex));
        long now = StreamArguments.nowMillis(call);
        GroupConsumer consumer = StreamArguments.see(call, key, group, groupIndex + 1, now);
        if (!id.equals(NEW)) {
            deliverAgain(call, group, consumer, id, entries);
        } else if (group.hasNewEntries() && deliverableBytes > 0) {
            long rowBytes = PENDING_ROW_BYTES + 2L * call.key(key).length + 2L * group.name().length;
            deliverNew(call, group, consumer, rowBytes + consumer.name().length, entries);
        }
        group.save();
    }

    /**
     * Stops before the write gets too large. The rest stays undelivered, so a consumer without {@code COUNT} works
     * through a long backlog in several calls, where an error would stop it for good.
     */
    private void deliverNew(Call call, Group group, GroupConsumer consumer, long rowBytes, Gathered<Delivery> entries) {
        Gathered<StreamId> ids = new Gathered<>(call.view());
        group.stream().scan(group.lastDelivered().next(), StreamId.MAX, false, entry -> {
            entries.add(new Delivery(entry.id(), entry), entry.value().length);
            ids.add(entry.id(), 0);
            deliverableBytes -= entry.value().length + rowBytes;
            return entries.size() < count && deliverableBytes > 0;
        });
        long now = consumer.seenMillis();
        ids.drain(id -> {
            group.advanceTo(id);
            if (!noAck) {
                group.assign(id, group.pending(id), consumer, now, 1);
                consumer.setActive(now);
            }
        });
    }

    private void deliverAgain(Call call, Group group, GroupConsumer consumer, StreamId id, Gathered<Delivery> entries) {
        Gathered<Pending> delivered = new Gathered<>(call.view());
        group.scanPending(id.next(), StreamId.MAX, consumer, pending -> {
            Entry entry = group.stream().entry(pending.id());
            entries.add(new Delivery(pending.id(), entry), entry == null ? 0 : entry.value().length);
            if (entry != null) {
                delivered.add(pending, pending.sizeBytes());
            }
            return entries.size() < count;
        });
        delivered.drain(pending ->
                group.assign(pending.id(), pending, consumer, consumer.seenMillis(), pending.nextDeliveries()));
    }
}
