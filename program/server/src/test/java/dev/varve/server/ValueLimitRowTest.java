package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.sequencer.operations.ValueLimitRow;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A single server whose limit for values exceeds that of its store, as by default. All sizes are scaled down. */
class ValueLimitRowTest {

    private static final int BATCH_BYTES = 512 << 10;
    private static final String LARGEST = "v".repeat(3 * BATCH_BYTES);

    @TempDir
    private Path directory;

    @Test
    void onlyALargeValueRaisesTheRowAndItOutlivesItsLimit() throws IOException {
        try (VarveServer server = VarveServer.start(options().build());
                RedisSocket redis = connect(server)) {
            assertThat(redis.call("HSET", "h", "small", "v".repeat(BATCH_BYTES)))
                    .isEqualTo(":1");
            assertThat(redis.call("HLEN", "h")).isEqualTo(":1");
            assertThat(ValueLimitRow.read(server.store().state())).isZero();
        }
        try (VarveServer server = VarveServer.start(options().build());
                RedisSocket redis = connect(server)) {
            assertThat(redis.call("MSET", "s", LARGEST)).isEqualTo("+OK");
            assertThat(redis.call("HSET", "h", "f", LARGEST)).isEqualTo(":1");
            assertThat(redis.call("XADD", "x", "1-1", "f", LARGEST)).endsWith("1-1");
            assertThat(redis.call("XGROUP", "CREATE", "x", "g", "0")).isEqualTo("+OK");
            assertThat(redis.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">")
                            .length())
                    .isGreaterThan(LARGEST.length());
            assertThat(redis.call("MSET", "s", LARGEST + "v")).contains("--max-value-bytes", "--memory");
        }
        try (VarveServer server =
                        VarveServer.start(options().maxValueBytes(BATCH_BYTES).build());
                RedisSocket redis = connect(server)) {
            assertThat(ValueLimitRow.read(server.store().state())).isGreaterThanOrEqualTo(LARGEST.length());
            assertThat(redis.call("HGET", "h", "f").endsWith(LARGEST)).isTrue();
            assertThat(redis.call("GET", "s").endsWith(LARGEST)).isTrue();
            assertThat(redis.call("HSET", "h", "g", LARGEST)).contains("--max-value-bytes");
            assertThat(redis.call("DEL", "h", "s")).isEqualTo(":2");
        }
    }

    @Test
    void aLowerLimitForStringsAlsoBoundsThoseThatAreWrittenWhole() throws IOException {
        try (VarveServer server = VarveServer.start(options().maxStringBytes(3).build());
                RedisSocket redis = connect(server)) {
            assertThat(redis.call("MSET", "s", "four")).contains("--max-string-bytes");
            assertThat(redis.call("HSET", "h", "f", "four")).isEqualTo(":1");
        }
    }

    @Test
    @Tag("proof")
    void noPowerCutLeavesALargeValueWithoutTheRow() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        List<SimulatedDisk> cuts = new CopyOnWriteArrayList<>();
        CrashMode[] modes = CrashMode.values();
        Runnable cut = () ->
                cuts.add(files.disk().afterPowerCut(Seeds.random(cuts.size()), modes[cuts.size() % modes.length]));
        try (VarveServer server = start(files);
                RedisSocket redis = connect(server)) {
            files.watch(call -> {
                if (CallKind.CHANGES.contains(call.kind())) {
                    cut.run();
                }
            });
            assertThat(redis.call("HSET", "h", "f", LARGEST)).isEqualTo(":1");
            files.watch(_ -> {});
            cut.run();
        }
        List<String> found = new ArrayList<>();
        for (SimulatedDisk disk : cuts) {
            try (VarveServer server = start(new SimulatedFileSystem(disk));
                    RedisSocket redis = connect(server)) {
                boolean hasRow = ValueLimitRow.read(server.store().state()) >= LARGEST.length();
                found.add((hasRow ? "row" : "no row") + redis.call("HSTRLEN", "h", "f"));
            }
        }
        String whole = "row:" + LARGEST.length();
        assertThat(found).containsOnly("no row:0", "row:0", whole).endsWith(whole);
    }

    private VarveServer start(SimulatedFileSystem files) {
        return VarveServer.start(
                options().build(), new Environment(files, Ticker.system(), InstantSource.system(), new Random()));
    }

    private ServerOptions.Builder options() {
        return ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxValueBytes(BATCH_BYTES).withMaxBatchBytes(BATCH_BYTES))
                .maxValueBytes(LARGEST.length())
                .maxStringBytes(2 * LARGEST.length());
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }
}
