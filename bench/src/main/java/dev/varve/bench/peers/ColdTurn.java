package dev.varve.bench.peers;

import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Permutation;
import dev.varve.bench.harness.ProcessMemory;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.StealTime;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The turn of one server at one size in the part 'cold': load, requests, steady writes, overwrite, and a kill. Each
 * step has a share of the time limit. If the load is cut short, the later steps use the keys that it has written.
 */
final class ColdTurn {

    static final RedisWorkload LOAD = workload("random load by MSET of 50", 64, 1.9);
    static final RedisWorkload OVERWRITE = workload("overwriting half of the keys", 64, 2.7);
    static final RedisWorkload FIRST_GETS = workload("GET, first run", 64, 1.2, "GET c:#");
    static final RedisWorkload GETS = workload("GET, second run", 64, 1.5, "GET c:#");

    /** These keys lie between existing ones, so that no table can be ruled out by its range. */
    static final RedisWorkload ABSENT = workload("GET of absent keys", 64, 0, "GET c:#x");

    static final List<RedisWorkload> REQUESTS = List.of(
            FIRST_GETS,
            GETS,
            workload("GET, 1 client", 1, 0, "GET c:#"),
            ABSENT,
            workload("SET NX of keys that exist", 64, 1.5, "SET c:# VALUE NX"),
            workload("APPEND", 64, 1.4, "APPEND c:# 0123456789"));

    static final String STEADY = "steady";
    static final String STORE = "store";

    static final String KEYS = "keys";
    static final String SLOWEST_SECOND = "slowestSecond";
    static final String DEVICE_BYTES = "deviceBytesPerByte";
    static final String DEVICE_READS = "deviceReadsPerRequest";
    static final String DISK_BYTES = "diskBytesPerByte";
    static final String DISK_BYTES_MAX = "largestDiskBytesPerByte";
    static final String MEMORY_BYTES_MAX = "largestAnonymousBytes";
    static final String HEAP_BYTES = "liveHeapBytes";
    static final String FIRST_READ_MILLIS = "firstReadMillis";

    /** The shares of the time limit. The rest is for the steady writes and the restart. */
    private static final double LOAD_SHARE = 0.55;

    private static final double OVERWRITE_SHARE = 0.3;
    private static final double MERGES_SHARE = 0.03;
    private static final double REQUEST_SHARE = 0.015;

    /** Each workload of requests has one request for so many keys, so that it finds few of them in memory. */
    private static final int KEYS_PER_REQUEST = 40;

    private static final long PROGRESS_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final RedisRun run;
    private final RedisServer server;
    private final RedisProcess process;
    private final ColdSize size;
    private final ColdPart.Settings settings;
    private final Results.Round round;
    private final BlockDevice device;

    /** The order of the load. */
    private final Permutation order;

    /** The keys that the load has written: the first ones of its order. */
    private int loaded;

    private long diskBytesMax;
    private long memoryBytesMax;
    private long progressNanos;

    ColdTurn(
            RedisRun run,
            RedisServer server,
            RedisProcess process,
            ColdSize size,
            ColdPart.Settings settings,
            Results.Round round)
            throws IOException {
        this.run = run;
        this.server = server;
        this.process = process;
        this.size = size;
        this.settings = settings;
        this.round = round;
        this.device = new BlockDevice(process.directory());
        this.order = new Permutation(size.keys());
    }

    private static RedisWorkload workload(String title, int clients, double timesKvrocks, String... commands) {
        return new RedisWorkload(title, clients, 1, 1, List.of(commands), 0, timesKvrocks);
    }

    /** Adds the figures to the round, step by step. */
    void measure() throws IOException {
        loaded = write(LOAD, size.keys(), this::number, LOAD_SHARE);
        if (loaded == 0) {
            throw new Failure("The load has written no key.");
        }
        awaitMerges();
        for (RedisWorkload workload : REQUESTS) {
            request(workload);
        }
        if (server.isVarve()) {
            long bytes = ProcessMemory.liveHeapBytes(
                    run.processes(), process.servers().getFirst());
            add(STORE, HEAP_BYTES, (double) bytes);
        }
        writeSteadily();
        // In the order of the load, old files would become dead as a whole, and no value would have to be moved.
        Permutation shuffle = new Permutation(loaded);
        var _ = write(OVERWRITE, loaded / 2, place -> number((int) shuffle.apply(place)), OVERWRITE_SHARE);
        add(STORE, DISK_BYTES, sampleSpace() / size.bytes(loaded));
        add(STORE, DISK_BYTES_MAX, diskBytesMax / size.bytes(loaded));
        add(STORE, MEMORY_BYTES_MAX, (double) memoryBytesMax);
        say("kill -9");
        add(STORE, FIRST_READ_MILLIS, process.millisToFirstRead(ColdSize.key(number(0))));
    }

    /** Returns the number of the key at a place of the load. */
    private int number(int place) {
        return (int) order.apply(place);
    }

    private Duration time(double share) {
        return Duration.ofNanos((long) (settings.limit().toNanos() * share));
    }

    /** Writes keys until their share of the time is over. Returns how many it has written. */
    private int write(RedisWorkload step, int count, IntUnaryOperator numbers, double share) throws IOException {
        say(step.title());
        run.processes().settle();
        OptionalLong before = device.bytesWritten();
        WriteWaits waits = WriteWaits.of(run.processes(), process);
        StealTime steal = new StealTime();
        Writers writers = new Writers(process.port());
        RedisFill.Speed speed = RedisFill.cold(
                writers,
                size,
                count,
                numbers,
                time(share),
                done -> progress(Report.count(done) + " of " + Report.count(count) + " keys", writers, waits));
        round.add(step.id(), column(), figures(speed));
        round.add(step.id(), column(), steal.figures());
        ended(step.id(), step.title(), writers, waits);
        say(step.title() + ": " + slowestSeconds(speed.bySecond()));
        if (speed.count() < count) {
            say(step.title() + ": the time is over after " + Report.count(speed.count()) + " keys");
        }
        run.processes().settle();
        if (before.isPresent() && speed.count() > 0) {
            long written = device.bytesWritten().orElseThrow() - before.getAsLong();
            add(step.id(), DEVICE_BYTES, written / size.bytes(speed.count()));
        }
        return speed.count();
    }

    /** A fill of less than a second has no slowest second. */
    static Map<String, Double> figures(RedisFill.Speed speed) {
        double median = Results.median(speed.bySecond());
        double slowest = Arrays.stream(speed.bySecond()).min().orElse(0);
        double keys = speed.count();
        return Double.isNaN(median)
                ? Map.of(KEYS, keys, Series.PER_SECOND, speed.perSecond())
                : Map.of(
                        KEYS,
                        keys,
                        Series.PER_SECOND,
                        speed.perSecond(),
                        SLOWEST_SECOND,
                        slowest / Math.max(1, median));
    }

    /** Names the three slowest seconds, which shows whether a dip is the start of a step, or comes again. */
    private static String slowestSeconds(double[] bySecond) {
        double median = Math.max(1, Results.median(bySecond));
        return IntStream.range(0, bySecond.length)
                .boxed()
                .sorted(Comparator.comparingDouble(second -> bySecond[second]))
                .limit(3)
                .map(second -> "second " + (second + 1) + " has " + Report.decimal(bySecond[second] / median))
                .collect(Collectors.joining(", ", "against the median of " + bySecond.length + " seconds, ", ""));
    }

    private void writeSteadily() {
        say("SET at a fixed rate");
        WriteWaits waits = WriteWaits.of(run.processes(), process);
        Writers writers = new Writers(process.port());
        FixedRate load = new FixedRate(
                settings.perSecond(),
                settings.steadySeconds(),
                () -> List.of(
                        "SET", ColdSize.key(number(ThreadLocalRandom.current().nextInt(loaded))), size.randomValue()));
        round.add(STEADY, column(), load.run(writers, () -> {}));
        ended(STEADY, "SET at a fixed rate", writers, waits);
    }

    private void ended(String id, String title, Writers writers, WriteWaits before) {
        add(id, Writers.FAILED, writers.failures());
        round.add(
                id,
                column(),
                WriteWaits.of(run.processes(), process).since(before).seconds());
        run.failIf("cold, " + column() + ", " + title, writers.problem());
    }

    /** The reads of merges would count as those of the requests. */
    private void awaitMerges() {
        say("waiting for merges");
        long end = System.nanoTime() + time(MERGES_SHARE).toNanos();
        while (!process.awaitIdle()) {
            if (System.nanoTime() - end >= 0) {
                say("the server is still busy, so the device reads include those of its background work");
                return;
            }
        }
    }

    private void request(RedisWorkload workload) throws IOException {
        say(workload.title());
        OptionalLong before = device.reads();
        Map<String, Double> figures = new RedisLoad(run.processes(), process, loaded, this::number, List.of())
                .send(
                        workload,
                        Math.max(1, loaded / KEYS_PER_REQUEST),
                        time(REQUEST_SHARE).toNanos() / 1e9);
        round.add(workload.id(), column(), figures);
        if (before.isPresent()) {
            long reads = device.reads().orElseThrow() - before.getAsLong();
            add(workload.id(), DEVICE_READS, reads / figures.getOrDefault(ClosedLoop.REQUESTS, Double.NaN));
        }
        memoryBytesMax = Math.max(memoryBytesMax, process.anonymousBytes());
    }

    /** Called every second of a load. */
    private void progress(String done, Writers writers, WriteWaits before) {
        memoryBytesMax = Math.max(memoryBytesMax, process.anonymousBytes());
        if (System.nanoTime() - progressNanos >= PROGRESS_NANOS) {
            say(done + ", " + Report.count(sampleSpace() / 0x1p20) + " MiB on the disk, " + writers.failures()
                    + " failed"
                    + WriteWaits.of(run.processes(), process).since(before).describe());
        }
    }

    /** Returns the size of the store's files. */
    private long sampleSpace() {
        try {
            long bytes = BlockDevice.allocatedBytes(process.directory());
            diskBytesMax = Math.max(diskBytesMax, bytes);
            return bytes;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String column() {
        return size.column(server);
    }

    private void add(String subject, String figure, double value) {
        round.add(subject, column(), Map.of(figure, value));
    }

    private void say(String step) {
        progressNanos = System.nanoTime();
        run.steps().say("cold: " + column() + ", " + step);
    }
}
