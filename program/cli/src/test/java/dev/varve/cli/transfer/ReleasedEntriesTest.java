package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The pending entries that {@code XNACK} has released keep their state on each way out of Varve and into it. */
@Tag("proof")
class ReleasedEntriesTest extends RedisFixture {

    /** Of the released entries 1, 2 and 3, the second one is deleted. */
    private static final List<String> RELEASED =
            List.of("1-0", "", "-1", "" + Long.MAX_VALUE, "2-0", "", "-1", "1", "3-0", "", "-1", "0");

    private static void assertReleased(RedisAddress address) throws Exception {
        try (RedisConnection redis = connect(address)) {
            assertThat(reply(redis, "XPENDING s g - 3 9")).isEqualTo(RELEASED);
            assertThat(reply(redis, "XPENDING s g")).containsExactly("4", "1-0", "4-0", "ann", "1");
        }
    }

    private void importAgain(String source) throws Exception {
        call(varve(), "FLUSHALL");
        run(ExitCode.OK, "import", source);
        assertReleased(varve());
    }

    /** A Redis without {@code XNACK} keeps such entries under the empty name, from which Varve restores them. */
    @Test
    void releasedEntriesSurviveExportsAndImports() throws Exception {
        RedisAddress redis = startRedis();
        String url = as("default", redis);
        eval(varve(), "for id = 1, 4 do redis.call('XADD', 's', id, 'f', 'v') end");
        send(varve(), "XGROUP CREATE s g 0", "XREADGROUP GROUP g ann STREAMS s >", "XDEL s 2");
        send(varve(), "XNACK s g FATAL IDS 1 1", "XNACK s g FAIL IDS 1 2", "XNACK s g SILENT IDS 1 3");

        String file = directory.resolve("export.jsonl").toString();
        run(ExitCode.OK, "export", file);
        importAgain(file);

        run(ExitCode.OK, "export", url);
        run(ExitCode.OK, "import", url, "--verify");
        if (has(redis, "XNACK")) {
            assertReleased(redis);
            importAgain(url);
        }
        call(redis, "SAVE");
        importAgain(
                directory.resolve("redis-" + redis.port()).resolve("dump.rdb").toString());
        run(ExitCode.OK, "import", url, "--verify");

        call(redis, "XCLAIM s g bob 0 3 JUSTID");
        run(ExitCode.FAILED, "import", url, "--verify");
    }
}
