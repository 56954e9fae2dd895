package dev.varve.redis;

import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** What Varve leaves out of Redis on purpose. Errors name it, so that nobody looks for a typing mistake. */
public enum MissingFeature {
    MIGRATION("moving keys to another server. Use DUMP and RESTORE", "migrate"),
    SWAPPING("swapping databases. Use MOVE or RENAME", "swapdb"),
    DIAGNOSTICS("Redis's diagnostics. Use the metrics of the HTTP port", "(pf)?debug|pfselftest|hotkeys|commandlog"),
    REPLICATION("Redis's replication. Use varve cluster", "replicaof|slaveof|p?sync|replconf|failover|trimslots"),
    SHUTDOWN("stopping the server by a command. Send it SIGTERM", "shutdown"),
    JSON("JSON documents. Store them as strings or hashes, or keep a Redis for them", "json\\.\\w+"),
    SEARCH("search indexes. Keep a Redis for them", "_?ft\\.\\w+"),
    SKETCHES(
            "Bloom filters and other sketches. Use sets or HyperLogLogs, or keep a Redis for them",
            "(bf|cf|cms|topk|tdigest)\\.\\w+"),
    TIME_SERIES("time series. Use streams or sorted sets, or keep a Redis for them", "ts\\.\\w+"),
    GRAPHS("graphs. Keep a Redis for them", "graph\\.\\w+"),
    VECTOR_SETS(
            "vector sets. Keep a Redis for them",
            "v(add|card|dim|emb|[gs]etattr|info|ismember|links|randmember|range|rem|sim)"),
    ARRAYS(
            "arrays. Use lists or hashes, or keep a Redis for them",
            "ar(count|(del|get)(range)?|grep|info|insert|lastitems|len|m[gs]et|next|op|ring|scan|seek|set)"),
    IDEMPOTENT_STREAMS("idempotent producers of streams. Give each entry an explicit id", "xcfgset|xidmprecord"),
    MOVES_OF_MANY(
            "moving several elements, or members of sorted sets, at once. Use LMOVE, or ZREM and ZADD, in a script",
            "b?lmovem|b?zmove|zmovemember"),
    SET_COUNTS(
            "counting a union or a difference. Use SUNIONSTORE or SDIFFSTORE, which return the count",
            "s(union|diff)card"),
    HASH_IMPORT("importing compact hashes. Use HSET in a pipeline", "himport"),
    EXPIRING_MEMBERS(
            "members of sets that expire. Use a hash with HEXPIRE", "saddex|sp?expire(at|time)?|sp?ttl|spersist"),
    BIT_LISTS("listing the offsets of bits. Use BITPOS or GETRANGE", "bitrangeintarray"),
    PROTECTED_KEYS("protecting single keys. Only a quota evicts keys, so keep them outside of its prefix", "bless"),
    BACKUPS("Redis's backups. Use varve backup", "backup");

    private static final List<MissingFeature> ALL = List.of(values());

    private final String description;
    private final Pattern commands;

    MissingFeature(String description, String commands) {
        this.description = description;
        this.commands = Pattern.compile(commands, Pattern.CASE_INSENSITIVE);
    }

    /** Returns the feature that has a command with this name, in capitals or not; null if there is none. */
    public static @Nullable MissingFeature of(String command) {
        for (MissingFeature feature : ALL) {
            if (feature.commands.matcher(command).matches()) {
                return feature;
            }
        }
        return null;
    }

    /** Returns what is missing and what to use instead, without a final period. */
    public String explanation() {
        return "Varve does not support " + description;
    }
}
