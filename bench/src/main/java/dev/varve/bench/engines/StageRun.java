package dev.varve.bench.engines;

import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Records;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Runs the workloads of one stage on one open store. Not thread-safe. */
final class StageRun {

    static final int SCAN_KEYS = 100;

    private static final int BATCH_KEYS = 100;
    private static final int SORTED_BATCH_KEYS = 500;
    private static final int OVERWRITE_FACTOR = 3;
    private static final int MIXED_FACTOR = 3;
    private static final int WARM_UP_DIVISOR = 2;
    private static final int REST_SECONDS_MAX = 30;
    private static final int QUIET_SECONDS = 2;
    private static final long QUIET_BYTES = 1 << 20;

    private final Engine engine;
    private final Contender contender;
    private final Path directory;
    private final Records records;
    private final KeySet keys;
    private final BlockDevice device;
    private final double seconds;
    private final double writeSecondsMax;
    private long seed;

    /**
     * Creates a run.
     *
     * @param directory the directory of the store
     * @param seconds the time for each workload that reads
     * @param writeSecondsMax the time limit for each workload that writes
     */
    StageRun(
            Engine engine,
            Contender contender,
            Path directory,
            Records records,
            KeySet keys,
            double seconds,
            double writeSecondsMax)
            throws IOException {
        this.engine = engine;
        this.contender = contender;
        this.directory = directory;
        this.records = records;
        this.keys = keys;
        this.device = new BlockDevice(directory);
        this.seconds = seconds;
        this.writeSecondsMax = writeSecondsMax;
    }

    /** Runs one workload and returns its figures. */
    Map<String, Double> run(Workload workload) throws IOException {
        int threads = workload.threads();
        int delay = workload.stage().rests() ? contender.restDelaySeconds() : 0;
        return switch (workload.action()) {
            case FILL -> written(delay, () -> fill(threads, 1));
            case SORTED_FILL -> written(delay, () -> fill(threads, SORTED_BATCH_KEYS));
            case BATCH_FILL -> written(delay, () -> fill(threads, BATCH_KEYS));
            case READ -> read(threads, this::readOne);
            case READ_ALL -> read(threads, this::readAll);
            case MISSING -> read(threads, this::readMissing);
            case SCAN -> read(threads, this::scanOne);
            case OVERWRITE -> written(delay, () -> overwrite(threads, OVERWRITE_FACTOR, writeSecondsMax));
            case OVERWRITE_ONCE -> written(delay, () -> overwrite(threads, 1, writeSecondsMax));
            case OVERWRITE_STEADILY -> overwriteSteadily(threads);
            case MIXED -> mixed();
            case DURABLE -> durable(threads);
            case REOPEN -> throw new IllegalArgumentException("this workload needs two processes");
        };
    }

    private Load load(int threads, double secondsMax, Load.Operation operation) throws IOException {
        return Load.run(threads, false, ++seed, secondsMax, operation);
    }

    // ---------------------------------------------------------------------------------------------------- writing

    /** Writes the keys that do not exist yet. */
    Load fill(int threads, int batchKeys) throws IOException {
        AtomicLong next = new AtomicLong(keys.size());
        Load load = load(threads, writeSecondsMax, worker -> fill(next.getAndAdd(batchKeys), batchKeys));
        // Each thread has written the keys that it took, so there is no gap.
        keys.grow(next.get());
        return load;
    }

    private int fill(long first, int batchKeys) throws IOException {
        int count = Math.clamp(keys.capacity() - first, 0, batchKeys);
        if (count == 1 && batchKeys == 1) {
            long rank = keys.rank(first);
            engine.put(records.key(rank), records.value(rank, 0));
        } else if (count > 0) {
            byte[][] newKeys = new byte[count][];
            byte[][] values = new byte[count][];
            for (int i = 0; i < count; i++) {
                long rank = keys.rank(first + i);
                newKeys[i] = records.key(rank);
                values[i] = records.value(rank, 0);
            }
            engine.putAll(newKeys, values);
        }
        return count;
    }

    private Load overwrite(int threads, int factor, double secondsMax) throws IOException {
        AtomicLong left = new AtomicLong(factor * keys.size());
        return load(threads, secondsMax, worker -> left.getAndDecrement() > 0 ? overwriteOne(worker) : 0);
    }

    /** The last third follows the others without a pause, in which the store could catch up. */
    private Map<String, Double> overwriteSteadily(int threads) throws IOException {
        double thirdSecondsMax = OVERWRITE_FACTOR * writeSecondsMax;
        Map<String, Double> figures = new LinkedHashMap<>();
        LongAccumulator diskBytesMax = new LongAccumulator(Math::max, BlockDevice.allocatedBytes(directory));
        try (ScheduledExecutorService sampler = Executors.newSingleThreadScheduledExecutor()) {
            Future<?> sampling =
                    sampler.scheduleWithFixedDelay(() -> diskBytesMax.accumulate(diskBytes()), 1, 1, TimeUnit.SECONDS);
            long before = overwrite(threads, OVERWRITE_FACTOR - 1, (OVERWRITE_FACTOR - 1) * thirdSecondsMax)
                    .keys();
            figures.putAll(written(0, () -> {
                Load last = overwrite(threads, 1, thirdSecondsMax);
                figures.putAll(Results.slowestSecond(last.keysBySecond()));
                figures.put(Series.TIMES_OVERWRITTEN, (double) (before + last.keys()) / keys.size());
                return last;
            }));
            if (sampling.isDone()) {
                throw new IOException("cannot measure the size of the files", sampling.exceptionNow());
            }
        }
        figures.put(EngineFigures.SPACE_AMPLIFICATION_MAX, diskBytesMax.get() / (keys.size() * recordBytes()));
        return figures;
    }

    private long diskBytes() {
        try {
            return BlockDevice.allocatedBytes(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private double recordBytes() {
        return Records.KEY_BYTES_MEAN + records.valueBytes(0, 0);
    }

    private int overwriteOne(Load.Worker worker) throws IOException {
        long rank = keys.rank(worker.random().nextLong(keys.size()));
        engine.put(records.key(rank), records.value(rank, 1 + worker.random().nextInt(Integer.MAX_VALUE)));
        return 1;
    }

    /** Overwrites until the process is killed. */
    void overwriteForEver(int threads) throws IOException {
        load(threads, Double.POSITIVE_INFINITY, this::overwriteOne);
    }

    @FunctionalInterface
    private interface Writing {
        Load run() throws IOException;
    }

    /**
     * Measures writes, including the bytes written to the device until the store is idle.
     *
     * @param delaySeconds the store does not count as idle before this time has passed
     */
    private Map<String, Double> written(int delaySeconds, Writing writing) throws IOException {
        OptionalLong before = device.bytesWritten();
        Load load = writing.run();
        long end = System.nanoTime();
        Map<String, Double> figures = load.figures();
        engine.sync();
        awaitRest(delaySeconds);
        figures.put(EngineFigures.REST_SECONDS, (System.nanoTime() - end) / 1e9);
        OptionalLong after = device.bytesWritten();
        if (before.isPresent() && after.isPresent()) {
            figures.put(
                    EngineFigures.WRITE_AMPLIFICATION,
                    (after.getAsLong() - before.getAsLong()) / (load.keys() * recordBytes()));
        }
        figures.put(EngineFigures.SPACE_AMPLIFICATION, diskBytes() / (keys.size() * recordBytes()));
        return figures;
    }

    /** Waits until the store no longer merges, collects or writes back data. */
    private void awaitRest(int delaySeconds) throws IOException {
        int quiet = 0;
        for (int second = 0; second < REST_SECONDS_MAX && (second < delaySeconds || quiet < QUIET_SECONDS); second++) {
            long before = device.bytesWritten().orElse(0);
            LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
            quiet = device.bytesWritten().orElse(0) - before < QUIET_BYTES ? quiet + 1 : 0;
        }
    }

    private Map<String, Double> durable(int threads) throws IOException {
        AtomicLong next = new AtomicLong(keys.size());
        boolean virtual = threads > Runtime.getRuntime().availableProcessors() && contender.takesVirtualThreads();
        Load load = Load.run(threads, virtual, ++seed, seconds, worker -> fill(next.getAndIncrement(), 1));
        keys.grow(next.get());
        return load.figures();
    }

    // ---------------------------------------------------------------------------------------------------- reading

    /** Warms up before the measurement. */
    private Map<String, Double> read(int threads, Load.Operation operation) throws IOException {
        load(threads, seconds / WARM_UP_DIVISOR, operation);
        return load(threads, seconds, operation).figures();
    }

    private int readOne(Load.Worker worker) throws IOException {
        long rank = keys.rank(worker.random().nextLong(keys.size()));
        check(rank, engine.get(records.key(rank)));
        return 1;
    }

    private int readAll(Load.Worker worker) throws IOException {
        long[] ranks = worker.random()
                .longs(BATCH_KEYS, 0, keys.size())
                .map(keys::rank)
                .toArray();
        List<byte @Nullable []> values =
                engine.getAll(LongStream.of(ranks).mapToObj(records::key).toList());
        for (int i = 0; i < ranks.length; i++) {
            check(ranks[i], values.get(i));
        }
        return ranks.length;
    }

    private void check(long rank, byte @Nullable [] value) {
        if (value == null) {
            throw new WrongAnswerException("key " + rank + " is missing");
        }
        keys.check(rank, value);
    }

    private int readMissing(Load.Worker worker) throws IOException {
        long rank = worker.random().nextLong(keys.capacity());
        if (engine.get(records.absentKey(rank)) != null) {
            throw new WrongAnswerException("a key next to key " + rank + " exists, but was never written");
        }
        return 1;
    }

    private int scanOne(Load.Worker worker) throws IOException {
        long rank = keys.rank(worker.random().nextLong(keys.size()));
        KeySet.Expectation expected = keys.scanFrom(rank);
        int[] visited = {0};
        engine.scan(records.key(rank), SCAN_KEYS, (key, value) -> {
            expected.entry(key, value);
            visited[0]++;
        });
        expected.ended(visited[0], SCAN_KEYS);
        return 1;
    }

    /** Measures a reader and a concurrent writer. */
    private Map<String, Double> mixed() throws IOException {
        Load load = Load.run(List.of(this::readOne, this::overwriteOne), false, ++seed, MIXED_FACTOR * seconds);
        Map<String, Double> figures = load.figures(0);
        Map<String, Double> writes = load.figures(1);
        figures.put(EngineFigures.WRITES_PER_SECOND, writes.get(Series.PER_SECOND));
        figures.put(EngineFigures.WRITES_P999_MICROS, writes.get(Series.P999_MICROS));
        return figures;
    }

    /** Reads every key once. Returns how many are missing or have a value that was never written. */
    long lost() throws IOException {
        long lost = 0;
        for (long number = 0; number < keys.size(); number++) {
            long rank = keys.rank(number);
            byte[] value = engine.get(records.key(rank));
            lost += value != null && records.isValue(rank, value) ? 0 : 1;
        }
        return lost;
    }
}
