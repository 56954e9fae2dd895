package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.varve.http.Node;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Store;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.MachineMemory;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** If the files exceed the memory, the event loop reads the device, and requests need no thread of the read pool. */
@EnabledOnOs(OS.LINUX)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
class BeyondMemoryTest {

    private static final int COUNT = 30;
    private static final int SEGMENT_BYTES = 1 << 20;

    /** A device whose queue is full sends a request to the pool. */
    private static final int TRIES = 50;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final AtomicInteger poolTasks = new AtomicInteger();
    private Path data;
    private StoreFile ballast;
    private StandaloneStore served;
    private Node ports;
    private RawClient redis;

    @FunctionalInterface
    private interface Step {
        void run() throws IOException;
    }

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        assumeThat(Files.getFileStore(directory).type()).isIn("ext4", "xfs");
        ballast = sparseFile(directory.resolve("ballast"));
        data = directory.resolve("data");
        ServerOptions options = ServerOptions.builder(data)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        Environment environment = Environment.system();
        Executor pool = task -> {
            poolTasks.incrementAndGet();
            threads.execute(task);
        };
        served = new StandaloneStore(
                Store.open(data, options.store().withSegmentBytes(SEGMENT_BYTES), environment), "a", pool);
        RedisFeature redisPort = new RedisFeature(options, environment);
        ports = new Node(options, environment, new ReadPool(pool, 100), VarveServer.features(options, redisPort), null);
        ports.serve(served, new Journal(environment, options.data(), null), null, List.of());
        redis = new RawClient(Objects.requireNonNull(redisPort.address()));
        for (int i = 0; i < COUNT; i++) {
            send("SET k" + i + " " + value(i));
            send("HSET h f" + i + " " + value(i));
        }
        seal();
    }

    /** Returns a file that counts as a segment larger than the memory. */
    private static StoreFile sparseFile(Path path) throws IOException {
        try (RandomAccessFile sparse = new RandomAccessFile(path.toFile(), "rw")) {
            sparse.setLength(MachineMemory.reportedBytes());
        }
        StoreFile file = DiskFileSystem.instance().open(path);
        assumeThat(file.readMapped(new byte[1], 0, 1, 0)).isFalse();
        return file;
    }

    @AfterAll
    void stop() throws IOException {
        if (redis != null) {
            redis.close();
            ports.close();
            served.close();
            ballast.close();
        }
        threads.close();
    }

    /** Each value has pages of its own, and cannot be compressed. */
    private static String value(int number) {
        byte[] bytes = new byte[2_500];
        new Random(number).nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    private static String each(String pattern, String separator) {
        return IntStream.range(0, COUNT)
                .mapToObj(number -> pattern.replace("#", Integer.toString(number)))
                .collect(Collectors.joining(separator));
    }

    /** Returns the lines of the replies, without those that announce a length. */
    private List<String> send(String commands) throws IOException {
        redis.send(commands + "\r\nECHO end\r\n");
        List<String> lines = new ArrayList<>();
        for (String line = redis.line(); !line.equals("end"); line = redis.line()) {
            assertThat(line).doesNotStartWith("-");
            if (!line.matches("[$*]\\d+")) {
                lines.add(line);
            }
        }
        return lines;
    }

    /** Writes so much that all earlier values lie in sealed segments. */
    private void seal() {
        byte[] filler = new byte[SEGMENT_BYTES / 2];
        new Random(0).nextBytes(filler);
        for (int i = 0; i < 4; i++) {
            served.store().put(("filler" + served.store().revision()).getBytes(US_ASCII), filler);
        }
    }

    private void dropFromPageCache() throws Exception {
        Process find = new ProcessBuilder(
                        "find",
                        data.toString(),
                        "-name",
                        "*.log",
                        "-exec",
                        "dd",
                        "if={}",
                        "iflag=nocache",
                        "count=0",
                        "status=none",
                        ";")
                .start();
        assertThat(find.waitFor()).isZero();
    }

    private void assertNeedsNoPool(Step prepare, Step requests) throws Exception {
        int tries = 0;
        do {
            assertThat(tries++).as("tries that have used the pool").isLessThan(TRIES);
            prepare.run();
            dropFromPageCache();
            poolTasks.set(0);
            requests.run();
        } while (poolTasks.get() > 0);
    }

    private void assertReadsAllValues(String commands) throws Exception {
        List<String> values =
                IntStream.range(0, COUNT).mapToObj(BeyondMemoryTest::value).toList();
        assertNeedsNoPool(() -> {}, () -> assertThat(send(commands)).isEqualTo(values));
    }

    @Test
    void singleGets() throws Exception {
        assertNeedsNoPool(() -> {}, () -> {
            for (int i = 0; i < COUNT; i++) {
                assertThat(send("GET k" + i)).containsExactly(value(i));
            }
        });
    }

    @Test
    void getsOverHttp() throws Exception {
        try (RawClient http = new RawClient(ports.http().address())) {
            assertNeedsNoPool(() -> {}, () -> {
                for (int i = 0; i < COUNT; i++) {
                    assertThat(http.exchange(head("GET /read?key=k" + i)).text())
                            .isEqualTo(value(i));
                }
            });
        }
    }

    @Test
    void anMgetWhoseReplyNeedsMemory() throws Exception {
        assertReadsAllValues("MGET " + each("k#", " "));
    }

    @Test
    void aPipeline() throws Exception {
        assertReadsAllValues(each("GET k#", "\r\n"));
    }

    @Test
    void fieldsOfAHash() throws Exception {
        assertReadsAllValues("HMGET h " + each("f#", " "));
    }

    @Test
    void writesKeepTheirOrderWhileTheyWait() throws Exception {
        Step prepare = () -> {
            send("SET a " + value(1) + "\r\nSET b " + value(2) + "\r\nSET c " + value(3));
            seal();
        };
        assertNeedsNoPool(prepare, () -> {
            assertThat(send("APPEND a x\r\nAPPEND b y\r\nAPPEND a z\r\nAPPEND c w"))
                    .containsExactly(":5001", ":5001", ":5002", ":5001");
        });
        assertThat(send("MGET a b")).containsExactly(value(1) + "xz", value(2) + "y");
    }
}
