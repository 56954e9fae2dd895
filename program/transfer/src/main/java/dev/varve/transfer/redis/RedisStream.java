package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.io.Environment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads a stream of Redis 5 or later: its ids, its entries up to the last id, and each group with its consumers and
 * pending entries. Redis tells how long these are idle, and this machine's clock turns that into times.
 */
final class RedisStream extends RedisCollection {

    private static final String FIRST = "-";

    private enum Step {
        IDS,
        ENTRIES,
        GROUPS,
        CONSUMERS,
        PENDING
    }

    private Step step = Step.IDS;
    private byte[] lastId = {};
    private List<byte[]> ids = List.of();

    /** The first id of the next piece. */
    private String from = FIRST;

    /** The groups that are not read completely. */
    private final Deque<byte[]> groups = new ArrayDeque<>();

    RedisStream(byte[] key, String type) {
        super(key, type);
    }

    @Override
    byte[][] command() {
        return switch (step) {
            case IDS -> strings("XINFO", "STREAM", key);
            case ENTRIES -> strings("XRANGE", key, from, lastId, "COUNT", count);
            case GROUPS -> strings("XINFO", "GROUPS", key);
            case CONSUMERS -> strings("XINFO", "CONSUMERS", key, groups.getFirst());
            case PENDING -> strings("XPENDING", key, groups.getFirst(), from, "+", count);
        };
    }

    @Override
    List<List<byte[]>> items(List<?> reply) {
        List<List<byte[]>> items = new ArrayList<>();
        if (step == Step.IDS) {
            readIds(reply);
        } else {
            reply.forEach(each -> items.add(item(array(each))));
        }
        moveOn(reply);
        if (isComplete) {
            items.add(ids);
        }
        return items;
    }

    /** Redis before 7 lacks the last two numbers. */
    private void readIds(List<?> info) {
        lastId = as(byte[].class, field(info, "last-generated-id"));
        Object deleted = field(info, "max-deleted-entry-id");
        long added = number(info, "entries-added", number(info, "length", 0));
        ids = List.of(strings("ids", lastId, deleted == null ? "0-0" : deleted, added));
    }

    private List<byte[]> item(List<?> reply) {
        long now = Environment.system().wallClock().millis();
        return switch (step) {
            case IDS -> throw new IllegalStateException("the ids come last");
            case ENTRIES -> {
                List<byte[]> entry = new ArrayList<>(List.of(strings("entry", string(reply, 0))));
                array(at(reply, 1)).forEach(string -> entry.add(as(byte[].class, string)));
                yield entry;
            }
            case GROUPS -> {
                groups.add(as(byte[].class, field(reply, "name")));
                byte[] delivered = as(byte[].class, field(reply, "last-delivered-id"));
                yield List.of(strings("group", groups.getLast(), delivered, number(reply, "entries-read", -1)));
            }
            case CONSUMERS -> {
                long idle = number(reply, "idle", 0);
                long inactive = number(reply, "inactive", idle);
                byte[] name = as(byte[].class, field(reply, "name"));
                long active = inactive < 0 ? -1 : before(now, inactive);
                yield List.of(strings("consumer", groups.getFirst(), name, before(now, idle), active));
            }
            case PENDING ->
                List.of(strings(
                        "pending",
                        groups.getFirst(),
                        string(reply, 0),
                        string(reply, 1),
                        deliveredAt(now, as(Long.class, at(reply, 2))),
                        as(Long.class, at(reply, 3))));
        };
    }

    /** An entry that {@code XNACK} has released has the idle time -1. Its item has the time 0. */
    private static long deliveredAt(long nowMillis, long idleMillis) {
        return idleMillis < 0 ? 0 : before(nowMillis, idleMillis);
    }

    private static long before(long nowMillis, long millis) {
        return Math.max(0, nowMillis - millis);
    }

    private void moveOn(List<?> reply) {
        boolean isPaged = step == Step.ENTRIES || step == Step.PENDING;
        String following = isPaged && reply.size() == count ? after(string(array(reply.getLast()), 0)) : null;
        from = following == null ? FIRST : following;
        if (following != null) {
            return;
        }
        if (step == Step.PENDING) {
            groups.removeFirst();
        }
        step = switch (step) {
            case IDS -> Step.ENTRIES;
            case ENTRIES -> Step.GROUPS;
            case GROUPS, PENDING -> Step.CONSUMERS;
            case CONSUMERS -> Step.PENDING;
        };
        isComplete = step == Step.CONSUMERS && groups.isEmpty();
    }

    /** Returns the next id, or null after the highest. Only Redis 6.2 and later have exclusive bounds. */
    private static @Nullable String after(byte[] id) {
        String text = new String(id, UTF_8);
        int dash = text.indexOf('-');
        long sequence = Long.parseUnsignedLong(text.substring(dash + 1)) + 1;
        long millis = Long.parseUnsignedLong(text.substring(0, dash)) + (sequence == 0 ? 1 : 0);
        return millis == 0 && sequence == 0
                ? null
                : Long.toUnsignedString(millis) + "-" + Long.toUnsignedString(sequence);
    }

    private static long number(List<?> pairs, String name, long otherwise) {
        return field(pairs, name) instanceof Long number ? number : otherwise;
    }
}
