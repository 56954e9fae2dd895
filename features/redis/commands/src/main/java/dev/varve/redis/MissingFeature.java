package dev.varve.redis;

import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** What Varve leaves out of Redis on purpose. Errors name it, so that nobody looks for a typing mistake. */
public enum MissingFeature {
    MIGRATION("moving keys to another server. Use DUMP and RESTORE", "migrate"),
    SWAPPING("swapping databases. Use MOVE or RENAME", "swapdb"),
    DIAGNOSTICS("Redis's diagnostics. Use the metrics of the HTTP port", "debug pfdebug pfselftest hotkeys commandlog"),
    REPLICATION("Redis's replication. Use varve cluster", "replicaof slaveof sync psync replconf failover trimslots"),
    SHUTDOWN("stopping the server by a command. Send it SIGTERM", "shutdown"),
    JSON("JSON documents. Store them as strings or hashes, or keep a Redis for them", "json.*"),
    SEARCH("search indexes. Keep a Redis for them", "ft.* _ft.*"),
    SKETCHES(
            "Bloom filters and other sketches. Use sets or HyperLogLogs, or keep a Redis for them",
            "bf.* cf.* cms.* topk.* tdigest.*"),
    TIME_SERIES("time series. Use streams or sorted sets, or keep a Redis for them", "ts.*"),
    GRAPHS("graphs. Keep a Redis for them", "graph.*"),
    VECTOR_SETS(
            "vector sets. Keep a Redis for them",
            "vadd vcard vdim vemb vgetattr vsetattr vinfo vismember vlinks vrandmember vrange vrem vsim"),
    ARRAYS(
            "arrays. Use lists or hashes, or keep a Redis for them",
            "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext"
                    + " arop arring arscan arseek arset"),
    IDEMPOTENT_STREAMS("idempotent producers of streams. Give each entry an explicit id", "xcfgset xidmprecord"),
    MOVES_OF_MANY(
            "moving several elements, or members of sorted sets, at once. Use LMOVE, or ZREM and ZADD, in a script",
            "lmovem blmovem zmove bzmove zmovemember"),
    SET_COUNTS(
            "counting a union or a difference. Use SUNIONSTORE or SDIFFSTORE, which return the count",
            "sunioncard sdiffcard"),
    HASH_IMPORT("importing compact hashes. Use HSET in a pipeline", "himport"),
    EXPIRING_MEMBERS(
            "members of sets that expire. Use a hash with HEXPIRE",
            "saddex sexpire sexpireat sexpiretime spexpire spexpireat spexpiretime sttl spttl spersist"),
    BIT_LISTS("listing the offsets of bits. Use BITPOS or GETRANGE", "bitrangeintarray"),
    PROTECTED_KEYS("protecting single keys. Only a quota evicts keys, so keep them outside of its prefix", "bless"),
    BACKUPS("Redis's backups. Use varve backup", "backup");

    private static final List<MissingFeature> ALL = List.of(values());

    private final String description;
    private final String commands;
    private final Pattern names;

    MissingFeature(String description, String commands) {
        this.description = description;
        this.commands = commands;
        this.names = Pattern.compile(commands.replace(".*", "\\.\\w+").replace(' ', '|'), Pattern.CASE_INSENSITIVE);
    }

    /** Returns the feature that has a command with this name, in capitals or not; null if there is none. */
    public static @Nullable MissingFeature of(String command) {
        for (MissingFeature feature : ALL) {
            if (feature.names.matcher(command).matches()) {
                return feature;
            }
        }
        return null;
    }

    /** Returns the names of its commands, in small letters. {@code json.*} stands for all commands of a module. */
    public List<String> commands() {
        return List.of(commands.split(" ", -1));
    }

    /** Returns what is missing and what to use instead, without a final period. */
    public String explanation() {
        return "Varve does not support " + description;
    }
}
