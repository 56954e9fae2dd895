package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.QuotaList;
import dev.varve.server.VarveServer;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The remedies of {@code --check} for commands and settings work. {@link FollowCheckTest} has those for a replica. */
@Tag("proof")
@Timeout(600)
class CheckAdviceTest extends AdviceFixture {

    @Test
    @Follows({
        "Start Varve with a higher --max-key-bytes.",
        "start it with --max-value-bytes for these keys, and --max-string-bytes for the longest string.",
        "Start Varve with a higher --max-string-bytes.",
        "Start Varve with a higher --max-connections.",
        "Start every node of Varve with --resp-cluster.",
        "--follow and --finish need",
        "Start it with one, such as 'varve server --resp"
    })
    void aServerWithTheNamedOptionsTakesTheMove() throws Exception {
        RedisAddress node = startRedis(NO_DELAY, "cluster-enabled yes", "cluster-port " + FreePort.find());
        send(node, "CLUSTER ADDSLOTSRANGE 0 16383");
        await(node, "CLUSTER INFO", "cluster_state:ok");
        send(node, "SET " + "k".repeat(17_000) + " 1", "HSET wide field " + "x".repeat(9_000_000));
        send(node, "CONFIG SET proto-max-bulk-len 1gb", "SETRANGE long 540000000 x");
        assertThat(check(as("", node))).contains("warning long-key", "warning large-value", "note cluster");
        assertThat(check(mock(withInfo("connected_clients:12000")))).contains("warning connections");
        try (VarveServer without =
                VarveServer.start(options("without").resp(null).build())) {
            fails("import " + as("", node) + " --follow --url " + url(without));
        }

        int http = FreePort.find();
        int resp = FreePort.find();
        awaitOutput(
                launch("server --data ./larger --http 127.0.0.1:" + http + " --resp 127.0.0.1:" + resp
                        + " --resp-cluster --max-key-bytes 20KiB --max-value-bytes 10MiB --max-string-bytes 520MiB"
                        + " --max-connections 13000"),
                "try ");
        shell.environment.put("VARVE_URL", "http://127.0.0.1:" + http);
        new Import(as("", node)).following().finish();
        works("import " + as("", node) + " --verify");
        assertThat(execute("", "env -u REDISCLI_AUTH redis-cli --cluster check 127.0.0.1:" + resp))
                .contains("All 16384 slots covered");
    }

    @Test
    @Follows({
        "run 'varve quota set PREFIX --max SIZE --when-full evict' for the cache.",
        "run 'varve quota set PREFIX --max SIZE --when-full evict-expiring'."
    })
    void theAdvisedQuotaEvictsWhatThePolicyOfRedisEvicts() throws Exception {
        for (String policy : List.of("allkeys-lru", "volatile-lru")) {
            RedisAddress redis = startRedis("maxmemory 100mb", "maxmemory-policy " + policy);
            assertThat(check(as("", redis))).contains("warning eviction");
            works(advised("'varve (quota set [^']*)'")
                    .replace("PREFIX", policy + ":")
                    .replace("SIZE", "1MiB"));
            String value = " " + "x".repeat(50_000);
            for (int i = 0; i < 10; i++) {
                send(varve(), "SET " + policy + ":lasting" + i + value);
            }
            String expiry = policy.startsWith("volatile") ? " EX 9000" : "";
            String lasting = IntStream.range(0, 10)
                    .mapToObj(i -> " " + policy + ":lasting" + i)
                    .collect(Collectors.joining());
            try (RedisConnection varve = connect(varve())) {
                for (int i = 0; evictedKeys(policy + ":") < 60; i++) { // A write may find the quota full.
                    varve.ask(words("SET " + policy + ":page" + i + value + expiry));
                }
            }
            assertThat(call(varve(), "EXISTS" + lasting).equals("10")).isEqualTo(!expiry.isEmpty());
        }
    }

    private long evictedKeys(String prefix) {
        works("quota list -o json");
        return QuotaList.parse(shell.out()).quotas().stream()
                .filter(quota -> new String(quota.prefix().bytes(), UTF_8).equals(prefix))
                .mapToLong(QuotaList.Item::evictedKeys)
                .sum();
    }

    @Test
    @Follows({
        "After the import, send Varve CONFIG SET notify-keyspace-events",
        "Change the programs to select the other database, or to use MOVE or RENAME.",
        "Move keys with DUMP and RESTORE, or with 'varve export'.",
        "Use 'varve cluster' and 'varve shards'.",
        "Manage users with 'varve user'.",
        "Create them with 'varve user add'"
    })
    void varveHasWhatReplacesTheMissingCommands() throws Exception {
        RedisAddress redis = startRedis("notify-keyspace-events Eg");
        send(redis, "SWAPDB 0 1", "MIGRATE 127.0.0.1 " + varve().port() + " none 0 1000", "REPLICAOF NO ONE");
        send(redis, "ACL SETUSER app on");
        assertThat(check(as("", redis))).contains("error command", "warning command", "note events", "note users");

        tell(varve(), advised("send Varve (CONFIG SET \\S+ '\\w+')"));
        try (RedisConnection subscriber = connect(varve())) {
            subscriber.call("SUBSCRIBE", "__keyevent@0__:rename_to");
            send(varve(), "SET new 1", "RENAME new current", "MOVE current 1", "SET a 1");
            assertThat(subscriber.receive()).isInstanceOf(List.class);
        }
        try (RedisConnection from = connect(varve());
                RedisConnection to = connect(redis)) {
            byte[] dump = (byte[]) from.call("DUMP", "a");
            to.send("RESTORE".getBytes(UTF_8), "copy".getBytes(UTF_8), "0".getBytes(UTF_8), dump);
            to.flush();
            assertThat(to.receive()).isEqualTo("OK");
        }
        works("export " + as("", redis) + " --overwrite");
        assertThat(call(redis, "EXISTS a copy")).isEqualTo("2");

        works("cluster --help");
        works("shards --help");
        becomeUserOf("app:");
        RedisAddress asApp = RedisAddress.parse("redis://" + resp(), shell.environment.get("VARVE_SECRET"));
        assertThat(call(asApp, "INCR app:visits")).isEqualTo("1");
    }
}
