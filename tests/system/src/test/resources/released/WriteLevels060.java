import static dev.varve.systemtests.RedisContents.call;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.protocol.ClusterStatus;
import dev.varve.systemtests.RedisConnection;
import dev.varve.systemtests.RedisContents;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * Writes small stores of version 0.6.0 at the levels below 9. Each has what its level allows: remembered requests from
 * level 0, deadlines and counters from 2, Redis transactions from 3, and collections from 5. The first phase is in
 * tables, the second one is only in the log, and the servers are killed.
 *
 * <pre>
 * level-0 to level-8   a single server with that --max-level
 * lower-shards         three nodes whose root has level 9, and whose two shards have level 8
 * rising-repository    a backup at level 0, and a log archive in which the level rises step by step to 9. The folder
 *                      "earlier" has the lists of a moment before the first rise
 * </pre>
 *
 * <p>The archives of single servers have these further lists:
 *
 * <pre>
 * killed   the time of the kill
 * soon     from level 2: strings that expire two days after the kill
 * </pre>
 */
class WriteLevels060 extends WriteStores040 {

    private static final String TEN_YEARS = "315360000";

    /** The highest level that the next writes may need. */
    int level;

    /** The options of the next start. */
    List<String> options;

    WriteLevels060(String varve, int port, List<String> nodes, int level) {
        super(varve, port, nodes);
        this.level = level;
        this.options = List.of("--max-level=" + level);
    }

    static void writeServer(String varve, int port, int level, Path archive) throws Exception {
        new WriteLevels060(varve, port, List.of("server"), level).write(archive);
    }

    static void writeLowerShards(String varve, int port, Path archive) throws Exception {
        new WriteLevels060(varve, port, THREE, 8) {
            @Override
            void firstPhase() throws Exception {
                addAdmin();
                new ShardOperator(this).enable(List.of("first/m"));
                load("first", false);
                options = List.of("--min-level=9");
            }

            @Override
            void load(String phase, boolean last) throws Exception {
                await("the level of the root", () -> reportedLevel() == (last ? 9 : 8));
                new ShardOperator(this).writeAcross(List.of("!" + phase, "~" + phase), "both shards");
                super.load(phase, last);
            }
        }.write(archive);
    }

    static void writeRisingRepository(String varve, int port, Path archive) throws Exception {
        new WriteLevels060(varve, port, List.of("server"), 0) {
            @Override
            void firstPhase() throws Exception {
                super.firstPhase();
                kill();
                options = List.of();
                start(home);
            }

            @Override
            void furtherMoments(Process backup) throws Exception {
                require(reportedLevel() == 0, "the level has risen too early");
                level = 3;
                load("between", false);
                level = 9;
            }

            @Override
            void load(String phase, boolean last) throws Exception {
                super.load(phase, last);
                if (level == 9) {
                    overdue();
                    await("the overdue keys end", () -> !exists("overdue/2"));
                    require(reportedLevel() == 9, "the level has not risen");
                }
            }
        }.writeRepository(archive);
    }

    @Override
    List<String> furtherOptions() {
        return options;
    }

    int reportedLevel() throws Exception {
        return ClusterStatus.parse(expect(200, admin, "GET", "/v1/cluster", "")).level();
    }

    boolean exists(String key) throws Exception {
        return send(0, admin, "", "GET", "/v1/key?key=" + key, "").statusCode() == 200;
    }

    void addAdmin() throws Exception {
        admin = user("ann", "{\"admin\":true}", "");
        lists.add("admin", admin);
        if (level >= 1) {
            expect(200, admin, "PUT", "/v1/users/anonymous", "{\"rights\":[{\"write\":\"public/\"}]}");
            probe(401, "", "GET", "/v1/key?key=first/late");
        }
    }

    @Override
    void firstPhase() throws Exception {
        addAdmin();
        load("first", false);
        flush();
    }

    @Override
    void load(String phase, boolean last) throws Exception {
        writeStrings(phase);
        try (RedisConnection redis = connect(0)) {
            if (level >= 2) {
                writeDeadlines(redis, phase);
            }
            if (level >= 3) {
                writeTransaction(redis, phase);
            }
            if (level >= 5) {
                writeCollections(redis, "types/" + phase + "/");
            }
        }
        if (last) {
            require(nodes.size() > 1 || reportedLevel() == level, "the server has another level");
            overdue();
            lists.add("killed", Instant.now().toString());
        }
    }

    private void writeStrings(String phase) throws Exception {
        String key = "/v1/key?key=" + phase;
        for (int i = 0; i < 20; i++) {
            String value = new String(StoreArchive.value(i, i == 0 ? 5000 : 10 * i), ISO_8859_1);
            expect(204, admin, "PUT", key + "/" + i, value);
            stored(phase + "/" + i, Integer.toString(i).startsWith("1") ? null : value);
        }
        remembered(204, admin, phase + "-range", "DELETE", "/v1/keys?prefix=" + phase + "/1", "");
        remembered(404, admin, phase + "-delete", "DELETE", key + "/late", "");
        remembered(204, admin, phase + "-put", "PUT", key + "/late", "replaced");
        expect(204, admin, "PUT", key + "/late", "stays");
        stored(phase + "/late", "stays");
        String create = "{\"if\":[{\"key\":\"%1$s\",\"exists\":false}],\"do\":[{\"put\":{\"key\":\"%1$s\",\"value\":\"1\"}}]}"
                .formatted(phase + "/lock");
        remembered(200, admin, phase + "-created", "POST", "/v1/batch", create);
        remembered(412, admin, phase + "-refused", "POST", "/v1/batch", create);
        stored(phase + "/lock", "1");
    }

    /** The string "renewed" has had a near deadline, which must not end it. */
    private void writeDeadlines(RedisConnection redis, String phase) throws Exception {
        remembered(200, admin, phase + "-counted", "POST", "/v1/increment?by=3&key=" + phase + "/counter", "");
        stored(phase + "/counter", "3");
        expect(204, admin, "PUT", "/v1/key?ttl=2d&key=" + phase + "/until/renewed", "old");
        for (String key : List.of(phase + "/until/renewed", phase + "/until/far")) {
            remembered(204, admin, key, "PUT", "/v1/key?ttl=3660d&key=" + key, "stays");
            stored(key, "stays");
            noteDeadline(redis, key);
        }
        for (int i = 0; i < 3; i++) {
            String key = phase + "/soon/" + i;
            expect(204, admin, "PUT", "/v1/key?ttl=2d&key=" + key, "ends");
            lists.keys.put(hex(key), List.of(text("ends"), text(null)));
            lists.add("soon", key);
        }
    }

    private void writeTransaction(RedisConnection redis, String phase) throws IOException {
        String key = phase + "/until/counter";
        call(redis, "MULTI");
        call(redis, "INCR", key);
        call(redis, "EXPIRE", key, TEN_YEARS);
        call(redis, "EXEC");
        stored(key, "1");
        noteDeadline(redis, key);
    }

    private void writeCollections(RedisConnection redis, String prefix) throws IOException {
        call(redis, "HSET", prefix + "hash", "a", "1", "b", "2");
        call(redis, RedisWrites030.repeated("RPUSH " + prefix + "list", 200, "item-%d"));
        call(redis, "ZADD", prefix + "sorted", "1", "a", "2", "b");
        call(redis, "XADD", prefix + "stream", "1-1", "item", "a");
        call(redis, "EXPIRE", prefix + "list", TEN_YEARS);
        noteDeadline(redis, prefix + "list");
        if (level >= 8) {
            call(redis, "HEXPIRE", prefix + "hash", TEN_YEARS, "FIELDS", "1", "a");
        }
        if (level >= 9) {
            call(redis, "XADD", prefix + "stream", "2-1", "item", "b");
            call(redis, "XDELEX", prefix + "stream", "IDS", "1", "1-1");
        }
        lists.clear("redis");
        for (Map.Entry<String, String> key : RedisContents.read(redis, "types/*").entrySet()) {
            lists.add("redis", key.getKey() + " " + StoreArchive.text(key.getValue().getBytes(ISO_8859_1)));
        }
    }

    private void noteDeadline(RedisConnection redis, String key) throws IOException {
        lists.add("deadlines", hex(key) + " " + call(redis, "PEXPIRETIME", key).substring(1));
    }

    @Override
    void overdue() throws Exception {
        if (level >= 2) {
            overdueStrings();
        }
    }

    /** No write was in progress at the kill, so the lists are complete. */
    @Override
    void completeLists() {}
}
