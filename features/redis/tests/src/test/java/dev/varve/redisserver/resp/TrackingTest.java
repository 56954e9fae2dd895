package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Client-side caching on one server. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TrackingTest extends WaitingFixture {

    private static final String ALL = ">2 invalidate _";

    private static RedisSocket tracking(RedisSocket client, String options) throws IOException {
        call(client, "HELLO 3");
        assertThat(call(client, ("CLIENT TRACKING ON " + options).strip())).isEqualTo("+OK");
        return client;
    }

    private static String invalidation(String key) {
        return ">2 invalidate *1 " + key;
    }

    @Test
    void eachKindOfChangeInvalidatesAReadKeyOnce() throws Exception {
        RedisSocket client = tracking(connect(), "");
        call(other, "HSET hash f 1");
        call(other, "SELECT 3");
        call(other, "SET late 1");
        call(other, "SELECT 0");
        RedisSocket fresh = tracking(connect(), "");
        for (String line : List.of("MGET a http", "HGET hash f", "SELECT 3", "GET late")) {
            call(fresh, line);
        }

        for (String line :
                List.of("SET unread 1", "SET a 1", "SET a 2", "HSET hash f 2", "PEXPIRE @redis-db/3/late 1")) {
            call(other, line);
        }
        for (String key : List.of("a", "hash", "late")) {
            assertThat(next(fresh)).isEqualTo(invalidation(key));
        }
        http("PUT", "/v1/key?key=http", "1");
        assertThat(next(fresh)).isEqualTo(invalidation("http"));
        call(other, "FLUSHALL");
        assertThat(next(fresh)).isEqualTo(ALL);
        assertThat(next(client)).isEqualTo(ALL);
    }

    /** The log can report the first write after the read that has seen it. A client may miss that invalidation. */
    @Test
    void aKeyThatIsReadJustAfterAWriteIsInvalidatedByTheNextOne() throws Exception {
        RedisSocket client = tracking(connect(), "");
        for (int i = 0; i < 5; i++) {
            String key = "k" + i;
            send(client, "SET " + key + " 1", "MGET " + key + " a" + i + " b" + i);
            assertThat(List.of(next(client), next(client))).containsExactly("+OK", "*3 1 _ _");
            call(other, "SET a" + i + " 1");
            until("the log is read", () -> next(client).equals(invalidation("a" + key.substring(1))));

            call(other, "SET " + key + " 2");
            call(other, "SET b" + i + " 1");

            assertThat(List.of(next(client), next(client))).containsExactly(invalidation(key), invalidation("b" + i));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"EVAL", "EVAL_RO"})
    void aScriptThatReadsAnUndeclaredKeyEmptiesTheCacheAfterItsReply(String command) throws Exception {
        RedisSocket client = tracking(connect(), "");
        String script = command + " return(redis.call('exists','b')) ";

        send(client, script + "2 c b", "PING", script + "1 a", "PING", script + "0", "PING");

        for (String reply : List.of(":0", "+PONG", ":0", ALL, "+PONG", ":0", ALL, "+PONG")) {
            assertThat(next(client)).isEqualTo(reply);
        }
    }

    @Test
    void aRangeDeleteEmptiesOnlyTheCachesThatItConcerns() throws Exception {
        RedisSocket inside = tracking(connect(), "");
        RedisSocket outside = tracking(connect(), "");
        call(inside, "GET app/k");
        call(outside, "GET k");

        http("DELETE", "/v1/keys?prefix=app/", "");
        call(other, "SET k 1");

        assertThat(next(inside)).isEqualTo(ALL);
        assertThat(next(outside)).isEqualTo(invalidation("k"));
    }

    @Test
    void anOwnWriteIsInvalidatedBeforeTheNextReply() throws Exception {
        RedisSocket client = tracking(connect(), "");
        call(client, "GET k");

        send(client, "SET k 1", "PING");

        for (String reply : List.of("+OK", invalidation("k"), "+PONG")) {
            assertThat(next(client)).isEqualTo(reply);
        }
    }

    @Test
    void aWriteThatTheReadHasSeenInvalidatesNothing() throws Exception {
        RedisSocket client = tracking(connect(), "");
        for (int i = 0; i < 10; i++) {
            call(other, "SET k" + i + " 1");
            assertThat(call(client, "GET k" + i)).isEqualTo("1");
        }

        call(other, "SET k9 2");

        assertThat(next(client)).isEqualTo(invalidation("k9"));
        assertThat(call(other, "INFO stats")).contains("tracking_total_keys:9\r", "tracking_total_items:9\r");
    }

    @ParameterizedTest
    @ValueSource(strings = {"NOLOOP", "NOLOOP BCAST"})
    void noLoopLeavesOutOnlyTheClientsOwnChanges(String options) throws Exception {
        RedisSocket client = tracking(connect(), options);
        call(client, "MGET plain scripted end");

        assertThat(call(client, "SET plain 1")).isEqualTo("+OK");
        assertThat(call(client, "EVAL return(redis.call('incr',KEYS[1])) 1 scripted"))
                .isEqualTo(":1");
        call(other, "SET end 1");
        assertThat(next(client)).isEqualTo(invalidation("end"));

        assertThat(call(client, "SETNX plain 2")).isEqualTo(":0");
        for (String key : List.of("plain", "scripted")) {
            call(other, "INCR " + key);
            assertThat(next(client)).isEqualTo(invalidation(key));
        }
    }

    @Test
    void aBroadcastHasOneMessageForEachWriteAndPrefix() throws Exception {
        RedisSocket client = tracking(connect(), "BCAST PREFIX a PREFIX b");

        assertThat(call(client, "MSET a1 1 a2 1")).isEqualTo("+OK");
        assertThat(next(client)).isEqualTo(">2 invalidate *2 a1 a2");
        call(other, "MSET a3 1 a4 1 b1 1 c1 1");

        assertThat(List.of(next(client), next(client))).containsExactly(">2 invalidate *2 a3 a4", invalidation("b1"));
    }

    @Test
    void theNumberOfKeysHasALimit() throws Exception {
        RedisSocket client = tracking(connect(), "");
        call(client, "MGET a b c");
        try {
            assertThat(call(other, "CONFIG SET tracking-table-max-keys 2")).isEqualTo("+OK");
            assertThat(next(client)).isEqualTo(invalidation("a"));
            assertThat(call(client, "EXISTS d")).isEqualTo(":0");
            assertThat(next(client)).isEqualTo(invalidation("b"));
        } finally {
            call(other, "CONFIG SET tracking-table-max-keys 1000000");
        }
    }

    @Test
    void anInvalidationWaitsForTheReplyThatItConcerns() throws Exception {
        RedisSocket client = tracking(connect(), "");
        RedisSocket witness = tracking(connect(), "");
        call(witness, "GET k");

        client.send(List.of("EVAL_RO", "redis.call('get', KEYS[1]) while true do end", "1", "k"));
        until("it has begun", () -> call(other, "CLIENT LIST").contains("cmd=eval_ro"));
        call(other, "SET k 1");
        assertThat(next(witness)).isEqualTo(invalidation("k"));
        until("it is killed", () -> call(other, "SCRIPT KILL").equals("+OK"));

        assertThat(next(client)).startsWith("-ERR Script killed");
        assertThat(next(client)).isEqualTo(invalidation("k"));
    }

    @Test
    void optInAndOptOutConcernTheNextCommandOrTransaction() throws Exception {
        RedisSocket in = tracking(connect(), "OPTIN");
        RedisSocket out = tracking(connect(), "OPTOUT");
        for (String line : List.of("GET a", "CLIENT CACHING YES", "MULTI", "PTTL c", "EXEC", "GET b")) {
            call(in, line);
        }
        for (String line : List.of("CLIENT CACHING NO", "MGET a b", "GET c")) {
            call(out, line);
        }

        for (String key : List.of("a", "b", "c")) {
            call(other, "SET " + key + " 1");
        }

        assertThat(next(in)).isEqualTo(invalidation("c"));
        assertThat(next(out)).isEqualTo(invalidation("c"));
    }

    @Test
    void anExceptionWithinATransactionSparesItsEarlierReads() throws Exception {
        RedisSocket client = tracking(connect(), "OPTOUT");
        for (String line : List.of("MULTI", "GET a", "CLIENT CACHING NO", "EXEC", "GET b")) {
            call(client, line);
        }

        call(other, "SET a 1");
        call(other, "SET b 1");

        assertThat(next(client)).isEqualTo(invalidation("a"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aKeyThatIsSetReadAndDeletedByAScriptIsInvalidated(boolean inTransaction) throws Exception {
        RedisSocket client = tracking(connect(), "");
        call(client, "GET end");
        String lines = "SET k 1|GET k|EVAL redis.call('del','k') 0";

        send(client, (inTransaction ? "MULTI|" + lines + "|EXEC|ECHO done" : lines + "|ECHO done").split("\\|", -1));
        List<String> received = new ArrayList<>();
        while (!received.contains("done")) {
            received.add(next(client));
        }
        call(other, "SET end 1");
        while (!received.contains(invalidation("end"))) {
            received.add(next(client));
        }

        assertThat(received).contains(invalidation("k"));
    }

    @Test
    void theReplyOfABlockingReadIsInvalidatedAtOnce() throws Exception {
        RedisSocket client = tracking(connect(), "");
        call(other, "XADD s 1-1 a 1");

        assertThat(call(client, "XREAD BLOCK 1 STREAMS s 0")).contains("1-1");
        assertThat(call(client, "PING")).isEqualTo(invalidation("s"));
        assertThat(next(client)).isEqualTo("+PONG");
        assertThat(call(client, "XREAD BLOCK 1 STREAMS s $")).isEqualTo("_");
        assertThat(next(client)).isEqualTo(invalidation("s"));
    }

    @Test
    void aKeyThatIsTooLongTakesNoRoomInTheTable() throws Exception {
        RedisSocket modest = tracking(connectAs("modest", "{'read':''}"), "");
        RedisSocket greedy = tracking(connectAs("greedy", "{'read':''}"), "");
        call(modest, "MGET first second");

        greedy.send(List.of("GET", "x".repeat(2 << 20)));
        next(greedy);
        call(other, "SET second 1");

        assertThat(next(modest)).isEqualTo(invalidation("second"));
    }

    @Test
    void aUserLearnsOnlyOfKeysThatItMayRead() throws Exception {
        RedisSocket broadcast = tracking(connectAs("app", "{'read':'app/'}"), "BCAST PREFIX a PREFIX s");
        RedisSocket reading = tracking(connectAs("web", "{'read':'app/'}"), "");
        assertThat(call(reading, "GET secret")).startsWith("-NOPERM");
        call(reading, "GET app/k");

        call(other, "SET secret 1");
        call(other, "SET app/k 1");
        call(other, "SET app/k 2");

        assertThat(next(reading)).isEqualTo(invalidation("app/k"));
        assertThat(List.of(next(broadcast), next(broadcast))).containsOnly(invalidation("app/k"));
        grant("app", "{'read':'other/'}");
        assertThat(next(broadcast)).isEqualTo(ALL);
    }

    @Test
    void invalidationsAreRedirectedOnlyToTheSameUser() throws Exception {
        RedisSocket target = connectAs("pool", "{'read':'app/'}");
        RedisSocket client = connectAs("pool", "{'read':'app/'}");
        String id = call(target, "CLIENT ID").substring(1);
        assertThat(call(target, "SUBSCRIBE __redis__:invalidate")).endsWith(":1");
        assertThat(call(other, "CLIENT TRACKING ON REDIRECT " + id)).endsWith("does not exist");
        tracking(client, "REDIRECT " + id);
        call(client, "MGET app/a app/b");

        call(other, "SET app/a 1");
        assertThat(next(target)).isEqualTo("*3 message __redis__:invalidate *1 app/a");
        assertThat(call(other, "CLIENT KILL ID " + id)).isEqualTo(":1");
        call(other, "SET app/b 1");

        assertThat(next(client)).isEqualTo(">2 tracking-redir-broken :" + id);
        assertThat(call(client, "CLIENT TRACKINGINFO")).contains("on broken_redirect redirect :" + id);
    }

    @Test
    void aTargetThatHasSentQuitIsReportedAsLost() throws Exception {
        RedisSocket target = connect();
        String id = call(target, "CLIENT ID").substring(1);
        RedisSocket client = tracking(connect(), "REDIRECT " + id);
        call(client, "GET k");

        call(target, "QUIT"); // Its socket stays open.
        call(other, "SET k 1");

        assertThat(next(client)).isEqualTo(">2 tracking-redir-broken :" + id);
    }

    @Test
    void anOwnFlushIsInvalidatedAfterItsReply() throws Exception {
        RedisSocket client = tracking(connect(), "");
        for (int i = 0; i < 10; i++) {
            assertThat(List.of(call(client, "FLUSHALL"), next(client))).containsExactly("+OK", ALL);
        }
    }

    @Test
    void aFullTableInvalidatesTheOldestKeysOfTheGreediestUser() throws Exception {
        RedisSocket modest = tracking(connectAs("modest", "{'read':''}"), "");
        RedisSocket greedy = tracking(connectAs("greedy", "{'read':''}"), "");
        call(modest, "GET mine");
        String padding = "x".repeat(4000);

        String reply = ":0";
        for (int i = 0; reply.equals(":0"); i++) {
            assertThat(i).isLessThan(1000); // The table has at most 4 MiB.
            reply = call(greedy, "EXISTS " + i + padding);
        }

        assertThat(reply).isEqualTo(invalidation(0 + padding));
        assertThat(call(modest, "PING")).isEqualTo("+PONG");
    }

    @Test
    void wrongOptionsAreRefusedAndResetEndsTracking() throws Exception {
        RedisSocket client = tracking(connect(), "BCAST PREFIX ab NOLOOP");

        assertThat(call(client, "CLIENT TRACKING ON")).startsWith("-ERR You can't switch BCAST mode");
        assertThat(call(client, "CLIENT TRACKING ON BCAST PREFIX a"))
                .contains("'a' overlaps with an existing prefix 'ab'");
        assertThat(call(client, "CLIENT TRACKING ON BCAST PREFIX " + "p".repeat(257)))
                .contains("the limit is 256");
        assertThat(call(client, "CLIENT TRACKING ON BCAST" + " PREFIX p".repeat(128)))
                .contains("the limit is 128");
        assertThat(call(client, "CLIENT TRACKING ON BCAST PREFIX @redis-db/1/")).contains("in all databases");
        assertThat(call(client, "CLIENT TRACKING ON BCAST PREFIX")).isEqualTo("-ERR syntax error");
        assertThat(call(client, "CLIENT CACHING YES")).endsWith("in OPTIN mode.");
        assertThat(call(client, "CLIENT TRACKINGINFO"))
                .isEqualTo("%3 flags ~3 on bcast noloop redirect :0 prefixes *1 ab");
        call(client, "RESET");
        assertThat(call(client, "CLIENT GETREDIR")).isEqualTo(":-1");
    }
}
