package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code varve import --follow} from a Redis that takes more writes than its output buffer for a replica holds. */
@Tag("proof")
class BusySourceTest extends FollowFixture {

    private static final Pattern UNSENT = Pattern.compile(" omem=[0-9]{7}");

    @Test
    void takesTheStreamWhileTheTargetIsAway() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "client-output-buffer-limit replica 4mb 0 0");
        Import moving = new Import(as("", redis)).following();
        ServerOptions same = ServerOptions.builder(directory.resolve("target"))
                .http("127.0.0.1", server.httpAddress().getPort())
                .resp(new ClusterSettings.Address("127.0.0.1", varve().port()))
                .build();
        server.close();
        for (int round = 0; round < 32; round++) {
            eval(redis, "for i = 1, 10 do redis.call('SET', 'page', string.rep('x', 1e5)) redis.call('INCR', 'n') end");
            for (long end = System.nanoTime() + TIMEOUT.toNanos();
                    UNSENT.matcher(call(redis, "CLIENT LIST TYPE replica")).find();
                    TimeUnit.MILLISECONDS.sleep(5)) {
                assertThat(System.nanoTime()).as("the import reads").isLessThan(end);
            }
        }
        server = VarveServer.start(same);
        moving.finish();
        assertThat(call(varve(), "GET n")).isEqualTo("320");
        assertThat(call(redis, "INFO stats")).contains("sync_full:1\r", "sync_partial_ok:0\r");
    }

    @Test
    void givesUpAfterThreeCopiesAndItsAdviceWorks() throws Exception {
        RedisAddress redis = startRedis(
                "repl-diskless-sync no",
                "client-output-buffer-limit replica 100kb 0 0",
                "repl-backlog-size 16kb",
                "rdb-key-save-delay 100000000"); // No snapshot ends.
        send(redis, "MSET a 1 b 2");
        Import moving = new Import(as("", redis));
        for (int copy = 1; copy <= 3; copy++) {
            await(redis, "INFO stats", "total_forks:" + copy + "\r");
            send(redis, "SET page " + "x".repeat(200_000));
        }
        assertThat(moving.ends(ExitCode.FAILED)).contains("3 copies in a row", "client-output-buffer-limit");
        assertThat(call(redis, "INFO stats")).contains("sync_full:3\r");

        send(redis, "CONFIG SET rdb-key-save-delay 0");
        new Import(as("", redis)).following().finish();
        assertThat(stored()).containsOnlyKeys("a", "b", "page");
    }
}
