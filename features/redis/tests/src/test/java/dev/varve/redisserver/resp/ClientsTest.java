package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** {@code CLIENT LIST}, {@code KILL} and {@code UNBLOCK}, and {@code CONFIG}, on one server. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ClientsTest extends WaitingFixture {

    private static final String RIGHTS = "{'write':'app/'}";

    private static String id(RedisSocket client) throws IOException {
        return call(client, "CLIENT ID").substring(1);
    }

    @Test
    void theListDescribesEachConnection() throws Exception {
        RedisSocket worker = connect();
        RedisSocket subscriber = connect();
        String id = id(worker);
        call(worker, "CLIENT SETNAME worker\0\nhidden"); // Lists end a name at a zero byte.
        call(worker, "SELECT 3");
        send(worker, "BLPOP jobs 0");
        call(subscriber, "SUBSCRIBE a");
        awaitMetric("varve_redis_blocked_clients", 1);

        assertThat(call(other, "CLIENT LIST ID " + id))
                .hasLineCount(1)
                .contains(
                        "id=" + id + " addr=127.0.0.1:", " name=worker ", " flags=b db=3 ", " cmd=blpop user=default ");
        assertThat(call(other, "CLIENT LIST TYPE pubsub")).hasLineCount(1).contains(" flags=P ", " sub=1 psub=0 ");
        assertThat(call(other, "CLIENT LIST")).contains("name=worker", "flags=P", "cmd=client");
        assertThat(call(other, "CLIENT LIST TYPE odd")).isEqualTo("-ERR Unknown client type 'odd'");
        call(other, "MULTI");
        call(other, "CLIENT LIST");
        assertThat(call(other, "EXEC")).isEqualTo("*1 -ERR CLIENT LIST cannot be part of a transaction");
    }

    @Test
    @Tag("proof")
    void aListIsCompleteOrRefused() throws Exception {
        String text = "n".repeat(1024);
        for (int clients = 1; clients <= 1300; clients++) { // Each has a line of 3.3 KB.
            RedisSocket client = connect();
            for (String line : List.of("SETNAME ", "SETINFO LIB-NAME ", "SETINFO LIB-VER ")) {
                call(client, "CLIENT " + line + text);
            }
            if (clients == 1200) {
                assertThat(other.call("CLIENT", "LIST")
                                .lines()
                                .filter(line -> line.contains(text))
                                .count())
                        .isEqualTo(1200);
            }
        }
        assertThat(other.call("CLIENT", "LIST").substring(0, 40)).startsWith("-ERR the list of a node has more than");
    }

    @Test
    void killClosesTheMatchingConnectionsAndSparesItsOwn() throws Exception {
        RedisSocket victim = connect();
        String address = call(victim, "CLIENT INFO").replaceAll("(?s).* addr=(\\S+).*", "$1");

        assertThat(call(other, "CLIENT KILL ID " + id(victim) + " TYPE pubsub")).isEqualTo(":0");
        assertThat(call(other, "CLIENT KILL ID " + id(other))).isEqualTo(":0");
        assertThat(call(other, "CLIENT KILL " + address)).isEqualTo("+OK");
        assertThatIOException().isThrownBy(victim::reply);
        assertThat(call(other, "CLIENT KILL 127.0.0.1:1")).isEqualTo("-ERR No such client");
        assertThat(call(other, "CLIENT KILL ID " + id(other) + " SKIPME no")).isEqualTo(":1");
        assertThatIOException().isThrownBy(other::reply);
    }

    @Test
    void killSparesConnectionsThatAreYoungerThanMaxage() throws Exception {
        RedisSocket victim = connect();
        String kill = "CLIENT KILL ID " + id(victim) + " MAXAGE ";

        assertThat(call(other, kill + "100000")).isEqualTo(":0");
        assertThat(call(other, kill + "0")).isEqualTo("-ERR maxage should be greater than 0");
        assertThat(call(other, kill + "old")).isEqualTo("-ERR maxage is not an integer or out of range");
        until("it is a second old", () -> call(other, kill + "1").equals(":1"));
        assertThatIOException().isThrownBy(victim::reply);
    }

    @Test
    void unblockEndsABlockingCommand() throws Exception {
        RedisSocket worker = connect();
        String id = id(worker);
        assertThat(call(other, "CLIENT UNBLOCK " + id)).isEqualTo(":0");

        send(worker, "BLPOP jobs 0");
        until("it blocks", () -> call(other, "CLIENT UNBLOCK " + id).equals(":1"));
        assertThat(next(worker)).isEqualTo("*-1");
        send(worker, "BLPOP jobs 0");
        until("it blocks", () -> call(other, "CLIENT UNBLOCK " + id + " ERROR").equals(":1"));
        assertThat(next(worker)).startsWith("-UNBLOCKED");
    }

    @Test
    void aUserReachesOnlyTheConnectionsOfThatUser() throws Exception {
        RedisSocket ann = connectAs("ann", RIGHTS);
        RedisSocket annAgain = connectAs("ann", RIGHTS);
        RedisSocket namedDefault = connectAs("default", RIGHTS);

        assertThat(call(ann, "CLIENT LIST").lines()).hasSize(2).allMatch(line -> line.contains(" user=ann "));
        assertThat(call(namedDefault, "CLIENT LIST")).hasLineCount(1);
        assertThat(call(ann, "CLIENT KILL USER default")).isEqualTo(":0");
        assertThat(call(namedDefault, "CLIENT KILL ID " + id(other))).isEqualTo(":0");
        assertThat(call(ann, "CLIENT KILL TYPE normal")).isEqualTo(":1");
        assertThatIOException().isThrownBy(annAgain::reply);
        assertThat(call(other, "CLIENT KILL USER ann")).isEqualTo(":1");
    }

    @Test
    void skippingAReplyDoesNotTurnRepliesOn() throws Exception {
        send(other, "CLIENT REPLY OFF", "CLIENT REPLY SKIP", "ECHO a", "ECHO b", "CLIENT REPLY ON");
        assertThat(next(other)).isEqualTo("+OK");
    }

    @Test
    void configChangesAllSettingsOrNone() throws Exception {
        assertThat(call(other, "CONFIG SET lua-time-limit 70 appendonly no"))
                .startsWith("-ERR CONFIG SET cannot change 'appendonly'");
        assertThat(call(other, "CONFIG GET lua-time-limit")).isEqualTo("*2 lua-time-limit 30000");
        assertThat(call(other, "CONFIG SET lua-time-limit 70 set-max-intset-entries 3"))
                .isEqualTo("+OK");
        assertThat(call(other, "CONFIG GET busy-* *intset*"))
                .isEqualTo("*4 busy-reply-threshold 70 set-max-intset-entries 3");
        assertThat(call(other, "CONFIG SET lua-time-limit soon")).contains("couldn't be parsed into an integer");
    }
}
