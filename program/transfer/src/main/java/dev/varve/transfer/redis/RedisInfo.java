package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a Redis server says about itself. A user without the right to send {@code INFO} learns only the role and the
 * mode, from {@code HELLO}.
 *
 * @param fields the values by their names
 */
public record RedisInfo(RedisAddress address, Map<String, String> fields) {

    private static final Pattern FIELD = Pattern.compile("(?m)^(\\w+):(.*)$");
    private static final Pattern DATABASE = Pattern.compile("db([0-9]+)=keys=([0-9]+)");
    private static final Pattern EXPIRING = Pattern.compile("(?:expires|subexpiry|keys_with_volatile_items)=([0-9]+)");
    private static final Pattern EXPIRING_FIELDS = Pattern.compile("(?:subexpiry|keys_with_volatile_items)=([0-9]+)");

    /** Asks the server for its usual sections. */
    public static RedisInfo of(RedisConnection redis, RedisAddress address) throws IOException {
        return of(redis, address, "INFO");
    }

    /** Asks the server for the section on replication. */
    public static RedisInfo ofReplication(RedisConnection redis, RedisAddress address) throws IOException {
        return of(redis, address, "INFO", "replication");
    }

    private static RedisInfo of(RedisConnection redis, RedisAddress address, String... command) throws IOException {
        Map<String, String> fields = new LinkedHashMap<>();
        if (redis.ask(command) instanceof byte[] text) {
            FIELD.matcher(new String(text, UTF_8))
                    .results()
                    .forEach(field -> fields.put(field.group(1), field.group(2)));
        } else if (redis.ask("HELLO", "2") instanceof List<?> pairs) {
            for (int i = 0; i + 1 < pairs.size(); i += 2) {
                if (pairs.get(i) instanceof byte[] name && pairs.get(i + 1) instanceof byte[] value) {
                    fields.put(new String(name, UTF_8), new String(value, UTF_8));
                }
            }
        }
        RedisInfo info = new RedisInfo(address, fields);
        info.requireNoSentinel();
        return info;
    }

    private boolean has(String name, String value) {
        return value.equals(fields.get(name));
    }

    /** Whether the server is a node of a Redis Cluster. */
    public boolean isInCluster() {
        return has("cluster_enabled", "1") || has("mode", "cluster");
    }

    /** Whether the server is a replica. {@code HELLO} and {@code INFO} have different words for that. */
    public boolean isReplica() {
        return has("role", "replica") || has("role", "slave");
    }

    /** Returns how many bytes of commands a replica has received, and not applied. An old Redis does not tell. */
    public long unappliedBytes() {
        return Math.max(0, number("slave_read_repl_offset") - number("slave_repl_offset"));
    }

    /** Whether the server had this replication id before its promotion, or before its start from a snapshot. */
    public boolean continues(@Nullable String history) {
        return history != null && has("master_replid2", history);
    }

    /** Whether the server is a Redis, and not a Valkey, of at least this version. */
    public boolean isRedisFrom(int major, int minor) {
        long ownMinor = wholePart(release().replaceFirst("^[^.]*\\.?", ""));
        return !isValkey() && (majorVersion() > major || (majorVersion() == major && ownMinor >= minor));
    }

    /** Whether the server is a Valkey. That also reports a version of Redis, which stays at 7.2. */
    public boolean isValkey() {
        return fields.containsKey("valkey_version") || has("server", "valkey");
    }

    /** Returns the server's own version, such as {@code 8.8.0}; nothing if it does not tell it. */
    public String release() {
        return fields.getOrDefault(
                "valkey_version", fields.getOrDefault("redis_version", fields.getOrDefault("version", "")));
    }

    /** Returns the first number of the {@link #release}; 0 if that is unknown. */
    public int majorVersion() {
        return (int) Math.min(wholePart(release()), Integer.MAX_VALUE);
    }

    /** Returns a figure without its fraction; 0 if the server does not tell it. */
    public long number(String name) {
        return wholePart(fields.getOrDefault(name, ""));
    }

    private static long wholePart(String value) {
        String digits = value.split("\\.", 2)[0];
        return digits.matches("[0-9]{1,18}") ? Long.parseLong(digits) : 0;
    }

    /** Whether the same process has answered both times. Varve has no ID of its process, but checks its cursors. */
    boolean isSameProcess(RedisInfo earlier) {
        String id = fields.getOrDefault("run_id", "");
        return (!id.isEmpty() || fields.containsKey("redis_version"))
                && id.equals(earlier.fields.getOrDefault("run_id", ""));
    }

    private void requireNoSentinel() {
        if (has("redis_mode", "sentinel") || has("server_mode", "sentinel") || has("mode", "sentinel")) {
            String scheme = address.tls() ? "rediss" : "redis";
            throw new TransferException(address.place() + " is a sentinel, and has no keys. Use " + scheme
                    + "+sentinel://" + address.place() + "/NAME, with a name that 'SENTINEL masters' lists.");
        }
    }

    /** Throws a {@link TransferException} if the server is a replica that may lack keys of its master. */
    public void requireData() {
        if (has("role", "replica")) { // The word of HELLO; INFO says "slave".
            throw new TransferException(address + " is a replica, and this user may not send INFO to see whether it is"
                    + " synchronized. Allow INFO, or import from the master.");
        }
        if (has("role", "slave") && !has("master_link_status", "up")) {
            throw new TransferException(
                    address + " is a replica that is not synchronized with its master, so it may lack keys."
                            + " Wait until INFO shows master_link_status:up, or import from the master. If the master is lost,"
                            + " send the replica REPLICAOF NO ONE.");
        }
    }

    /** Returns the numbers of the databases that have keys. */
    public List<Integer> databases() {
        return fields.keySet().stream()
                .filter(name -> name.matches("db[0-9]{1,9}"))
                .map(name -> Integer.valueOf(name.substring("db".length())))
                .toList();
    }

    /** Returns the number of the keys in a database. */
    public long keys(int database) {
        Matcher keys = DATABASE.matcher("db" + database + "=" + fields.get("db" + database));
        return keys.lookingAt() ? Long.parseLong(keys.group(2)) : 0;
    }

    /** Returns how many keys of a database stay at least, when all its keys and fields have passed their deadlines. */
    public long lastingKeys(int database) {
        return keys(database)
                - EXPIRING.matcher(fields.getOrDefault("db" + database, ""))
                        .results()
                        .mapToLong(count -> Long.parseLong(count.group(1)))
                        .sum();
    }

    /**
     * Whether fields of hashes may expire in this database. Redis 7.4 and Valkey 9 count such hashes. Without that
     * count, it depends on whether the server has the commands.
     */
    boolean fieldsMayExpire(RedisConnection redis) throws IOException {
        Matcher count = EXPIRING_FIELDS.matcher(fields.getOrDefault("db" + address.database(), ""));
        return count.find()
                ? !count.group(1).equals("0")
                : redis.ask("HPEXPIRETIME") instanceof RedisConnection.Refusal refusal
                        && refusal.message().contains("wrong number of arguments");
    }

    /** Names the other databases that have keys, a sentence each. */
    public List<String> otherDatabases() {
        List<String> others = new ArrayList<>();
        for (Map.Entry<String, String> field : fields.entrySet()) {
            Matcher database = DATABASE.matcher(field.getKey() + "=" + field.getValue());
            if (database.lookingAt() && !database.group(1).equals("" + address.database())) {
                others.add("Another database has " + database.group(2)
                        + (database.group(2).equals("1") ? " key: " : " keys: ") + address.other(database.group(1)));
            }
        }
        return others;
    }
}
