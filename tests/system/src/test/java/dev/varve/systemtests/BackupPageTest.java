package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.client.ClientOptions;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.PositionLostException;
import dev.varve.client.PutOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.Routes;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs three stories of docs/manual/backup.md, on three nodes with TLS and users. The last one is the drill: under load
 * all disks are lost, and the cluster is restored to a stated moment.
 */
@EnabledOnOs(OS.LINUX)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Execution(ExecutionMode.SAME_THREAD)
@Tag("proof")
@Timeout(600)
class BackupPageTest {

    private static final Path PAGE = Checkout.file("docs/manual/backup.md");
    private static final String TIME = "2026-12-23T10:00:00Z";
    private static final int ORDERS = 50;

    /** The time of a write in the archive is computed from two clocks, which a node cannot read at the same instant. */
    private static final Duration CLOCK_ERROR = Duration.ofSeconds(1);

    private Path directory;
    private Machines machines;
    private List<Process> nodes;
    private VarveClient app;
    private @Nullable Process archiver;

    /** A write that the cluster has acknowledged. */
    private record Write(String key, String revision, Instant sent, Instant acknowledged) {

        long number() {
            return Long.parseLong(revision.substring(revision.indexOf('-') + 1));
        }
    }

    @BeforeAll
    void startTheCluster(@TempDir Path temporary) throws Exception {
        directory = temporary;
        machines = new Machines(directory);
        nodes = machines.startCluster();
        app = connect(1, 2, 3);
    }

    @AfterAll
    void stop() {
        machines.close();
        app.close();
    }

    private VarveClient connect(int... numbers) throws IOException {
        return VarveClient.connect(
                IntStream.of(numbers).mapToObj(this::url).collect(Collectors.joining(",")),
                ClientOptions.defaults()
                        .withTlsCa(directory.resolve("own/ca.crt"))
                        .withSecret(machines.said("own/app-secret").strip())
                        .withRetryFor(Duration.ofSeconds(Program.PATIENCE_SECONDS)));
    }

    private String url(int node) {
        return "https://127.0.0." + node + ":" + machines.port("8080");
    }

    /** Returns the blocks of commands from a heading to the next one of any level. */
    private List<String> story(String heading, int blocks) throws IOException {
        String page = Files.readString(PAGE);
        int start = page.indexOf("\n## " + heading + "\n");
        String section = page.substring(start, page.indexOf("\n##", start + 1));
        List<String> story = machines.blocks(PAGE, "sh").stream()
                .filter(block -> section.contains("```sh\n" + block + "```"))
                .map(block ->
                        block.replace("/mnt/backup", directory.resolve("backup").toString()))
                .toList();
        assertThat(story).hasSize(blocks).hasSize(section.split("```sh\n", -1).length - 1);
        return story;
    }

    private String own(String script) throws Exception {
        return machines.await(machines.variables() + script, "own");
    }

    /** Starts {@code backup run}, with its output apart from that of other commands. */
    private Process archive(String script) throws IOException {
        return machines.run("cd ../own\n" + machines.variables() + script, "archiver");
    }

    private void awaitPeriod(Predicate<Period> wanted) throws Exception {
        Repository repository = new DirectoryRepository(Environment.system(), directory.resolve("backup"));
        while (!wanted.test(
                Catalog.read(OpenRepository.open(repository, null)).periods().getLast())) {
            assertThat(Objects.requireNonNull(archiver).waitFor(200, TimeUnit.MILLISECONDS))
                    .as("backup run has ended: %s", machines.said("archiver.err"))
                    .isFalse();
        }
    }

    private Write put(String key, String value) {
        Instant sent = Instant.now();
        String revision = app.put(key.getBytes(UTF_8), value.getBytes(UTF_8), PutOptions.defaults());
        return new Write(key, revision, sent, Instant.now());
    }

    private static String find(String pattern, String text) {
        Matcher found = Pattern.compile(pattern).matcher(text);
        assertThat(found.find()).as("%s in %s", pattern, text).isTrue();
        return found.group(1);
    }

    @Test
    @Order(1)
    void theNightlyBackup() throws Exception {
        List<String> story = story("Make backups", 3);
        own(story.get(0));
        assertThat(own(story.get(2))).contains("Nothing is damaged or missing");
        archiver = archive(story.get(1));

        long revision = put("app/archived", "").number();
        awaitPeriod(period -> period.lastRevision() >= revision);
    }

    @Test
    @Order(2)
    void somebodyDeletedTheWrongPrefix() throws Exception {
        List<String> story = story("Undo a delete", 4);
        for (int i = 0; i < ORDERS; i++) {
            put("app/orders/" + i, "order " + i);
        }
        Map<String, String> expected = ClusterProcesses.entries(app, "app/orders/");
        own(story.get(0));
        put("app/orders/7", "written again");
        long last = put("app/orders/new", "").number();
        expected.putAll(Map.of("app/orders/7", "written again", "app/orders/new", ""));
        awaitPeriod(period -> period.lastRevision() >= last);

        String log = own(story.get(1).replace(TIME, Instant.now().toString()));
        String delete = find("(\\S+) +deleteRange +app/orders/ to app/orders0", log);
        assertThat(own(story.get(2).replace("677b0bfd6bec8399-812", delete)))
                .containsPattern("missing +49  would be put back\ndifferent +1 .*\nnew +1 ");
        assertThat(ClusterProcesses.entries(app, "app/orders/")).hasSize(2);

        own(story.get(3).replace("677b0bfd6bec8399-812", delete));
        assertThat(ClusterProcesses.entries(app, "app/orders/")).isEqualTo(expected);
    }

    @Test
    @Order(3)
    void everythingIsLostUnderLoad() throws Exception {
        List<String> story = story("Everything is lost", 5);
        assertThat(increment("before")).isEqualTo("1");
        Queue<Write> writes = new ConcurrentLinkedQueue<>();
        Instant moment = loseEverythingUnderLoad(writes);

        assertThat(story.get(0)).as("the page restores the last write").endsWith(" --data data\n");
        String report = machines.await(story.get(0).stripTrailing() + " --to " + moment + "\n", "127.0.0.1");
        assertThat(report).contains("3, as they were then", "later additions are not restored: later");
        machines.run(story.get(1), "127.0.0.1");
        machines.run(story.get(2), "127.0.0.2");
        machines.run(story.get(2), "127.0.0.3");
        assertThat(own(story.get(3))).endsWith("Turku");

        long revision = Long.parseLong(find("restored .* revision (\\d+)", report));
        assertThat(writes)
                .filteredOn(write -> write.acknowledged().isBefore(moment.minus(CLOCK_ERROR)))
                .isNotEmpty()
                .allMatch(write -> write.number() <= revision);
        assertThat(writes)
                .filteredOn(write -> write.sent().isAfter(moment.plus(CLOCK_ERROR)))
                .isNotEmpty()
                .allMatch(write -> write.number() > revision);
        Map<String, String> expected = writes.stream()
                .filter(write -> write.number() <= revision)
                .collect(Collectors.toMap(Write::key, write -> value(write.key())));
        for (int node = 1; node <= 3; node++) {
            try (VarveClient client = connect(node)) {
                while (!isReady(client)) {
                    TimeUnit.MILLISECONDS.sleep(100);
                }
                assertThat(ClusterProcesses.entries(client, "app/load/")).isEqualTo(expected);
            }
        }
        checkClientsOfTheOldCluster(writes.element());

        String incarnation = find("--accept (\\p{XDigit}{16})", report);
        archiver = archive(story.get(4).replace("91c04e7a55d2f310", incarnation));
        awaitPeriod(period -> period.incarnation() == HexFormat.fromHexDigitsToLong(incarnation));
    }

    private static boolean isReady(VarveClient client) {
        try {
            return ToolClient.of(client).page("/readyz").status() == 200;
        } catch (UnreachableException notListeningYet) {
            return false;
        }
    }

    private static String value(String key) {
        return key.repeat(30);
    }

    /** Returns a moment in the middle of the load. A user is added, and a counter incremented, after it. */
    private Instant loseEverythingUnderLoad(Queue<Write> writes) throws Exception {
        AtomicBoolean lost = new AtomicBoolean();
        List<Future<?>> writers = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Instant moment;
            try {
                for (int writer = 0; writer < 4; writer++) {
                    String prefix = "app/load/" + writer + "/";
                    writers.add(threads.submit(() -> writeUntil(lost, prefix, writes)));
                }
                awaitPeriod(_ -> writes.size() >= 100);
                moment = Instant.now().plus(CLOCK_ERROR);
                awaitPeriod(_ -> writes.stream().anyMatch(write -> write.sent().isAfter(moment.plus(CLOCK_ERROR))));
                own("varve user add later --read app/");
                assertThat(increment("after")).isEqualTo("2");
                long last = put("app/last", "").number();
                awaitPeriod(period -> period.lastRevision() >= last);
            } finally {
                lost.set(true);
                nodes.forEach(Machines::kill);
                Machines.kill(Objects.requireNonNull(archiver));
                app.close();
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
            for (int node = 1; node <= 3; node++) {
                machines.await("rm -r varve/data", "127.0.0." + node);
            }
            app = connect(1, 2, 3);
            return moment;
        }
    }

    private void writeUntil(AtomicBoolean lost, String prefix, Queue<Write> writes) {
        try {
            for (int i = 0; !lost.get(); i++) {
                writes.add(put(prefix + i, value(prefix + i)));
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10)); // Leaves processor time to other tests.
            }
        } catch (VarveException e) {
            if (!lost.get()) {
                throw e;
            }
        }
    }

    private void checkClientsOfTheOldCluster(Write old) throws Exception {
        byte[] key = old.key().getBytes(UTF_8);
        assertThatThrownBy(() -> app.put(key, key, new PutOptions(null, old.revision(), false)))
                .isInstanceOf(ConditionFailedException.class);
        assertThatThrownBy(() -> app.watch(key, old.revision())).isInstanceOf(PositionLostException.class);
        assertThat(increment("before")).as("a restored write that is retried").isEqualTo("1");
        assertThat(increment("after")).as("a lost write that is retried").isEqualTo("2");
        assertThat(app.get("app/counter".getBytes(UTF_8))).asString().isEqualTo("2");
    }

    private String increment(String name) throws Exception {
        return machines.await(
                        "curl -sS --fail --retry 20 --cacert ca.crt -u \":$(cat app-secret)\" -X POST"
                                + " -H 'Idempotency-Key: " + name + "' '" + url(1) + Routes.INCREMENT
                                + "?key=app/counter'",
                        "own")
                .strip();
    }
}
