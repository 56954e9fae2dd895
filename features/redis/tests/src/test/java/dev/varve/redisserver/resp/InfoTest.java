package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.metrics.LoopMetrics;
import dev.varve.http.metrics.OperationKind;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.metrics.Tally;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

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

    private long figure(String name) throws Exception {
        return Long.parseLong(call(other, "INFO").replaceAll("(?s).*\\n" + name + ":(\\d+)\\r.*", "$1"));
    }

    @Test
    void eachKeyOfAReadIsOneHitOrMiss() throws Exception {
        call(other, "SET k v");
        call(other, "SET large " + "v".repeat(100_000)); // Its read begins again when it has memory.
        call(other, "HSET h f v");
        for (String line : new String[] {"GET k", "MGET k none k", "GET large", "HGETALL h", "HGET none f"}) {
            call(other, line);
        }
        http("GET", "/v1/key?key=k", "");
        until("the read of HTTP is counted", () -> figure("keyspace_hits") >= 6);
        assertThat(call(other, "INFO")).contains("keyspace_hits:6\r\nkeyspace_misses:2\r\n");
    }

    @Test
    void trafficIsCountedInBothDirections() throws Exception {
        call(other, "SET k " + "v".repeat(100_000));
        call(other, "GET k");
        call(other, "GET k");
        assertThat(figure("total_net_input_bytes")).isBetween(100_000L, 101_000L);
        assertThat(figure("total_net_output_bytes")).isBetween(200_000L, 210_000L);
    }

    @Test
    void ratesAreThoseBetweenTheLastTwoSamples() {
        LoopMetrics loop = new LoopMetrics();
        NodeCounts counts = new NodeCounts(List.of(loop), 0);
        loop.add(Tally.RECEIVED_BYTES, 999);
        counts.sample(1_000_000_000);
        for (int i = 0; i < 6; i++) {
            loop.answered(Protocol.REDIS, OperationKind.OTHER, null, 1, false);
            loop.add(Tally.RECEIVED_BYTES, 10);
            loop.add(Tally.SENT_BYTES, 100);
        }
        counts.reset(2_000_000_000);
        counts.sample(3_000_000_000L);
        assertThat(counts.rates()).isEqualTo(new NodeCounts.Rates(3, 30, 300));
        assertThat(counts.requests()).isZero();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void theProcessAndTheLogAreMeasured() throws Exception {
        assertThat(figure("used_memory_rss")).isBetween(1L << 20, figure("total_system_memory"));
        assertThat(figure("aof_current_size")).isPositive();
        assertThat(call(other, "INFO"))
                .contains("aof_last_write_status:ok", "maxclients:10000")
                .containsPattern("# CPU\r\nused_cpu_sys:[0-9.]+\r\nused_cpu_user:[0-9.]*[1-9]");
    }

    @Test
    void theWritesSinceTheLastSaveAreCounted() throws Exception {
        for (int i = 0; i < 20; i++) {
            call(other, "INCR n");
        }
        assertThat(figure("rdb_changes_since_last_save")).isGreaterThanOrEqualTo(20);

        call(other, "SAVE");

        assertThat(figure("rdb_changes_since_last_save")).isLessThan(20); // The server writes too.
    }

    @Test
    void theKeyspaceCountsKeysAndNeitherMembersNorVersions() throws Exception {
        call(other, "RPUSH jobs" + " job".repeat(3000));
        RedisSocket client = connect();
        call(client, "SELECT 1");
        String pages =
                IntStream.range(0, 1500).mapToObj(i -> " page:" + i + " x").collect(Collectors.joining());
        call(client, "MSET" + pages);
        call(client, "MSET" + pages);
        call(client, "EXPIRE page:7 1000");
        String jobs = "db0:keys=1,expires=0,avg_ttl=0\r\n";
        assertThat(call(other, "INFO keyspace")).endsWith(jobs + "db1:keys=1500,expires=1,avg_ttl=0");

        call(client, "DEL page:7");
        call(other, "MULTI");
        assertThat(call(other, "INFO keyspace")).isEqualTo("+QUEUED");
        assertThat(call(other, "EXEC"))
                .endsWith(jobs + "db1:keys=1499,expires=0,avg_ttl=0\r\nvarve_keyspace_outdated:1");
        assertThat(call(client, "DBSIZE")).isEqualTo(":1499");
    }

    @Test
    void withoutTheRightToMonitorNothingShowsWhatOthersDo() throws Exception {
        RedisSocket app = connectAs("app", "{'write':''}");
        String before = call(app, "INFO everything");
        call(connect(), "SET k v");
        call(other, "MGET k none");
        assertThat(call(app, "INFO everything"))
                .isEqualTo(before)
                .contains("arch_bits:64")
                .containsPattern("run_id:[0-9a-f]{40}\r\n");
    }
}
