package dev.varve.cli.transfer;

import static dev.varve.cli.ExitCode.FAILED;
import static dev.varve.cli.ExitCode.OK;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.transfer.redis.RedisAddress;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Redis has three libraries. Varve cannot load the first and the last, whose functions have too long names. */
@Tag("proof")
class LibraryImportTest extends FollowFixture {

    private static final List<String> WRONG = List.of("audit", "zone");

    private RedisAddress redis;
    private String address;

    @BeforeEach
    void startSource() throws Exception {
        redis = startRedis(NO_DELAY);
        address = as("default", redis);
        loadLibrary(redis, LIBRARY);
        for (String name : WRONG) {
            loadLibrary(redis, library(name, name.repeat(40)));
        }
        send(redis, "SET city Turku", "SAVE");
    }

    private static String library(String name, String function) {
        return "#!lua name=" + name + "\nredis.register_function('" + function + "', function() return 1 end)";
    }

    private void followAdvice() throws Exception {
        loadLibrary(redis, library("audit", "audit"));
        await(redis, "INFO persistence", "rdb_bgsave_in_progress:0"); // A refused move leaves its snapshot running.
        send(redis, "FUNCTION DELETE zone", "SAVE");
    }

    @Test
    @Follows({
        "Correct its Lua code in Redis, or delete it there with FUNCTION DELETE.",
        "Correct such a library in the source, or delete it there with FUNCTION DELETE."
    })
    void aCopyNamesEachAndLoadsTheOthers() throws Exception {
        List<String> sources = List.of(
                address,
                directory.resolve("redis-" + redis.port() + "/dump.rdb").toString());
        for (String source : sources) {
            send(varve(), "FLUSHALL", "FUNCTION FLUSH");
            run(FAILED, "import", source, "--check");
            assertThat(shell.out())
                    .contains("cannot load the library 'audit'", "'zone'", "FUNCTION DELETE")
                    .doesNotContain("'shop'");

            run(FAILED, "import", source, "-o", "json");
            assertThat(shell.err())
                    .contains(
                            "Not imported: 2 libraries",
                            "'audit'",
                            "'zone'",
                            "FUNCTION DELETE",
                            "--leave-out functions");
            assertThat(shell.out()).contains("\"libraries\":1");
            assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
            run(OK, "import", source, "--leave-out", "functions");
        }

        followAdvice();
        run(OK, "import", sources.getLast(), "--check");
        for (String source : sources) {
            send(varve(), "FUNCTION FLUSH");
            run(OK, "import", source);
            assertThat(call(varve(), "FCALL audit 0")).isEqualTo("1");
        }
    }

    @Test
    void aMoveNamesEachAndStopsBeforeItsFirstKey() throws Exception {
        assertThat(new Import(address).ends(FAILED))
                .contains("Not imported: 2 libraries", "'audit'", "'zone'", "FUNCTION DELETE", "--leave-out functions");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
        assertThat(stored()).isEmpty();

        followAdvice();
        new Import(address).following().finish();
        assertThat(call(varve(), "FCALL audit 0")).isEqualTo("1");
    }

    @Test
    void aMoveMayLeaveThemOut() throws Exception {
        Import moving = new Import(address, "--leave-out", "functions").following();
        loadLibrary(redis, library("later", "later".repeat(40)));
        send(redis, "FUNCTION DELETE zone");
        catchUp(redis, "");
        assertThat(moving.finish()).contains("'audit'", "'zone'", "'later'");
        assertThat(call(varve(), "GET city")).isEqualTo("Turku");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
    }
}
