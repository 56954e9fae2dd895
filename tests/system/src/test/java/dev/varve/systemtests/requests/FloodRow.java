package dev.varve.systemtests.requests;

import dev.varve.systemtests.requests.Row.Need;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A request of the flood. The rows come from {@link Requests}, so each new command and route has one.
 *
 * @param data what its keys hold; null for all data that the request accepts
 * @param pieces the number of values, which together have the largest size
 * @param wake the write for which the request waits, or null
 */
record FloodRow(
        Row row,
        @Nullable FloodData data,
        int pieces,
        @Nullable Row wake,
        Way way) {

    /** How a request is sent. */
    enum Way {
        PLAIN,
        IN_TRANSACTION,
        IN_DATABASE_1,
        /** Its keys lie in several shards. */
        ACROSS_SHARDS
    }

    /** So many pieces of the largest value are each too small for the allocator of large arrays. */
    private static final int MANY = 128;

    private static final Set<Need> ON_KEYS = Set.of(Need.READ, Need.WRITE, Need.SOME_KEYS, Need.ALL_KEYS);

    /** These rows meet values without a right to keys. */
    private static final List<String> ON_ALL_DATA = List.of("keys", "scan", "randomkey", "GET /v1/backup/log");

    /** The server must take these rows at its value limit. Other rows get the largest size that it takes. */
    private static final Set<String> AT_THE_LIMIT =
            Set.of("hget $key a", "hset $key a $value", "lpush $key $value", "lpop $key", "get $key");

    /** The rows of {@link Requests} for these commands would miss the large value, or would not wait for it. */
    static final List<FloodRow> HEAVY = List.of(
            of(FloodData.HASH, "hset $key a $value"),
            of(FloodData.HASH, "hmset $key a $value"),
            of(FloodData.NOTHING, "hsetnx $key a $value"),
            of(FloodData.HASH, "hgetex $key ex 9000 fields 1 a"),
            of(FloodData.HASH, "hgetdel $key fields 1 a"),
            of(FloodData.HASH, "hscan $key 0"),
            of(FloodData.LIST, "rpush $key $value"),
            of(FloodData.LIST, "lpushx $key $value"),
            of(FloodData.LIST, "rpushx $key $value"),
            of(FloodData.LIST, "lset $key 0 $value"),
            of(FloodData.LIST, "linsert $key before $value 0"),
            of(FloodData.LIST, "lpos $key $value"),
            of(FloodData.LIST, "lrem $key 0 $value"),
            of(FloodData.LIST, "sort $key alpha"),
            of(FloodData.SET, "sismember $key $value"),
            of(FloodData.SET, "smove $key $other $value"),
            of(FloodData.SET, "srem $key $value"),
            of(FloodData.SORTED_SET, "zincrby $key 1 $value"),
            of(FloodData.SORTED_SET, "zrank $key $value"),
            of(FloodData.STREAM, "xreadgroup group 1 1 streams $key 0"),
            of(FloodData.HASH, "eval return(redis.call('hget',KEYS[1],'a')) 1 $key"),
            of(FloodData.HASH, "eval return(redis.call('hset',KEYS[1],'b',redis.call('hget',KEYS[1],'a'))) 1 $key"),
            of(FloodData.HASH, "eval_ro return(#ARGV[1]..redis.call('hget',KEYS[1],'a')) 1 $key $value"),
            of(FloodData.HASH, "hget $key a").sent(Way.IN_TRANSACTION),
            of(FloodData.HASH, "hset $key a $value").sent(Way.IN_TRANSACTION),
            of(FloodData.STRING, "get $key").sent(Way.IN_TRANSACTION),
            of(FloodData.NOTHING, "hget $value a").sent(Way.IN_DATABASE_1),
            of(FloodData.NOTHING, "exists <$value>").ofMany().sent(Way.IN_DATABASE_1),
            of(FloodData.NOTHING, "restore $key 0 $dumped replace"),
            of(FloodData.NOTHING, "script load --$value"),
            of(FloodData.HASH, "hgetall $key").ofMany(),
            of(FloodData.LIST, "lrange $key 0 -1").ofMany(),
            of(FloodData.LIST, "lpop $key $count").ofMany(),
            of(FloodData.STREAM, "xrange $key - +").ofMany(),
            of(FloodData.STRING, "mget <$key>").ofMany(),
            of(FloodData.NOTHING, "mset <$key $value>").ofMany(),
            of(FloodData.NOTHING, "rpush $key <$value>").ofMany(),
            of(FloodData.NOTHING, "blpop $key 0").wokenBy("rpush $key $value"),
            of(FloodData.NOTHING, "xread block 0 streams $key $").wokenBy("xadd $key maxlen 1 * field $value"),
            of(FloodData.NOTHING, "subscribe $key").wokenBy("publish $key $value"),
            new FloodRow(new Row(Need.READ, "GET /v1/watch?prefix=$prefix", ""), FloodData.NOTHING, 1, null, Way.PLAIN)
                    .wokenBy("mset $key $value"));

    private static FloodRow of(FloodData data, String line) {
        return new FloodRow(new Row(Need.WRITE, line, null), data, 1, null, Way.PLAIN);
    }

    private FloodRow ofMany() {
        return new FloodRow(row, data, MANY, wake, way);
    }

    private FloodRow sent(Way other) {
        return new FloodRow(row, data, pieces, wake, other);
    }

    private FloodRow wokenBy(String line) {
        return new FloodRow(row, data, pieces, new Row(Need.WRITE, line, null), way);
    }

    /** Returns a row for each request that may read, copy or write values, and on shards one more if it can span. */
    static List<FloodRow> all(boolean onShards) {
        Stream<FloodRow> ofTables = Requests.all().stream()
                .filter(row -> ON_KEYS.contains(row.need())
                        || row.has("$value")
                        || ON_ALL_DATA.stream().anyMatch(row::isFor))
                .distinct()
                .map(row -> new FloodRow(row, null, 1, null, Way.PLAIN));
        List<FloodRow> inOneShard = Stream.concat(ofTables, HEAVY.stream()).toList();
        Stream<FloodRow> spanning = inOneShard.stream()
                .filter(each -> onShards && each.way == Way.PLAIN)
                .filter(each -> each.row.has("$other") || (each.pieces > 1 && each.row.repeats("$key")))
                .map(each -> each.sent(Way.ACROSS_SHARDS));
        return Stream.concat(inOneShard.stream(), spanning).toList();
    }

    boolean mustReachTheLimit() {
        return way == Way.PLAIN && AT_THE_LIMIT.contains(row.line());
    }

    boolean writes() {
        return wake != null || row.need() == Need.WRITE || row.need() == Need.ALL_KEYS;
    }

    /** Returns whether the request deletes the keys of other users too. */
    boolean deletesAll() {
        return row.isFor("flushdb") || row.isFor("flushall");
    }

    @Override
    public String toString() {
        return row
                + (pieces > 1 ? ", in " + pieces + " pieces" : "")
                + (wake == null ? "" : ", woken by " + wake)
                + (way == Way.PLAIN
                        ? ""
                        : ", " + way.name().toLowerCase(Locale.ROOT).replace('_', ' '));
    }
}
