package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.sequencer.users.Secret;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.testkit.network.FreePort;
import java.io.EOFException;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What Redis clients get from a node that is starting. */
class RedisLoadingTest {

    private static final List<String> ANSWERED = List.of(
            "HELLO 2",
            "SELECT 1",
            "INFO",
            "INFO everything",
            "INFO keyspace",
            "ECHO hello",
            "TIME",
            "ROLE",
            "COMMAND COUNT",
            "READONLY",
            "READWRITE",
            "CLIENT ID",
            "CLIENT SETNAME worker",
            "CLIENT GETNAME",
            "CLIENT SETINFO LIB-NAME ioredis",
            "CLIENT NO-EVICT on",
            "CLIENT REPLY ON",
            "UNWATCH",
            "MULTI",
            "INFO",
            "EXEC",
            "MULTI",
            "DISCARD",
            "RESET");

    private static final List<String> WAITING = List.of(
            "AUTH secret",
            "HELLO 3 AUTH default secret",
            "SUBSCRIBE news",
            "PSUBSCRIBE n*",
            "SSUBSCRIBE news",
            "UNSUBSCRIBE",
            "PUBLISH other text",
            "SPUBLISH other text",
            "PUBSUB NUMPAT",
            "WATCH key",
            "CONFIG GET databases",
            "CLIENT INFO",
            "CLIENT LIST",
            "ACL WHOAMI",
            "SLOWLOG LEN",
            "LATENCY LATEST",
            "LASTSAVE",
            "MONITOR",
            "OBJECT HELP");

    @TempDir
    Path directory;

    /** A single server that opens its store only when the test allows it. */
    private final class SlowServer implements AutoCloseable {

        private final int port = FreePort.find();
        private final CountDownLatch opening = new CountDownLatch(1);
        private final CountDownLatch allowed = new CountDownLatch(1);
        private final CompletableFuture<VarveServer> started;

        SlowServer(UnaryOperator<ServerOptions.Builder> more) throws Exception {
            ServerOptions options = more.apply(ServerOptions.builder(directory)
                            .http("127.0.0.1", 0)
                            .resp(new ClusterSettings.Address("127.0.0.1", port)))
                    .build();
            Environment system = Environment.system();
            FileSystem files = (FileSystem) Proxy.newProxyInstance(
                    FileSystem.class.getClassLoader(), new Class<?>[] {FileSystem.class}, (_, method, arguments) -> {
                        if (method.getName().equals("lock")) {
                            opening.countDown();
                            allowed.await();
                        }
                        try {
                            return method.invoke(system.files(), arguments);
                        } catch (InvocationTargetException e) {
                            throw e.getCause();
                        }
                    });
            Environment slow = new Environment(files, system.ticker(), system.wallClock(), system.random());
            started = CompletableFuture.supplyAsync(
                    () -> VarveServer.start(options, slow),
                    task -> Thread.ofPlatform().start(task));
            HttpCluster.until("the store is being opened", () -> opening.getCount() == 0 || started.isDone());
        }

        RedisSocket connect() throws IOException {
            return new RedisSocket(port);
        }

        /** Sends commands, and returns when the server has read the first one. */
        RedisSocket send(String... lines) throws IOException {
            RedisSocket client = connect();
            client.sendAll(Stream.concat(Stream.of("ECHO read"), Stream.of(lines))
                    .map(line -> List.of(words(line)))
                    .toList());
            assertThat(client.reply()).isEqualTo("$4 read");
            return client;
        }

        void open() {
            allowed.countDown();
            var _ = started.join();
        }

        @Override
        public void close() {
            open();
            started.join().close();
        }
    }

    @Test
    void commandsThatALoadingRedisAnswersAreAnsweredOrWait() throws Exception {
        try (SlowServer server = new SlowServer(options -> options);
                RedisSocket client = server.connect()) {
            for (String line : ANSWERED) {
                assertThat(client.call(words(line))).as(line).doesNotStartWith("-");
            }
            assertThat(client.call("INFO")).contains("\nloading:1\r", "redis_version:", "role:master");
            assertThat(client.call("PING")).startsWith("-LOADING ");
            assertThat(client.call("GET", "key")).startsWith("-LOADING ");
            assertThat(client.call("SELECT", "2")).isEqualTo("+OK");
            RedisSocket[] waiting = new RedisSocket[WAITING.size()];
            for (int i = waiting.length - 1; i >= 0; i--) { // A login has the least time.
                waiting[i] = server.send(WAITING.get(i));
            }
            try (RedisSocket pipeline = server.send("SELECT 2", "WATCH key", "SET key value", "GET key")) {
                server.open();
                for (String reply : List.of("+OK", "+OK", "+OK", "$5 value")) {
                    assertThat(pipeline.reply()).isEqualTo(reply);
                }
            }
            for (int i = 0; i < waiting.length; i++) {
                try (RedisSocket each = waiting[i]) {
                    assertThat(each.reply()).as(WAITING.get(i)).doesNotStartWith("-");
                } catch (EOFException e) { // On a busy machine the start can outlast the wait of a login.
                    assertThat(WAITING.get(i)).contains("AUTH");
                }
            }
            assertThat(client.call("INFO", "persistence")).contains("\nloading:0\r");
            assertThat(client.call("GET", "key")).isEqualTo("$5 value");
        }
    }

    @Test
    void aTransactionThatBeginsDuringTheStartStaysAtomic() throws Exception {
        try (SlowServer server = new SlowServer(options -> options);
                RedisSocket client = server.connect()) {
            assertThat(client.call("MULTI")).isEqualTo("+OK");
            assertThat(client.call("SET", "first", "1")).startsWith("-LOADING ");
            server.open();
            assertThat(client.call("SET", "second", "2")).isEqualTo("+QUEUED");
            assertThat(client.call("EXEC")).startsWith("-EXECABORT ");
            assertThat(client.call("EXISTS", "first", "second")).isEqualTo(":0");
        }
    }

    @Test
    void aCommandThatHasWaitedTooLongEndsItsConnectionWithoutAnError() throws Exception {
        Timeouts brief = Timeouts.defaults().withRequest(Duration.ofMillis(100));
        try (SlowServer server = new SlowServer(options -> options.timeouts(brief))) {
            for (String line : List.of("SUBSCRIBE news", "AUTH secret", "CLUSTER SLOTS")) {
                try (RedisSocket client = server.send(line)) {
                    assertThatThrownBy(client::reply, line).isInstanceOf(EOFException.class);
                }
            }
        }
    }

    @Test
    void whatIsAnsweredDuringTheStartGivesNoRights() throws Exception {
        ServerOptions.FirstAdministrator ann =
                new ServerOptions.FirstAdministrator("ann", Secret.generate(new SplittableRandom(1)));
        try (SlowServer server = new SlowServer(
                        options -> options.firstAdministrator(ann).closedWithoutUsers(true));
                RedisSocket client = server.connect();
                RedisSocket subscriber = server.send("SUBSCRIBE news")) {
            assertThat(client.call("HELLO", "3")).startsWith("%7");
            assertThat(client.call("INFO", "everything")).doesNotContain("run_id", "process_id", "tcp_port");
            server.open();
            assertThat(subscriber.reply()).startsWith("-NOAUTH ");
            assertThat(client.call("INFO")).startsWith("-NOAUTH ");
        }
    }

    @Test
    @Tag("proof")
    void aNodeIsLoadingUntilItHasCaughtUp() throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free))) {
            cluster.startAll();
            HttpCluster.NODES.forEach(cluster::stop);
            cluster.start("a");
            try (RedisSocket client = new RedisSocket(cluster.resp("a"))) {
                assertThat(client.call("HELLO", "3")).startsWith("%7");
                assertThat(client.call("INFO")).contains("\nloading:1\r");
                cluster.start("b");
                cluster.awaitReady("a");
                assertThat(client.call("INFO")).contains("\nloading:0\r");
                cluster.stop("b");
                assertThat(client.call("INFO", "persistence")).contains("\nloading:0\r");
            }
        }
    }

    private static String[] words(String line) {
        return line.split(" ", -1);
    }
}
