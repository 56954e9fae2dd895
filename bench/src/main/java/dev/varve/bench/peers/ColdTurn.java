package dev.varve.bench.peers;

import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Permutation;
import dev.varve.bench.harness.ProcessMemory;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.StealTime;
import dev.varve.bench.peers.OverwriteTimeline.Sample;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The turn of one server or cluster at one size in the part 'cold': the load, and then the chosen steps. Each step has
 * a share of the time limit. If the load is cut short, the later steps use the keys that it has written.
 */
final class ColdTurn {

    static final RedisWorkload LOAD = workload("random load by MSET of 50", 64, 1.9);
    static final RedisWorkload OVERWRITE = workload("all overwrites", 64, 0);
    static final RedisWorkload LAST_THIRD = workload("overwrites, last third", 64, 2);
    static final RedisWorkload COLLECTING = workload("overwrites since garbage collection began", 64, 2);
    static final RedisWorkload FIRST_GETS = workload("GET, first run", 64, 1.2, "GET c:#");
    static final RedisWorkload GETS = workload("GET, second run", 64, 1.5, "GET c:#");
    static final RedisWorkload WARM_GETS = workload("GET, warm server", 64, 1.6, "GET c:#");

    /** These keys lie between existing ones, so that no table can be ruled out by its range. */
    static final RedisWorkload ABSENT = workload("GET of absent keys", 64, 0, "GET c:#x");

    static final List<RedisWorkload> REQUESTS = List.of(
            FIRST_GETS,
            GETS,
            new RedisWorkload("GET, 4 clients with 16 pipelined", 4, 16, 1, List.of("GET c:#"), 0, 2.5),
            workload("MGET of 25, 1 client", 1, 3, "MGET" + " c:#".repeat(25)),
            WARM_GETS,
            workload("GET, 1 client", 1, 0, "GET c:#"),
            ABSENT,
            workload("SET NX of keys that exist", 64, 2, "SET c:# VALUE NX"),
            workload("APPEND", 64, 2, "APPEND c:# 0123456789"));

    static final String STEADY = "steady";
    static final String STORE = "store";

    static final String KEYS = "keys";
    static final String DEVICE_BYTES = "deviceBytesPerByte";
    static final String DEVICE_READS = "deviceReadsPerRequest";
    static final String DEVICE_READ_BYTES = "deviceBytesPerRequest";
    static final String DISK_BYTES = "diskBytesPerByte";
    static final String DISK_BYTES_MAX = "largestDiskBytesPerByte";
    static final String MEMORY_BYTES_MAX = "largestAnonymousBytes";
    static final String LAG_ENTRIES = "followerLagEntries";
    static final String HEAP_BYTES = "liveHeapBytes";
    static final String FIRST_READ_MILLIS = "firstReadMillis";

    /** The steps in the order in which they run. Their names are those of the command line. */
    enum Step {
        load,
        requests,
        steady,
        overwrite,
        kill
    }

    /** The share of the time limit for the load, if overwrites follow. */
    private static final double LOAD_SHARE = 0.55;

    /** All writes end within this share of the time limit. The rest is for the restart. */
    private static final double WRITES_SHARE = 0.98;

    private static final double MERGES_SHARE = 0.03;
    private static final double REQUEST_SHARE = 0.015;

    /** Each workload of requests takes this long. Its random keys find as many in memory as a steady load would. */
    private static final double REQUEST_SECONDS = 6;

    /** Each workload but the first two runs for so long before it is measured, since the JVM compiles its path. */
    private static final double WARM_UP_SECONDS = 6;

    private static final long PROGRESS_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final RedisRun run;
    private final RedisServer server;
    private final RedisService process;
    private final ColdSize size;
    private final ColdPart.Settings settings;
    private final Results.Round round;
    private final BlockDevice device;

    /** The order of the load. */
    private final Permutation order;

    /** The keys that the load has written: the first ones of its order. */
    private int loaded;

    /** For each node. */
    private final long[] diskBytesMax;

    private final long beginNanos = System.nanoTime();
    private long memoryBytesMax;
    private long progressNanos;

    ColdTurn(
            RedisRun run,
            RedisServer server,
            RedisService process,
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
        this.device = new BlockDevice(process.directories().getFirst());
        this.diskBytesMax = new long[process.directories().size()];
        this.order = new Permutation(size.keys());
    }

    private static RedisWorkload workload(String title, int clients, double timesKvrocks, String... commands) {
        return new RedisWorkload(title, clients, 1, 1, List.of(commands), 0, timesKvrocks);
    }

    /** Adds the figures to the round, step by step. */
    void measure() throws IOException {
        Duration loadTime = time(has(Step.overwrite) ? LOAD_SHARE : WRITES_SHARE);
        loaded = write(LOAD, size.keys(), this::number, loadTime, _ -> true).count();
        if (loaded == 0) {
            throw new Failure("The load has written no key.");
        }
        try {
            if (has(Step.requests)) {
                requests();
            }
            if (has(Step.steady)) {
                writeSteadily();
            }
            if (has(Step.overwrite)) {
                overwrite();
            }
        } finally {
            addSpace();
        }
        if (!process.servers().stream().allMatch(Process::isAlive)) {
            throw new Failure("A server has ended. Its log is beside the report.");
        }
        if (has(Step.kill) && process instanceof RedisProcess single) {
            say("kill -9");
            add(STORE, FIRST_READ_MILLIS, single.millisToFirstRead(ColdSize.key(number(0))));
        }
    }

    private boolean has(Step step) {
        return settings.steps().contains(step);
    }

    /** Returns the name of the figure {@link #DISK_BYTES_MAX} for one node. */
    static String diskBytesMaxOf(int node) {
        return DISK_BYTES_MAX + "OfNode" + node;
    }

    private void addSpace() {
        add(STORE, DISK_BYTES, sampleSpace() / size.bytes(loaded));
        add(STORE, DISK_BYTES_MAX, Arrays.stream(diskBytesMax).max().orElseThrow() / size.bytes(loaded));
        for (int node = 0; node < diskBytesMax.length; node++) {
            add(STORE, diskBytesMaxOf(node), diskBytesMax[node] / size.bytes(loaded));
        }
        add(STORE, MEMORY_BYTES_MAX, (double) memoryBytesMax);
    }

    private void requests() throws IOException {
        awaitMerges();
        for (RedisWorkload workload : REQUESTS) {
            request(workload);
        }
        if (server.isVarve()) {
            long bytes = ProcessMemory.liveHeapBytes(
                    run.processes(), process.servers().getFirst());
            add(STORE, HEAP_BYTES, (double) bytes);
        }
    }

    /** Each key is drawn at random. In a fixed order, old files would die as a whole, and no value would move. */
    private void overwrite() throws IOException {
        OverwriteTimeline timeline = new OverwriteTimeline(
                loaded,
                size.bytes(diskBytesMax.length),
                settings.window(),
                server.isVarve() && size.needsGarbageCollection() ? () -> metric("varve_moved_bytes_total") : null);
        RedisFill.Speed speed = write(
                OVERWRITE,
                OverwriteTimeline.ROUNDS * loaded,
                _ -> number(ThreadLocalRandom.current().nextInt(loaded)),
                time(WRITES_SHARE).minusNanos(System.nanoTime() - beginNanos),
                timeline::add);
        add(OVERWRITE.id(), Series.TIMES_OVERWRITTEN, (double) speed.count() / loaded);
        round.add(LAST_THIRD.id(), column(), timeline.lastThird(speed.bySecond()));
        round.add(COLLECTING.id(), column(), timeline.collecting(speed.bySecond()));
    }

    /** Returns the highest value of a metric, or NaN. */
    private double metric(String name) {
        return MetricsText.orEmpty(run.processes(), process).values(name).max().orElse(Double.NaN);
    }

    /** Returns the number of the key at a place of the load. */
    private int number(int place) {
        return (int) order.apply(place);
    }

    private Duration time(double share) {
        return Duration.ofNanos((long) (settings.limit().toNanos() * share));
    }

    /**
     * Writes keys until the time is over.
     *
     * @param goesOn gets a sample at the start, each second and at the end, and returns false to end the writes
     */
    private RedisFill.Speed write(
            RedisWorkload step, int count, IntUnaryOperator numbers, Duration time, Predicate<Sample> goesOn) {
        say(step.title());
        run.processes().settle();
        WriteWaits waits = WriteWaits.of(run.processes(), process);
        StealTime steal = new StealTime();
        Writers writers = new Writers(process.port());
        double serverMicros = process.cpuMicros();
        double clientMicros = clientMicros();
        Sample first = new Sample(0, 0, deviceBytes());
        var _ = goesOn.test(first);
        long begin = System.nanoTime();
        IntFunction<Sample> sample = done -> new Sample((System.nanoTime() - begin) / 1e9, done, deviceBytes());
        RedisFill.Speed speed = RedisFill.cold(writers, size, count, numbers, time, done -> {
            boolean wanted = goesOn.test(sample.apply(done));
            progress(Report.count(done) + " of " + Report.count(count) + " keys", writers, waits);
            return wanted;
        });
        var _ = goesOn.test(sample.apply(speed.count()));
        round.add(step.id(), column(), figures(speed));
        round.add(step.id(), column(), steal.figures());
        add(step.id(), RedisLoad.CPU_MICROS, (process.cpuMicros() - serverMicros) / speed.count());
        add(step.id(), ClosedLoop.CLIENT_MICROS, (clientMicros() - clientMicros) / speed.count());
        add(step.id(), LAG_ENTRIES, metric("varve_peer_lag_entries"));
        ended(step.id(), step.title(), writers, waits);
        say(step.title() + ": " + slowestSeconds(speed.bySecond()));
        if (speed.count() < count) {
            say(step.title() + ": the time is over after " + Report.count(speed.count()) + " keys");
        }
        run.processes().settle();
        double bytes = size.bytes(speed.count()) * diskBytesMax.length;
        add(step.id(), DEVICE_BYTES, (deviceBytes() - first.deviceBytes()) / bytes);
        return speed;
    }

    private static double clientMicros() {
        return ProcessHandle.current()
                        .info()
                        .totalCpuDuration()
                        .orElse(Duration.ZERO)
                        .toNanos()
                / 1e3;
    }

    /** Returns NaN if the store is not on a block device. */
    private double deviceBytes() {
        try {
            return device.bytesWritten().stream().asDoubleStream().findFirst().orElse(Double.NaN);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static Map<String, Double> figures(RedisFill.Speed speed) {
        Map<String, Double> figures = new HashMap<>(Results.slowestSecond(speed.bySecond()));
        figures.put(KEYS, (double) speed.count());
        figures.put(Series.PER_SECOND, speed.perSecond());
        return figures;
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
        RedisLoad load = new RedisLoad(run.processes(), process, loaded, this::number, List.of());
        double secondsMax = time(REQUEST_SHARE).toNanos() / 1e9;
        if (server.isVarve() && !List.of(FIRST_GETS, GETS).contains(workload)) {
            var _ = load.run(workload, Math.min(WARM_UP_SECONDS, secondsMax));
        }
        OptionalLong before = device.reads();
        long bytesBefore = device.bytesRead().orElse(0);
        Map<String, Double> figures = load.run(workload, Math.min(REQUEST_SECONDS, secondsMax));
        round.add(workload.id(), column(), figures);
        if (before.isPresent()) {
            long reads = device.reads().orElseThrow() - before.getAsLong();
            double requests = figures.getOrDefault(ClosedLoop.REQUESTS, Double.NaN);
            add(workload.id(), DEVICE_READS, reads / requests);
            add(workload.id(), DEVICE_READ_BYTES, (device.bytesRead().orElseThrow() - bytesBefore) / requests);
        }
        memoryBytesMax = Math.max(memoryBytesMax, process.anonymousBytes());
    }

    /** Called every second of a load. */
    private void progress(String done, Writers writers, WriteWaits before) {
        memoryBytesMax = Math.max(memoryBytesMax, process.anonymousBytes());
        long diskBytes = sampleSpace();
        if (System.nanoTime() - progressNanos >= PROGRESS_NANOS) {
            say(done + ", " + Report.count(diskBytes / 0x1p20) + " MiB on the disk, " + writers.failures()
                    + " failed"
                    + WriteWaits.of(run.processes(), process).since(before).describe());
        }
    }

    /** Returns the size of the files of the largest node. */
    private long sampleSpace() {
        try {
            long largest = 0;
            for (int node = 0; node < diskBytesMax.length; node++) {
                long bytes = BlockDevice.allocatedBytes(process.directories().get(node));
                diskBytesMax[node] = Math.max(diskBytesMax[node], bytes);
                largest = Math.max(largest, bytes);
            }
            return largest;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String column() {
        return size.column(server);
    }

    /** Leaves out a figure that could not be measured. */
    private void add(String subject, String figure, double value) {
        if (Double.isFinite(value)) {
            round.add(subject, column(), Map.of(figure, value));
        }
    }

    private void say(String step) {
        progressNanos = System.nanoTime();
        run.steps().say("cold: " + column() + ", " + step);
    }
}
