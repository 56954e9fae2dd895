package dev.varve.server.resp;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The figures of {@code INFO} that monitors and dashboards read. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class InfoTest extends WaitingFixture {

    @BeforeEach
    void resetCounts() throws Exception {
        assertThat(call(other, "CONFIG RESETSTAT")).isEqualTo("+OK");
    }

    @Test
    void resetstatStartsTheCountsAgain() throws Exception {
        assertThat(call(connect(), "INFO all"))
                .contains("total_connections_received:1\r\n")
                .doesNotContain("cmdstat_flushall");
    }

    @Test
    void repliesAreCountedByCommandAndByError() throws Exception {
        for (String line : new String[] {"SET k v", "GET k", "GET k", "GET", "LPUSH k v", "BLPOP k 0", "NONE"}) {
            call(other, line);
        }
        assertThat(call(other, "INFO commandstats").replaceAll("usec=\\d+,usec_per_call=\\d+\\.\\d\\d,", ""))
                .contains(
                        "cmdstat_set:calls=1,rejected_calls=0,failed_calls=0",
                        "cmdstat_get:calls=2,rejected_calls=1,failed_calls=0\r\n",
                        "cmdstat_lpush:calls=1,rejected_calls=0,failed_calls=1\r\n",
                        "cmdstat_blpop:calls=1,rejected_calls=0,failed_calls=1\r\n")
                .doesNotContain("cmdstat_:", "cmdstat_none");
        assertThat(call(other, "INFO"))
                .contains("errorstat_ERR:count=2\r\nerrorstat_WRONGTYPE:count=2\r\n", "total_error_replies:4\r\n")
                .doesNotContain("Commandstats");
    }

    @Test
    void scriptsCannotAddErrorCodesWithoutEnd() throws Exception {
        call(other, "EVAL return{err='private:text'} 0");
        for (int i = 0; i < 130; i++) {
            call(other, "EVAL_RO return{err='CODE'..ARGV[1]} 0 " + i);
        }
        assertThat(call(other, "INFO errorstats"))
                .contains("errorstat_CODE126:count=1\r\n", "errorstat_ERR:count=4")
                .doesNotContain("CODE127", "private");
    }

    @Test
    void theKeysAndChannelsOfWaitingClientsAreCounted() throws Exception {
        call(other, "XGROUP CREATE s g $ MKSTREAM");
        call(connect(), "SUBSCRIBE news");
        send(connect(), "BLPOP a b a 0");
        send(connect(), "BLPOP s2 b 0");
        RedisSocket reader = connect();
        send(reader, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
        awaitMetric("varve_redis_blocked_clients", 3);
        until("all are counted", () -> call(other, "INFO").contains("_keys:4\r\ntotal_blocking_keys_on_nokey:1\r\n"));
        assertThat(call(other, "INFO")).contains("pubsub_channels:1\r\n", "pubsub_patterns:0\r\n");

        call(other, "DEL s");
        assertThat(next(reader)).startsWith("-NOGROUP");
        assertThat(call(other, "INFO")).contains("total_blocking_keys:3\r\ntotal_blocking_keys_on_nokey:0\r\n");
    }

    /** The dashboard of Sidekiq shows these. */
    @Test
    void memoryIsAlsoGivenRounded() throws Exception {
        assertThat(call(other, "INFO memory"))
                .containsPattern("used_memory_human:\\d+\\.\\d\\d[MG]\r\n")
                .containsPattern("used_memory_peak_human:\\d+\\.\\d\\d[MG]\r\n");
    }
}
