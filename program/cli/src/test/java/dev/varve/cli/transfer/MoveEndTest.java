package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.http.options.ServerOptions;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The refusals that keep a move from ending wrongly, and their remedies. */
@Tag("proof")
@Timeout(600)
class MoveEndTest extends FollowFixture {

    /** The first request of the last step. */
    private static final String LAST_STEP = "finishing";

    /** A longer string lets a test stop a move. */
    @Override
    ServerOptions.Builder options(String name) {
        return super.options(name).maxStringBytes(8 << 20);
    }

    private int httpPort() {
        return server.httpAddress().getPort();
    }

    /** Leaves a move unfinished at a position from which it cannot go on. */
    private void breakOff(RedisAddress redis, String... options) throws Exception {
        Import moving = new Import(as("", redis), options).following();
        send(redis, "SWAPDB 0 1", "SWAPDB 0 1");
        moving.ends(ExitCode.FAILED);
    }

    @Test
    void aForgottenWriterIsNamedAndTheSameCommandGetsItsWrites() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        try (Writer writer = new Writer(redis)) {
            Import moving = new Import(as("", redis)).following();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED))
                    .contains(
                            "has taken writes since the move was told to end (incr)", "name=billing", "is not finished")
                    .contains("Stop the writers, and repeat the command", "--leave-out writes")
                    .doesNotContain("The move is finished");
            writer.pause();
            assertThat(new Import(as("", redis)).following().finish())
                    .contains("wrote earlier are still connected", "name=billing", "The move is finished")
                    .doesNotContain("Copied");
        }
        assertThat(call(varve(), "GET orders")).isEqualTo(call(redis, "GET orders"));
    }

    @Test
    @Follows("Stop that program, and copy again with --restart ... To keep the data as they are, add --finish.")
    void aMoveThatOthersHaveChangedInTheTargetDoesNotEnd() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "MSET a 1 b 2", "SET lease 3 EX 9000", "SELECT 3", "HSET h f 1", "SET s 1");
        String source = as("", redis);
        Map<List<String>, String> changes = Map.of(
                List.of("FLUSHDB"), "3 keys in database 0, and its copy in Varve has 0 keys",
                List.of("DEL lease"), "3 keys in database 0, and its copy in Varve has 2 keys",
                List.of("SELECT 3", "MOVE h 4"), "2 keys in database 3, and its copy in Varve has 1 key",
                List.of("SELECT 5", "SET early 1"), "0 keys in database 5, and its copy in Varve has 1 key");
        for (List<String> commands : changes.keySet()) {
            Import moving = new Import(source, "--all-databases", "--restart", "--overwrite", "--leave-out", "writes")
                    .following();
            send(varve(), commands.toArray(String[]::new));
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED))
                    .contains(changes.get(commands), "is not finished")
                    .doesNotContain("The move is finished");
        }
        Import repeated = new Import(source, "--all-databases", "--overwrite").following();
        repeated.stop();
        assertThat(repeated.ends(ExitCode.FAILED)).contains("Another program has changed Varve");

        new Import(source, "--all-databases", "--restart").following().finish();
        run(ExitCode.OK, "import", source, "--all-databases", "--verify");
    }

    @Test
    void valuesThatOthersHaveChangedInTheTargetAreFoundByALaterRunToo() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "MSET a 1 b 2 c 3 same 4", "SET lease 3 EX 9000", "SELECT 3", "HSET h f 1", "RPUSH l x y");
        String source = as("", redis);
        Import moving = new Import(source, "--all-databases", "--overwrite").following();
        send(varve(), "SET a 9", "RENAME b z", "EXPIRE c 9000", "PERSIST lease", "SET same 4");
        send(varve(), "SELECT 3", "HSET h f 2", "LSET l 0 y");
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED))
                .contains("6 keys differ", "Another program has changed Varve", "is not finished");

        Import repeated = new Import(source, "--all-databases", "--overwrite").following();
        repeated.stop();
        assertThat(repeated.ends(ExitCode.FAILED)).contains("6 keys differ");

        assertThat(new Import(source, "--all-databases", "--restart")
                        .following()
                        .finish())
                .doesNotContain("cannot tell");
    }

    @Test
    void otherKeysOfTheTargetDoNotCountAndAComparisonWithoutRightsIsNamed() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "user copier on >s3cret +psync +replconf +info +ping");
        send(redis, "SET a 1", "SET lease 3 EX 9000");
        Import moving = new Import(as("", redis), "--prefix", "one:").following();
        send(varve(), "SET a 2", "SELECT 1", "SET one:a 2");
        assertThat(moving.finish()).doesNotContain("cannot tell");

        assertThat(new Import(as("copier", redis), "--prefix", "two:")
                        .following()
                        .finish())
                .contains("cannot tell whether another program has changed values");
    }

    @Test
    void aFlushDuringTheLastStepFailsEachRepetitionUntilTheUserDecides() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "MSET a 1 b 2");
        try (Tripwire wire = new Tripwire(httpPort(), LAST_STEP, () -> send(varve(), "FLUSHDB"))) {
            Import moving = new Import(as("", redis), "--url", wire.url()).following();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED)).contains("has 0 keys", "--mirror --yes --replace-live-data");
        }
        assertThat(new Import(as("", redis)).ends(ExitCode.FAILED)).contains("Another program has changed Varve");
        assertThat(new Import(as("", redis), "--finish").ends(ExitCode.OK)).contains("keeps the data that it has");
    }

    @Test
    void keysThatExpireAtTheEndOfAMoveAreNoChangeOfTheTarget() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "hz 100");
        Import moving = new Import(as("", redis)).following();
        send(redis, "SET stays 1");
        send(
                redis,
                IntStream.rangeClosed(1, 500)
                        .mapToObj(i -> "SET k" + i + " v PX " + 10 * i)
                        .toArray(String[]::new));
        assertThat(moving.finish()).contains("The move is finished");
    }

    @Test
    void aReplicaThatLagsDoesNotEndTheMove() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        send(master, "SET early 1");
        RedisAddress replica = startRedis(NO_DELAY, "replicaof 127.0.0.1 " + master.port());
        send(master, "SET copied 1", "WAIT 1 0");
        Import moving = new Import(as("", replica)).following();
        send(replica, "CLIENT PAUSE 600000 WRITE");
        send(master, "SET late 1");

        moving.stop();

        assertThat(moving.ends(ExitCode.FAILED)).contains("is a replica, and has yet to apply");
        send(replica, "CLIENT UNPAUSE");
        send(master, "SET last 1", "WAIT 1 0");
        new Import(as("", replica)).following().finish();
        assertThat(stored()).containsOnlyKeys("early", "copied", "late", "last");
    }

    @Test
    void theReplicasOfAFailedImportAreNeitherDataNorAnUnfinishedMove() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        send(master, "SELECT 3", "SET other 1");
        RedisAddress replica = startReplicaOf(master);
        run(ExitCode.FAILED, "import", as("", master));
        run(ExitCode.OK, "export", "-");
        assertThat(shell.out()).isEqualTo("[]\n");
        shell.run("doctor", "-o", "json", "--url", url(server));
        assertThat(shell.out()).contains("findings").doesNotContain("unfinished-move");

        send(replica, "REPLICAOF NO ONE");
        awaitDeparture(replica, master);
        run(ExitCode.OK, "import", as("", startRedis()));
        run(ExitCode.FAILED, "import", as("", master), "--all-databases");
        assertThat(shell.err()).contains("has lost 1 replica");
    }

    /** Behind a proxy, a replica is often listed with the loopback address and the port of its master. */
    @Test
    void theSourceDoesNotAnswerForItsReplica() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        send(master, "SET early 1");
        RedisAddress replica =
                startRedis(NO_DELAY, "replicaof 127.0.0.1 " + master.port(), "replica-announce-port " + master.port());
        send(master, "SET copied 1", "WAIT 1 0");
        Import moving = new Import(as("", master), "--ask-replica", "127.0.0.1:" + master.port()).following();
        send(replica, "REPLICAOF NO ONE", "SET late 1");

        moving.stop();

        assertThat(moving.ends(ExitCode.FAILED)).contains("its address leads to the source", "--leave-out replicas");
    }

    @Test
    void theWordForALostReplicaAcceptsNoWriter() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        RedisAddress replica = startReplicaOf(master);
        Import moving = new Import(as("", master)).following();
        killRedis(replica);
        awaitDeparture(replica, master);
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED)).contains("has lost 1 replica", "add --leave-out replicas.");

        try (Writer writer = new Writer(master)) {
            moving = new Import(as("", master), "--leave-out", "replicas").following();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED)).contains("has taken writes", "name=billing");
            writer.pause();
            assertThat(new Import(as("", master), "--leave-out", "replicas")
                            .following()
                            .finish())
                    .contains("has lost 1 replica", "The move is finished");
        }
        assertThat(call(varve(), "GET orders")).isEqualTo(call(master, "GET orders"));
    }

    @Test
    void aPromotionDuringTheLastStepFailsEachRepetitionUntilTheUserDecides() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        RedisAddress replica = startReplicaOf(master);
        try (Tripwire wire = new Tripwire(httpPort(), LAST_STEP, () -> {
            send(replica, "REPLICAOF NO ONE", "SET late 1");
            awaitDeparture(replica, master);
        })) {
            Import moving = new Import(as("", master), "--url", wire.url()).following();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED)).contains("has lost 1 replica", "add --finish");
        }
        assertThat(new Import(as("", master), "--ask-replica", "127.0.0.1:" + replica.port()).ends(ExitCode.FAILED))
                .contains("was promoted, and has taken writes");
        assertThat(new Import(as("", master), "--leave-out", "writes").ends(ExitCode.OK))
                .contains("has lost 1 replica", "The move is finished");
    }

    @Test
    void aContinuedMoveFromAnOlderRedisDoubtsNoStreams() throws Exception {
        assumeFalse(hasInexactStreams(), "redis-server is 8.2 or later");
        RedisAddress redis = startRedis(NO_DELAY);
        try (Tripwire wire = new Tripwire(redis.port(), "commandstats", () -> send(redis, "INCR late"))) {
            String source = wire.repeating().url().replace("http://", "redis://:s3cret@");
            Import moving = new Import(source).following();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED)).contains("add --leave-out writes");
            assertThat(new Import(source, "--leave-out", "writes").following().finish())
                    .doesNotContain("stream", "Copied");
        }
    }

    @Test
    void writesMayBeLeftOut() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        try (Tripwire wire = new Tripwire(httpPort(), LAST_STEP, () -> send(redis, "INCR late"))) {
            assertThat(new Import(as("", redis), "--leave-out", "writes", "--url", wire.url())
                            .following()
                            .finish())
                    .contains("has taken writes", "Varve may lack these writes.", "The move is finished");
        }
    }

    @Test
    void expiryMessagesSnapshotsAndReadsAreNoWrites() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "repl-ping-replica-period 1", "enable-debug-command yes");
        send(redis, "DEBUG SET-ACTIVE-EXPIRE 0", "SET session 1 PX 1", "SET n 1");
        try (Tripwire wire = new Tripwire(
                httpPort(), LAST_STEP, () -> send(redis, "GET session", "PUBLISH news 1", "GET n", "SAVE"))) {
            new Import(as("", redis), "--url", wire.url()).following().finish();
        }
    }

    @Test
    void programsMayStayOnOtherDatabases() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SELECT 3", "SET moved 1");
        try (Writer _ = new Writer(redis)) {
            new Import(as("", redis) + "/3").following().finish();
        }
        assertThat(stored()).containsOnlyKeys("moved");
    }

    /** The snapshot resets the count of changes. */
    @Test
    @Follows({
        "copy again with --restart --mirror --yes --replace-live-data. To keep the data as they are, add --finish."
    })
    void aWriteDuringTheLastStepFailsEachRepetitionUntilTheUserDecides() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "user copier on >s3cret +psync +replconf +info +ping");
        String source = as("copier", redis);
        send(redis, "SET n 1", "SAVE");
        String[] again = {"--restart", "--mirror", "--yes", "--replace-live-data"};
        for (String[] options : List.of(new String[0], again)) {
            try (Tripwire wire = new Tripwire(httpPort(), LAST_STEP, () -> send(redis, "INCR n", "SAVE"))) {
                shell.environment.put("VARVE_URL", wire.url());
                Import moving = new Import(source, options).following();
                moving.stop();
                assertThat(moving.ends(ExitCode.FAILED))
                        .contains("has taken writes", "+client|list", String.join(" ", again), "add --finish")
                        .doesNotContain("The move is finished");
            }
        }
        shell.environment.remove("VARVE_URL");
        assertThat(call(varve(), "GET n")).isEqualTo("2");
        assertThat(new Import(source).ends(ExitCode.FAILED)).contains("since the last step began");
        assertThat(new Import(source, "--finish").ends(ExitCode.OK)).contains("lacks any later write");
    }

    @Test
    @Follows({"To delete them, add --allow-empty-source."})
    void aSourceThatHasLostItsKeysDeletesNoCopy() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "enable-debug-command yes");
        send(redis, "MSET a 1 b 2 c 3");
        Import moving = new Import(as("", redis)).following();
        send(redis, "MULTI", "CLIENT KILL TYPE replica", "FLUSHALL", "DEBUG CHANGE-REPL-ID", "EXEC");
        assertThat(moving.ends(ExitCode.FAILED)).contains("has no keys", "replace 3 keys", "--allow-empty-source");
        send(redis, "SET new 1");
        assertThat(new Import(as("", redis), "--restart", "--mirror", "--yes").ends(ExitCode.FAILED))
                .contains("has only 1 key");
        assertThat(stored()).containsKeys("a", "b", "c");

        new Import(as("", redis), "--allow-empty-source").following().finish();
        assertThat(stored()).containsOnlyKeys("new");
    }

    @Test
    void aMasterOfAClusterThatHasLostItsKeysDeletesNoCopy() throws Exception {
        List<RedisAddress> masters = startCluster();
        for (RedisAddress master : masters) {
            send(master, "CONFIG SET " + NO_DELAY);
        }
        send(masters.getFirst(), "MSET {b}1 x {b}2 x {b}3 x");
        send(masters.getLast(), "SET {a}1 x");
        String source = as("", masters.getFirst());
        Import moving = new Import(source).following();
        send(masters.getFirst(), "SETRANGE {b}huge 9000000 x", "DEL {b}huge");
        moving.ends(ExitCode.FAILED);
        send(masters.getLast(), "FLUSHALL");
        assertThat(new Import(source, "--restart").ends(ExitCode.FAILED)).contains("has no keys", "replace 1 key ");
        assertThat(stored()).containsKey("{a}1");
    }

    @Test
    @Follows({"To delete the keys, add --allow-empty-source."})
    void anEmptySourceMirrorsOnlyWithItsOwnConfirmation() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(varve(), "SET a 1");
        assertThat(new Import(as("", redis), "--mirror", "--yes").ends(ExitCode.FAILED))
                .contains("--allow-empty-source");
        run(ExitCode.FAILED, "import", as("", redis), "--mirror", "--yes");
        assertThat(shell.err()).contains("the source has no keys", "--allow-empty-source");
        Path log = Files.writeString(directory.resolve("empty.aof"), "REDIS0011\377" + "\0".repeat(8), ISO_8859_1);
        run(ExitCode.FAILED, "import", log.toString(), "--mirror", "--yes");
        assertThat(shell.err()).contains("--allow-empty-source");
        assertThat(stored()).containsOnlyKeys("a");
        run(ExitCode.OK, "import", as("", redis), "--mirror", "--yes", "--allow-empty-source");
        assertThat(stored()).isEmpty();
    }

    @Test
    @Follows({"add ... --replace-live-data. Or choose an unused --prefix."})
    void noImportReplacesTheLiveDataOfAFinishedMove() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String source = as("", redis);
        send(redis, "SET n 1", "SAVE");
        String dump = directory.resolve("redis-" + redis.port() + "/dump.rdb").toString();
        new Import(source, "--mirror", "--yes").following().finish();
        send(varve(), "INCR n");

        assertThat(new Import(source, "--mirror", "--yes").ends(ExitCode.FAILED))
                .contains("has finished here", "add --replace-live-data");
        assertThat(new Import(source, "--all-databases").ends(ExitCode.FAILED))
                .contains("add --mirror --yes --replace-live-data");
        for (String each : List.of(source, dump)) {
            run(ExitCode.FAILED, "import", each);
            assertThat(shell.err()).contains("add --replace-live-data");
        }
        assertThat(call(varve(), "GET n")).isEqualTo("2");
        run(ExitCode.OK, "import", source, "--prefix", "unused/");
        run(ExitCode.OK, "export", directory.resolve("files") + "/");

        new Import(source, "--mirror", "--yes", "--replace-live-data")
                .following()
                .finish();
        assertThat(stored()).containsOnlyKeys("n");
        assertThat(call(varve(), "GET n")).isEqualTo("1");
    }

    @Test
    @Follows({"End that import with Ctrl-C, or repeat it with --finish."})
    void anUnfinishedMoveIsNotExported() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SET lease 1 EX 9000");
        breakOff(redis, "--prefix", "app:");
        Path file = directory.resolve("out.ndjson");
        for (String target : List.of(file.toString(), as("", redis) + "/5")) {
            run(ExitCode.FAILED, "export", target);
            assertThat(shell.err()).contains("is not finished", "--finish --prefix 'app:'");
        }
        assertThat(file).doesNotExist();
        run(ExitCode.OK, "export", "-", "--prefix", "other:");
        run(ExitCode.FAILED, "export", "-", "--stale");
        assertThat(shell.out()).contains("app:lease");

        run(ExitCode.OK, "user", "add", "root", "--admin");
        String admin = shell.out().strip();
        shell.environment.put("VARVE_SECRET", admin);
        run(ExitCode.OK, "user", "add", "app", "--read", "app:");
        String app = shell.out().strip();
        shell.environment.put("VARVE_SECRET", app);
        run(ExitCode.FAILED, "export", file.toString(), "--prefix", "app:");
        assertThat(shell.err()).contains("'app:lease' is 1,672 years late", "--finish");

        shell.environment.put("VARVE_SECRET", admin);
        run(ExitCode.OK, "import", as("", redis), "--finish", "--prefix", "app:");
        shell.environment.put("VARVE_SECRET", app);
        run(ExitCode.OK, "export", file.toString(), "--prefix", "app:");
        assertThat(Files.readString(file)).containsPattern("\"expires\":\"2[01][0-9]{2}-");
    }

    @Test
    @Follows({"Repeat --finish, or copy again with --restart --mirror --yes --replace-live-data."})
    void anIncompleteCopyStaysAFailureWhenItsLastStepIsRepeated() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SETRANGE huge 9000000 x");
        new Import(as("", redis)).ends(ExitCode.FAILED);
        String key = stored().keySet().iterator().next();
        run(ExitCode.OK, "put", key, "1 " + redis + " finishing -1 0 true 0");

        assertThat(new Import(as("", redis)).ends(ExitCode.FAILED)).contains("The copy is incomplete, and --finish");
        assertThat(new Import(as("", redis), "--finish").ends(ExitCode.FAILED)).contains("keys are missing");
        send(redis, "DEL huge");
        new Import(as("", redis), "--restart", "--mirror", "--yes", "--replace-live-data")
                .following()
                .finish();
    }

    /** A deadline that is late by the pause would be further from that of Redis than the tolerance. */
    @Test
    void aPauseOfVarvePostponesNoDeadline() throws Exception {
        RedisAddress redis = startRedis();
        send(redis, "SET string held EX 9000", "RPUSH list" + " element".repeat(30_000) + " held");
        send(redis, "EXPIRE list 9000", "XADD stream 1-1 a held", "EXPIRE stream 9000");
        List<CompletableFuture<Integer>> imports = List.of("string", "list", "stream").stream()
                .map(key ->
                        CompletableFuture.supplyAsync(() -> importThroughPause(redis, key), Thread::startVirtualThread))
                .toList();
        assertThat(imports).allMatch(each -> each.join() == ExitCode.OK);
        run(ExitCode.OK, "import", as("", redis), "--verify", "--tolerance", "6s");
    }

    private int importThroughPause(RedisAddress redis, String key) {
        try (Tripwire wire = new Tripwire(httpPort(), "held", () -> Thread.sleep(Duration.ofSeconds(7)))) {
            int exitCode =
                    new Shell().run("import", as("", redis), "--match", key, "--url", wire.url(), "--timeout", "1m");
            wire.awaitAction();
            return exitCode;
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    /** A program that counts orders until it is paused. */
    private static final class Writer implements AutoCloseable {
        private final RedisConnection connection;
        private final CompletableFuture<Void> paused = new CompletableFuture<>();
        private volatile boolean isWriting = true;

        Writer(RedisAddress redis) throws Exception {
            connection = connect(redis);
            connection.call("CLIENT", "SETNAME", "billing");
            Thread.ofPlatform().daemon().start(this::write);
        }

        private void write() {
            try {
                while (isWriting) {
                    connection.call("INCR", "orders");
                    Thread.sleep(20);
                }
                paused.complete(null);
            } catch (Exception e) {
                paused.completeExceptionally(e);
            }
        }

        void pause() {
            isWriting = false;
            paused.join();
        }

        @Override
        public void close() {
            isWriting = false;
            connection.close();
        }
    }
}
