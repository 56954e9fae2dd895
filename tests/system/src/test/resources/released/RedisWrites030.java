import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.List;

/**
 * The Redis commands of {@link WriteStores030}. Their effects do not depend on chance or on the time, so that another
 * server can repeat them. In a command, {@code @} stands for the prefix of the keys.
 */
final class RedisWrites030 {

    /** More than a head lists, so that each member is a row. */
    private static final int LARGE = 72;

    /** A time of delivery that a test can compare: September 2001. */
    private static final String DELIVERED = "TIME 1000000000000";

    private static final String HUNDRED_YEARS = "3155760000";
    private static final String BINARY = "\0\r\n\u00ff";
    private static final String SCRIPT = "redis.call('hincrby', KEYS[1], 'runs', 1); redis.call('publish', KEYS[1], 'run');"
            + " return redis.call('zincrby', KEYS[2], 0.25, 'script')";

    private final String prefix;
    private final List<String[]> commands = new ArrayList<>();

    private RedisWrites030(String prefix) {
        this.prefix = prefix;
    }

    /** Creates small keys of each type, and large ones if wanted. */
    static List<String[]> first(String prefix, boolean large) {
        RedisWrites030 writes = new RedisWrites030(prefix);
        writes.strings();
        writes.collections("small", 5);
        if (large) {
            writes.collections("large", LARGE);
            writes.rareShapes();
        }
        return writes.commands;
    }

    /** Changes a key of each type. The growing list passes from small to large. */
    static List<String[]> round(String prefix, int number, boolean large) {
        RedisWrites030 writes = new RedisWrites030(prefix);
        String size = large ? "large" : "small";
        String stream = "@" + size + "-stream";
        for (String line : """
                HSET @SIZE-hash field-2 round-#
                SMOVE @SIZE-set @other-set member-#
                LMOVE @SIZE-list @SIZE-list LEFT RIGHT
                ZADD @SIZE-zset -#.5 member-3
                XADD STREAM 1000-# round #
                XREADGROUP GROUP billing carl COUNT 1 STREAMS STREAM >
                SETBIT @bits #0 1
                PFADD @sparse-hll round-#
                PUBLISH @news round-#
                """.replace("SIZE", size).replace("STREAM ", stream + " ").replace("#", "" + number).split("\n")) {
            writes.add(line);
        }
        writes.add("RPUSH @growing-list", 20, number + "-%d");
        writes.commands.add(new String[] {"EVAL", SCRIPT, "2", prefix + size + "-hash", prefix + size + "-zset"});
        return writes.commands;
    }

    private void strings() {
        add("SET @small-string " + BINARY);
        add("SET @expiring-string value EX " + HUNDRED_YEARS);
        add("SETBIT @bits 100000 1");
        add("BITFIELD @bitfield SET i5 3 -7 INCRBY u16 #2 999");
        add("PFADD @sparse-hll", 20, "element-%d");
    }

    private void collections(String size, int count) {
        String key = "@" + size;
        add("HSET " + key + "-hash", count, "field-%1$d value-%1$d");
        add("HDEL " + key + "-hash field-1");
        add("SADD " + key + "-set", count, "member-%d");
        add("SREM " + key + "-set member-1");
        add("RPUSH " + key + "-list", count, "element-%d");
        add("LPUSH " + key + "-list first");
        add("LREM " + key + "-list 1 element-2");
        add("LINSERT " + key + "-list BEFORE element-4 inserted");
        add("ZADD " + key + "-zset", count, "%1$d.25 member-%1$d");
        add("ZADD " + key + "-zset -inf lowest inf highest 2.25 equal");
        add("ZREM " + key + "-zset member-1");
        stream(key + "-stream", count);
        for (String type : List.of("hash", "set", "list", "zset", "stream")) {
            add("COPY %1$s-%2$s %1$s-expiring-%2$s".formatted(key, type));
            add("EXPIRE %s-expiring-%s %s".formatted(key, type, HUNDRED_YEARS));
        }
    }

    /** Two groups. One has acknowledged, pending, claimed and deleted entries, and a consumer without any. */
    private void stream(String key, int count) {
        for (int i = 1; i <= count; i++) {
            add("XADD %s %d-1 item %d%s".formatted(key, i, i, i % 3 == 0 ? " note " + BINARY : ""));
        }
        add("XGROUP CREATE " + key + " billing 0");
        add("XGROUP CREATE " + key + " audit $");
        add("XGROUP CREATECONSUMER " + key + " billing idle");
        add("XREADGROUP GROUP billing ann COUNT " + (count - 1) + " STREAMS " + key + " >");
        add("XACK " + key + " billing 1-1");
        add("XCLAIM " + key + " billing bob 0 2-1 RETRYCOUNT 7 " + DELIVERED);
        add("XDEL " + key + " 3-1");
        add("XTRIM " + key + " MINID 2");
    }

    private void rareShapes() {
        add("SET @large-string " + text(70_000));
        add("PFADD @dense-hll", 2500, "element-%d");
        String longName = text(300); // A row has only its digest.
        add("HSET @long-hash " + longName + " short field " + text(5000) + " " + BINARY + " " + BINARY);
        add("SADD @long-set " + longName + "a " + longName + "b " + text(2000));
        add("ZADD @long-zset 1 " + longName + " 2 " + text(2000));
        add("RPUSH @long-list short " + text(5000));
        add("XADD @long-stream 1-1 field " + text(5000));
        add("XGROUP CREATE @empty-stream " + longName + " $ MKSTREAM");
        add("RPUSH @trimmed-list", 1050, "%d"); // The trim is a range tombstone.
        add("LTRIM @trimmed-list 1020 -1");
        for (String key : List.of("@deleted", "@now-a-string", "@now-a-list", "@old-name", "@moved")) {
            add("SADD " + key, 70, "%d");
        }
        add("DEL @deleted @now-a-list");
        add("SET @now-a-string value");
        add("RPUSH @now-a-list", 70, "%d");
        add("RENAME @old-name @new-name");
        add("MOVE @moved 7");
    }

    private void add(String line) {
        add(line, 0, "");
    }

    private void add(String line, int count, String item) {
        commands.add(repeated(line.replace("@", prefix), count, item));
    }

    /** Returns the words of a line, followed by an item for each number from 1 on. */
    static String[] repeated(String line, int count, String item) {
        StringBuilder words = new StringBuilder(line);
        for (int i = 1; i <= count; i++) {
            words.append(' ').append(item.formatted(i));
        }
        return words.toString().split(" ");
    }

    private static String text(int length) {
        return new String(StoreArchive.value(length, length), ISO_8859_1);
    }
}
