package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import dev.varve.cli.ExitCode;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.QuotaList;
import dev.varve.server.VarveServer;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code varve import --follow} into one server. */
@Tag("proof")
class FollowTest extends FollowFixture {

    private void assertSame(RedisAddress redis, String... commands) throws Exception {
        try (RedisConnection old = connect(redis);
                RedisConnection moved = connect(varve())) {
            for (String command : commands) {
                assertThat(reply(moved, command)).as(command).isEqualTo(reply(old, command));
            }
        }
    }

    private static long number(RedisAddress server, String command) throws Exception {
        return Long.parseLong(call(server, command).replaceAll("[\\[\\]]", ""));
    }

    /** A longer string lets a test stop a move. */
    @Override
    ServerOptions.Builder options(String name) {
        return super.options(name).maxStringBytes(8 << 20);
    }

    @Test
    void copiesAndFollowsEveryKindOfCommand() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "repl-diskless-sync yes");
        send(redis, "SET lease 1 EX 9000", "RPUSH list c a b", "SET w_a 3", "XADD s 1-1 a 1", "XGROUP CREATE s g 0");
        send(redis, "SELECT 2", "SET other 2");
        boolean hasFunctions = has(redis, "function");
        if (hasFunctions) {
            loadLibrary(redis, LIBRARY);
        }
        Import moving = new Import(as("", redis), "--all-databases").following();
        send(
                redis,
                "INCR n",
                "INCRBYFLOAT f 1.5",
                "SETEX e 9000 v",
                "RENAME lease renamed",
                "SADD set a b c",
                "SPOP set");
        send(
                redis,
                "SORT list BY w_* GET # STORE sorted",
                "LMOVE list l2 LEFT RIGHT",
                "ZADD z 1 a 2 b",
                "BZPOPMIN z 1");
        send(
                redis,
                "XADD s MAXLEN ~ 5 LIMIT 10 * a 2",
                "XREADGROUP GROUP g c STREAMS s >",
                "XACK s g 1-1",
                "PUBLISH c m");
        send(redis, "SELECT 2", "MULTI", "INCR other", "COPY other copied DB 0", "MOVE other 3", "EXEC");
        send(redis, "RPUSH ended x", "EXPIRE ended 9000", "LPOP ended", "RPUSH ended y");
        send(redis, "RPUSH long" + " element".repeat(20_000));
        eval(
                redis,
                "for i = 1, 5000 do redis.call('INCR', 'n') end redis.call('RESTORE', 'r', 0, redis.call('DUMP', 'z'))");
        if (hasFunctions) {
            loadLibrary(redis, "#!lua name=later\nredis.register_function('eight', function() return 8 end)");
        }
        assertThat(moving.finish()).contains("Copied 5 keys in", "Set 2 deadlines. The move is finished.");

        assertSame(redis, "MGET n f e renamed lease copied", "SMEMBERS set", "LRANGE sorted 0 9", "LRANGE list 0 9");
        assertSame(redis, "LRANGE l2 0 9", "ZRANGE r 0 9 WITHSCORES", "XRANGE s - +", "XPENDING s g", "LLEN long");
        assertSame(redis, "TTL ended", "DBSIZE");
        assertThat(call(varve(), "MGET @redis-db/2/other")).isEqualTo("[null]");
        assertThat(call(varve(), "GET @redis-db/3/other")).isEqualTo("3");
        assertThat(number(varve(), "TTL renamed")).isBetween(8000L, 9600L);
        assertThat(number(varve(), "TTL e")).isCloseTo(number(redis, "TTL e"), within(600L));
        assertThat(stored().keySet()).noneMatch(key -> key.startsWith("@redis-db/move/"));
        if (hasFunctions) {
            assertSame(redis, "FCALL seven 0", "FCALL eight 0");
        }
    }

    @Test
    void nothingExpiresUntilTheLastStep() throws Exception {
        RedisAddress redis = startRedis("repl-diskless-sync no");
        boolean hasFields = has(redis, "hexpire");
        send(redis, "HSET h a 1 b 2 c 3", "SET copied 1 EX 9000");
        if (hasFields) {
            send(redis, "HEXPIRE h 9000 FIELDS 1 a");
        }
        Import moving = new Import(as("", redis)).following();
        send(redis, "SET followed 1 EX 9000");
        if (hasFields) {
            send(redis, "HEXPIRE h 9000 FIELDS 1 b");
        }
        catchUp(redis, "");
        long century = TimeUnit.DAYS.toSeconds(36_500);
        assertThat(number(varve(), "TTL copied")).isGreaterThan(century);
        assertThat(number(varve(), "TTL followed")).isGreaterThan(century);
        if (hasFields) {
            assertThat(number(varve(), "HTTL h FIELDS 1 a")).isGreaterThan(century);
            assertThat(number(varve(), "HTTL h FIELDS 1 b")).isGreaterThan(century);
        }
        run(ExitCode.FAILED, "doctor");
        assertThat(shell.out()).contains("[unfinished-move]");
        moving.finish();
        assertThat(number(varve(), "TTL copied")).isBetween(1L, 9600L);
        if (hasFields) {
            assertSame(redis, "HPEXPIRETIME h FIELDS 3 a b c");
        }
        shell.run("doctor", "--url", url(server));
        assertThat(shell.out()).doesNotContain("unfinished-move");
    }

    @Test
    void noRestartDoublesACommandAndALostBacklogStartsTheCopyAgain() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(varve(), "SET foreign 1");
        Import moving = new Import(as("", redis), "--prefix", "old:").following();
        send(redis, "INCR n", "CLIENT KILL TYPE replica", "INCR n");
        catchUp(redis, "old:");

        ServerOptions same = ServerOptions.builder(directory.resolve("target"))
                .http("127.0.0.1", server.httpAddress().getPort())
                .resp(new ClusterSettings.Address("127.0.0.1", varve().port()))
                .build();
        server.close();
        send(redis, "INCR n", "SET gone 1");
        server = VarveServer.start(same);
        catchUp(redis, "old:");
        assertThat(call(redis, "INFO stats")).contains("sync_full:1\r");

        send(
                redis,
                "MULTI",
                "CLIENT KILL TYPE replica",
                "CONFIG SET repl-backlog-size 16384",
                "DEL gone",
                "INCR n",
                "SETRANGE filler 0 " + "x".repeat(3 << 20),
                "DEL filler",
                "EXEC");
        catchUp(redis, "old:");
        send(redis, "INCR n");
        assertThat(moving.finish()).contains("so a new copy must replace the former one");
        assertThat(stored()).containsOnlyKeys("foreign", "old:n", "old:mark");
        assertThat(call(varve(), "GET old:n")).isEqualTo("5");
    }

    @Test
    void aCommandThatFailsStopsTheImportBeforeItself() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        Import first = new Import(as("", redis), "--overwrite").following();
        send(varve(), "SET list in-the-way");
        send(redis, "MULTI", "INCR n", "SET lease 1 EX 9000", "RPUSH list a", "INCR n", "EXEC");
        assertThat(first.ends(ExitCode.FAILED)).contains("cannot apply RPUSH of 'list': WRONGTYPE", "is not finished");
        assertThat(call(varve(), "GET n")).isEqualTo("1");

        send(varve(), "DEL list");
        Import second = new Import(as("", redis), "--overwrite").following();
        send(redis, "INCR n", "SWAPDB 0 1");
        assertThat(second.ends(ExitCode.FAILED)).contains("SWAPDB").doesNotContain("Copied");
        assertThat(call(varve(), "GET n")).isEqualTo("3");
        assertThat(call(varve(), "LLEN list")).isEqualTo("1");

        run(ExitCode.OK, "import", "redis://127.0.0.1:" + redis.port(), "--follow", "--finish");
        assertThat(number(varve(), "TTL lease")).isBetween(1L, 9600L);
    }

    @Test
    void aBatchBeyondALimitIsSplitUpToTheCommandThatIsTooLarge() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        Import moving = new Import(as("", redis)).following();
        send(redis, "MULTI", "INCR n", "INCR n", "SETRANGE huge 9000000 x", "INCR n", "EXEC");
        assertThat(moving.ends(ExitCode.FAILED)).contains("cannot apply SETRANGE of 'huge'");
        assertThat(call(varve(), "GET n")).isEqualTo("2");

        send(redis, "DEL huge");
        new Import(as("", redis), "--restart").following().finish();
        assertThat(call(varve(), "GET n")).isEqualTo("3");
    }

    @Test
    void noOtherImportReplacesTheKeysOfAnUnfinishedMove() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String source = as("", redis);
        Import moving = new Import(source, "--prefix", "a b/").following();
        send(redis, "INCR n", "SWAPDB 0 1");
        moving.ends(ExitCode.FAILED);

        String remedy = "varve import redis://HOST --finish --prefix 'a b/'";
        run(ExitCode.FAILED, "import", source, "--mirror", "--yes");
        assertThat(shell.err()).contains("An unfinished move writes the same keys", remedy);
        assertThat(new Import(source, "--all-databases", "--mirror", "--yes").ends(ExitCode.FAILED))
                .contains(remedy);
        run(ExitCode.FAILED, "import", source, "--finish");
        assertThat(shell.err()).contains("has no unfinished move", remedy);
        assertThat(stored()).containsKey("a b/n");
        run(ExitCode.OK, "import", source + "/0", "--prefix", "beside/");

        run(ExitCode.OK, "import", source, "--finish", "--prefix", "a b/");
        run(ExitCode.OK, "import", source + "/0", "--mirror", "--yes", "--replace-live-data", "--allow-empty-source");
        assertThat(stored()).isEmpty();
    }

    @Test
    @Timeout(300)
    @Follows({"with --restart"})
    void aQuotaThatEvictsTheKeysOfAMoveStopsIt() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String source = as("", redis);
        shell.environment.put("VARVE_URL", url(server));
        succeed("quota set @redis-db/1/ --max 1MiB --when-full evict");
        assertThat(new Import(source, "--all-databases").ends(ExitCode.FAILED))
                .contains("The quota of '@redis-db/1/' evicts", "repeat the import, and");

        Import moving = new Import(source, "--overwrite").following();
        succeed("quota set cache: --max 1MiB --when-full evict");
        eval(redis, "for i = 1, 14 do redis.call('SET', 'cache:' .. i, string.rep('x', 100000)) end");
        catchUp(redis, "");
        do { // The list shows an eviction a moment after its write.
            succeed("quota list -o json");
        } while (QuotaList.parse(shell.out()).quotas().getLast().evictedKeys() == 0);
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED)).contains("The quota of 'cache:' evicts", "with --restart");

        succeed("quota remove cache:");
        moving = new Import(source, "--restart").following();
        succeed("quota set cache: --max 1MiB --when-full evict");
        assertThat(moving.ends(ExitCode.FAILED)).contains("A quota that evicts, or another program, has changed");

        succeed("quota remove cache:");
        new Import(source, "--restart").following().finish();
        assertSame(redis, "DBSIZE");
    }

    /** No ping comes that would show the loss first. */
    @Test
    void anImportThatHasLostItsPositionDeletesNothingAndReportsNoSuccess() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "repl-ping-replica-period 3600");
        Import flushing = new Import(as("", redis)).following();
        catchUp(redis, "");
        run(ExitCode.OK, "del", "--prefix", "@redis-db/move/", "--yes");
        send(redis, "FLUSHALL");
        assertThat(flushing.ends(ExitCode.FAILED)).contains("has changed");
        assertThat(stored()).containsOnlyKeys("mark");

        Import ending = new Import(as("", redis), "--mirror", "--yes", "--allow-empty-source").following();
        catchUp(redis, "");
        run(ExitCode.OK, "del", "--prefix", "@redis-db/move/", "--yes");
        ending.stop();
        assertThat(ending.ends(ExitCode.FAILED)).contains("has changed").doesNotContain("The move is");
    }

    @Test
    void flushesStayWithinTheScope() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(varve(), "SET @redis-db/1/foreign 1");
        send(redis, "SET a 1", "SET @z 1", "RPUSH z 1");
        Import one = new Import(as("", redis) + "/0").following();
        send(redis, "FLUSHALL", "SET b 1", "SELECT 1", "SET unread 1", "FLUSHDB");
        one.finish();
        assertThat(stored()).containsOnlyKeys("@redis-db/1/foreign", "b");
        assertThat(call(varve(), "DBSIZE")).isEqualTo("1");

        Import all = new Import(as("", redis), "--all-databases", "--prefix", "p/").following();
        send(redis, "SELECT 1", "SET c 1", "FLUSHALL", "SET d 1", "SELECT 2", "SET e 1", "FLUSHDB");
        all.finish();
        assertThat(stored()).containsOnlyKeys("@redis-db/1/foreign", "b", "@redis-db/1/p/d");
    }

    @Test
    void followsEveryMasterOfAClusterAndFlushesOnlyItsSlots() throws Exception {
        List<RedisAddress> masters = startCluster();
        for (RedisAddress master : masters) {
            send(master, "CONFIG SET " + NO_DELAY);
        }
        send(masters.getFirst(), "SET {b}1 x"); // The slot of b is 3300, and that of a is 15495.
        send(masters.getLast(), "SET {a}1 x");
        Import moving = new Import(as("", masters.getFirst()), "--prefix", "p/").following();
        send(masters.getFirst(), "FLUSHALL", "INCR {b}2");
        send(masters.getLast(), "INCR {a}2");
        assertThat(moving.finish()).contains("follows its 2 masters");
        assertThat(stored()).containsOnlyKeys("p/{a}1", "p/{a}2", "p/{b}2");
    }

    @Test
    void goesOnWithTheReplicaOfAMasterThatHasDied() throws Exception {
        int bus = FreePort.find();
        RedisAddress master = startRedis(NO_DELAY, "cluster-enabled yes", "cluster-port " + bus);
        RedisAddress replica = startRedis(NO_DELAY, "cluster-enabled yes", "cluster-port " + FreePort.find());
        String id = call(master, "CLUSTER MYID");
        call(master, "CLUSTER ADDSLOTSRANGE 0 16383");
        call(replica, "CLUSTER MEET 127.0.0.1 " + master.port() + " " + bus);
        await(replica, "CLUSTER NODES", id);
        call(replica, "CLUSTER REPLICATE " + id);
        await(replica, "INFO replication", "master_link_status:up");
        await(master, "CLUSTER NODES", "slave");
        await(master, "CLUSTER INFO", "cluster_state:ok");
        Import moving = new Import(as("", master)).following();
        send(master, "INCR n", "WAIT 2 0");
        assertThatThrownBy(() -> call(master, "SHUTDOWN NOSAVE NOW")).isInstanceOf(IOException.class);
        call(replica, "CLUSTER FAILOVER TAKEOVER");
        await(replica, "CLUSTER INFO", "cluster_state:ok");
        call(replica, "INCR n");
        moving.finish();
        assertThat(call(varve(), "GET n")).isEqualTo("2");
    }

    @Test
    void aUserOfOnePrefixMirrorsAndFollowsOverTls() throws Exception {
        X509Bundle bundle = new CertificateBuilder()
                .subject("CN=both")
                .addSanIpAddress("127.0.0.1")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        ServerOptions.Tls files = new ServerOptions.Tls(bundle.getCertificatePEM(), bundle.getPrivateKeyPEM());
        Path pem = Files.writeString(
                directory.resolve("both.pem"), bundle.getCertificatePEM() + bundle.getPrivateKeyPEM());
        int port = FreePort.find();
        RedisAddress redis = startRedis(
                NO_DELAY,
                "tls-port " + port,
                "tls-auth-clients no",
                "tls-cert-file " + pem,
                "tls-key-file " + pem,
                "user copier on >s3cret +psync +replconf +info +ping");
        String source = "rediss://copier:s3cret@127.0.0.1:" + port + "/0";
        send(redis, "SET n 1 EX 9000");
        send(varve(), "MSET app:stale 1 app:n 7 foreign 1");

        server.close();
        server = VarveServer.start(options("target").tls(() -> files).build());
        shell.environment.put("VARVE_URL", url(server).replace("http:", "https:"));
        shell.environment.put(
                "VARVE_TLS_CA",
                Files.writeString(directory.resolve("ca.crt"), bundle.getCertificatePEM())
                        .toString());
        succeed("user add root --admin");
        String admin = shell.out().strip();
        shell.environment.put("VARVE_SECRET", admin);
        succeed("user add app --write app:");
        String app = shell.out().strip();

        shell.environment.put("VARVE_SECRET", app);
        assertThat(new Import(source, "--prefix", "app:", "--mirror", "--yes").ends(ExitCode.FAILED))
                .contains("--write @redis-db/move/one/app%3A/");
        shell.environment.put("VARVE_SECRET", admin);
        succeed("user grant app --write @redis-db/move/one/app%3A/");
        shell.environment.put("VARVE_SECRET", app);
        assertThat(new Import(source, "--prefix", "app:", "--mirror").ends(ExitCode.FAILED))
                .contains("has 2 keys where", "Add --yes");

        // What cannot be completed deletes nothing.
        loadLibrary(redis, LIBRARY);
        assertThat(new Import(source, "--prefix", "app:", "--mirror", "--yes").ends(ExitCode.FAILED))
                .contains("'shop' cannot be loaded", "admin")
                .doesNotContain("is not finished");
        succeed("get app:stale");
        call(redis, "FUNCTION FLUSH");

        Import moving = new Import(source, "--prefix", "app:", "--mirror", "--yes").following();
        send(redis, "INCR n", "RPUSH jobs a", "WAIT 1 0", "CLIENT KILL TYPE replica", "SELECT 1", "SET unread 1");
        send(redis, "INCR n", "SETRANGE long 300000 x");
        assertThat(moving.finish()).contains("Set 1 deadline.");
        succeed("import " + as("", redis) + " --prefix app: --verify --tolerance 1m");
        assertThat(shell.out()).contains("3 keys: no difference");
        shell.environment.put("VARVE_SECRET", admin);
        succeed("get foreign");
    }

    @Test
    void refusesWhatCannotWorkAndChangesNothing() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "user reader on >s3cret ~* +@all -psync");
        send(redis, "SET a 1");
        assertThat(new Import(as("reader", redis)).ends(ExitCode.FAILED))
                .contains("refuses PSYNC", "+psync", "RDB file")
                .doesNotContain("is not finished");
        assertThat(stored()).isEmpty();

        run(ExitCode.USAGE, "import", as("", redis), "--follow", "--match", "a*");

        send(varve(), "SET stale 1");
        assertThat(new Import(as("", redis)).ends(ExitCode.FAILED)).contains("has 1 key where", "--mirror --yes");
        assertThat(stored()).containsOnlyKeys("stale");
    }
}
