package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BlockingTest extends WaitingFixture {

    private static long blocked(RedisSocket client) throws IOException {
        return Long.parseLong(client.call("INFO", "clients").replaceAll("(?s).*blocked_clients:(\\d+).*", "$1"));
    }

    /** Sends commands, and returns when the server counts one more blocked client. */
    private RedisSocket block(RedisSocket client, String... lines) throws Exception {
        long before = blocked(other);
        send(client, lines);
        until(lines[0] + " blocks", () -> blocked(other) == before + 1);
        return client;
    }

    private RedisSocket block(String... lines) throws Exception {
        return block(connect(), lines);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            BLPOP a k 0                             | RPUSH k 1 2     | *2 k 1
            BRPOP k k 0                             | RPUSH k 1 2     | *2 k 2
            BLMOVE k to RIGHT LEFT 0                | RPUSH k 1 2     | 2
            BRPOPLPUSH k to 0                       | RPUSH k 1 2     | 2
            BLMPOP 0 2 a k LEFT COUNT 5             | RPUSH k 1 2     | *2 k *2 1 2
            BZPOPMIN k 0                            | ZADD k 1 x 2 y  | *3 k x 1
            BZPOPMAX a k 0                          | ZADD k 1 x 2 y  | *3 k y 2
            BZMPOP 0 1 k MAX                        | ZADD k 1 x 2 y  | *2 k *1 *2 y 2
            XREAD BLOCK 0 STREAMS s $               | XADD s 2-0 f v  | *1 *2 s *1 *2 2-0 *2 f v
            XREAD BLOCK 0 STREAMS k s $ $           | XADD k 1-0 f v  | *1 *2 k *1 *2 1-0 *2 f v
            XREAD BLOCK 0 STREAMS k +               | XADD k 1-0 f v  | *1 *2 k *1 *2 1-0 *2 f v
            XREADGROUP GROUP g c BLOCK 0 STREAMS s > | XADD s 2-0 f v | *1 *2 s *1 *2 2-0 *2 f v
            """)
    void eachCommandWaitsForItsElementInItsDatabase(String command, String write, String reply) throws Exception {
        RedisSocket client = connect();
        RedisSocket writer = connect();
        call(client, "SELECT 3");
        call(writer, "SELECT 3");
        call(writer, "XADD s 1-0 old entry");
        call(writer, "XGROUP CREATE s g $");
        call(writer, "XGROUP CREATECONSUMER s g c");
        block(client, command);

        call(other, write.replace(" 1 ", " 7 ").replace(" v", " elsewhere"));
        call(writer, write);

        assertThat(next(client)).isEqualTo(reply);
        assertThat(blocked(other)).isZero();
    }

    @Test
    void anIdleWorkerGetsNilAndWritesNothing() throws Exception {
        call(other, "XGROUP CREATE s g $ MKSTREAM");
        long revision = server.store().revision();

        for (String command : List.of(
                "BLPOP k 0.001", "BLMOVE k to LEFT LEFT 0.001", "BZMPOP 0.001 1 k MIN", "XREAD BLOCK 1 STREAMS s $")) {
            assertThat(call(other, command)).as(command).isEqualTo("*-1");
        }

        assertThat(server.store().revision()).isEqualTo(revision);
    }

    @Test
    void aConsumerThatOnlyWaitsIsSeenAtEachCall() throws Exception {
        call(other, "XGROUP CREATE s g $ MKSTREAM");
        assertThat(call(other, "XREADGROUP GROUP g c BLOCK 1 STREAMS s >")).isEqualTo("*-1");
        until("it is idle for 0.1 s", () -> call(other, "XINFO CONSUMERS s g").matches(".* idle :\\d{3,} .*"));
        String before = call(other, "XINFO STREAM s FULL");
        assertThat(before).contains("name c seen-time");

        assertThat(call(other, "XREADGROUP GROUP g c BLOCK 1 STREAMS s >")).isEqualTo("*-1");

        assertThat(call(other, "XINFO STREAM s FULL")).isNotEqualTo(before);
    }

    @Test
    void mistakesAreReportedWithoutWaitingAndATransactionNeverWaits() throws Exception {
        call(other, "SET text 1");
        assertThat(call(other, "BLPOP k text 0")).startsWith("-WRONGTYPE");
        assertThat(call(other, "XREAD BLOCK 0 STREAMS text $")).startsWith("-WRONGTYPE");
        assertThat(call(other, "XREADGROUP GROUP g c BLOCK 0 STREAMS k >")).startsWith("-NOGROUP");
        assertThat(call(other, "BLMOVE k to UP LEFT 0")).isEqualTo("-ERR syntax error");
        assertThat(call(other, "BLMPOP 0 1 k LEFT COUNT 0")).startsWith("-ERR count");
        assertThat(call(other, "BLPOP k -1")).isEqualTo("-ERR timeout is negative");
        assertThat(call(other, "BLPOP " + "k ".repeat(4097) + "0")).contains("the limit is 4096");
        call(other, "MULTI");
        call(other, "BLPOP k 0");
        assertThat(call(other, "EXEC")).isEqualTo("*1 *-1");
    }

    @Test
    void theOldestWaitersGetTheElementsInOrder() throws Exception {
        RedisSocket ofOtherType = block("BZPOPMIN k 0");
        List<RedisSocket> clients = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            clients.add(block("BLPOP k 0"));
        }

        send(other, "RPUSH k 0 1 2 3 4 5 6", "BLPOP k 0.001"); // The newcomer must not overtake.

        for (int i = 0; i < 7; i++) {
            assertThat(next(clients.get(i))).isEqualTo("*2 k " + i);
        }
        assertThat(List.of(next(other), next(other))).containsExactly(":7", "*-1");
        call(other, "RPUSH k 7");
        assertThat(next(clients.getLast())).isEqualTo("*2 k 7");
        call(other, "ZADD k 1 m");
        assertThat(next(ofOtherType)).isEqualTo("*3 k m 1");
    }

    @Test
    void aWaiterThatFailsOrTakesAnotherKeyPassesItsElementOn() throws Exception {
        call(other, "SET text 1");
        RedisSocket failing = block("BRPOPLPUSH b text 0");
        RedisSocket both = block("BLPOP a b 0");
        RedisSocket last = block("BLPOP b 0");

        send(other, "MULTI", "RPUSH b 2", "RPUSH a 1", "EXEC");

        assertThat(next(failing)).startsWith("-WRONGTYPE");
        assertThat(next(both)).isEqualTo("*2 a 1");
        assertThat(next(last)).isEqualTo("*2 b 2");
    }

    /** Pushes race with waiters that join, and with plain pops. A lost wake-up would leave a client waiting. */
    @Test
    void noWakeUpIsLost() throws Exception {
        int rounds = 100;
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<Integer>> players = new ArrayList<>();
            for (int i = 0; i < 5; i++) {
                RedisSocket client = connect();
                String own = "k" + i % 2;
                players.add(threads.submit(() -> {
                    for (int round = 0; round < rounds; round++) {
                        String ball = call(client, "BLPOP " + own + " k0 k1 0");
                        assertThat(ball).endsWith(" ball");
                        call(client, "RPUSH k" + round % 2 + " ball");
                        if (call(client, "LPOP " + own).equals("ball")) {
                            call(client, "RPUSH " + own + " ball");
                        }
                    }
                    return rounds;
                }));
            }
            call(other, "RPUSH k0 ball");
            for (Future<Integer> player : players) {
                assertThat(player.get()).isEqualTo(rounds);
            }
        }
        assertThat(List.of(call(other, "LLEN k0"), call(other, "LLEN k1"))).containsExactlyInAnyOrder(":0", ":1");
    }

    @Test
    void aClientThatHasLeftTakesNoElementEvenBehindALongPipeline() throws Exception {
        RedisSocket gone = block("BLPOP k 0");
        RedisSocket busy = block("BLPOP k 0");
        busy.sendAll(Collections.nCopies(300, List.of("SET", "later", "x".repeat(1000))));

        gone.close();
        busy.close();
        until("both have left", () -> blocked(other) == 0);

        call(other, "RPUSH k 1");
        assertThat(call(other, "BLPOP k 0")).isEqualTo("*2 k 1");
        assertThat(call(other, "EXISTS later")).isEqualTo(":0");
    }

    @Test
    void pipelinedCommandsWaitTheirTurn() throws Exception {
        RedisSocket client = block("SET before 1", "BLPOP k 0", "SET after 1", "BLPOP k 0");
        assertThat(next(client)).isEqualTo("+OK");
        assertThat(call(other, "EXISTS before after")).isEqualTo(":1");

        call(other, "RPUSH k 1 2");

        assertThat(List.of(next(client), next(client), next(client))).containsExactly("*2 k 1", "+OK", "*2 k 2");
    }

    @Test
    void onlyAGroupStopsWaitingWhenItsKeyIsDeletedOrRetyped() throws Exception {
        RedisSocket list = block("BLPOP s 0");
        RedisSocket stream = block("XREAD BLOCK 0 STREAMS s $");
        for (String write : List.of("DEL s", "XGROUP DESTROY s g", "FLUSHALL", "PEXPIRE s 1", "SET s text")) {
            call(other, "XGROUP CREATE s g $ MKSTREAM");
            RedisSocket group = block("XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
            call(other, write);
            assertThat(next(group)).as(write).startsWith(write.startsWith("SET") ? "-WRONGTYPE" : "-NOGROUP");
        }

        call(other, "DEL s");
        call(other, "RPUSH s 1");
        assertThat(next(list)).isEqualTo("*2 s 1");
        call(other, "XADD s 1-0 f v");
        assertThat(next(stream)).contains("1-0");
    }

    @Test
    void aLargeElementArrivesWhole() throws Exception {
        RedisSocket client = block("BLPOP k 0");
        String large = "x".repeat(3 << 20);
        other.call("RPUSH", "k", large);
        assertThat(client.reply().equals("*2 $1 k $" + large.length() + " " + large))
                .isTrue();
    }

    @Test
    void rightsAreCheckedAtTheStartAndAtEachTry() throws Exception {
        RedisSocket worker = connectAs("worker", "{'write':'app/'},{'read':'all/'}");
        assertThat(call(worker, "BLPOP all/k 0")).startsWith("-NOPERM");
        assertThat(call(worker, "BLMOVE app/k all/k LEFT LEFT 0")).startsWith("-NOPERM");
        assertThat(call(worker, "XREAD BLOCK 1 STREAMS all/s $")).isEqualTo("*-1");
        block(worker, "BLPOP app/k 0");
        RedisSocket next = block("BLPOP app/k 0");

        grant("worker", "{'read':'app/'}");
        call(other, "RPUSH app/k 1");

        assertThat(next(worker)).startsWith("-NOPERM");
        assertThat(next(next)).isEqualTo("*2 app/k 1");
    }

    @Test
    void aBlockedClientWhoseSecretIsRevokedIsClosed() throws Exception {
        RedisSocket worker = connectAs("leaving", "{'write':'app/'}");
        block(worker, "BLPOP app/k 0");

        http("DELETE", "/v1/users/leaving", "");

        assertThat(next(worker)).startsWith("-NOAUTH");
        assertThatThrownBy(() -> call(worker, "PING")).isInstanceOf(IOException.class);
    }

    @Test
    void waitersHaveALimitForTheirMemory() throws Exception {
        String keys =
                String.join(" ", IntStream.range(0, 4000).mapToObj(i -> "k" + i).toList());
        for (int i = 0; i < 4; i++) {
            block("BLPOP " + keys + " 0");
        }
        assertThat(call(other, "BLPOP " + keys + " 0"))
                .as("other connections hold the memory")
                .startsWith("-LOADING")
                .contains("--memory");
    }

    @Test
    void aStoppingServerAnswersWaitersAndClosesSubscribers(@TempDir Path directory) throws Exception {
        VarveServer stopping = start(directory);
        int port = Objects.requireNonNull(stopping.respAddress()).getPort();
        try (RedisSocket waiter = new RedisSocket(port);
                RedisSocket subscriber = new RedisSocket(port)) {
            send(waiter, "BLPOP k 0");
            until("it blocks", () -> blocked(subscriber) == 1);
            call(subscriber, "SUBSCRIBE news");

            stopping.close();

            assertThat(next(waiter)).startsWith("-LOADING the server is stopping");
            assertThatThrownBy(subscriber::reply).hasMessageContaining("has closed");
        } finally {
            stopping.close();
        }
    }
}
