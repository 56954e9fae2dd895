import java.util.ArrayList;
import java.util.List;

/**
 * The Redis commands that {@link WriteStores040} adds to {@link RedisWrites030}. Only the deadlines depend on the time.
 * In a command, {@code @} stands for the prefix of the keys.
 */
final class RedisWrites040 {

    static final String HUNDRED_YEARS = "3155760000";

    private static final String SHOP = """
            #!lua name=shop
            redis.register_function('visit', function(keys, args) return redis.call('incrby', keys[1], args[1]) end)
            redis.register_function{function_name='peek', flags={'no-writes'}, description='Reads a key',
                callback=function(keys) return redis.call('get', keys[1]) end}""";

    /** Changes more than {@link WriteStores040#BATCH_BYTES}, so its write is logged in parts. */
    private static final String LARGE_SCRIPT =
            "for i, key in ipairs(KEYS) do redis.call('set', key, string.rep('part-' .. i, 40000)) end";

    private final String prefix;
    private final List<String[]> commands = new ArrayList<>();

    private RedisWrites040(String prefix) {
        this.prefix = prefix;
    }

    /** Follows {@link RedisWrites030#first}. */
    static List<String[]> first(String prefix, boolean large) {
        RedisWrites040 writes = new RedisWrites040(prefix);
        writes.commands.add(new String[] {"FUNCTION", "LOAD", "REPLACE", SHOP});
        writes.add("FCALL visit 1 @visits 5");
        writes.add("GEOADD @places 17.639 59.858 Uppsala 22.267 60.452 Turku");
        writes.expiringFields("@small-dated-hash", 6);
        if (large) {
            writes.expiringFields("@large-dated-hash", 72);
            writes.largeWrites();
        }
        return writes.commands;
    }

    /** Returns a library with one function, which has the name of the library and returns a text. */
    static String library(String name, String text) {
        return "#!lua name=%1$s\nredis.register_function('%1$s', function() return '%2$s' end)".formatted(name, text);
    }

    /** In the end, the fields 1 and 2 and the field {@code added} have a deadline. */
    private void expiringFields(String key, int count) {
        add("HSET " + key, count, "field-%1$d value-%1$d");
        add("HEXPIRE %s %s FIELDS 5 field-1 field-2 field-3 field-4 field-5".formatted(key, HUNDRED_YEARS));
        add("HEXPIRE %s 1577880000 FIELDS 1 field-2".formatted(key));
        add("HPERSIST %s FIELDS 1 field-3".formatted(key));
        add("HSET %s field-4 overwritten".formatted(key));
        add("HGETDEL %s FIELDS 1 field-5".formatted(key));
        add("HSETEX %s EX 2366820000 FIELDS 1 added value".formatted(key));
    }

    /** The names begin alike, since a large write must stay in one shard. */
    private void largeWrites() {
        String filling = "x".repeat(4000);
        add("HSET @huge-source", 80, "a-%d " + filling);
        add("HSET @huge-source", 80, "b-%d " + filling);
        add("COPY @huge-source @huge-copy");
        add("RENAME @huge-source @huge-renamed");
        commands.add(new String[] {"EVAL", LARGE_SCRIPT, "3", prefix + "huge-1", prefix + "huge-2", prefix + "huge-3"});
    }

    private void add(String line) {
        add(line, 0, "");
    }

    private void add(String line, int count, String item) {
        commands.add(RedisWrites030.repeated(line.replace("@", prefix), count, item));
    }
}
