package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.requests.Wire.Answer;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * No request ends a node. For each {@linkplain FloodRow row}, 32 clients send it at once, on the largest values that
 * the server takes. Random mixes of rows follow, in which some clients are slow. No node may exit or exceed its control
 * group, each client must succeed in the end, and the small requests of another user must go on. Idle clients block,
 * subscribe and watch meanwhile. The test prints the highest anonymous memory of each node for each row.
 *
 * <p>Without properties, it sends some rows that have failed before to one server with 512 MiB.
 *
 * <ul>
 *   <li>{@code -Dvarve.flood.rows=REGEX} takes the rows that begin with a match, and {@code .} takes all. The mixes are
 *       the rows "mix 1" to "mix 20"; they depend on the seed.
 *   <li>{@code -Dvarve.part=2/3} takes the second of three parts of these rows.
 *   <li>{@code -Dvarve.flood.memory=256} sets the memory of each node in MiB.
 *   <li>{@code -Dvarve.shards} takes three nodes with shards, whose leaders are paused and which merge.
 * </ul>
 */
@Tag("proof")
class FloodTest {

    private static final int CLIENTS = 32;
    private static final int MIXES = 20;
    private static final int ROWS_OF_A_MIX = 8;
    private static final long SAMPLE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long NEIGHBOUR_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final String FIXED_ROWS = "hget .key|hset |publish|lpop .key$|set .*ifeq|xread block|PUT /put";
    private static final Pattern ROWS = Pattern.compile(System.getProperty("varve.flood.rows", FIXED_ROWS));
    private static final String[] PART = System.getProperty("varve.part", "1/1").split("/", 2);
    private static final int MEBIBYTES = Integer.getInteger("varve.flood.memory", 512);
    private static final boolean SHARDS = Boolean.getBoolean("varve.shards");

    private static final List<Row> SMALL_REQUESTS = List.of(
            new Row(Row.Need.WRITE, "set $key $value", null),
            new Row(Row.Need.READ, "get $key", null),
            new Row(Row.Need.WRITE, "hset $other field $value", null),
            new Row(Row.Need.READ, "hgetall $other", null),
            new Row(Row.Need.WRITE, "PUT /v1/key?key=$key", "$value"));

    private static final String IDLE_PREFIX = Flood.PREFIX + "idle/";
    private static final List<Row> IDLE_REQUESTS = List.of(
            new Row(Row.Need.WRITE, "blpop $key 0", null),
            new Row(Row.Need.READ, "subscribe $key", null),
            new Row(Row.Need.READ, "client tracking on bcast prefix $prefix", null),
            new Row(Row.Need.READ, "GET /v1/watch?prefix=$prefix", ""));

    @TempDir
    private Path directory;

    /** Null until a row needs them, and after a row has failed. */
    private @Nullable FloodServers running;

    private int starts;
    private final long[] highestMebibytes = new long[SHARDS ? 3 : 1];

    private interface Step {
        void run(FloodServers servers);
    }

    @AfterEach
    void stop() throws IOException {
        System.out.println("flood: the highest memory of each node was " + Arrays.toString(highestMebibytes) + " of "
                + MEBIBYTES + " MiB");
        stopServers();
    }

    private void stopServers() throws IOException {
        if (running != null) {
            running.close();
            running = null;
        }
    }

    @TestFactory
    Stream<DynamicTest> noRequestEndsANode() {
        Stream<DynamicTest> rows =
                FloodRow.all(SHARDS).stream().map(row -> test(row.toString(), servers -> one(servers, row)));
        Stream<DynamicTest> mixes =
                IntStream.rangeClosed(1, MIXES).mapToObj(i -> test("mix " + i, servers -> mix(servers, i)));
        List<DynamicTest> wanted = Stream.concat(rows, mixes)
                .filter(test -> ROWS.matcher(test.getDisplayName()).lookingAt())
                .toList();
        assertThat(wanted).as("the rows that begin with %s", ROWS).isNotEmpty();
        Stream<DynamicTest> part = IntStream.range(0, wanted.size())
                .filter(i -> i % Integer.parseInt(PART[1]) == Integer.parseInt(PART[0]) - 1)
                .mapToObj(wanted::get);
        Step unrest = servers -> System.out.println("flood: " + servers.awaitUnrest());
        return SHARDS ? Stream.concat(part, Stream.of(test("leaders are paused, and shards merge", unrest))) : part;
    }

    /** A row that fails gets new servers for the next one, so that each failure has its own cause. */
    private DynamicTest test(String name, Step step) {
        return DynamicTest.dynamicTest(name, () -> {
            try {
                FloodServers servers = running;
                if (servers == null) {
                    servers = new FloodServers(MEBIBYTES);
                    running = servers;
                    servers.start(directory.resolve("start-" + ++starts), SHARDS);
                }
                loadScripts(servers);
                step.run(servers);
                servers.keys().deleteStale();
                servers.assertSound();
            } catch (AssertionError | RuntimeException e) {
                System.out.println("flood: " + name + " FAILS: " + e);
                stopServers();
                throw e;
            }
        });
    }

    private static void loadScripts(FloodServers servers) {
        for (int node = 0; node < servers.count(); node++) {
            new FloodClient(servers, "root", node).call(List.of("SCRIPT", "LOAD", Row.SCRIPT));
        }
        new FloodClient(servers, "root", 0).call(List.of("FUNCTION", "LOAD", "REPLACE", Row.LIBRARY));
    }

    private void one(FloodServers servers, FloodRow row) {
        for (FloodData data : Flood.dataOf(servers, row)) {
            Flood flood = new Flood(servers, row, data, 0);
            flood.prepare(CLIENTS, _ -> false);
            run(servers, List.of(flood));
        }
    }

    /** Half of the rows are heavy ones, since most rows of the tables move little. */
    private void mix(FloodServers servers, int number) {
        Random random = new Random(Seeds.first() * MIXES + number);
        List<FloodRow> all =
                FloodRow.all(SHARDS).stream().filter(row -> !row.deletesAll()).toList();
        List<Flood> floods = new ArrayList<>();
        for (int i = 1; i <= ROWS_OF_A_MIX; i++) {
            List<FloodRow> rows = i % 2 == 0 ? all : FloodRow.HEAVY;
            FloodRow row = rows.get(random.nextInt(rows.size()));
            List<FloodData> data = Flood.dataOf(servers, row);
            floods.add(new Flood(servers, row, data.get(random.nextInt(data.size())), i));
            floods.getLast().prepare(CLIENTS / ROWS_OF_A_MIX, client -> client == 0);
        }
        run(servers, floods);
    }

    /** Idle clients make a node follow its log, also if nobody writes their keys. */
    private void run(FloodServers servers, List<Flood> floods) {
        List<Wire> idle = new ArrayList<>();
        try {
            try {
                for (int node = 0; node < servers.count(); node++) {
                    for (Row row : IDLE_REQUESTS) {
                        idle.add(new FloodClient(servers, "root", node).leaveOpen(row, Input.under(IDLE_PREFIX)));
                    }
                }
                runAndReport(servers, floods);
            } finally {
                for (Wire wire : idle) {
                    wire.close();
                }
            }
        } catch (IOException e) {
            servers.assertSound();
            throw new UncheckedIOException(e);
        }
    }

    private void runAndReport(FloodServers servers, List<Flood> floods) {
        long startNanos = System.nanoTime();
        CompletableFuture<Void> all =
                CompletableFuture.allOf(floods.stream().map(Flood::start).toArray(CompletableFuture[]::new));
        CompletableFuture<String> neighbour =
                CompletableFuture.supplyAsync(() -> workBeside(servers, all), Flood.THREADS);
        do {
            servers.sampleMemory();
            LockSupport.parkNanos(SAMPLE_NANOS);
        } while (!all.isDone() && servers.areAlive());
        List<Long> peaks = servers.takePeaks();
        for (int i = 0; i < peaks.size(); i++) {
            highestMebibytes[i] = Math.max(highestMebibytes[i], peaks.get(i));
        }
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
        if (!servers.areAlive()) {
            System.out.printf("flood: %s MiB, %d s: %s%n", peaks, seconds, floods);
        }
        servers.assertSound();
        all.join();
        String beside = neighbour.join();
        List<String> rows = floods.stream().map(Flood::report).toList();
        System.out.printf("flood: %s MiB, %d s, %s: %s%n", peaks, seconds, beside, String.join("\n    and ", rows));
    }

    /** Sends small requests until the flood has ended. Only a paused leader excuses a repetition. */
    private static String workBeside(FloodServers servers, CompletableFuture<Void> flood) {
        FloodClient modest = new FloodClient(servers, "modest", 0);
        Input input = Input.under("modest/").withBytes("v".repeat(2_000));
        long longestNanos = 0;
        do {
            for (Row row : SMALL_REQUESTS) {
                long startNanos = System.nanoTime();
                Answer answer = modest.send(row, input);
                longestNanos = Math.max(longestNanos, System.nanoTime() - startNanos);
                assertThat(answer.isError() || (!SHARDS && modest.repetitions() > 0))
                        .as("another user's %s fails: %s %s", row, modest.lastRefusal(), answer)
                        .isFalse();
            }
            LockSupport.parkNanos(NEIGHBOUR_NANOS);
        } while (!flood.isDone());
        return "another user waits " + TimeUnit.NANOSECONDS.toMillis(longestNanos) + " ms";
    }
}
