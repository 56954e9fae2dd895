package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.redis.StringItem;
import dev.varve.transfer.TransferException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads one collection of Redis piece by piece. It says which command comes next, and turns the reply into items. A
 * command may be repeated until its reply is taken. The pieces grow and shrink towards {@value #PIECE_BYTES} bytes.
 */
abstract class RedisCollection {

    private static final int PIECE_BYTES = 256 << 10;
    private static final int FIRST_PIECE_ITEMS = 64;
    private static final int PIECE_ITEMS_MAX = 4096;

    final byte[] key;
    final String type;

    /** How many items the next command asks for. */
    int count = FIRST_PIECE_ITEMS;

    boolean isComplete;

    /** Whether a reply has shown that the items so far are not those of the key. */
    boolean hasChanged;

    RedisCollection(byte[] key, String type) {
        this.key = key;
        this.type = type;
    }

    /** Returns a reader for one of {@code ItemsJson.TYPES}, or for a long string. */
    static RedisCollection of(byte[] key, String type) {
        return switch (type) {
            case "hash" -> new Scanned(key, type, "HSCAN", 2);
            case "set" -> new Scanned(key, type, "SSCAN", 1);
            case "zset" -> new Scanned(key, type, "ZSCAN", 2);
            case "list" -> new Indexed(key, type);
            case StringItem.TYPE -> new Ranged(key);
            case "stream" -> new RedisStream(key, type);
            default -> throw new IllegalArgumentException("not a type of collection: " + type);
        };
    }

    /** Returns whether the pieces are read by their positions, so that a change between them spoils the copy. */
    final boolean needsWatch() {
        return this instanceof Indexed || this instanceof Ranged;
    }

    /** Returns the next command. */
    abstract byte[][] command();

    /** Returns the items of the reply to that command, perhaps none, and moves on. */
    abstract List<List<byte[]>> items(List<?> reply);

    /** Like {@link #items}, and adapts the size of the next piece. */
    final List<List<byte[]>> take(@Nullable Object reply) {
        List<List<byte[]>> items = items(this instanceof Ranged ? Collections.singletonList(reply) : array(reply));
        long bytes = 1;
        for (List<byte[]> item : items) {
            bytes += item.stream().mapToLong(string -> string.length).sum();
        }
        if (!items.isEmpty()) {
            count = Math.clamp((long) PIECE_BYTES * items.size() / bytes, 1, Math.min(4 * count, PIECE_ITEMS_MAX));
        }
        return items;
    }

    /** Returns the strings of a command or an item, each given as bytes or as something with a text. */
    static byte[][] strings(Object... words) {
        byte[][] strings = new byte[words.length][];
        for (int i = 0; i < words.length; i++) {
            strings[i] = words[i] instanceof byte[] bytes
                    ? bytes
                    : words[i].toString().getBytes(UTF_8);
        }
        return strings;
    }

    final List<?> array(@Nullable Object reply) {
        return as(List.class, reply);
    }

    final byte[] string(List<?> reply, int index) {
        return as(byte[].class, at(reply, index));
    }

    static @Nullable Object at(List<?> reply, int index) {
        return index < reply.size() ? reply.get(index) : null;
    }

    /** Returns a value of a reply in which names and values alternate, or null. */
    static @Nullable Object field(List<?> pairs, String name) {
        for (int i = 0; i + 1 < pairs.size(); i += 2) {
            if (pairs.get(i) instanceof byte[] found && Arrays.equals(found, name.getBytes(UTF_8))) {
                return pairs.get(i + 1);
            }
        }
        return null;
    }

    final <T> T as(Class<T> form, @Nullable Object reply) {
        if (!form.isInstance(reply)) {
            throw new TransferException("Redis sends a " + type + " in another form.");
        }
        return form.cast(reply);
    }

    /** Groups the strings of a reply into items. */
    final List<List<byte[]>> grouped(List<?> reply, int stringsPerItem) {
        List<List<byte[]>> items = new ArrayList<>();
        for (int i = 0; i < reply.size(); i += stringsPerItem) {
            items.add(
                    stringsPerItem == 1 ? List.of(string(reply, i)) : List.of(string(reply, i), string(reply, i + 1)));
        }
        return items;
    }

    /** A hash, set or sorted set. A member may come twice, which does no harm. */
    private static final class Scanned extends RedisCollection {
        private final String name;
        private final int stringsPerItem;
        private byte[] cursor = {'0'};

        Scanned(byte[] key, String type, String name, int stringsPerItem) {
            super(key, type);
            this.name = name;
            this.stringsPerItem = stringsPerItem;
        }

        @Override
        byte[][] command() {
            return strings(name, key, cursor, "COUNT", count);
        }

        @Override
        List<List<byte[]>> items(List<?> reply) {
            cursor = string(reply, 0);
            isComplete = new String(cursor, UTF_8).equals("0");
            return grouped(array(at(reply, 1)), stringsPerItem);
        }
    }

    /** A long string. Each of its replies is a single value, which it gets as a list of one. */
    private static final class Ranged extends RedisCollection {
        private long length = -1;
        private long offset;

        Ranged(byte[] key) {
            super(key, StringItem.TYPE);
        }

        @Override
        byte[][] command() {
            return length < 0
                    ? strings("STRLEN", key)
                    : strings("GETRANGE", key, offset, offset + StringItem.BYTES - 1);
        }

        @Override
        List<List<byte[]>> items(List<?> reply) {
            if (length < 0) {
                length = as(Long.class, reply.getFirst());
                return List.of();
            }
            StringItem item = new StringItem(offset, string(reply, 0), length);
            hasChanged = item.bytes().length != StringItem.sizeAt(offset, length);
            isComplete = item.isLast();
            offset = item.end();
            return item.asPart();
        }
    }

    /** A list. Its indexes shift if it changes meanwhile. */
    private static final class Indexed extends RedisCollection {
        private long index;

        Indexed(byte[] key, String type) {
            super(key, type);
        }

        @Override
        byte[][] command() {
            return strings("LRANGE", key, index, index + count - 1);
        }

        @Override
        List<List<byte[]>> items(List<?> reply) {
            index += reply.size();
            isComplete = reply.size() < count;
            return grouped(reply, 1);
        }
    }
}
