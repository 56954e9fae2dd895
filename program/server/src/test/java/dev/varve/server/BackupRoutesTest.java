package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupLog;
import dev.varve.protocol.BackupProgress;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The routes below {@code /v1/backup} on a single server. */
@Timeout(120)
class BackupRoutesTest {

    private static final String HOLDS = "/v1/backup/holds";

    private final AtomicLong skippedNanos = new AtomicLong();
    private final AtomicLong usableBytes = new AtomicLong(1L << 40);

    @TempDir
    private Path data;

    private VarveServer server;

    @BeforeEach
    void start() {
        Environment system = Environment.system();
        FileSystem files = (FileSystem) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {FileSystem.class}, (proxy, method, arguments) -> {
                    try {
                        return method.getName().equals("usableBytes")
                                ? (Object) usableBytes.get()
                                : method.invoke(system.files(), arguments);
                    } catch (InvocationTargetException e) {
                        throw Objects.requireNonNull(e.getCause());
                    }
                });
        server = VarveServer.start(
                ServerOptions.builder(data)
                        .http("127.0.0.1", 0)
                        .store(StoreOptions.defaults().withSegmentBytes(4 << 20))
                        .build(),
                new Environment(
                        files,
                        () -> system.ticker().nanos() + skippedNanos.get(),
                        system.wallClock(),
                        system.random()));
        server.store().put("key".getBytes(UTF_8), new byte[200_000]);
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private Answer send(String line) throws IOException {
        return send(line, "");
    }

    private Answer send(String line, String body) throws IOException {
        try (RawClient client = new RawClient(server.httpAddress())) {
            return client.exchange(head(line, "Content-Length: " + body.length() + "\r\n") + body);
        }
    }

    private BackupHold hold(String query) throws IOException {
        Answer answer = send("POST " + HOLDS + query);
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        return BackupHold.parse(answer.text());
    }

    private static String firstFile(BackupHold hold) {
        return HOLDS + "/" + hold.id() + "/" + hold.files().getFirst().name();
    }

    private long holdsOnDisk() throws IOException {
        try (Stream<Path> holds = Files.list(data.resolve("held"))) {
            return holds.count();
        }
    }

    private static void assertRefused(Answer answer, int status, String code) {
        assertThat(answer.status()).as(answer.text()).isEqualTo(status);
        assertThat(answer.text()).contains("\"code\":\"" + code + "\"");
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            assertThat(Thread.currentThread().isInterrupted()).isFalse();
            LockSupport.parkNanos(5_000_000);
        }
    }

    @Test
    void aHoldGivesItsFilesFromAnyOffsetUntilItIsReleased() throws IOException {
        BackupHold hold = hold("");
        assertThat(hold.revision()).isEqualTo(server.store().revision());
        assertThat(hold.files()).hasSize(2);
        for (BackupHold.File file : hold.files()) {
            byte[] bytes = Files.readAllBytes(data.resolve(file.name()));
            String get = "GET " + HOLDS + "/" + hold.id() + "/" + file.name();
            assertThat(file.sizeBytes()).isEqualTo(bytes.length);
            assertThat(Instant.ofEpochMilli(file.modifiedMicros() / 1000))
                    .isEqualTo(Instant.ofEpochMilli(
                            Files.getLastModifiedTime(data.resolve(file.name())).toMillis()));
            assertThat(send(get).body()).isEqualTo(bytes);
            assertThat(send(get + "?offset=77").body()).isEqualTo(Arrays.copyOfRange(bytes, 77, bytes.length));
            assertThat(send(get + "?offset=" + bytes.length).body()).isEmpty();
            assertRefused(send(get + "?offset=" + (bytes.length + 1)), 400, "invalid-argument");
            assertRefused(send(get + "?offset=-1"), 400, "malformed-parameter");
        }

        for (int i = 0; i < 2; i++) {
            assertThat(send("DELETE " + HOLDS + "/" + hold.id()).status()).isEqualTo(204);
        }
        assertRefused(send("GET " + firstFile(hold)), 410, "hold-ended");
        assertThat(holdsOnDisk()).isZero();
    }

    @Test
    void aNameIsNeverUsedAsAPath() throws IOException {
        BackupHold hold = hold("");
        String name = hold.files().getFirst().name();
        for (String file : List.of("..", "../../LOCK", "..%2f..%2fLOCK", "./" + name, "0000000000000000.vote", "")) {
            assertThat(send("GET " + HOLDS + "/" + hold.id() + "/" + file).status())
                    .as(file)
                    .isEqualTo(404);
        }
        assertRefused(send("GET " + HOLDS + "/../" + name), 410, "hold-ended");
        send("DELETE " + HOLDS + "/..");
        assertThat(holdsOnDisk()).isOne();
    }

    @Test
    void aNodeGrantsFourHoldsAndEndsThemAfterFiveMinutesWithoutARequest() throws Exception {
        BackupHold used = hold("");
        BackupHold unused = hold("");
        hold("?stale=true");
        hold("");
        assertRefused(send("POST " + HOLDS), 503, "overloaded");

        skippedNanos.addAndGet(Duration.ofMinutes(2).toNanos());
        assertThat(send("GET " + firstFile(used)).status()).isEqualTo(200);
        skippedNanos.addAndGet(Duration.ofMinutes(3).toNanos());
        await(() -> holdsOnDisk() <= 1);

        assertThat(send("GET " + firstFile(unused)).text()).contains("hold-ended", "five minutes");
        assertThat(send("GET " + firstFile(used)).status()).isEqualTo(200);
        hold("");
    }

    @Test
    void aHoldWhoseAnswerComesTooLateIsReleased() throws Exception {
        Log log = server.store().state().log();
        server.store().state().hold("first", true).close();
        server.store().put(new byte[1], new byte[1_000]);
        long sealed = log.activeSegment().id();
        CompletableFuture<Answer> late = new CompletableFuture<>();
        // The callback runs within a commit, for which the hold waits before it seals the segment.
        server.store().submit(new WriteBatch().delete(new byte[2]), Durability.MAJORITY, (revision, failure) -> {
            try (RawClient client = new RawClient(server.httpAddress())) {
                client.send(head("POST " + HOLDS + "?timeout=15s", "Content-Length: 0\r\n"));
                HttpCluster.until("the hold waits for the commit", BackupRoutesTest::isSealing);
                skippedNanos.addAndGet(Duration.ofSeconds(15).toNanos());
                late.complete(client.answer());
            } catch (IOException | AssertionError e) {
                late.completeExceptionally(e);
            }
        });

        assertRefused(late.get(), 503, "deadline-exceeded");
        await(() -> log.activeSegment().id() != sealed);
        hold(""); // It is made after the other one.
        await(() -> holdsOnDisk() == 1);
    }

    private static boolean isSealing() {
        return Thread.getAllStackTraces().values().stream()
                .flatMap(Arrays::stream)
                .anyMatch(frame -> frame.getClassName().equals(Log.class.getName())
                        && frame.getMethodName().equals("seal"));
    }

    @Test
    void aFullDiskEndsAHoldAndRefusesTheNext() throws Exception {
        BackupHold hold = hold("");
        usableBytes.set(100 << 20);
        await(() -> holdsOnDisk() == 0);

        assertThat(send("GET " + firstFile(hold)).text()).contains("hold-ended", "128 MiB");
        assertRefused(send("POST " + HOLDS), 507, "disk-full");
    }

    @Test
    void aSlowDownloadHoldsMemoryOnlyWhileItsClientStays() throws Exception {
        assertRefused(send("POST " + HOLDS + "?bytes_per_second=1"), 400, "malformed-parameter");
        server.store().put(new byte[1], new byte[3 << 20]);
        BackupHold hold = hold("?bytes_per_second=65536"); // The segment takes most of a minute.
        String largest = hold.files().stream()
                .filter(file -> file.sizeBytes() > 3 << 20)
                .findFirst()
                .orElseThrow()
                .name();
        try (RawClient client = new RawClient(server.httpAddress())) {
            client.send(head("GET " + HOLDS + "/" + hold.id() + "/" + largest)).skip(100_000);
            assertThat(send("GET /metrics").text()).containsPattern("\nvarve_request_memory_bytes 39\\d{4}");
        }
        await(() -> send("GET /metrics").text().contains("\nvarve_request_memory_bytes 0"));
    }

    private BackupLog.Reader log(long from) throws IOException {
        Answer answer = send("GET /v1/backup/log?from=" + from);
        assertThat(answer.status()).as(() -> answer.text()).isEqualTo(200);
        return new BackupLog.Reader(new ByteArrayInputStream(answer.body()));
    }

    @Test
    void theLogComesInAnswersOfAboutEightMebibytes() throws Exception {
        for (int i = 0; i < 40; i++) {
            server.store().put(new byte[] {(byte) i}, new byte[i % 4 == 0 ? 1 << 20 : i], Durability.ACCEPTED);
        }
        Log log = server.store().state().log();
        long index = 0;
        int answers = 0;
        for (boolean complete = false; !complete; answers++) {
            BackupLog.Reader answer = log(index);
            assertThat(answer.head().incarnation()).isEqualTo(server.store().incarnation());
            assertThat(answer.head().index()).isEqualTo(index);
            for (BackupLog.Entry sent = answer.next(); sent != null; sent = answer.next()) {
                LogEntry entry = Objects.requireNonNull(log.entry(++index));
                assertThat(sent)
                        .isEqualTo(new BackupLog.Entry(
                                entry.type().code(),
                                entry.term(),
                                entry.timeMicros(),
                                entry.firstRevision(),
                                entry.payload()));
            }
            complete = answer.isComplete();
        }

        assertThat(answers).isEqualTo(2);
        assertThat(index).isEqualTo(log.lastIndex()).isEqualTo(log.durableIndex());
        BackupLog.Head beyond = log(index + 100).head();
        assertThat(beyond.index()).isEqualTo(index);
        assertThat(beyond.timeMicros())
                .isEqualTo(Objects.requireNonNull(log.entry(index)).timeMicros());
        await(() -> send("GET /metrics").text().contains("\nvarve_request_memory_bytes 0"));
    }

    @Test
    void theLogHasTheDifferenceBetweenTheClocks() throws IOException {
        skippedNanos.addAndGet(Duration.ofHours(2).toNanos());

        BackupLog.Head head = log(0).head();

        assertThat(Math.round((head.clusterMicros() - head.wallMicros()) / 3.6e9))
                .isEqualTo(2);
    }

    @Test
    @Tag("proof")
    void aSingleServerKeepsTheLogOfAnArchiveForAnHour() throws Exception {
        log(1);
        for (int i = 0; i < 80; i++) {
            server.store().put(new byte[1], new byte[1 << 20], Durability.ACCEPTED);
        }
        server.store().flush();
        assertThat(log(1).next()).isNotNull();

        skippedNanos.addAndGet(Duration.ofHours(1).toNanos());
        await(() -> server.store().state().log().firstIndex() > 2);

        assertRefused(send("GET /v1/backup/log?from=1"), 410, "compacted");

        // The archive continues at its next backup, whose entries must stay.
        Log log = server.store().state().log();
        long refusedAt = log.lastIndex();
        for (int i = 0; i < 80; i++) {
            server.store().put(new byte[1], new byte[1 << 20], Durability.ACCEPTED);
        }
        server.store().flush();
        log.retention().truncate(log, log.lastIndex() - 1);
        assertThat(log(refusedAt).next()).isNotNull();
    }

    @Test
    void aFullDiskKeepsTheEntriesOfAnArchiver() throws IOException {
        long archived = log(1_000).head().index();
        usableBytes.set(100 << 20);
        server.store().put(new byte[1], new byte[1_000]);
        server.store().flush();
        assertThat(log(archived).next()).isNotNull();
    }

    @Test
    void theStatusKeepsWhatALaterReportLeavesOutAndFeedsTheMetrics() throws IOException {
        String status = "/v1/backup/status";
        assertThat(send("GET /metrics").text()).doesNotContain("varve_backup_", "varve_archive_");
        Instant backup = Instant.ofEpochSecond(1_000);
        Instant archive = Instant.ofEpochSecond(2_000);
        List<BackupProgress.Period> periods = List.of(new BackupProgress.Period(backup, archive));

        List<BackupProgress.Backup> backups = List.of(new BackupProgress.Backup("first", backup, 7, true));

        send("PUT " + status, new BackupProgress(backup, archive, null, periods, backups, 1, null).toJson());
        send("PUT " + status, "{\"verified\":\"" + archive + "\"}");
        send("PUT " + status, "{\"verified\":\"" + backup + "\"}");
        for (String wrong : List.of(
                "",
                "[]",
                "{\"backup\":5}",
                "{\"backup\":\"+999999999-01-01T00:00:00Z\"}",
                "{\"periods\":" + "[".repeat(20_000),
                "{\"damagedObjects\":-1}",
                lists(List.of(new BackupProgress.Period(archive, backup)), backups),
                lists(Collections.nCopies(101, periods.getFirst()), backups),
                lists(periods, Collections.nCopies(101, backups.getFirst())),
                lists(periods, List.of(new BackupProgress.Backup("a; reboot", backup, 7, false))),
                lists(periods, List.of(new BackupProgress.Backup("a", Instant.MAX, 7, false))))) {
            assertRefused(send("PUT " + status, wrong), 400, "malformed-body");
        }

        BackupProgress kept = BackupProgress.parse(send("GET " + status).text());
        assertThat(kept.reported()).isNotNull();
        assertThat(kept).isEqualTo(new BackupProgress(backup, archive, archive, periods, backups, 1, kept.reported()));
        send("PUT " + status, lists(List.of(), backups));
        assertThat(BackupProgress.parse(send("GET " + status).text()).periods())
                .as("all backups are spoiled")
                .isEmpty();
        assertThat(send("GET /metrics").text())
                .contains("\nvarve_backup_timestamp_seconds 1000.0", "\nvarve_archive_timestamp_seconds 2000.0");
    }

    private static String lists(List<BackupProgress.Period> periods, List<BackupProgress.Backup> backups) {
        return new BackupProgress(null, null, null, periods, backups, null, null).toJson();
    }
}
