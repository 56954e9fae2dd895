package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * Reads all that a Redis client can see of keys. The lists of released stores have checksums of these texts, so they
 * must never change. Needs only {@link RedisConnection}, so that it also runs beside older classes.
 */
public final class RedisContents {

    private static final int DATABASES = 16;
    private static final Pattern QUOTED = Pattern.compile("\"([^\"]*)\"");

    /** What depends on the day or on the layout in the description of a stream. Times before 2017 stay. */
    private static final Pattern VARYING = Pattern.compile(":1[5-9]\\d{11}|\"radix-tree-\\w+\", :\\d+");

    private RedisContents() {}

    /**
     * Returns the type and contents of each key that matches a pattern, by {@code DATABASE:KEY}. Keys, fields and the
     * members of sets must not contain quotes. Leaves the connection in database 0.
     */
    public static Map<String, String> read(RedisConnection redis, String pattern) throws IOException {
        Map<String, String> contents = new TreeMap<>();
        for (int database = DATABASES - 1; database >= 0; database--) {
            call(redis, "SELECT", Integer.toString(database));
            for (String key : sorted(call(redis, "KEYS", pattern))) {
                String type = call(redis, "TYPE", key).substring(1);
                String deadline = call(redis, "PTTL", key).equals(":-1") ? " stays " : " expires ";
                contents.put(database + ":" + key, type + deadline + contents(redis, type, key));
            }
        }
        return contents;
    }

    /** Returns the key of the store for {@code DATABASE:KEY}. */
    public static byte[] storeKey(String name) {
        String[] parts = name.split(":", 2);
        return (parts[0].equals("0") ? parts[1] : "@redis-db/" + parts[0] + "/" + parts[1]).getBytes(ISO_8859_1);
    }

    private static String contents(RedisConnection redis, String type, String key) throws IOException {
        return switch (type) {
            case "string" -> {
                String value = call(redis, "GET", key);
                yield value + call(redis, value.startsWith("\"HYLL") ? "PFCOUNT" : "BITCOUNT", key);
            }
            case "hash" -> {
                List<String> fields = sorted(call(redis, "HKEYS", key));
                List<String> values = new ArrayList<>(List.of("HMGET", key));
                values.addAll(fields);
                yield call(redis, "HLEN", key) + fields + call(redis, values.toArray(String[]::new));
            }
            case "set" -> call(redis, "SCARD", key) + sorted(call(redis, "SMEMBERS", key));
            case "list" ->
                call(redis, "LLEN", key) + call(redis, "LRANGE", key, "0", "-1") + call(redis, "LINDEX", key, "40");
            case "zset" -> {
                List<String> scores = new ArrayList<>(List.of("ZMSCORE", key));
                scores.addAll(sorted(call(redis, "ZRANGE", key, "0", "-1")));
                yield call(redis, "ZCARD", key)
                        + call(redis, "ZRANGE", key, "0", "-1", "WITHSCORES")
                        + call(redis, scores.toArray(String[]::new));
            }
            case "stream" ->
                VARYING.matcher(call(redis, "XINFO", "STREAM", key, "FULL", "COUNT", "0"))
                        .replaceAll("*");
            default -> throw new IllegalStateException(key + " has the type " + type);
        };
    }

    private static List<String> sorted(String reply) {
        return QUOTED.matcher(reply)
                .results()
                .map(word -> word.group(1))
                .sorted()
                .toList();
    }

    /** Sends a command that must not fail. */
    public static String call(RedisConnection redis, String... words) throws IOException {
        String reply = redis.call(words);
        if (reply.startsWith("-")) {
            throw new IllegalStateException(words[0] + ": " + reply);
        }
        return reply;
    }
}
