package dev.varve.transfer.redis;

import static dev.varve.transfer.redis.RedisCollection.strings;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.StreamItems;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisTarget.Feature;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Writes one stream into Redis. Its items come in this order: entries, groups, consumers, pending entries, ids.
 *
 * <p>A pending entry may have been deleted from the stream, but {@code XCLAIM} needs the entry. So a placeholder is
 * added, claimed and trimmed, which is possible only before the first real entry. For that, a stream is held in memory
 * up to a limit. A larger stream is written as it comes, and loses such pending entries.
 */
final class StreamExport {

    private static final int HELD_BYTES_MAX = 16 << 20;

    /** The memory of an array in a list, besides its bytes. */
    private static final int STRING_BYTES = 32;

    private final RedisTarget target;
    private final RedisKey key;
    private final byte[] name;
    private final Runnable reportLoss;

    private final List<List<byte[]>> held = new ArrayList<>();
    private long bytes;

    /** The groups that exist in Redis, each with its item once that has come. */
    private final Map<String, List<byte[]>> groups = new LinkedHashMap<>();

    private long entries;
    private boolean hasLoss;

    /**
     * Writes nothing yet.
     *
     * @param name the name under which the stream is built, in the hash slot of the key
     * @param reportLoss is called once if pending entries are lost
     */
    StreamExport(RedisTarget target, RedisKey key, byte[] name, Runnable reportLoss) {
        this.target = target;
        this.key = key;
        this.name = name;
        this.reportLoss = reportLoss;
    }

    void add(List<List<byte[]>> items) {
        held.addAll(items);
        items.forEach(item -> item.forEach(string -> bytes += STRING_BYTES + string.length));
        if (bytes > HELD_BYTES_MAX) {
            held.forEach(this::write);
            held.clear();
        }
    }

    /** Writes what is still held. */
    void end() {
        Set<String> ids = new HashSet<>();
        List<List<byte[]>> others = new ArrayList<>();
        for (List<byte[]> item : held) {
            String kind = text(item, 0);
            if (kind.equals("entry")) {
                ids.add(text(item, 1));
            }
            if (kind.equals("pending") && !ids.contains(text(item, 2))) {
                claimDeleted(item);
            } else {
                others.add(item);
            }
        }
        others.forEach(this::write);
    }

    private void claimDeleted(List<byte[]> pending) {
        createGroup(pending);
        target.send(key, "XADD", name, pending.get(2), "deleted", "");
        claim(pending);
        target.send(key, "XTRIM", name, "MAXLEN", 0);
        target.send(key, "XSETID", name, "0-0");
    }

    private void write(List<byte[]> item) {
        switch (text(item, 0)) {
            case "entry" -> {
                List<Object> words = new ArrayList<>(List.of("XADD", name));
                words.addAll(item.subList(1, item.size()));
                target.send(key, words.toArray());
                entries++;
            }
            case "group" -> {
                createGroup(item);
                groups.put(text(item, 1), item);
            }
            case "consumer" -> {
                if (target.has(Feature.IDLE_CONSUMERS)) {
                    target.send(key, "XGROUP", "CREATECONSUMER", name, item.get(1), item.get(2));
                }
            }
            case "pending" -> claim(item);
            case "ids" -> setIds(item);
            default ->
                throw new TransferException(
                        "The stream " + key + " has an unknown item. Use a newer version of varve.");
        }
    }

    /** Creates the group that an item names, unless it exists. */
    private void createGroup(List<byte[]> item) {
        if (groups.putIfAbsent(text(item, 1), List.of()) == null) {
            target.send(key, "XGROUP", "CREATE", name, item.get(1), "0", "MKSTREAM");
        }
    }

    /** Without {@code XNACK}, a released entry goes to the consumer with the empty name, and is idle since 1970. */
    private void claim(List<byte[]> pending) {
        byte[] group = pending.get(1);
        byte[] id = pending.get(2);
        List<Object> words = new ArrayList<>(
                StreamItems.isReleased(pending) && target.has(Feature.RELEASED_ENTRIES)
                        ? List.of("XNACK", name, group, "FAIL", "IDS", 1, id)
                        : List.of("XCLAIM", name, group, pending.get(3), 0, id, "TIME", pending.get(4), "JUSTID"));
        words.addAll(List.of("RETRYCOUNT", pending.get(5), "FORCE"));
        target.send(key, strings(words.toArray()), reply -> {
            boolean isLost = reply instanceof List<?> claimed ? claimed.isEmpty() : Objects.equals(reply, 0L);
            if (isLost && !hasLoss) {
                hasLoss = true;
                reportLoss.run();
            }
        });
    }

    /** The positions of the groups come last, since Redis may cap their counts by that of the added entries. */
    private void setIds(List<byte[]> ids) {
        if (entries == 0 && groups.isEmpty()) {
            target.send(key, "XADD", name, "MAXLEN", 0, "0-1", "deleted", "");
        }
        long added = Math.max(entries, Long.parseLong(text(ids, 3)));
        sendWithCounters(
                List.of("XSETID", name, ids.get(1)), List.of("ENTRIESADDED", added, "MAXDELETEDID", ids.get(2)));
        for (List<byte[]> group : groups.values()) {
            sendWithCounters(
                    List.of("XGROUP", "SETID", name, group.get(1), group.get(2)), List.of("ENTRIESREAD", group.get(3)));
        }
    }

    private void sendWithCounters(List<Object> command, List<Object> counters) {
        List<Object> words = new ArrayList<>(command);
        words.addAll(target.has(Feature.STREAM_COUNTERS) ? counters : List.of());
        target.send(key, words.toArray());
    }

    private static String text(List<byte[]> item, int index) {
        return new String(item.get(index), ISO_8859_1);
    }
}
