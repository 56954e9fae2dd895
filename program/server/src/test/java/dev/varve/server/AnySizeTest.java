package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.zip.CRC32;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Commands that write several times the limit of a batch. */
@Tag("proof")
@Timeout(600)
class AnySizeTest {

    private static final int MEMBERS = 3000;
    private static final Path DATA = Path.of("/data");
    private static final ClusterSettings.Address ANY_PORT = new ClusterSettings.Address("127.0.0.1", 0);
    private static final StoreOptions SMALL = StoreOptions.defaults()
            .withMaxValueBytes(32 << 10)
            .withMaxBatchBytes(32 << 10)
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(256 << 10);

    /** Each line is a command and its reply. They build on each other. */
    private static final String STEPS = """
            COPY list copy => :1
            RENAME copy feed => +OK
            RENAMENX feed news => :1
            MOVE news 1 => :1
            LINSERT list BEFORE 1501 new => :3001
            LINDEX list 1501 => $3 new
            LREM list 0 even => :1500
            LRANGE list 749 751 => *3 $4 1499 $3 new $4 1501
            SUNIONSTORE both low high => :4500
            SINTERSTORE common low high => :1500
            SDIFFSTORE low both common => :3000
            SMISMEMBER low m0 m1500 m3000 => *3 :1 :0 :1
            ZUNIONSTORE sums 2 scores high => :4500
            ZMSCORE sums m7 m1500 m4000 => *3 $1 7 $4 1501 $1 1
            ZINTERSTORE twice 2 scores scores => :3000
            ZDIFFSTORE rest 2 twice common => :1500
            ZRANGESTORE top scores 0 1999 REV => :2000
            ZRANGESTORE twice twice 100 +inf BYSCORE => :2950
            ZREMRANGEBYSCORE scores 100 2899 => :2800
            ZRANGE scores 99 100 => *2 $3 m99 $5 m2900
            ZSCORE scores m100 => $-1
            ZADD scores 100 m100 => :1
            ZREMRANGEBYRANK twice 1 -2 => :2948
            ZRANGE twice 0 -1 => *2 $3 m50 $5 m2999
            ZUNIONSTORE names 1 both => :4500
            ZREMRANGEBYLEX names [m1 (m4 => :3333
            ZLEXCOUNT names - + => :1167
            XGROUP DELCONSUMER jobs workers first => :2999
            XPENDING jobs workers => *4 :1 $6 3000-0 $6 3000-0 *1 *2 $6 second $1 1
            """;

    private static Environment environment(SimulatedFileSystem files) {
        return new Environment(files, Ticker.system(), InstantSource.system(), new Random());
    }

    private static VarveServer start(SimulatedFileSystem files) {
        return VarveServer.start(
                ServerOptions.builder(DATA)
                        .http("127.0.0.1", 0)
                        .resp(ANY_PORT)
                        .store(SMALL)
                        .build(),
                environment(files));
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    private static String call(RedisSocket redis, String line) {
        try {
            return redis.call(line.split(" ", -1)).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void fill(RedisSocket redis, String command, IntFunction<String> member) {
        for (int first = 0; first < MEMBERS; first += 100) {
            StringBuilder line = new StringBuilder(command);
            for (int i = first; i < first + 100; i++) {
                line.append(' ').append(member.apply(i));
            }
            assertThat(call(redis, line.toString())).startsWith(":");
        }
    }

    private static void fillListAndScores(RedisSocket redis) {
        fill(redis, "RPUSH list", i -> i % 2 == 0 ? "even" : String.valueOf(i));
        fill(redis, "ZADD scores", i -> i + " m" + i);
    }

    private static void checkAllCommands(RedisSocket redis) {
        fillListAndScores(redis);
        fill(redis, "SADD low", i -> "m" + i);
        fill(redis, "SADD high", i -> "m" + (i + MEMBERS / 2));
        call(redis, "XGROUP CREATE jobs workers 0 MKSTREAM");
        for (int first = 1; first <= MEMBERS; first += 100) {
            String script = "for i = ARGV[1], ARGV[1] + 99 do redis.call('XADD', 'jobs', i .. '-0', 'f', 'v') end";
            try {
                redis.call("EVAL", script, "0", String.valueOf(first));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            call(redis, "XREADGROUP GROUP workers first COUNT 100 STREAMS jobs >");
        }
        call(redis, "XCLAIM jobs workers second 0 3000-0");
        STEPS.lines()
                .map(line -> line.split(" => ", -1))
                .forEach(step -> assertThat(call(redis, step[0])).as(step[0]).isEqualTo(step[1]));
    }

    /** Each script and the transaction pass a limit of a request: for keys, stored bytes or read bytes. */
    private static void checkScripts(RedisSocket redis) throws IOException {
        String each =
                "for i = 1, " + MEMBERS + " do %s end return redis.call('EXISTS', 'job:1', 'job:" + MEMBERS + "')";
        String set = "redis.call('SET', 'job:' .. i, ('x'):rep(100), 'EX', 10000) redis.call('SADD', 'tag', i)";
        String read = "assert(#redis.call('GET', 'job:' .. i) == 100)";
        String drain = "redis.call('DEL', 'job:' .. i, 'job:' .. i .. ':logs') redis.call('SREM', 'tag', i)";
        assertThat(redis.call("EVAL", each.formatted(set), "0")).startsWith(":2");
        assertThat(redis.call("EVAL", each.formatted(read), "0")).startsWith(":2");
        assertThat(redis.call("EVAL", each.formatted(drain), "0")).startsWith(":0");
        assertThat(call(redis, "EXISTS tag")).isEqualTo(":0");

        List.of("MULTI", "SETRANGE s1 30000 a", "SETRANGE s2 30000 b", "HSET s3 f v")
                .forEach(line -> call(redis, line));
        assertThat(call(redis, "EXEC")).isEqualTo("*3 :30001 :30001 :1");
        assertThat(call(redis, "GETRANGE s2 30000 -1")).isEqualTo("$1 b");
    }

    @Test
    void scriptsAndTransactionsPassTheLimitsOfARequest() throws IOException {
        try (VarveServer server = start(new SimulatedFileSystem());
                RedisSocket redis = connect(server)) {
            checkScripts(redis);
        }
    }

    @Test
    void aLargePipelineIsSplitAndNotLoggedInParts() throws IOException {
        try (VarveServer server = start(new SimulatedFileSystem());
                RedisSocket redis = connect(server)) {
            redis.sendAll(List.of(List.of("SETRANGE", "a", "20000", "x"), List.of("SETRANGE", "b", "20000", "x")));

            assertThat(List.of(redis.reply(), redis.reply())).map(String::strip).containsOnly(":20001");
            assertThat(server.store().state().partSteps()).isZero();
        }
    }

    @Test
    void eachCommandWorksBeyondTheLimitOfABatch() throws IOException {
        try (VarveServer server = start(new SimulatedFileSystem());
                RedisSocket redis = connect(server)) {
            checkAllCommands(redis);

            List.of("MULTI", "RENAME both swapped", "EXPIRE swapped 1000", "INCR swaps")
                    .forEach(line -> call(redis, line));
            assertThat(call(redis, "EXEC")).isEqualTo("*3 +OK :1 :1");
            assertThat(redis.call("EVAL", "return redis.call('SUNIONSTORE', 'again', 'swapped')", "0"))
                    .startsWith(":4500");
            redis.sendAll(List.of(List.of("INCR", "swaps"), List.of("RENAME", "again", "b"), List.of("SCARD", "b")));
            assertThat(List.of(redis.reply(), redis.reply(), redis.reply()))
                    .map(String::strip)
                    .containsExactly(":2", "+OK", ":4500");
        }
    }

    @Test
    void andThroughAFollower(@TempDir Path directory) throws IOException {
        try (HttpCluster cluster =
                new HttpCluster(directory, options -> options.resp(ANY_PORT).store(SMALL), 1 << 20)) {
            cluster.startAll();
            String follower = cluster.leader("a").equals("b") ? "c" : "b";
            try (RedisSocket redis = new RedisSocket(cluster.resp(follower))) {
                HttpCluster.until(
                        "it takes writes", () -> call(redis, "SADD first a").startsWith(":"));
                checkAllCommands(redis);
                checkScripts(redis);
            }
        }
    }

    @Test
    void aPowerCutAtEveryFileCallLeavesTheOldStateOrTheNewOne() throws IOException {
        record Cut(SimulatedDisk disk, int acknowledged) {}
        SimulatedFileSystem files = new SimulatedFileSystem();
        List<Cut> cuts = new CopyOnWriteArrayList<>();
        List<SimulatedDisk> states = new ArrayList<>();
        AtomicInteger acknowledged = new AtomicInteger();
        CrashMode[] modes = CrashMode.values();
        try (VarveServer server = start(files);
                RedisSocket redis = connect(server)) {
            fillListAndScores(redis);
            states.add(files.disk().afterPowerCut(new Random(0), CrashMode.FORGET_UNSYNCED));
            files.watch(call -> {
                if (CallKind.CHANGES.contains(call.kind())) {
                    int before = acknowledged.get();
                    CrashMode mode = modes[cuts.size() % modes.length];
                    cuts.add(new Cut(files.disk().afterPowerCut(Seeds.random(cuts.size()), mode), before));
                }
            });
            for (String line : List.of("ZREMRANGEBYSCORE scores 9 1500", "LREM list 0 even", "RENAME list scores")) {
                assertThat(call(redis, line)).doesNotStartWith("-");
                acknowledged.incrementAndGet();
                states.add(files.disk().afterPowerCut(new Random(0), CrashMode.FORGET_UNSYNCED));
            }
            files.watch(call -> {});
        }
        List<Map<String, Long>> expected =
                states.stream().map(AnySizeTest::checksums).toList();
        assertThat(expected).doesNotHaveDuplicates();
        assertThat(cuts).hasSizeGreaterThan(30);
        for (Cut cut : cuts) {
            assertThat(checksums(cut.disk))
                    .isIn(expected.subList(cut.acknowledged, Math.min(cut.acknowledged + 2, expected.size())));
        }
    }

    /** Returns a checksum of the rows of each collection. */
    private static Map<String, Long> checksums(SimulatedDisk disk) {
        Map<String, Long> checksums = new TreeMap<>();
        try (Store store = Store.open(DATA, SMALL, environment(new SimulatedFileSystem(disk)))) {
            StoredKeys keys = store.reader().newest();
            try (StoredCursor key = keys.keys(KeyRange.all(), Order.ASCENDING, true)) {
                while (key.next()) {
                    CRC32 checksum = new CRC32();
                    KeyRows.reading(keys, key.key(), Head.decode(key.value())).forEach(row -> {
                        checksum.update(row.suffix());
                        checksum.update(row.value());
                        return true;
                    });
                    checksums.put(new String(key.key(), ISO_8859_1), checksum.getValue());
                }
            }
        }
        return checksums;
    }

    @Test
    void aDiskThatFillsRefusesTheCommandAndStillTakesRemovals() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        files.setCapacityBytes(16 << 20);
        try (VarveServer server = start(files);
                RedisSocket redis = connect(server)) {
            fill(redis, "ZADD scores", i -> i + " m" + i);
            Random random = new Random(1);
            byte[] element = new byte[8 << 10];
            for (int i = 0; i < 60; i++) {
                random.nextBytes(element);
                call(redis, "RPUSH list " + HexFormat.of().formatHex(element));
            }
            int copies = 0;
            String reply;
            do {
                reply = call(redis, "COPY list copy" + ++copies);
            } while (reply.equals(":1"));

            assertThat(reply).startsWith("-OOM");
            assertThat(copies).isGreaterThan(1);
            assertThat(call(redis, "EXISTS copy" + copies)).isEqualTo(":0");
            assertThat(call(redis, "LLEN list")).isEqualTo(":60");
            assertThat(call(redis, "ZREMRANGEBYSCORE scores 0 299")).isEqualTo(":300");
        }
    }
}
