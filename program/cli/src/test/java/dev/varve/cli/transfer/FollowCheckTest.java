package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.transfer.redis.RedisAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code --check} finds what would stop {@code --follow}, and its remedies work. */
@Tag("proof")
class FollowCheckTest extends AdviceFixture {

    @Test
    @Follows({
        "This user may not send ..., so --follow cannot work.",
        "send Redis 'ACL SETUSER ... import without --follow.",
        "which --follow needs: ... Give its user +psync +replconf +info. ... import without --follow",
        "does not show its offset in INFO, which --follow needs. Give its user +psync +replconf +info"
    })
    void eachMissingRightIsFoundWithoutAFork() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String source = as("app", redis);
        send(redis, "SET city Turku");
        for (String rights : new String[] {"-psync", "-replconf", "-info", "-psync -replconf -ping"}) {
            send(redis, "ACL SETUSER app reset on >s3cret ~* +@all " + rights, "CONFIG RESETSTAT");
            assertThat(check(source)).as(rights).contains("warning follow-rights");
            String remedy = advised("'(ACL SETUSER [^']*)'");
            assertThat(remedy.split(" ", -1)).containsOnly(words("ACL SETUSER app " + rights.replace('-', '+')));
            assertThat(call(redis, "INFO stats")).contains("sync_full:0\r");
            new Import(source).ends(ExitCode.FAILED);
            works("import " + source + " --prefix plain/ --leave-out writes");
            works("del --prefix plain/ --yes");

            tell(redis, remedy);
            assertThat(check(source)).noneMatch(finding -> finding.contains("follow"));
            assertThat(said()).as("a probe is no command of a program").doesNotContain("PSYNC");
        }
        new Import(source).following().finish();
        assertThat(stored()).containsOnlyKeys("city");
    }

    @Test
    @Follows({
        "This Redis has no ..., so --follow cannot work.",
        "Stop the writers and import without --follow, or import an RDB file."
    })
    void aServiceWithoutReplicationIsImportedInOtherWays() throws Exception {
        RedisAddress redis = startRedis("rename-command PSYNC \"\"");
        send(redis, "SET city Turku", "SAVE");
        assertThat(check(as("", redis))).contains("warning follow");
        works("import " + as("", redis));
        works("import ./redis-" + redis.port() + "/dump.rdb --prefix file/");
        assertThat(stored()).containsOnlyKeys("city", "file/city");
    }

    @Test
    @Follows({
        "A key in a newer encoding would stop --follow.",
        "Rehearse the move. If it stops, stop the writers and import without --follow"
    })
    void aServerWithAnUnknownSnapshotIsNamed() throws Exception {
        assertThat(check(mock(withInfo("redis_version:8.8.3")))).doesNotContain("warning version");
        assertThat(check(mock(withInfo("redis_version:7.2.4", "valkey_version:9.1.0"))))
                .doesNotContain("warning version");
        assertThat(check(mock(withInfo("redis_version:7.2.4", "valkey_version:10.0.1"))))
                .contains("warning version");
        assertThat(said()).contains("This is Valkey 10.0.1");

        String source = mock(withInfo("redis_version:8.10.2"));
        assertThat(check(source)).contains("warning version");
        works("import " + source);
        assertThat(stored()).containsOnlyKeys("a");
    }

    @Test
    void aKeyFromAClusterStopsOnlyTheMoveOfSeveralMasters() throws Exception {
        List<RedisAddress> masters = startCluster();
        RedisAddress single = startRedis(NO_DELAY);
        send(masters.getFirst(), "CONFIG SET " + NO_DELAY, "MSET {b}1 1 {b}2 2");
        send(masters.getLast(), "CONFIG SET " + NO_DELAY);
        Import moving = new Import(as("", single)).following();
        send(masters.getFirst(), "MIGRATE 127.0.0.1 " + single.port() + " {b}1 0 30000 AUTH s3cret");
        moving.finish();
        assertThat(stored()).containsOnlyKeys("{b}1");

        Import ofCluster = new Import(as("", masters.getFirst()), "--prefix", "cluster/").following();
        send(masters.getLast(), "CLUSTER SETSLOT 3300 IMPORTING " + call(masters.getFirst(), "CLUSTER MYID"));
        send(masters.getFirst(), "MIGRATE 127.0.0.1 " + masters.getLast().port() + " {b}2 0 30000 AUTH s3cret");
        assertThat(ofCluster.ends(ExitCode.FAILED)).contains("until the resharding is complete");
    }

    @Test
    void theOutputBufferIsComparedWithTheSizeAndTheLoad() throws Exception {
        String size = "redis_version:7.4.0\r\nused_memory:" + (10L << 30);
        assertThat(check(mock(withInfo(size, "instantaneous_input_kbps:10.25"))))
                .noneMatch(finding -> finding.endsWith("output-buffer"));
        assertThat(check(mock(withInfo(size, "instantaneous_input_kbps:100.25"))))
                .contains("note output-buffer");
        assertThat(check(mock(withInfo(size, "instantaneous_input_kbps:1024.25"))))
                .contains("warning output-buffer");
        assertThat(said()).contains("513 seconds", "the default limit", "up to 145 KiB", "slave 4104mb 0 0");
    }

    @Test
    @Follows({"More would break off the copy of --follow.", "Send it 'CONFIG SET client-output-buffer-limit"})
    void aSmallOutputBufferIsRaised() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "client-output-buffer-limit slave 2mb 0 0");
        assertThat(check(as("", redis))).contains("note output-buffer");
        tell(redis, advised("'(CONFIG SET [^']*)'"));
        assertThat(check(as("", redis))).doesNotContain("note output-buffer");

        Import moving = new Import(as("", redis)).following();
        eval(redis, "for i = 1, 3 do redis.call('SET', 'page', string.rep('x', 4e6)) end");
        moving.finish();
        assertThat(call(redis, "INFO stats")).contains("sync_full:1\r");
    }

    @Test
    @Follows({"it writes one to its disk for --follow.", "send Redis 'CONFIG SET repl-diskless-sync yes'."})
    void aRedisThatCannotSaveSendsItsSnapshotDirectly() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "repl-diskless-sync no");
        Path home = directory.resolve("redis-" + redis.port());
        Files.createDirectories(home.resolve("dump.rdb/in-the-way"));
        send(redis, "SET city Turku", "BGSAVE");
        await(redis, "INFO persistence", "rdb_last_bgsave_status:err");
        assertThat(check(as("", redis))).contains("warning snapshot");
        tell(redis, advised("'(CONFIG SET [^']*)'"));
        assertThat(check(as("", redis))).doesNotContain("warning snapshot");
        new Import(as("", redis)).following().finish();
        assertThat(stored()).containsOnlyKeys("city");
    }

    @Test
    @Follows({
        "a database which is not imported stops --follow.",
        "Add --all-databases, and let the address name no database."
    })
    void keysThatChangeTheirDatabaseNeedAllDatabases() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "MSET a 1 b 2", "MOVE a 3");
        assertThat(check(as("", redis) + "/3")).contains("warning between-databases", "note other-database");
        assertThat(check(as("", redis))).contains("warning other-database");
        works("import " + as("", redis) + " --all-databases --check");
        Import moving = new Import(as("", redis), "--all-databases").following();
        send(redis, "MOVE b 3");
        moving.finish();
        assertThat(stored()).containsOnlyKeys("@redis-db/3/a", "@redis-db/3/b");
    }

    @Test
    @Follows({
        "Send Redis RENAME or DEL for that key. ... without --follow, can also leave it out with --keep-going.",
        "Rename it in Redis; 'redis-cli --scan --pattern"
    })
    void keysThatVarveCannotTakeAreRenamedOrLeftOut() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String source = as("", redis) + " --all-databases";
        send(redis, "SET  empty", "SET @redis-db/3/k 1", "SET city Turku");
        assertThat(check(source)).containsSequence("error key", "error key");
        String search = advised("'(redis-cli [^']*)'");
        assertThat(execute("", search + " -p " + redis.port())).isEqualTo("@redis-db/3/k\n");
        shell.run(words("import " + source + " --keep-going"));
        assertThat(stored()).containsOnlyKeys("city");

        send(redis, "RENAME  named", "DEL @redis-db/3/k");
        works("import " + source + " --check");
        works("del city");
        new Import(as("", redis), "--all-databases").following().finish();
        assertThat(stored()).containsOnlyKeys("city", "named");
    }

    @Test
    @Follows({
        "such as with '--prefix @redis-db/15/' and the address ... With --follow, each other database",
        "Move each database on its own, with a --prefix."
    })
    void aDatabaseThatVarveLacksGoesIntoAFreeOne() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "databases 20");
        send(redis, "SET near 1", "SELECT 17", "SET far 1");
        shell.environment.put("REDISCLI_AUTH", "s3cret");
        assertThat(check(as("", redis) + " --all-databases")).contains("error database");
        String far = advised("the address (\\S+)\\.");
        String prefix = advised("'(--prefix [^']*)'");
        new Import(as("", redis), "--all-databases").ends(ExitCode.FAILED);

        fails("import " + as("", redis) + "/0 --follow");
        shell.run(words(advised("\"varve (import [^\"]*)\"")));
        Import first = new Import(as("", redis) + "/0", words("--mirror --yes --replace-live-data")).following();
        new Import(far, words(prefix + " --replace-live-data")).following().finish();
        first.finish();
        assertThat(stored()).containsOnlyKeys("near", "@redis-db/15/far");
    }

    @Test
    @Follows({", so --follow stops at", "Give these keys other names in Redis, or import below another --prefix."})
    void aKeyWithThePrefixOfVarvesDatabasesIsFound() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SET @redis-db/3/k 1");
        assertThat(check(as("", redis))).contains("warning reserved-key");
        new Import(as("", redis)).ends(ExitCode.FAILED);
        shell.run(words("import " + as("", redis) + " --finish"));

        works("import " + as("", redis) + " --check --prefix old/");
        new Import(as("", redis), "--prefix", "old/").following().finish();
        assertThat(stored()).containsOnlyKeys("old/@redis-db/3/k");
    }

    @Test
    @Follows({
        "Such a command stops --follow if it has more than 7,900 arguments.",
        "So --follow compares the streams at its end"
    })
    void commandsWhoseArgumentsMatterAreNamed() throws Exception {
        Map<String, String> replies = new HashMap<>(withInfo("redis_version:8.8.0"));
        String calls = "cmdstat_xadd:calls=1";
        replies.put("INFO commandstats", "$" + calls.length() + "\r\n" + calls);
        assertThat(check(mock(replies))).contains("note long-commands", "note inexact-streams", "note stream-options");

        RedisAddress redis = startRedis(NO_DELAY);
        Import moving = new Import(as("", redis)).following();
        send(redis, "SADD a 1", "SUNIONSTORE b" + " a".repeat(7898));
        moving.finish();
        assertThat(check(as("", redis))).contains("note long-commands").doesNotContain("note inexact-streams");
    }
}
