package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.varve.cli.ExitCode;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * What Redis 8.8 and Valkey 9.1 send to replicas and write into their logs. Each test needs one of them as
 * {@code redis-server}.
 */
@Tag("proof")
class NewerSourcesTest extends FollowFixture {

    /** {@code #} is a small number, {@code @} the number of a key, and {@code (a|b)} a choice. */
    private static final String OF_BOTH = """
            SET a@ #(| EX 9000| PXAT 4000000000000| KEEPTTL)(| IFEQ #)(| GET)
            MSETEX 2 a@ # a@ #(| NX| XX)(| EX 9000| exat 4000000000| KEEPTTL)
            HSET h@ f# # f# #
            HEXPIRE h@ 900#(| NX| XX| GT| LT) FIELDS 2 f# f#
            HSETEX h@(| FNX| FXX)(| EX 9000| KEEPTTL) FIELDS 1 f# #
            HGETEX h@ (EX 9000|PERSIST) FIELDS 2 f# f#
            HGETDEL h@ FIELDS 1 f#
            HINCRBY h@ f# 1
            """;

    private static final String OF_VALKEY = """
            DELIFEQ a@ #
            HEXPIRE h@ 900# XX (GT|LT) FIELDS 2 f# f#
            HSETEX h@ (NX|XX) EX 9000 FIELDS 1 f# #
            """;

    private static final String OF_REDIS = """
            SET a@ # (IFNE #|IFDNE 0123456789abcdef)(| EX 9000| KEEPTTL)
            DELEX a@(| IFEQ #| IFNE #| IFDNE 0123456789abcdef)
            INCREX a@ BYINT #(| UBOUND 7| UBOUND 7 SATURATE)(| EX 9000| EX 9000 ENX| PERSIST)
            INCREX float@ BYFLOAT 0.#(| PX 9000000)
            BITOP (DIFF|DIFF1|ANDOR|ONE) bits@ a@ a@ a@
            HEXPIRE h@ 900# FIELDS 2 f# f# (NX|XX|GT|LT)
            HSETEX h@ FIELDS 1 f# #(| FNX| FXX)(| EX 9000| KEEPTTL)
            HGETEX h@ FIELDS 2 f# f# (EX 9000|PERSIST)
            ZADD z@ # m# # m#
            (ZUNIONSTORE|ZINTERSTORE) z@ 2 z@ z@(| WEIGHTS # #) AGGREGATE COUNT
            XREADGROUP GROUP (g|h) c# COUNT 3 CLAIM 0 STREAMS s@ >
            XADD s@ 1-* f #
            XADD s@ (KEEPREF|DELREF|ACKED) (MAXLEN ~ 2# LIMIT 8|MINID 1-#) 1-* f #
            XTRIM s@ (MAXLEN ~ 2# LIMIT 8|MINID 1-1#) (KEEPREF|DELREF|ACKED)
            XTRIM s@ MAXLEN 2# DELREF
            XREADGROUP GROUP (g|h) c# COUNT 3 STREAMS s@ >
            XACKDEL s@ (g|h)(| KEEPREF| DELREF| ACKED) IDS 3 1-# 1-1# 1-2#
            XDELEX s@ IDS 2 1-# 1-2#(| KEEPREF| ACKED)
            XNACK s@ (g|h) (SILENT|FAIL|FATAL) IDS 2 1-1# 1-2#(| RETRYCOUNT #)(| FORCE)
            """;

    private static final int KEYS = 12;

    private final Random random = new Random(Seeds.first());

    private RedisAddress start(String typicalCommand, String name, String... settings) throws Exception {
        // No one server fits all tests of this class. Each has a suite, which fails if its tests are skipped.
        assumeTrue(has(startRedis(), typicalCommand), "redis-server is not " + name);
        return startRedis(settings);
    }

    @Test
    void appliesTheCommandsOfRedis88() throws Exception {
        RedisAddress redis = start("XNACK", "Redis 8.8", NO_DELAY, "appendonly yes", "stream-node-max-entries 4");
        for (int i = 0; i < KEYS; i++) {
            eval(redis, "for i = 1, 30 do redis.call('XADD', 's" + i + "', '1-*', 'f', i) end");
            send(redis, "XGROUP CREATE s" + i + " g 0", "XGROUP CREATE s" + i + " h 0");
            send(redis, "XREADGROUP GROUP g c COUNT 25 STREAMS s" + i + " >");
        }
        // Redis does not replicate XDELEX DELREF if its entries are deleted already, although it removes references.
        assertFollowsAndReplays(redis, OF_BOTH + OF_REDIS, "XDELEX s0 DELREF IDS 2 1-7 1-8");
    }

    @Test
    @Follows("Keep the writers stopped, and add --restart for an exact copy.")
    void namesTheStreamsThatRedis88ReplicatesInexactly() throws Exception {
        RedisAddress redis = start("XNACK", "Redis 8.8", NO_DELAY, "stream-node-max-entries 4");
        RedisAddress third = redis.withDatabase(3);
        eval(third, "for i = 1, 450 do redis.call('XADD', 'equal' .. i, '1-1', 'f', i) end");
        for (String key : List.of("references", "surplus", "swapped")) {
            eval(third, "for i = 1, 12 do redis.call('XADD', '" + key + "', '1-' .. i, 'f', i) end");
            send(third, "XGROUP CREATE " + key + " g 0", "XREADGROUP GROUP g c STREAMS " + key + " >");
        }
        Import moving = new Import(as("", redis), "--all-databases", "--overwrite").following();
        send(third, "XDEL references 1-1", "XDELEX references DELREF IDS 1 1-1");
        send(third, "XACK surplus g 1-1 1-3 1-4", "XTRIM surplus MINID ~ 1-9 ACKED");
        // Whether Redis ends such a trim early depends on its blocks, so the test makes the difference itself.
        send(third, "XTRIM swapped MAXLEN 11 ACKED", "XACK swapped g 1-1 1-2", "XTRIM swapped MAXLEN 11 ACKED");
        catchUp(redis, "");
        send(varve().withDatabase(3), "XDEL swapped 1-2", "XADD swapped 1-13 f 13");
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED))
                .contains(
                        "3 streams differ",
                        "references' has 11 entries and 11 pending in Redis, and 11 entries and 12 pending")
                .contains("surplus' has 9 entries", "swapped' has other entries", "--leave-out trimmed");

        new Import(as("", redis), "--all-databases", "--restart").following().finish();
        run(ExitCode.OK, "import", as("", redis), "--all-databases", "--verify");

        Import allowed = new Import(as("", third) + "/3", "--prefix", "p:", "--leave-out", "trimmed").following();
        send(third, "XDEL references 1-2", "XDELEX references DELREF IDS 1 1-2");
        assertThat(allowed.finish()).contains("1 stream differs");
    }

    @Test
    void appliesTheCommandsOfValkey9() throws Exception {
        assertFollowsAndReplays(start("DELIFEQ", "Valkey 9.1", NO_DELAY, "appendonly yes"), OF_BOTH + OF_VALKEY);
    }

    private void assertFollowsAndReplays(RedisAddress redis, String forms, String... first) throws Exception {
        Import moving = new Import(as("", redis), "--prefix", "live:").following();
        List<String> lines = forms.lines().toList();
        List<String> commands = new ArrayList<>(List.of(first));
        for (int i = 0; i < 60 * lines.size(); i++) {
            commands.add(command(lines.get(random.nextInt(lines.size()))));
        }
        send(redis, commands.toArray(String[]::new));
        send(redis, "MSETEX 1 lease 1 EX 9000", "HSETEX cart EX 9000 FIELDS 1 tea 1");
        catchUp(redis, "live:");
        try (RedisConnection moved = connect(varve())) {
            for (String question : List.of("TTL live:lease", "HTTL live:cart FIELDS 1 tea")) {
                assertThat(Long.parseLong(reply(moved, question).getFirst()))
                        .isGreaterThan(TimeUnit.DAYS.toSeconds(36_500));
            }
        }
        moving.finish();
        run(ExitCode.OK, "import", as("", redis), "--prefix", "live:", "--verify", "--tolerance", "1m");

        String log =
                directory.resolve("redis-" + redis.port() + "/appendonlydir").toString();
        run(ExitCode.OK, "import", log, "--prefix", "log:", "--leave-out", "trimmed");
        run(ExitCode.OK, "import", as("", redis), "--prefix", "log:", "--verify", "--tolerance", "1m");
    }

    private String command(String form) {
        String chosen = Pattern.compile("\\(([^)]*)\\)").matcher(form).replaceAll(choice -> {
            String[] options = choice.group(1).split("\\|", -1);
            return options[random.nextInt(options.length)];
        });
        return Pattern.compile("[#@]")
                .matcher(chosen)
                .replaceAll(mark -> "" + random.nextInt(mark.group().equals("#") ? 5 : KEYS));
    }

    /** The key {@code b} belongs to the first master, and {@code a} to the second. */
    @Test
    void readsOneDatabaseOfEachMasterOfAValkeyCluster() throws Exception {
        int bus = FreePort.find();
        String cluster = "cluster-enabled yes\ncluster-databases 4\n" + NO_DELAY + "\ncluster-port ";
        RedisAddress first = start("DELIFEQ", "Valkey 9.1", cluster + bus);
        RedisAddress second = startRedis(cluster + FreePort.find());
        call(first, "CLUSTER ADDSLOTSRANGE 0 8000");
        send(second, "CLUSTER ADDSLOTSRANGE 8001 16383", "CLUSTER MEET 127.0.0.1 " + first.port() + " " + bus);
        await(first, "CLUSTER INFO", "cluster_state:ok");
        await(second, "CLUSTER INFO", "cluster_state:ok");
        send(first, "SELECT 3", "SET b 1");
        send(second, "SELECT 3", "SET a 1");
        String source = as("", first) + "/3";

        run(ExitCode.OK, "import", source, "--prefix", "copy:");
        run(ExitCode.OK, "import", as("", first), "--all-databases", "--prefix", "all:");
        Import moving = new Import(source, "--prefix", "live:").following();
        send(second, "SELECT 3", "INCR a");
        moving.finish();
        run(ExitCode.OK, "import", source, "--prefix", "live:", "--verify");
        assertThat(stored())
                .containsOnlyKeys("copy:a", "copy:b", "live:a", "live:b", "@redis-db/3/all:a", "@redis-db/3/all:b");

        run(ExitCode.OK, "export", as("", first) + "/2", "--prefix", "live:", "--strip-prefix");
        assertThat(call(second.withDatabase(2), "GET a")).isEqualTo("2");
    }
}
