package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChannelsTest extends WaitingFixture {

    private static RedisSocket subscribe(RedisSocket client, String... lines) throws IOException {
        for (String line : lines) {
            assertThat(call(client, line)).containsIgnoringCase("3 " + line + " :");
        }
        return client;
    }

    private static List<String> next(RedisSocket client, int count) throws IOException {
        List<String> replies = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            replies.add(next(client));
        }
        return replies;
    }

    private static void assertClosed(RedisSocket client) {
        assertThatThrownBy(() -> next(client, 1000))
                .isInstanceOf(IOException.class)
                .isNotInstanceOf(SocketTimeoutException.class);
    }

    @Test
    void subscribersGetTheMessagesBetweenTheirConfirmations() throws Exception {
        RedisSocket client = connect();
        call(client, "SELECT 5");
        assertThat(call(other, "PUBLISH a early")).isEqualTo(":0");
        send(client, "SUBSCRIBE a b a", "PSUBSCRIBE a*", "SSUBSCRIBE a");
        assertThat(next(client, 5))
                .containsExactly(
                        "*3 subscribe a :1",
                        "*3 subscribe b :2",
                        "*3 subscribe a :2",
                        "*3 psubscribe a* :3",
                        "*3 ssubscribe a :1");

        assertThat(call(other, "PUBLISH a 1")).isEqualTo(":2");
        assertThat(call(other, "SPUBLISH a 2")).isEqualTo(":1");
        assertThat(call(other, "PUBLISH ab 3")).isEqualTo(":1");
        send(client, "UNSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE x a*", "SUNSUBSCRIBE", "PING");

        assertThat(next(client, 11))
                .containsExactly(
                        "*3 message a 1",
                        "*4 pmessage a* a 1",
                        "*3 smessage a 2",
                        "*4 pmessage a* ab 3",
                        "*3 unsubscribe a :2",
                        "*3 unsubscribe b :1",
                        "*3 unsubscribe $-1 :1",
                        "*3 punsubscribe x :1",
                        "*3 punsubscribe a* :0",
                        "*3 sunsubscribe a :0",
                        "+PONG");
        assertThat(call(other, "PUBLISH a late")).isEqualTo(":0");
    }

    @Test
    void aSubscriberInVersion2MaySendOnlyFewCommands() throws Exception {
        RedisSocket client = subscribe(connect(), "SUBSCRIBE a");
        assertThat(call(client, "GET k")).startsWith("-ERR Can't execute 'get': only (P|S)SUBSCRIBE");
        assertThat(call(client, "CLIENT ID")).startsWith("-ERR Can't execute 'client|id'");
        assertThat(client.call("PING")).isEqualTo("*2 $4 pong $0");
        assertThat(call(client, "PING hello")).isEqualTo("*2 pong hello");
        assertThat(call(client, "RESET")).isEqualTo("+RESET");
        call(other, "PUBLISH a unheard");
        assertThat(call(client, "PING")).isEqualTo("+PONG");
        subscribe(client, "SUBSCRIBE a");
        assertThat(call(client, "QUIT")).isEqualTo("+OK");
        assertClosed(client);
    }

    @Test
    void version3GetsPushesBesideRepliesAndItsOwnMessagesAfterThem() throws Exception {
        RedisSocket client = connect();
        call(client, "HELLO 3");
        assertThat(call(client, "SUBSCRIBE a")).isEqualTo(">3 subscribe a :1");
        for (int i = 0; i < 20; i++) {
            send(client, "MULTI", "PUBLISH a 1", "PING", "PUBLISH a 2", "EXEC");
            assertThat(next(client, 7)).endsWith("*3 :1 +PONG :1", ">3 message a 1", ">3 message a 2");
        }
        send(client, "BLPOP k 0");
        call(other, "PUBLISH a 3");
        assertThat(next(client)).isEqualTo(">3 message a 3");
    }

    @Test
    void pubsubDescribesTheSubscriptions() throws Exception {
        subscribe(connect(), "SUBSCRIBE a1", "SUBSCRIBE b", "PSUBSCRIBE p*", "SSUBSCRIBE s");
        subscribe(connect(), "SUBSCRIBE a1", "PSUBSCRIBE p*", "PSUBSCRIBE q*");
        assertThat(call(other, "PUBSUB CHANNELS")).isEqualTo("*2 a1 b");
        assertThat(call(other, "PUBSUB CHANNELS a*")).isEqualTo("*1 a1");
        assertThat(call(other, "PUBSUB NUMSUB a1 s a1")).isEqualTo("*6 a1 :2 s :0 a1 :2");
        assertThat(call(other, "PUBSUB NUMPAT")).isEqualTo(":2");
        assertThat(call(other, "PUBSUB SHARDCHANNELS")).isEqualTo("*1 s");
        assertThat(call(other, "PUBSUB SHARDNUMSUB s")).isEqualTo("*2 s :1");
        assertThat(call(other, "PUBSUB HELP")).contains("SHARDNUMSUB");
        awaitMetric("varve_redis_subscribers", 2);
    }

    @Test
    void deletedAndExpiredKeysAreNotified() throws Exception {
        RedisSocket events = subscribe(connect(), "PSUBSCRIBE __keyevent@*", "SUBSCRIBE __keyspace@3__:e");
        RedisSocket all = subscribe(connect(), "PSUBSCRIBE *");
        call(other, "MSET a 1 b 1 h 1");
        call(other, "DEL a missing");
        call(other, "RENAME b c");
        http("DELETE", "/v1/key?key=h", "");
        call(other, "SELECT 3");
        call(other, "SET e 1 PX 20");

        assertThat(next(events, 5))
                .containsExactly(
                        "*4 pmessage __keyevent@* __keyevent@0__:del a",
                        "*4 pmessage __keyevent@* __keyevent@0__:del b",
                        "*4 pmessage __keyevent@* __keyevent@0__:del h",
                        "*3 message __keyspace@3__:e expired",
                        "*4 pmessage __keyevent@* __keyevent@3__:expired e");
        call(other, "PUBLISH end 1");
        assertThat(next(all)).isEqualTo("*4 pmessage * end 1");

        assertThat(call(other, "CONFIG GET notify-keyspace-events")).endsWith(" xKE");
    }

    @Test
    void usersGetOnlyWhatTheyMayRead() throws Exception {
        RedisSocket client = connectAs("reader", "{'read':'app/'},{'write':'@redis-db/2/jobs'}");
        subscribe(connect(), "SUBSCRIBE secret", "SUBSCRIBE app/a");
        assertThat(call(client, "SUBSCRIBE app/a secret")).startsWith("-NOPERM");
        assertThat(call(client, "PUBLISH app/a 1")).startsWith("-NOPERM");
        assertThat(call(client, "PUBSUB NUMSUB secret")).startsWith("-NOPERM");
        assertThat(call(client, "PUBSUB CHANNELS")).isEqualTo("*1 app/a");
        assertThat(call(client, "PUBLISH jobs.done 1")).isEqualTo(":0");
        subscribe(client, "PSUBSCRIBE *", "SUBSCRIBE __keyevent@0__:del", "SUBSCRIBE +switch-master");

        call(other, "MSET secret 1 app/k 1");
        for (String write : List.of(
                "PUBLISH secret 1",
                "PUBLISH +switch-master forged",
                "DEL secret",
                "DEL app/k",
                "PUBLISH jobs.done 2",
                "PUBLISH app/a 3")) {
            call(other, write);
        }

        assertThat(next(client, 2)).containsExactly("*3 message __keyevent@0__:del app/k", "*4 pmessage * app/a 3");
    }

    @ParameterizedTest
    @CsvSource({"SUBSCRIBE chat:1, PUBLISH", "PSUBSCRIBE *, PUBLISH", "SSUBSCRIBE chat:1, SPUBLISH"})
    void theMessagesOfADatabaseStayAmongItsUsers(String subscription, String publish) throws Exception {
        Map<String, String> rights = new LinkedHashMap<>();
        rights.put("three", "{'write':'@redis-db/3/'}");
        rights.put("four", "{'write':'@redis-db/4/chat'}");
        rights.put("chat", "{'write':'chat:'}");
        rights.put("all", "{'write':''}");
        rights.put("both", "{'write':'@redis-db/3/'},{'write':'@redis-db/4/'}");
        Map<String, RedisSocket> listeners = new HashMap<>();
        Map<String, RedisSocket> senders = new HashMap<>();
        for (String user : rights.keySet()) {
            listeners.put(user, subscribe(connectAs(user, rights.get(user)), subscription));
            senders.put(user, connectAs(user, rights.get(user)));
        }
        String script = "EVAL redis.call('select',3)return(redis.call('" + publish + "','chat:1','script')) 0";

        assertThat(call(senders.get("three"), publish + " chat:1 three")).isEqualTo(":3");
        assertThat(call(senders.get("four"), publish + " chat:1 four")).isEqualTo(":3");
        assertThat(call(senders.get("chat"), publish + " chat:1 chat")).isEqualTo(":2");
        assertThat(call(senders.get("all"), publish + " chat:1 all")).isEqualTo(":2");
        assertThat(call(senders.get("both"), script)).isEqualTo(":3");
        assertThat(call(senders.get("both"), publish + " chat:1 both")).isEqualTo(":4");
        assertThat(call(senders.get("chat"), publish + " chat:1 end")).isEqualTo(":2");

        Map<String, String> expected = Map.of(
                "three", "three script both",
                "four", "four both",
                "chat", "chat all end",
                "all", "three four chat all script both end",
                "both", "three four script both");
        for (String user : rights.keySet()) {
            String[] messages = expected.get(user).split(" ", -1);
            assertThat(next(listeners.get(user), messages.length))
                    .as(user)
                    .map(message -> message.substring(message.lastIndexOf(' ') + 1))
                    .containsExactly(messages);
            http("DELETE", "/v1/users/" + user, "");
        }
    }

    @ParameterizedTest
    @CsvSource({"SUBSCRIBE, ''", "SSUBSCRIBE, SHARD"})
    void pubsubShowsTheSubscribersOfADatabaseOnlyToItsUsers(String subscribe, String shard) throws Exception {
        RedisSocket jobs = connectAs("jobs" + shard.length(), "{'write':'@redis-db/3/'}");
        RedisSocket rooms = connectAs("rooms" + shard.length(), "{'write':'room'}");
        subscribe(
                connectAs("worker" + shard.length(), "{'read':'@redis-db/3/'}"),
                subscribe + " room1",
                subscribe + " room3",
                "PSUBSCRIBE room3*");
        subscribe(
                connectAs("guest" + shard.length(), "{'read':'room'}"),
                subscribe + " room1",
                subscribe + " room2",
                "PSUBSCRIBE room2*");
        subscribe(connect(), subscribe + " room1", subscribe + " secret", "PSUBSCRIBE secret*");

        assertThat(call(jobs, "PUBSUB " + shard + "CHANNELS")).isEqualTo("*2 room1 room3");
        assertThat(call(rooms, "PUBSUB " + shard + "CHANNELS")).isEqualTo("*2 room1 room2");
        assertThat(call(other, "PUBSUB " + shard + "CHANNELS")).isEqualTo("*4 room1 room2 room3 secret");
        String numsub = "PUBSUB " + shard + "NUMSUB room1 room2 room3";
        assertThat(call(jobs, numsub)).isEqualTo("*6 room1 :1 room2 :0 room3 :1");
        assertThat(call(rooms, numsub)).isEqualTo("*6 room1 :2 room2 :1 room3 :0");
        assertThat(call(other, numsub)).isEqualTo("*6 room1 :3 room2 :1 room3 :1");
        assertThat(call(jobs, "PUBSUB NUMPAT")).isEqualTo(":1");
        assertThat(call(rooms, "PUBSUB NUMPAT")).isEqualTo(":1");
    }

    @Test
    void belowLevel10TheUserOfADatabaseSharesTheChannelsOfOthers(@TempDir Path directory) throws Exception {
        VarveServer usual = server;
        try (VarveServer held = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxLevel(ClusterLevel.BASE))
                .build())) {
            server = held;
            RedisSocket three = subscribe(connectAs("three", "{'write':'@redis-db/3/'}"), "SUBSCRIBE news");
            assertThat(call(connect(), "PUBLISH news 1")).isEqualTo(":1");
            assertThat(next(three)).isEqualTo("*3 message news 1");
        } finally {
            server = usual;
        }
    }

    @Test
    void noClientSpeaksForTheServer() throws Exception {
        RedisSocket one = connectAs("one", "{'write':'@redis-db/1/'}");
        RedisSocket two = subscribe(connectAs("two", "{'write':'@redis-db/2/'}"), "PSUBSCRIBE *");
        RedisSocket all = subscribe(connect(), "PSUBSCRIBE *");

        assertThat(call(other, "PUBLISH +switch-master forged")).startsWith("-NOPERM only the server");
        for (String channel : List.of("+switch-master", "-sdown", "__keyevent@2__:expired", "__keyspace@2__:k")) {
            assertThat(call(one, "PUBLISH " + channel + " k")).startsWith("-NOPERM");
            assertThat(call(one, "EVAL return(redis.call('publish',ARGV[1],'k')) 0 " + channel))
                    .contains("NOPERM");
        }
        assertThat(call(one, "PUBLISH __keyevent@1__:expired k")).isEqualTo(":1");
        assertThat(call(connectAs("two", "{'write':'@redis-db/2/'}"), "PUBLISH +4618471 call"))
                .isEqualTo(":2");

        assertThat(next(two)).isEqualTo("*4 pmessage * +4618471 call");
        assertThat(next(all)).isEqualTo("*4 pmessage * __keyevent@1__:expired k");
    }

    @Test
    void countsAndListsLeaveOutWhatBelongsToOthers() throws Exception {
        subscribe(connectAs("stranger", "{'read':'b/'}"), "PSUBSCRIBE *x", "PSUBSCRIBE b/*");
        subscribe(connectAs("owner", "{'write':'a/'}"), "PSUBSCRIBE *");
        subscribe(connect(), "PSUBSCRIBE a/*", "SUBSCRIBE __keyspace@1__:k", "SUBSCRIBE __keyspace@2__:secret");
        RedisSocket owner = connectAs("owner", "{'write':'a/'}");

        assertThat(call(owner, "PUBLISH a/x 1")).isEqualTo(":2");
        assertThat(call(owner, "PUBSUB NUMPAT")).isEqualTo(":2");
        assertThat(call(other, "PUBSUB NUMPAT")).isEqualTo(":4");
        RedisSocket first = connectAs("first", "{'read':'@redis-db/1/'}");
        assertThat(call(first, "PUBSUB CHANNELS")).isEqualTo("*1 __keyspace@1__:k");
        assertThat(call(first, "PUBSUB NUMSUB __keyspace@2__:secret")).startsWith("-NOPERM");
    }

    @Test
    void aSubscriberThatLosesItsRightGetsNothingMoreAndIsClosed() throws Exception {
        RedisSocket exact = subscribe(connectAs("fickle", "{'read':'a'},{'read':'b'}"), "SUBSCRIBE a");
        RedisSocket pattern = subscribe(connectAs("fickle", "{'read':'a'},{'read':'b'}"), "PSUBSCRIBE *");

        grant("fickle", "{'read':'b'}");
        call(other, "PUBLISH a 1");
        call(other, "PUBLISH b 2");

        assertThat(next(pattern)).isEqualTo("*4 pmessage * b 2");
        assertThatThrownBy(exact::reply).isInstanceOf(IOException.class).isNotInstanceOf(SocketTimeoutException.class);
        http("DELETE", "/v1/users/fickle", "");
        assertClosed(pattern);
    }

    @Test
    void aSlowSubscriberIsClosedAndDelaysNobody() throws Exception {
        RedisSocket slow = subscribe(connect(), "SUBSCRIBE a");
        RedisSocket quick = subscribe(connect(), "SUBSCRIBE a");
        String message = "x".repeat(1 << 20);

        String receivers = "";
        for (int i = 0; i < 64 && !receivers.equals(":1"); i++) {
            receivers = other.call("PUBLISH", "a", message);
            assertThat(quick.reply().length()).isGreaterThan(message.length());
        }

        assertThat(receivers).isEqualTo(":1");
        assertClosed(slow);
    }

    @Test
    void aSubscriberMayPauseDuringABurst() throws Exception {
        RedisSocket paused = subscribe(connect(), "SUBSCRIBE a");
        RedisSocket quick = subscribe(connect(), "SUBSCRIBE a");
        String message = "x".repeat(900_000);
        for (int i = 0; i < 25; i++) {
            other.call("PUBLISH", "a", message);
            quick.reply();
        }

        assertThat(unsentBytes()).isGreaterThan(8 << 20);
        for (int i = 0; i < 25; i++) {
            assertThat(paused.reply().length()).isGreaterThan(message.length());
        }
    }

    @Test
    void aFullBudgetClosesTheSlowSubscribersOfTheHeaviestUser() throws Exception {
        String message = "x".repeat(1 << 20);
        RedisSocket paused = subscribe(connectAs("modest", "{'read':'b'}"), "SUBSCRIBE b");
        for (int i = 0; i < 6; i++) {
            other.call("PUBLISH", "b", message);
        }
        RedisSocket quick = subscribe(connectAs("greedy", "{'read':'a'}"), "SUBSCRIBE a");
        String secret =
                http("POST", "/v1/users/greedy/secrets", "").replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        List<RedisSocket> slow = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            slow.add(connect());
            slow.getLast().call("AUTH", secret);
            subscribe(slow.getLast(), "SUBSCRIBE a");
        }

        for (int i = 0; i < 12; i++) {
            other.call("PUBLISH", "a", message);
            assertThat(quick.reply().length()).isGreaterThan(message.length());
            assertThat(unsentBytes()).isLessThan(40 << 20);
        }

        assertThat(Long.parseLong(other.call("PUBLISH", "a", "1").substring(1))).isLessThan(slow.size());
        for (int i = 0; i < 6; i++) {
            assertThat(paused.reply().length()).isGreaterThan(message.length());
        }
    }

    private double unsentBytes() throws Exception {
        return Double.parseDouble(http("GET", "/metrics", "").replaceAll("(?s).*\nvarve_unsent_bytes (\\S+).*", "$1"));
    }

    @Test
    void namesPatternsAndSubscriptionsHaveLimits() throws Exception {
        String tooLong = "c".repeat(4097);
        assertThat(call(other, "PUBLISH " + tooLong + " 1")).contains("the limit is 4096");
        assertThat(call(other, "SUBSCRIBE " + tooLong)).contains("the limit is 4096");
        assertThat(call(other, "PSUBSCRIBE " + numbered("*" + "a".repeat(4000), 9)))
                .contains("the limit is 32768");
        assertThat(call(other, "SUBSCRIBE " + numbered("c", 20_000)))
                .startsWith("-ERR")
                .contains("--memory");
        assertThat(call(other, "PING")).as("nothing was subscribed").isEqualTo("+PONG");
    }

    private static String numbered(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(i -> prefix + i).collect(Collectors.joining(" "));
    }
}
