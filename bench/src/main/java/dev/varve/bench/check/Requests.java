package dev.varve.bench.check;

import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Makes the requests of the workloads. Every instance makes the same sequence, so both builds get the same work. */
final class Requests {

    static final int PIPELINE = 16;
    static final int MGET_KEYS = 100;

    private static final int VALUES = 64;
    private static final int FILL_KEYS = 100;
    private static final int SMALLEST_KEY = 10_000_000;
    private static final String SCRIPT = "return redis.call('HSET', KEYS[1], 'field', ARGV[1])";
    private static final String SCRIPT_SHA1 = "176356b09b1e5da2fd9d9da0192a03c4d56bd9a1";
    private static final String TRIM =
            "redis.call('ZADD', KEYS[1], ARGV[1], ARGV[1]) return redis.call('ZREMRANGEBYRANK', KEYS[1], 0, -101)";

    private final SplittableRandom random = new SplittableRandom(1);
    private final int keys;
    private long score;
    private final List<String> values = new ArrayList<>();

    /** @param keys the number of keys; a multiple of 100 */
    Requests(int keys, int valueBytes) {
        this.keys = keys;
        byte[] bytes = new byte[valueBytes];
        for (int i = 0; i < VALUES; i++) {
            random.nextBytes(bytes);
            values.add(Base64.getEncoder().encodeToString(bytes).substring(0, valueBytes));
        }
    }

    /** Returns the number of Redis commands that prepare a store for all workloads. */
    int preparations() {
        return keys / FILL_KEYS + 1;
    }

    /** Returns one of these commands. They write all keys that are read, and load the script. */
    String preparation(int number) {
        if (number == keys / FILL_KEYS) {
            return command("SCRIPT", "LOAD", SCRIPT);
        }
        List<String> words = new ArrayList<>(List.of("MSET"));
        for (int i = 0; i < FILL_KEYS; i++) {
            words.add(key("key-", number * FILL_KEYS + i));
            words.add(value());
        }
        return command(words.toArray(String[]::new));
    }

    /**
     * Returns the next request of a workload.
     *
     * @param host the address of the server
     */
    String next(Workload workload, String host) {
        return switch (workload) {
            case PUT, CLUSTER_PUT -> {
                String value = value();
                yield head("PUT", host) + "Content-Length: " + value.length() + "\r\n\r\n" + value;
            }
            case GET -> head("GET", host) + "\r\n";
            case SET, LONE_SET, MANY_SETS, SHARDED_SETS -> command("SET", key("key-"), value());
            case LONE_GET, LEASE_GET, FOLLOWER_GET -> command("GET", key("key-"));
            case IDLE, IDLE_SHARDS -> throw new IllegalArgumentException(workload + " has no requests");
            case PIPELINED_GET -> {
                StringBuilder pipeline = new StringBuilder();
                for (int i = 0; i < PIPELINE; i++) {
                    pipeline.append(command("GET", key("key-")));
                }
                yield pipeline.toString();
            }
            case COLD_MGET ->
                command(Stream.concat(
                                Stream.of("MGET"),
                                Stream.generate(() -> key("key-")).limit(MGET_KEYS))
                        .toArray(String[]::new));
            case INCR -> command("INCR", key("count-"));
            case SCRIPT -> command("EVALSHA", SCRIPT_SHA1, "1", key("hash-"), value());
            case TRIM -> command("EVAL", TRIM, "1", "board", Long.toString(++score));
        };
    }

    /** Returns the first keys of all but the first of some equal parts of the keys. */
    List<String> boundaries(int parts) {
        return IntStream.range(1, parts)
                .mapToObj(part -> key("key-", part * keys / parts))
                .toList();
    }

    private String head(String method, String host) {
        return method + " /v1/key?key=" + key("key-") + " HTTP/1.1\r\nHost: " + host + "\r\n";
    }

    private String key(String prefix) {
        return key(prefix, random.nextInt(keys));
    }

    private static String key(String prefix, int number) {
        return prefix + (SMALLEST_KEY + number);
    }

    private String value() {
        return values.get(random.nextInt(VALUES));
    }

    private static String command(String... words) {
        StringBuilder command = new StringBuilder("*").append(words.length).append("\r\n");
        for (String word : words) {
            command.append('$')
                    .append(word.length())
                    .append("\r\n")
                    .append(word)
                    .append("\r\n");
        }
        return command.toString();
    }
}
