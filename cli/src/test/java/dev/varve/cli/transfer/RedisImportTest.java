package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.server.ClusterSettings;
import dev.varve.server.ServerOptions;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Imports from {@code redis-server} 7.0, which is skipped if it is missing, and from Varve itself. */
class RedisImportTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @TempDir
    private Path directory;

    private VarveServer server;
    private @Nullable Process redis;
    private final Shell shell = new Shell();

    @BeforeEach
    void start() {
        server = serve("target");
    }

    private VarveServer serve(String name) {
        return VarveServer.start(ServerOptions.builder(directory.resolve(name))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
    }

    @AfterEach
    void stop() throws InterruptedException {
        server.close();
        if (redis != null) {
            redis.destroy();
            redis.waitFor();
        }
    }

    private RedisAddress startRedis() throws Exception {
        int port = freePort();
        String settings = "port " + port + "\nbind 127.0.0.1\nsave \"\"\nrequirepass s3cret\ndir " + directory + "\n";
        try {
            redis = new ProcessBuilder("redis-server", "-")
                    .redirectInput(Files.writeString(directory.resolve("redis.conf"), settings)
                            .toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(directory.resolve("redis.log").toFile())
                    .start();
        } catch (IOException e) {
            Assumptions.abort("redis-server is not installed: " + e.getMessage());
        }
        return RedisAddress.parse("redis://:s3cret@127.0.0.1:" + port, null);
    }

    private static int freePort() throws IOException {
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return free.getLocalPort();
        }
    }

    /** Waits for a server that is starting. */
    private static RedisConnection connect(RedisAddress address) throws Exception {
        for (long end = System.nanoTime() + TIMEOUT.toNanos(); ; TimeUnit.MILLISECONDS.sleep(20)) {
            try {
                return RedisConnection.open(address, null, TIMEOUT);
            } catch (IOException e) {
                if (System.nanoTime() > end) {
                    throw e;
                }
            }
        }
    }

    private int importFrom(String url, String... options) {
        List<String> line = new ArrayList<>(List.of("import", url, "--url", url(server)));
        line.addAll(List.of(options));
        return shell.run(line.toArray(String[]::new));
    }

    private static String url(VarveServer server) {
        return "http://127.0.0.1:" + server.httpAddress().getPort();
    }

    private Map<String, Entry> stored() throws IOException {
        Map<String, Entry> stored = new TreeMap<>();
        try (VarveClient client = VarveClient.connect(url(server));
                RangeReader reader = client.entries(RangeQuery.prefix(new byte[0]))) {
            for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                stored.put(new String(entry.key(), UTF_8), entry);
            }
        }
        return stored;
    }

    @Test
    void stringsComeWithTheirExpiryAndOtherTypesAreNamed() throws Exception {
        RedisAddress address = startRedis();
        try (RedisConnection filling = connect(address)) {
            for (int i = 0; i < 3000; i++) {
                filling.send("SET".getBytes(UTF_8), ("k" + i).getBytes(UTF_8), new byte[i % 700]);
            }
            filling.flush();
            for (int i = 0; i < 3000; i++) {
                filling.receive();
            }
            filling.call("SET", "session", "ann", "EX", "500");
            filling.call("SET", "century", "x", "EX", "3000000000");
            filling.call("HSET", "user:1", "name", "Ann");
            filling.call("RPUSH", "jobs", "1", "2");
            filling.call("SELECT", "5");
            filling.call("SET", "elsewhere", "1");
        }
        String place = "127.0.0.1:" + address.port();

        assertThat(importFrom("redis://" + place)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("NOAUTH", "REDISCLI_AUTH");
        assertThat(importFrom("redis://:wr0ng@" + place)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("WRONGPASS").doesNotContain("wr0ng");
        assertThat(importFrom("redis://default:s3cret@" + place, "--prefix", "r/"))
                .as(shell.err())
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("Importing redis://" + place + "/0 into ")
                .contains("Another database has 1 keys: redis://" + place + "/5")
                .contains("Imported 3002 entries")
                .contains("not strings: 1 hash, 1 list, such as ", "'user:1'", "'jobs'")
                .doesNotContain("s3cret");
        Map<String, Entry> stored = stored();
        assertThat(stored).hasSize(3002);
        for (int i = 0; i < 3000; i++) {
            Entry entry = Objects.requireNonNull(stored.get("r/k" + i));
            assertThat(entry.value()).hasSize(i % 700);
            assertThat(entry.ttl()).isNull();
        }
        assertThat(Objects.requireNonNull(stored.get("r/session")).ttl())
                .isBetween(Duration.ofSeconds(400), Duration.ofSeconds(500));
        assertThat(Objects.requireNonNull(stored.get("r/century")).ttl())
                .isBetween(Duration.ofSeconds(2_999_999_000L), Duration.ofSeconds(3_000_000_000L));

        shell.environment.put("REDISCLI_AUTH", "s3cret");
        assertThat(importFrom("redis://" + place + "/5")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsKey("elsewhere");
    }

    @Test
    void varveItselfCanBeTheSource() throws Exception {
        try (VarveServer source = serve("source");
                VarveClient client = VarveClient.connect(url(source))) {
            for (int i = 0; i < 1500; i++) {
                client.put(("k" + i).getBytes(UTF_8), ("v" + i).getBytes(UTF_8));
            }
            String address = "redis://127.0.0.1:"
                    + Objects.requireNonNull(source.respAddress()).getPort();
            assertThat(importFrom(address)).as(shell.err()).isEqualTo(ExitCode.OK);
        }
        assertThat(stored()).hasSize(1500).containsKey("k1499");
    }

    @Test
    void aServerThatIsAwayOrNotRedisIsNamed() throws IOException {
        String place = "127.0.0.1:" + freePort() + "/0";
        assertThat(importFrom("redis://u:s3cret@" + place)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("Cannot connect to redis://" + place + ": ")
                .doesNotContain("s3cret");
        assertThat(importFrom(url(server).replace("http", "redis"))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("not Redis");
    }
}
