package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.transfer.redis.RedisAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A move replaces and deletes nothing that a program has written in Varve. */
@Tag("proof")
class OtherWritersTest extends AdviceFixture {

    private static final String NAMED = "Another program has changed keys of this move in Varve, such as ";

    private static final String CONTINUES = "The same command continues";

    private int respPort() {
        return Objects.requireNonNull(server.respAddress()).getPort();
    }

    /** Each later command of Redis would make both sides equal again, so no comparison could notice the loss. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            SET k mine         | SET k theirs       | GET k      | mine | 'k'
            SET new mine       | SET new theirs     | GET new    | mine | 'new'
            HSET h f mine      | HSET h f theirs    | HGET h f   | mine | 'h'
            RPUSH l mine       | DEL l              | LLEN l     | 2    | 'l'
            DEL k              | SET k theirs       | EXISTS k   | 0    | 'k'
            SET k mine         | FLUSHDB            | GET k      | mine | 'k'
            SET k mine         | PEXPIRE k 1        | TTL k      | -1   | 'k'
            PERSIST lease      | EXPIRE lease 9000  | TTL lease  | -1   | 'lease'
            FLUSHDB            | FLUSHDB            | DBSIZE     | 0    | a deleted range
            """)
    void aWriteOfAProgramStaysAndStopsEachRun(String program, String source, String read, String kept, String named)
            throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SET k 1", "HSET h f 1", "RPUSH l 1", "SET lease 1 EX 9000");
        Import moving = new Import(as("", redis), "--all-databases").following();
        call(varve(), program);
        call(redis, source);
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED))
                .contains(NAMED + named, "is not finished")
                .doesNotContain(CONTINUES);
        assertThat(new Import(as("", redis), "--all-databases").ends(ExitCode.FAILED))
                .contains(NAMED + named);
        assertThat(call(varve(), read)).isEqualTo(kept);
    }

    /** Leaves a move that a program has stopped, and two writes of Redis that Varve lacks. */
    private RedisAddress stopAtConflict() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        call(redis, "SET lease 1 EX 9000");
        Import moving = new Import(as("", redis)).following();
        call(varve(), "SET k mine");
        send(redis, "SET k theirs", "SET late 1");
        assertThat(moving.ends(ExitCode.FAILED)).contains(NAMED + "'k'.").doesNotContain("can never apply");
        return redis;
    }

    @Test
    @Follows("To list the keys that differ from Redis, use --verify instead of --follow and --finish.")
    void theLastStepAfterAConflictReportsTheMissingWrites() throws Exception {
        String line = "import " + as("", stopAtConflict());
        try (Tripwire wire = new Tripwire(respPort(), "local from, to, count", () -> {
                    throw new Tripwire.Cut();
                })
                .repeating()) {
            fails(line + " --finish --wait 1ms --resp 127.0.0.1:" + wire.port());
        }
        assertThat(said()).contains("The last step is incomplete");

        fails(line + " --follow --finish");
        assertThat(said()).contains("Set 1 deadline.", "are missing").doesNotContain("The move is finished");
        assertThat(Long.parseLong(call(varve(), "TTL lease"))).isBetween(1L, 9000L);
        assertThat(call(varve(), "GET k")).isEqualTo("mine");
        fails(line + " --verify");
        assertThat(shell.out()).contains("late");
    }

    @ParameterizedTest
    @CsvSource({"--restart", "--overwrite"})
    void aMoveThatHasPassedItsConflictCanBeFinishedWithoutRedis(String option) throws Exception {
        RedisAddress redis = stopAtConflict();
        String line = "import " + as("", redis);
        Process killed = launch(line + " --follow " + option + " --url " + url(server));
        awaitOutput(killed, "Following: ");
        catchUp(redis, "");
        killed.destroyForcibly().waitFor();
        works(line + " --finish");
        assertThat(said()).contains("The move is finished");
        assertThat(call(varve(), "GET late")).isEqualTo("1");
    }

    @Test
    @Follows("--mirror has deleted nothing, because this run has continued an unfinished move. That needs --restart.")
    void aResumedMirrorSaysWhyItHasDeletedNothing() throws Exception {
        RedisAddress redis = stopAtConflict();
        call(varve(), "SET surplus mine");
        Import resumed = new Import(as("", redis), "--mirror", "--yes", "--replace-live-data").following();
        resumed.stop();
        assertThat(resumed.ends(ExitCode.FAILED)).contains("--mirror has deleted nothing");
        new Import(as("", redis), "--mirror", "--yes", "--replace-live-data", "--restart")
                .following()
                .finish();
        assertThat(stored()).doesNotContainKey("surplus").containsKey("late");
    }

    @Test
    void aWriteThatOvertakesABatchStays() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        try (Tripwire wire = new Tripwire(respPort(), "theirs", () -> call(varve(), "SET k mine"))) {
            Import moving = new Import(as("", redis), "--resp", "127.0.0.1:" + wire.port()).following();
            call(redis, "SET k theirs");
            wire.awaitAction();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED)).contains(NAMED + "'k'");
        }
        assertThat(call(varve(), "GET k")).isEqualTo("mine");
    }

    /** The watch is closed between full batches, unless the revisions show a further write. */
    @Test
    void aWriteAmongFullBatchesStays() throws Exception {
        StringBuilder log = new StringBuilder();
        for (int i = 10_000; i < 24_000; i++) {
            log.append("*3\r\n$3\r\nSET\r\n$6\r\nk" + i + "\r\n$6\r\ntheirs\r\n");
        }
        Path file = Files.writeString(directory.resolve("log.aof"), log);
        try (Tripwire wire = new Tripwire(respPort(), "k16500", () -> call(varve(), "SET k20500 mine"))) {
            run(ExitCode.FAILED, "import", file.toString(), "--resp", "127.0.0.1:" + wire.port());
        }
        assertThat(said()).contains(NAMED + "'k20500'.");
        assertThat(call(varve(), "GET k20500")).isEqualTo("mine");

        run(ExitCode.FAILED, "import", "redis://127.0.0.1:" + respPort(), "--finish", "--all-databases");
        try (Tripwire wire = new Tripwire(respPort(), "k16500", () -> call(varve(), "SET elsewhere 1"))) {
            run(ExitCode.OK, "import", file.toString(), "--resp", "127.0.0.1:" + wire.port(), "--prefix", "p/");
        }

        AtomicInteger watches = new AtomicInteger();
        int port = server.httpAddress().getPort();
        try (Tripwire wire = new Tripwire(port, "/v1/watch", watches::incrementAndGet).repeating()) {
            works("import " + file + " --prefix q/ --url " + wire.url());
        }
        assertThat(watches)
                .as("one watch before the full batches, and one after them")
                .hasValue(2);
    }

    @Test
    void aWriteThatOvertakesTheCopyStays() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "MSET overtaken theirs b theirs");
        int port = server.httpAddress().getPort();
        try (Tripwire wire = new Tripwire(port, "overtaken", () -> call(varve(), "SET overtaken mine"))) {
            Import moving = new Import(as("", redis), "--url", wire.url());
            wire.awaitAction();
            moving.stop();
            assertThat(moving.ends(ExitCode.FAILED)).contains(NAMED + "'overtaken'.");
        }
        assertThat(call(varve(), "GET overtaken")).isEqualTo("mine");
    }

    @Test
    void anInterruptedCopyIsRepeatedUnlessAProgramHasWritten() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        eval(redis, "for i = 1, 3000 do redis.call('RPUSH', 'long', string.rep('x', 1000) .. 'job' .. i .. '.') end");
        call(redis, "SET k theirs");
        for (String prefix : List.of("quiet/", "written/")) {
            int port = server.httpAddress().getPort();
            try (Tripwire wire = new Tripwire(port, "job3000.", () -> {
                        throw new Tripwire.Cut();
                    })
                    .repeating()) {
                fails("import " + as("", redis) + " --follow --wait 1ms --prefix " + prefix + " --url " + wire.url());
            }
            assertThat(Long.parseLong(call(varve(), "LLEN " + prefix + "long"))).isBetween(1L, 2999L);
        }
        call(varve(), "SET written/k mine");
        new Import(as("", redis), "--prefix", "quiet/").following().finish();
        assertThat(call(varve(), "LLEN quiet/long")).isEqualTo("3000");
        assertThat(new Import(as("", redis), "--prefix", "written/").ends(ExitCode.FAILED))
                .contains(NAMED + "'written/k'.");
        assertThat(call(varve(), "GET written/k")).isEqualTo("mine");
    }

    /** Leaves a move whose copy has ended at the first request with the text {@code first-bytes}. */
    private void interruptCopy(RedisAddress redis, String options) throws Exception {
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), "first-bytes", () -> {
                    throw new Tripwire.Cut();
                })
                .repeating()) {
            fails("import " + as("", redis) + " --follow --wait 1ms --url " + wire.url() + options);
        }
        assertThat(said()).contains(CONTINUES);
    }

    @Test
    void aStringThatTheCopyHasNotStoredHidesNoWriteOfTheSameLength() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        call(redis, "SET n first-bytes");
        interruptCopy(redis, "");
        call(varve(), "SET n other-bytes");
        assertThat(new Import(as("", redis)).ends(ExitCode.FAILED)).contains(NAMED + "'n'.");
        assertThat(call(varve(), "GET n")).isEqualTo("other-bytes");
    }

    @Test
    void theNextRunWithdrawsTheAnnouncementOfALargeString() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        eval(redis, "redis.call('SET', 'n', string.rep('first-bytes', 30000))");
        interruptCopy(redis, "");
        call(redis, "SET n small");
        Import resumed = new Import(as("", redis)).following();
        eval(varve(), "redis.call('SET', 'n', string.rep('other-bytes', 30000))");
        call(redis, "SET n small");
        resumed.stop();
        assertThat(resumed.ends(ExitCode.FAILED)).contains(NAMED + "'n'.");
        assertThat(call(varve(), "STRLEN n")).isEqualTo("330000");
    }

    @Test
    @Follows("If no program has written its keys in Varve, add --restart.")
    void anInterruptedCopyWithoutSignaturesIsRestartedWithTheCheck() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        call(redis, "SET n first-bytes");
        interruptCopy(redis, " --overwrite"); // Like 0.6.0, it stores no probe.
        assertThat(new Import(as("", redis)).ends(ExitCode.FAILED))
                .contains("has not marked its own writes", "add --restart")
                .doesNotContain(CONTINUES);
        Import restarted = new Import(as("", redis), "--restart").following();
        assertThat(call(varve(), "GET n")).isEqualTo("first-bytes");
        call(varve(), "SET n mine");
        assertThat(restarted.ends(ExitCode.FAILED)).contains(NAMED + "'n'.");
    }

    @Test
    void aMoveAfterARehearsalAndAFlushHasTheCheck() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        call(redis, "SET k theirs");
        new Import(as("", redis), "--all-databases").following().finish();
        call(varve(), "FLUSHALL");
        Import moving = new Import(as("", redis), "--all-databases").following();
        call(varve(), "SET k mine");
        assertThat(moving.ends(ExitCode.FAILED)).contains(NAMED + "'k'.");
    }

    /** The writes come after the last step has listed the keys, and before it sets their deadlines. */
    @Test
    void theLastStepKeepsTheValuesAndDeadlinesOfPrograms() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SET lasting theirs EX 9000", "SET dated theirs EX 9000");
        try (Tripwire wire = new Tripwire(
                respPort(),
                "local from, to, count",
                () -> send(varve(), "SET lasting mine", "SET dated mine EX 900000"))) {
            new Import(as("", redis), "--resp", "127.0.0.1:" + wire.port())
                    .following()
                    .finish();
            wire.awaitAction();
        }
        assertThat(List.of(call(varve(), "GET lasting"), call(varve(), "GET dated")))
                .containsOnly("mine");
        assertThat(call(varve(), "TTL lasting")).isEqualTo("-1");
        assertThat(Long.parseLong(call(varve(), "TTL dated"))).isGreaterThan(9000);
    }

    /** The check before each attempt succeeds, because the quota does not cover the probe. */
    @Test
    void aFullQuotaEndsTheMoveAfterItsPatience() throws Exception {
        succeed("quota set full: --max 1MiB");
        StringBuilder log = new StringBuilder();
        for (int i = 10; i < 50; i++) {
            log.append("*3\r\n$3\r\nSET\r\n$7\r\nfull:" + i + "\r\n$100000\r\n" + "x".repeat(100_000) + "\r\n");
        }
        Path file = Files.writeString(directory.resolve("log.aof"), log);
        AtomicInteger attempts = new AtomicInteger();
        try (Tripwire wire = new Tripwire(respPort(), "MULTI", () -> {
                    if (attempts.incrementAndGet() == 30) { // Ends a move that would retry for ever.
                        new Shell().run("quota", "remove", "full:", "--url", url(server));
                    }
                })
                .repeating()) {
            fails("import " + file + " --wait 100ms --resp 127.0.0.1:" + wire.port());
        }
        assertThat(said()).contains("Varve answers: OOM", CONTINUES);
    }

    @Test
    void aWriteBetweenTwoRunsStaysUnlessTheMoveOverwrites() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String line = "import " + as("", redis) + " --follow --url " + url(server);
        for (String options : List.of("", " --overwrite")) { // A run that overwrites keeps no probe.
            Process killed = launch(line + options);
            awaitOutput(killed, "Following: ");
            catchUp(redis, "");
            killed.destroyForcibly().waitFor();
            call(varve(), "SET k mine");
            call(redis, "SET k theirs");
            assertThat(new Import(as("", redis)).ends(ExitCode.FAILED)).contains(NAMED + "'k'.");
            assertThat(call(varve(), "GET k")).isEqualTo("mine");
        }
        assertThat(new Import(as("", redis), "--overwrite").following().finish())
                .doesNotContain("Copied");
        assertThat(call(varve(), "GET k")).isEqualTo("theirs");
        assertThat(stored()).containsOnlyKeys("k", "mark");
    }

    @Test
    @Follows("If no program writes its keys in Varve, add --overwrite.")
    void aMoveThatCannotReadTheLogNeedsTheOption() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        call(redis, "SET k 1");
        String admin = becomeUserOf("app:");
        String app = Objects.requireNonNull(shell.environment.put("VARVE_SECRET", admin));
        run(ExitCode.OK, "user", "grant", "app", "--write", "@redis-db/move/");
        shell.environment.put("VARVE_SECRET", app);
        assertThat(new Import(as("", redis), "--prefix", "app:").ends(ExitCode.FAILED))
                .contains("lacks the right to read all keys");
        new Import(as("", redis), "--prefix", "app:", "--overwrite").following().finish();
        run(ExitCode.OK, "get", "app:k");
    }
}
