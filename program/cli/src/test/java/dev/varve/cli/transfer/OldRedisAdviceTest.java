package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.testkit.MissingTool;
import dev.varve.transfer.redis.RedisAddress;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The advice about a Redis before 7.0 works. */
@Tag("proof")
@Timeout(600)
class OldRedisAdviceTest extends AdviceFixture {

    private RedisAddress startOldRedis(String... settings) throws Exception {
        RedisAddress redis = startRedis(settings);
        Assumptions.assumeTrue(
                call(redis, "INFO server").contains("redis_version:6.2."),
                () -> MissingTool.skip("redis-server is not Redis 6.2"));
        return redis;
    }

    @Test
    void theRightToReplicateIsCheckedWithoutAFork() throws Exception {
        RedisAddress redis = startOldRedis("user app on >s3cret ~* +@all -psync");
        assertThat(check(as("app", redis))).contains("warning follow-rights");
        tell(redis, advised("'(ACL SETUSER [^']*)'"));
        works("import " + as("app", redis) + " --check");
        assertThat(call(redis, "INFO stats")).contains("sync_full:0\r");
    }

    @Test
    @Follows({
        "Such a script stops --follow.",
        "Send Redis 'CONFIG SET lua-replicate-commands yes'.",
        "Import without --follow. Or send Redis 6 'CONFIG SET lua-replicate-commands yes' ... with --restart."
    })
    void scriptsAreReplicatedByTheirEffects() throws Exception {
        RedisAddress redis = startOldRedis(NO_DELAY, "lua-replicate-commands no");
        Import moving = new Import(as("", redis)).following();
        eval(redis, "redis.call('INCR', 'n')");
        moving.ends(ExitCode.FAILED);

        assertThat(check(as("", redis))).contains("warning script-text");
        tell(redis, advised("'(CONFIG SET [^']*)'"));
        works("import " + as("", redis) + " --check");
        moving = new Import(as("", redis), "--restart").following();
        eval(redis, "redis.call('INCR', 'n')");
        moving.finish();
        assertThat(call(varve(), "GET n")).isEqualTo("2");
    }

    @Test
    @Follows({
        "So --follow makes a new deadline late by its lag",
        "If --verify then finds only such deadlines, it names the --tolerance"
    })
    void relativeTimesAreLateByTheLag() throws Exception {
        RedisAddress redis = startOldRedis(NO_DELAY);
        assertThat(check(as("", redis))).contains("note relative-times");
        Import moving = new Import(as("", redis)).following();
        // A script holds back its own writes, so they reach the replica a second late.
        eval(redis, """
                redis.call('SET', 'a', 1, 'EX', 9000)
                local start = redis.call('TIME')[1]
                while redis.call('TIME')[1] - start < 2 do end""");
        moving.finish();
        String line = "import " + as("", redis) + " --verify";
        fails(line + " --tolerance 500ms");
        works(line + " " + advised("(--tolerance \\d+s)"));
    }
}
