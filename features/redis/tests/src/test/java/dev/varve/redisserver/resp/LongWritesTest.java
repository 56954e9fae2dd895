package dev.varve.redisserver.resp;

import static dev.varve.redisserver.resp.WaitingFixture.call;
import static dev.varve.redisserver.resp.WaitingFixture.next;
import static dev.varve.redisserver.resp.WaitingFixture.send;
import static dev.varve.redisserver.resp.WaitingFixture.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.ManualTime;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Clients beside an endless script. The server's clock moves only when a test advances it. */
@Timeout(120)
class LongWritesTest {

    private static final List<String> ENDLESS = List.of("EVAL", "while true do end", "1", "k");

    private final ManualTime time = new ManualTime();

    /** How often the threads of the read pool have read the clock. */
    private final AtomicLong poolReads = new AtomicLong();

    private final List<RedisSocket> clients = new ArrayList<>();

    /** Whether the threads of the read pool hang, as in a stalled disk. */
    private volatile boolean stalled;

    private volatile boolean hangs;
    private VarveServer server;
    private RedisSocket other;
    private RedisSocket script;

    private long clock() {
        if (Thread.currentThread().getName().startsWith("varve-read")) {
            while (stalled) {
                hangs = true;
                LockSupport.parkNanos(1_000_000);
            }
            poolReads.incrementAndGet();
        }
        return time.nanos();
    }

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        server = StoppedTime.start(
                ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .eventLoops(1)
                        .timeouts(Timeouts.defaults().withRequest(Duration.ofSeconds(5)))
                        .build(),
                this::clock);
        other = connect();
        script = connect();
        assertThat(call(other, "HSET h f v")).isEqualTo(":1");
        script.send(ENDLESS);
        awaitReads(1000);
    }

    @AfterEach
    void stop() throws IOException {
        stalled = false;
        time.advance(Duration.ofMinutes(1));
        for (RedisSocket client : clients) {
            client.close();
        }
        server.close();
    }

    private RedisSocket connect() throws IOException {
        clients.add(new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort()));
        assertThat(call(clients.getLast(), "PING")).isEqualTo("+PONG");
        return clients.getLast();
    }

    private void awaitReads(int count) throws Exception {
        long before = poolReads.get();
        until("the clock is read", () -> poolReads.get() > before + count);
    }

    /** Waits until the event loop has checked the timeouts twice. */
    private void awaitTimeouts() {
        time.pass(Duration.ofNanos(1), 2);
    }

    /** Lets time pass in steps, each of which the script and the timeouts see. */
    private void pass(int seconds) throws Exception {
        assertThat(call(other, "PING")).isEqualTo("+PONG"); // The loop has read what was sent before.
        for (int i = 0; i < seconds; i += 2) {
            time.advance(Duration.ofSeconds(2));
            awaitReads(100);
            awaitTimeouts();
        }
    }

    private void kill() throws IOException {
        assertThat(call(other, "SCRIPT KILL")).isEqualTo("+OK");
        assertThat(script.reply()).startsWith("-ERR Script killed");
    }

    @Test
    void laterCommandsAndOtherClientsOfTheKeyWaitWhileAWriteAdvances() throws Exception {
        RedisSocket behind = connect();
        send(script, "INCR later", "SCAN 0 MATCH h", "BLPOP later 0");
        send(behind, "INCR k");
        pass(8);
        assertThat(call(other, "INCR free")).isEqualTo(":1");
        kill();

        assertThat(next(script)).isEqualTo(":1");
        assertThat(next(script)).isEqualTo("*2 0 *1 h");
        assertThat(next(script)).startsWith("-WRONGTYPE");
        assertThat(next(behind)).isEqualTo(":1");
    }

    @Test
    void aWriteWhoseClientHasLeftDoesNotStartLate() throws Exception {
        RedisSocket impatient = connect();
        send(impatient, "INCR k");
        pass(4);
        impatient.endOutput();
        RedisSocket again = connect();
        send(again, "INCR k");
        pass(2);
        kill();

        assertThat(next(impatient)).startsWith("-LOADING");
        assertThat(next(again)).isEqualTo(":1");
    }

    @Test
    void aWriteThatHasAdvancedForLongMayBeSilentForLonger() throws Exception {
        pass(20);
        stalled = true;
        until("the script hangs", () -> hangs);
        time.advance(Duration.ofSeconds(7));
        awaitTimeouts();
        stalled = false;

        kill();
    }

    @Test
    void aScriptThatStallsIsNotAwaitedUntilItsTimeLimit() throws Exception {
        RedisSocket behind = connect();
        send(behind, "INCR k");
        pass(4);
        stalled = true;
        until("the script hangs", () -> hangs);
        time.advance(Duration.ofSeconds(4));

        assertThat(script.reply()).startsWith("-UNKNOWN");
        assertThat(behind.reply()).startsWith("-UNKNOWN");
        stalled = false;
        assertThat(call(other, "SCRIPT KILL")).isEqualTo("+OK");
        assertThat(call(other, "INCR k")).isEqualTo(":1");
    }
}
