package dev.varve.server;

import static dev.varve.server.Uploader.OK;
import static dev.varve.server.Uploader.PIECE_BYTES;
import static dev.varve.server.Uploader.PIECE_ROWS;
import static dev.varve.server.Uploader.awaitRows;
import static dev.varve.server.Uploader.put;
import static dev.varve.server.Uploader.stored;
import static dev.varve.server.Uploader.summary;
import static dev.varve.server.Uploader.value;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.Uploader.Way;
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
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Uploads to one server that lacks power, space, time or memory. */
@Tag("proof")
@Timeout(240)
class UploadFaultsTest {

    private static final String OLD = value(PIECE_BYTES);
    private static final String NEW = value(5 * PIECE_BYTES);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path directory;

    private ServerOptions.Builder options() {
        return Uploader.limits(QuotaClient.options(directory));
    }

    private static VarveServer start(SimulatedFileSystem files) {
        return VarveServer.start(
                Uploader.limits(QuotaClient.options(Path.of("/data"))).build(),
                new Environment(files, Ticker.system(), InstantSource.system(), new Random()));
    }

    /** Lets the disk hang after a first write, which gives a new store its level. */
    private static void closeGate(VarveServer server, GatedFiles files) throws IOException {
        assertThat(put(server, Way.PUT, "first&timeout=1m", "")).isEqualTo(OK);
        files.closeGate();
    }

    @Test
    void aPowerCutAtEachWriteLeavesTheOldOrTheNewValue() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        List<SimulatedDisk> cuts = new CopyOnWriteArrayList<>();
        CrashMode[] modes = CrashMode.values();
        Runnable cut = () ->
                cuts.add(files.disk().afterPowerCut(Seeds.random(cuts.size()), modes[cuts.size() % modes.length]));
        try (VarveServer server = start(files);
                Uploader uploader = new Uploader(server, Way.PUT, "k", NEW)) {
            put(server, Way.PUT, "k", OLD);
            files.watch(call -> {
                if (CallKind.CHANGES.contains(call.kind())) {
                    cut.run();
                }
            });
            for (int pieces = 1; pieces < 5; pieces++) {
                uploader.sendPieces(pieces);
                awaitRows(server, "k", (1 + pieces) * PIECE_ROWS + 1);
            }
            assertThat(uploader.finish()).isEqualTo(OK);
            files.watch(_ -> {});
            cut.run();
        }
        List<String> found = new ArrayList<>();
        for (SimulatedDisk disk : cuts) {
            try (VarveServer server = start(new SimulatedFileSystem(disk))) {
                found.add(stored(server, "k"));
            }
        }
        assertThat(found)
                .hasSizeGreaterThan(6)
                .containsOnly(summary(OLD), summary(NEW))
                .endsWith(summary(NEW));
    }

    @ParameterizedTest
    @EnumSource(names = {"PUT", "SET"})
    void anUploadThatFillsTheDiskFailsAndFreesItsSpace(Way way) throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        files.setCapacityBytes(40 << 20);
        try (VarveServer server = start(files);
                QuotaClient client = new QuotaClient(server)) {
            put(server, way, "k", OLD);

            assertThat(put(server, way, "k", NEW.repeat(40))).matches("(507 .*disk-full|-OOM).*");

            awaitRows(server, "k", PIECE_ROWS);
            assertThat(stored(server, "k")).isEqualTo(summary(OLD));
            HttpCluster.until(
                    "the space is free again",
                    () -> client.call("SET", "k", NEW).equals("+OK"));
        }
    }

    @ParameterizedTest
    @EnumSource
    void anUploadMayOutlastTheRequestTimeoutButMayNotStall(Way way) throws IOException {
        ManualTime time = new ManualTime();
        try (VarveServer server = time.start(options())) {
            try (Uploader slow = new Uploader(server, way, "k", NEW)) {
                for (int pieces = 1; pieces < 5; pieces++) {
                    slow.sendPieces(pieces);
                    awaitRows(server, "k", pieces * PIECE_ROWS + 1);
                    time.pass(Duration.ofSeconds(12), 1);
                }
                assertThat(slow.finish()).isEqualTo(OK);
            }
            assertThat(stored(server, "k")).isEqualTo(summary(NEW)); // The sweeper has made its first pass meanwhile.
            try (Uploader stalled = new Uploader(server, way, "j", NEW)) {
                stalled.sendPieces(1);
                awaitRows(server, "j", PIECE_ROWS + 1);
                time.advance(Duration.ofSeconds(16));
                assertThat(stalled.answer()).contains("arrived too slowly");
                awaitRows(server, "j", 0);
            }
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"PUT", "SET"})
    void aDiskThatHangsEndsTheUploadAtItsTimeout(Way way) throws IOException {
        GatedFiles files = new GatedFiles();
        Timeouts timeouts = Timeouts.defaults().withRequest(Duration.ofSeconds(2));
        try (VarveServer server = VarveServer.start(options().timeouts(timeouts).build(), files.environment())) {
            closeGate(server, files);
            long before = server.served().replica().store().revision();
            try {
                assertThat(put(server, way, "k", NEW)).matches("(503|-LOADING) .*deadline.*");
            } finally {
                files.openGate();
            }
            HttpCluster.until(
                    "four pieces are stored",
                    () -> server.served().replica().store().revision() >= before + 4);
            awaitRows(server, "k", 0);
            assertThat(stored(server, "k")).isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource({"2, +OK", "3, -LOADING"})
    void theSetOfAClientThatHasGivenUpDoesNotTakeEffectLate(int seconds, String reply) throws IOException {
        GatedFiles files = new GatedFiles();
        ManualTime time = new ManualTime();
        try (VarveServer server = VarveServer.start(options().eventLoops(1).build(), files.environment(time));
                RawClient redis = new RawClient(Objects.requireNonNull(server.respAddress()))) {
            closeGate(server, files);
            try {
                redis.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + OLD.length() + "\r\n" + OLD + "\r\n")
                        .endOutput();
                HttpCluster.until(
                        "the piece waits",
                        () -> server.served().replica().sequencerStats().commandsInFlight() > 0);
                time.pass(Duration.ofMillis(1), 2); // The event loop has seen the end of the input.
                time.advance(Duration.ofSeconds(seconds));
            } finally {
                files.openGate();
            }
            assertThat(redis.line()).startsWith(reply);
            awaitRows(server, "k", reply.equals("+OK") ? PIECE_ROWS : 0);
        }
    }

    /** The pieces of these uploads exceed the 64 MiB that the sequencer admits. */
    @Test
    void piecesThatTheStoreHasNoRoomForAreSentAgain() throws Exception {
        GatedFiles files = new GatedFiles();
        Timeouts patient = Timeouts.defaults().withRequest(Duration.ofMinutes(3));
        ServerOptions options =
                options().requestMemoryBytes(128 << 20).timeouts(patient).build();
        try (VarveServer server =
                        VarveServer.start(options, Uploader.withTransferBytes(files.environment(), 128 << 20));
                QuotaClient client = new QuotaClient(server);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<String>> answers = new ArrayList<>();
            closeGate(server, files);
            try {
                for (int i = 0; i < 90; i++) {
                    String key = "k" + i;
                    answers.add(threads.submit(() -> put(server, Way.PUT, key, NEW)));
                }
                HttpCluster.until("the server has read four pieces of each", () -> {
                    String bytes =
                            client.call("INFO", "stats").replaceAll("(?s).*total_net_input_bytes:(\\d+).*", "$1");
                    return Long.parseLong(bytes) >= 90 * 4L * PIECE_BYTES;
                });
            } finally {
                files.openGate();
            }
            for (Future<String> answer : answers) {
                assertThat(answer.get()).isEqualTo(OK);
            }
        }
    }

    @Test
    void uploadsWaitForMemoryWhileSmallWritesPass() throws Exception {
        try (VarveServer server = VarveServer.start(
                        options().build(), Uploader.withTransferBytes(Environment.system(), 2 << 20));
                QuotaClient client = new QuotaClient(server);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Callable<String>> uploads = new ArrayList<>();
            for (int i = 0; i < 16; i++) { // Seven have room.
                Uploader uploader = new Uploader(server, i % 2 == 0 ? Way.PUT : Way.SET, "k" + i % 3, NEW);
                uploads.add(() -> {
                    try (uploader) {
                        return uploader.finish();
                    }
                });
            }
            HttpCluster.until(
                    "nine uploads wait",
                    () -> client.http("GET /metrics").text().contains("\nvarve_requests_waiting_for_memory 9.0\n"));
            assertThat(client.call("SET", "k0", "small")).isEqualTo("+OK");

            assertThat(threads.invokeAll(uploads)).map(Future::resultNow).containsOnly(OK);
            assertThat(stored(server, "k0")).isEqualTo(summary(NEW));
            awaitRows(server, "k0", 5 * PIECE_ROWS);
        }
    }

    @ParameterizedTest
    @EnumSource
    void aLargeStringIsUploadedAlsoIfItCouldStayPlain(Way way) throws IOException {
        String largest = "x".repeat(9 << 20);
        StoreOptions store = StoreOptions.defaults().withMaxValueBytes(largest.length());
        try (VarveServer server = VarveServer.start(options().store(store).build())) {
            assertThat(put(server, way, "j", largest)).isEqualTo(OK);
            awaitRows(server, "j", largest.length() / PIECE_BYTES * PIECE_ROWS);
        }
    }

    @ParameterizedTest
    @EnumSource
    void piecesFitASmallBatchAndAKeyWithoutRowsKeepsTheLimitOfValues(Way way) throws IOException {
        StoreOptions store = StoreOptions.defaults()
                .withMaxKeyBytes(5000)
                .withMaxValueBytes(Uploader.PLAIN_BYTES_MAX)
                .withMaxBatchBytes(20_000);
        String longest = "k".repeat(4096);
        try (VarveServer server = VarveServer.start(options().store(store).build())) {
            assertThat(put(server, way, longest, OLD)).isEqualTo(OK);
            assertThat(stored(server, longest)).isEqualTo(summary(OLD));
            assertThat(put(server, way, longest + "k", OLD)).contains("--max-value-bytes");
        }
    }
}
