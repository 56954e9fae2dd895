package dev.varve.bench.peers;

import java.util.List;
import java.util.Locale;

/**
 * What clients send in one row of {@code bench/redis}.
 *
 * @param pipeline how many commands each client sends at once
 * @param spread the random numbers of this workload are below this multiple of the number of keys
 * @param commands are sent one after the other, each as often. {@code #} stands for a random number,
 *     and {@code VALUE} for 256 bytes. Without commands, BullMQ runs empty jobs
 * @param timesValkey the least ratio of Varve's rate to that of Valkey that is wanted
 * @param timesKvrocks the same for Kvrocks; 0 if there is no such target
 */
record RedisWorkload(
        String title,
        int clients,
        int pipeline,
        int spread,
        List<String> commands,
        double timesValkey,
        double timesKvrocks) {

    /** The large sorted set has so many members for each key. */
    static final int MEMBERS_PER_KEY = 5;

    /** Adding a member that exists writes nothing. With this spread nearly all are new, on every server. */
    private static final int NEW_MEMBERS_SPREAD = 100;

    static final List<RedisWorkload> STRINGS = List.of(
            strings("SET, 1 client", 1, 1, "SET s:# VALUE", 1.0),
            strings("SET, 64 clients", 64, 1, "SET s:# VALUE", 1.0),
            strings("SET, 256 clients", 256, 1, "SET s:# VALUE", 1.0),
            strings("SET, 16 pipelined", 64, 16, "SET s:# VALUE", 1.4),
            strings("SET EX, 64 clients", 64, 1, "SET e:# VALUE EX 3600", 0.95),
            strings("SET EX, 16 pipelined", 64, 16, "SET e:# VALUE EX 3600", 1.2),
            strings("INCR, 64 clients", 64, 1, "INCR n:#", 0.8),
            strings("INCR over many keys, 16 pipelined", 64, 16, "INCR n:#", 0.7),
            strings("INCR of one key, 16 pipelined", 64, 16, "INCR n", 1.0),
            strings("GET, 1 client", 1, 1, "GET s:#", 1.0),
            strings("GET, 64 clients", 64, 1, "GET s:#", 1.0),
            strings("GET, 16 pipelined", 64, 16, "GET s:#", 1.0),
            strings("MGET of 10, 64 clients", 64, 1, "MGET" + " s:#".repeat(10), 0.8));

    static final List<RedisWorkload> COLLECTIONS = List.of(
            new RedisWorkload("HSET", 64, 1, 1, List.of("HSET hash f:# VALUE"), 0.8, 1.5),
            collection("SADD", NEW_MEMBERS_SPREAD, "SADD set m:#"),
            collection("LPUSH with RPOP", 1, "LPUSH list VALUE", "RPOP list"),
            collection("XADD", 1, "XADD stream * f VALUE"),
            collection("ZADD among a million members", MEMBERS_PER_KEY, "ZADD board # m:#"),
            collection("HGET", 1, "HGET user:# f3"),
            collection("HGETALL of ten fields", 1, "HGETALL user:#"),
            collection("BullMQ, empty jobs", 0));

    /** Returns the workload of strings with this title. */
    static RedisWorkload named(String title) {
        return STRINGS.stream()
                .filter(workload -> workload.title.equals(title))
                .findFirst()
                .orElseThrow();
    }

    private static RedisWorkload strings(String title, int clients, int pipeline, String command, double timesValkey) {
        return new RedisWorkload(title, clients, pipeline, 1, List.of(command), timesValkey, 0);
    }

    private static RedisWorkload collection(String title, int spread, String... commands) {
        return new RedisWorkload(title, 64, 1, spread, List.of(commands), 0.7, 1.5);
    }

    String id() {
        return title.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-");
    }

    boolean isRead() {
        return !isBullMq() && commands.stream().allMatch(command -> command.matches("[HM]?GET(ALL)? .*"));
    }

    boolean isBullMq() {
        return commands.isEmpty();
    }
}
