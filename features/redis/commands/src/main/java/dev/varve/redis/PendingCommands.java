package dev.varve.redis;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.GroupConsumer;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.Numbers;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The commands that acknowledge, list and claim the pending entries of a group. */
final class PendingCommands {

    private static final long AUTOCLAIM_COUNT = 100;
    private static final long AUTOCLAIM_COUNT_MAX = Long.MAX_VALUE / 16;

    /** {@code XAUTOCLAIM} looks at so many pending entries for each one that it may claim. */
    private static final long ATTEMPTS_FOR_EACH = 10;

    private PendingCommands() {}

    static void xack(Call call, ReplyWriter out) {
        Group group = StreamArguments.group(call, 1, 2);
        if (group == null) {
            out.integer(0);
            return;
        }
        long before = group.pendingCount();
        StreamArguments.ids(call, 3, call.size()).forEach(group::acknowledge);
        group.save();
        out.integer(before - group.pendingCount());
    }

    static void xpending(Call call, ReplyWriter out) {
        if (call.size() == 3) {
            summary(call, out, StreamArguments.existingGroup(call));
            return;
        }
        if (call.size() < 6 || call.size() > 9) {
            throw CommandException.syntax();
        }
        int index = call.is(3, "IDLE") ? 5 : 3;
        long idleMin = index == 5 ? call.number(4) : 0;
        if (call.size() < index + 3) {
            throw CommandException.syntax();
        }
        long count = call.number(index + 2);
        StreamId from = StreamArguments.start(call, index);
        StreamId to = StreamArguments.end(call, index + 1);
        Group group = StreamArguments.existingGroup(call);
        boolean ofConsumer = index + 3 < call.size();
        GroupConsumer consumer = ofConsumer ? group.consumer(call.bytes(index + 3)) : null;

        long now = StreamArguments.nowMillis(call);
        Gathered<Pending> found = new Gathered<>(call.view());
        if (count > 0 && (consumer != null || !ofConsumer)) {
            group.scanPending(from, to, consumer, pending -> {
                if (isIdle(pending, idleMin, now)) {
                    found.add(pending, pending.sizeBytes());
                }
                return found.size() < count;
            });
        }
        found.reply(out, pending -> {
            out.array(4);
            out.bulk(pending.id().text());
            out.bulk(pending.consumer());
            out.integer(pending.isReleased() ? -1 : Math.max(0, now - pending.deliveredMillis()));
            out.integer(pending.deliveries());
        });
    }

    /** Without a minimum every entry is idle, also one that a leader with a faster clock has delivered. */
    private static boolean isIdle(Pending pending, long idleMin, long now) {
        return idleMin <= 0 || pending.isReleased() || now - pending.deliveredMillis() >= idleMin;
    }

    private static void summary(Call call, ReplyWriter out, Group group) {
        out.array(4);
        out.integer(group.pendingCount());
        if (group.pendingCount() == 0) {
            out.nil();
            out.nil();
            out.nilArray();
            return;
        }
        out.bulk(group.pendingEnd(false).text());
        out.bulk(group.pendingEnd(true).text());
        Gathered<GroupConsumer> busy = new Gathered<>(call.view());
        group.forEachConsumer(consumer -> {
            if (consumer.pendingCount() > 0) {
                busy.add(consumer, consumer.sizeBytes());
            }
        });
        busy.reply(out, consumer -> {
            out.array(2);
            out.bulk(consumer.name());
            out.bulk(Numbers.text(consumer.pendingCount()));
        });
    }

    /** The options of {@code XCLAIM}, which follow its ids. */
    private static final class ClaimOptions {
        boolean force;
        boolean justId;
        long deliveredMillis;
        long deliveries = -1;
        StreamId lastId = StreamId.MIN;

        ClaimOptions(Call call, int first, long now) {
            deliveredMillis = now;
            for (int i = first; i < call.size(); i++) {
                boolean hasValue = i + 1 < call.size();
                if (call.is(i, "FORCE")) {
                    force = true;
                } else if (call.is(i, "JUSTID")) {
                    justId = true;
                } else if (hasValue && call.is(i, "IDLE")) {
                    deliveredMillis = now - number(call, ++i, "IDLE");
                } else if (hasValue && call.is(i, "TIME")) {
                    deliveredMillis = number(call, ++i, "TIME");
                } else if (hasValue && call.is(i, "RETRYCOUNT")) {
                    deliveries = number(call, ++i, "RETRYCOUNT");
                } else if (hasValue && call.is(i, "LASTID")) {
                    lastId = StreamArguments.id(call, ++i);
                } else {
                    throw new CommandException("ERR Unrecognized XCLAIM option '" + call.shown(i) + "'");
                }
            }
            if (deliveredMillis < 0 || deliveredMillis > now) {
                deliveredMillis = now;
            }
        }

        private static long number(Call call, int index, String option) {
            return StreamArguments.number(call, index, "ERR Invalid " + option + " option argument for XCLAIM");
        }
    }

    static void xclaim(Call call, ReplyWriter out) {
        Group group = StreamArguments.existingGroup(call);
        long idleMin = StreamArguments.number(call, 4, "ERR Invalid min-idle-time argument for XCLAIM");
        List<StreamId> ids = new ArrayList<>();
        for (int i = 5; i < call.size(); i++) {
            call.view().spend(1);
            StreamId id = StreamId.parse(call.bytes(i), 0);
            if (id == null) {
                break;
            }
            ids.add(id);
        }
        long now = StreamArguments.nowMillis(call);
        ClaimOptions options = new ClaimOptions(call, 5 + ids.size(), now);

        group.setPosition(group.lastDelivered().atLeast(options.lastId), group.entriesRead());
        GroupConsumer consumer = StreamArguments.see(call, 1, group, 3, now);
        Gathered<StreamId> claimed = new Gathered<>(call.view());
        for (StreamId id : ids) {
            Pending pending = group.pending(id);
            if (!group.stream().has(id)) {
                if (pending != null) {
                    group.acknowledge(pending);
                }
            } else if (pending == null ? options.force : isIdle(pending, idleMin, now)) {
                long deliveries = pending == null ? (options.justId ? 1 : 2) : deliveries(pending, options.justId);
                group.assign(
                        id,
                        pending,
                        consumer,
                        options.deliveredMillis,
                        options.deliveries < 0 ? deliveries : options.deliveries);
                consumer.setActive(now);
                claimed.add(id, 0);
            }
        }
        group.save();
        writeClaimed(call, out, group, claimed, options.justId);
    }

    /** Returns the number of deliveries after a claim. */
    private static long deliveries(Pending pending, boolean justId) {
        return justId ? pending.deliveries() : pending.nextDeliveries();
    }

    private static void writeClaimed(Call call, ReplyWriter out, Group group, Gathered<StreamId> ids, boolean justId) {
        ids.reply(out, id -> {
            if (justId) {
                out.bulk(id.text());
            } else {
                StreamCommands.write(
                        call, out, Objects.requireNonNull(group.stream().entry(id)));
            }
        });
    }

    static void xautoclaim(Call call, ReplyWriter out) {
        long idleMin = StreamArguments.number(call, 4, "ERR Invalid min-idle-time argument for XAUTOCLAIM");
        StreamId from = StreamArguments.start(call, 5);
        long count = AUTOCLAIM_COUNT;
        boolean justId = false;
        for (int i = 6; i < call.size(); i++) {
            if (call.is(i, "COUNT") && i + 1 < call.size()) {
                Long number = Numbers.parse(call.bytes(++i));
                if (number == null || number < 1 || number > AUTOCLAIM_COUNT_MAX) {
                    throw new CommandException("ERR COUNT must be > 0");
                }
                count = number;
            } else if (call.is(i, "JUSTID")) {
                justId = true;
            } else {
                throw CommandException.syntax();
            }
        }
        autoclaim(call, out, idleMin, from, count, justId);
    }

    private static void autoclaim(Call call, ReplyWriter out, long idleMin, StreamId from, long count, boolean justId) {
        Group group = StreamArguments.existingGroup(call);
        long now = StreamArguments.nowMillis(call);
        Gathered<Pending> idle = new Gathered<>(call.view());
        Gathered<Pending> deleted = new Gathered<>(call.view());
        long[] attempts = {count * ATTEMPTS_FOR_EACH};
        StreamId[] cursor = {StreamId.MIN};
        group.scanPending(from, StreamId.MAX, null, pending -> {
            if (attempts[0]-- == 0 || idle.size() + deleted.size() == count) {
                cursor[0] = pending.id();
                return false;
            } else if (!group.stream().has(pending.id())) {
                deleted.add(pending, pending.sizeBytes());
            } else if (isIdle(pending, idleMin, now)) {
                idle.add(pending, pending.sizeBytes());
            }
            return true;
        });

        GroupConsumer consumer = StreamArguments.see(call, 1, group, 3, now);
        Gathered<StreamId> claimed = new Gathered<>(call.view());
        idle.drain(pending -> {
            group.assign(pending.id(), pending, consumer, now, deliveries(pending, justId));
            consumer.setActive(now);
            claimed.add(pending.id(), 0);
        });
        out.array(3);
        out.bulk(cursor[0].text());
        writeClaimed(call, out, group, claimed, justId);
        deleted.reply(out, pending -> {
            group.acknowledge(pending);
            out.bulk(pending.id().text());
        });
        group.save();
    }
}
