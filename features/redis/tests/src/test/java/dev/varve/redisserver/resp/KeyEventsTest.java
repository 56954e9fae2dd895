package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@link RedisComparisonTest} has the events of each command. This has what Redis cannot show. */
class KeyEventsTest extends WaitingFixture {

    private static final String SET = "CONFIG SET notify-keyspace-events ";
    private static final String GET = "CONFIG GET notify-keyspace-events";

    private static RedisSocket listen(RedisSocket client, String pattern) throws IOException {
        call(client, "PSUBSCRIBE " + pattern);
        call(client, "SUBSCRIBE app/end");
        return client;
    }

    private RedisSocket listen(String letters, String pattern) throws IOException {
        assertThat(call(other, SET + letters)).isEqualTo("+OK");
        return listen(connect(), pattern);
    }

    /** Returns the next event, such as "space:k del" or "event:del k". */
    private static String event(RedisSocket subscriber) throws IOException {
        return next(subscriber).replaceFirst(".*__key(space|event)@0__", "$1");
    }

    /** Sends commands, and returns the events since the last call. */
    private static List<String> events(RedisSocket client, RedisSocket subscriber, String... lines) throws IOException {
        for (String line : lines) {
            assertThat(call(client, line)).as(line).doesNotStartWith("-");
        }
        call(client, "PUBLISH app/end 1");
        return untilEnd(subscriber);
    }

    private static List<String> untilEnd(RedisSocket subscriber) throws IOException {
        List<String> events = new ArrayList<>();
        for (String event = event(subscriber); !event.startsWith("*3 message"); event = event(subscriber)) {
            if (!event.endsWith("app/end 1")) {
                events.add(event);
            }
        }
        return events;
    }

    @Test
    void theSettingChoosesClassesAndChannels() throws Exception {
        RedisSocket all = listen("lEK", "*");
        assertThat(call(other, GET)).endsWith(" lKE");
        assertThat(events(other, all, "SET a 1", "RPUSH l 1", "LPOP l", "DEL a"))
                .containsExactly("space:l rpush", "event:rpush l", "space:l lpop", "event:lpop l");
        assertThat(events(other, all, SET + "A", "SET a 1", "DEL a")).isEmpty();
        assertThat(events(other, all, SET + "En", "GET a", "SET a 1", "SET a 2"))
                .containsExactly("event:new a");

        assertThat(call(other, SET + "KE?")).contains("-ERR", "Invalid event class");
        assertThat(call(other, SET + "KA maxmemory 5")).startsWith("-ERR");
        assertThat(call(other, SET + "KEAm")).contains("-ERR", "keymiss");
        assertThat(call(other, GET)).endsWith(" nE");
        assertThat(call(other, SET + "Kg$lshzxetd list-compress-depth 3")).isEqualTo("+OK");
        assertThat(call(other, GET + " list-compress-depth")).contains(" AK", " 3");
    }

    @Test
    void theValuesOfVersion03TakeNoEventAway() throws Exception {
        RedisSocket basic = listen("Eg", "__key*");
        RedisSocket all = listen(connect(), "*");
        String[] lines = {"SET a 1 EX 900", "RENAME a b", "DEL b"};

        assertThat(events(other, basic, lines))
                .containsExactly(
                        "event:expire a",
                        "event:rename_from a",
                        "space:a del",
                        "event:del a",
                        "event:rename_to b",
                        "space:b del",
                        "event:del b");
        assertThat(untilEnd(all))
                .containsExactly("event:expire a", "event:rename_from a", "event:rename_to b", "event:del b");
        call(other, "SET e 1 PX 1");
        assertThat(List.of(event(basic), event(basic), event(basic)))
                .containsExactly("event:expire e", "space:e expired", "event:expired e");

        call(other, SET);
        assertThat(events(other, basic, lines))
                .containsExactly("space:a del", "event:del a", "space:b del", "event:del b");
    }

    @Test
    void aTransactionAcceptsOnlyAValueThatItNeedNotWrite() throws Exception {
        call(other, SET + "Ex");
        send(other, "MULTI", SET + "KEx", SET + "Egx", "EXEC");
        assertThat(List.of(next(other), next(other), next(other), next(other)).getLast())
                .contains("*2 +OK -ERR", "Send it alone");
        assertThat(call(other, GET)).endsWith(" xE");
    }

    @Test
    void allUsersSeeTheTrueSettingAndAWriterMayOnlyAddTheGenericEvents() throws Exception {
        call(other, SET);
        RedisSocket writer = connectAs("sessions", "{'write':'spring:'}");
        RedisSocket reader = connectAs("viewer", "{'read':'spring:'}");
        assertThat(List.of(call(other, GET), call(writer, GET), call(reader, GET)))
                .allMatch(reply -> reply.endsWith(" xKE"));

        assertThat(call(reader, SET + "xKEg")).startsWith("-NOPERM");
        for (String refused : List.of("KEA", "xKE", "?", "xKEg lua-time-limit 1")) {
            assertThat(call(writer, SET + refused)).as(refused).startsWith("-NOPERM");
        }
        assertThat(call(writer, SET + "xKEg")).isEqualTo("+OK"); // Spring Session sends this.
        assertThat(call(writer, SET + "xKEg")).isEqualTo("+OK");
        assertThat(call(reader, GET)).endsWith(" gxKE");
        assertThat(call(writer, SET + "Eg")).startsWith("-NOPERM");

        call(other, SET + "El");
        assertThat(call(writer, SET + "xKEg")).startsWith("-NOPERM");
        assertThat(call(writer, GET)).endsWith(" lE");
    }

    @Test
    void writesOverHttpHaveEvents() throws Exception {
        RedisSocket all = listen("EAn", "*");
        http("PUT", "/v1/key?key=a", "1");
        http("PUT", "/v1/key?key=a&ttl=1h", "2");
        http("POST", "/v1/increment?key=a", "");
        http("DELETE", "/v1/key?key=a", "");
        http("DELETE", "/v1/keys?prefix=a", "");

        assertThat(String.join(",", events(other, all)).replace("event:", ""))
                .isEqualTo("new a,set a,set a,expire a,incrby a,del a");
    }

    @Test
    void blockedCommandsFunctionsAndExpiryHaveEventsInOrderWithMessages() throws Exception {
        RedisSocket all = listen("EA", "*");
        RedisSocket worker = connect();
        send(worker, "BLMOVE jobs taken LEFT RIGHT 0");
        awaitMetric("varve_redis_blocked_clients", 1);
        call(other, "RPUSH jobs 1");
        next(worker);
        other.call("FUNCTION", "LOAD", "REPLACE", """
                #!lua name=events
                redis.register_function('f', function()
                    redis.call('hset', 'h', 'f', 1) redis.call('publish', 'news', 1)
                    redis.call('hpexpire', 'h', 20, 'fields', 1, 'f') end)""");
        call(other, "FCALL f 0");

        for (String event : List.of(
                "rpush jobs",
                "rpush taken",
                "lpop jobs",
                "del jobs",
                "hset h",
                "news 1",
                "hexpire h",
                "hexpired h",
                "del h")) {
            assertThat(event(all)).endsWith(event);
        }
        assertThat(events(other, all, "HSETEX g EX 900 FIELDS 2 a 1 b 2", "HGETEX g PERSIST FIELDS 1 a"))
                .containsExactly("event:hset g", "event:hexpire g", "event:hpersist g");
        assertThat(events(other, all, "HGETDEL g FIELDS 2 a b")).containsExactly("event:hdel g", "event:del g");
    }

    @Test
    void aUserSeesOnlyReadableKeysAndForgesNoEvent() throws Exception {
        RedisSocket all = listen("KEA", "*");
        RedisSocket user = connectAs("app", "{'read':'app/'},{'write':'own/'}");
        assertThat(call(user, SET + "KEA")).startsWith("-NOPERM");
        RedisSocket limited = listen(connectAs("app", "{'read':'app/'},{'write':'own/'}"), "*");

        assertThat(events(other, limited, "SET secret 1", "RPUSH app/l 1", "RENAME secret app/k"))
                .containsExactly(
                        "space:app/l rpush", "event:rpush app/l", "space:app/k rename_to", "event:rename_to app/k");
        untilEnd(all);
        call(user, "EVAL redis.call('ltrim','app/l',0,-1) 0");
        assertThat(events(other, all)).isEmpty();
    }

    private static ServerOptions.Builder options(Path directory) {
        return ServerOptions.builder(directory).http("127.0.0.1", 0).resp(new ClusterSettings.Address("127.0.0.1", 0));
    }

    private static RedisSocket connect(VarveServer own) throws IOException {
        return new RedisSocket(Objects.requireNonNull(own.respAddress()).getPort());
    }

    @Test
    void theSettingSurvivesARestartAndLargeWritesHaveAllEventsOrFail(@TempDir Path directory) throws Exception {
        StoreOptions small = StoreOptions.defaults().withMaxValueBytes(64 << 10).withMaxBatchBytes(64 << 10);
        try (VarveServer own = VarveServer.start(options(directory).store(small).build());
                RedisSocket client = connect(own)) {
            call(client, SET + "EAn");
            call(client, "SET gone 1");
            call(client, "DEL gone");
        }
        try (VarveServer own = VarveServer.start(options(directory).store(small).build());
                RedisSocket client = connect(own);
                RedisSocket all = listen(connect(own), "*")) {
            assertThat(call(client, "EXISTS gone")).isEqualTo(":0");
            assertThat(events(client, all, "EVAL for\ti=1,9000\tdo\tredis.call('incr','n')end 0"))
                    .hasSize(9001);

            String pairs = IntStream.range(0, 1500)
                    .mapToObj(i -> "some/key/" + i + " 1")
                    .collect(Collectors.joining(" "));
            assertThat(call(client, "MSET " + pairs)).contains("keyspace events", "--max-batch-bytes");
            assertThat(call(client, "DBSIZE")).isEqualTo(":1");
            assertThat(events(client, all, "MSETNX " + pairs)).hasSize(3000);
            assertThat(events(client, all, SET + "EA", "MSET " + pairs)).hasSize(1500);
        }
    }
}
