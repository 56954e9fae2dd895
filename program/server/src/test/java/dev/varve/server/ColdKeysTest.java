package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.Node;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Store;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An event loop looks for a value twice in the page cache. Only then does the read pool wait for the disk. */
@Timeout(120)
class ColdKeysTest {

    private static final String VALUE = "v".repeat(2000);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();
    private final ExecutorService reads =
            Executors.newCachedThreadPool(Thread.ofPlatform().name("pool").factory());

    /** Who has read the log, and whether that could wait for the disk. */
    private final List<String> attempts = new CopyOnWriteArrayList<>();

    private StandaloneStore served;
    private Node ports;
    private RedisFeature redisPort;

    @BeforeEach
    void start() {
        Path directory = Path.of("/data");
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        Environment environment = machine.environment();
        Store store = Store.open(directory, options.store(), environment);
        store.put("key".getBytes(US_ASCII), VALUE.getBytes(US_ASCII));
        served = new StandaloneStore(store, "a", reads);
        redisPort = new RedisFeature(options, environment);
        ports = new Node(
                options, environment, new ReadPool(reads, 100), VarveServer.features(options, redisPort), null);
        ports.serve(served, new Journal(environment, options.data(), null), null, List.of());
    }

    @AfterEach
    void stop() throws IOException {
        ports.close();
        served.close();
        reads.close();
    }

    /** The page cache has the value after so many attempts. */
    private void miss(int times) {
        files.watch(call -> {
            boolean waits = call.kind() == CallKind.READ;
            if ((waits || call.kind() == CallKind.READ_RESIDENT)
                    && call.path().toString().endsWith(".log")) {
                files.setResidentReads(attempts.size() >= times);
                attempts.add(
                        (Thread.currentThread().getName().equals("pool") ? "pool" : "loop") + (waits ? " waits" : ""));
            }
        });
    }

    @ParameterizedTest
    @CsvSource({"0, loop", "1, loop;loop", "9, loop;loop;pool waits"})
    void aGet(int misses, String expected) throws IOException {
        try (RawClient redis = new RawClient(Objects.requireNonNull(redisPort.address()))) {
            miss(misses);
            redis.send("GET key\r\nPING\r\n");
            assertThat(List.of(redis.line(), redis.line(), redis.line())).containsExactly("$2000", VALUE, "+PONG");
        }
        assertThat(attempts).containsExactly(expected.split(";"));
    }

    @ParameterizedTest
    @CsvSource({"0, loop", "1, loop;loop", "9, loop;loop;pool waits"})
    void aGetOverHttp(int misses, String expected) throws IOException {
        try (RawClient http = new RawClient(ports.http().address())) {
            miss(misses);
            assertThat(http.exchange(head("GET /read?key=key")).text()).isEqualTo(VALUE);
        }
        assertThat(attempts).containsExactly(expected.split(";"));
    }

    @ParameterizedTest
    @CsvSource({"0, loop", "1, loop;loop", "9, loop;loop;pool;pool waits"})
    void aWriteThatNeedsTheValue(int misses, String expected) throws IOException {
        try (RawClient redis = new RawClient(Objects.requireNonNull(redisPort.address()))) {
            miss(misses);
            redis.send("APPEND key w\r\n");
            assertThat(redis.line()).isEqualTo(":2001");
            assertThat(attempts).containsExactly(expected.split(";"));
            redis.send("GET key\r\n");
            assertThat(List.of(redis.line(), redis.line())).containsExactly("$2001", VALUE + "w");
        }
    }
}
