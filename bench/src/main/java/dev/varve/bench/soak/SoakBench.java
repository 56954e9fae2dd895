package dev.varve.bench.soak;

import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Progress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Keeps a store under load for a long time and checks every answer. {@code bench/soak} starts it. */
@Command(
        name = "bench/soak",
        mixinStandardHelpOptions = true,
        description = {
            "Writes, deletes and reads for a long time. Meanwhile it closes or kills the store and opens it again.",
            "Checks every answer, prints a verdict, and draws space, memory and latencies over time."
        },
        footer = {
            "",
            "In the first minute, the clients write and read as fast as they can. The soak then runs at half of that"
                    + " rate. A soak of less than four minutes takes a quarter of its time for this.",
            "The run passes if no answer was wrong; if the writers were never over a second behind for a whole minute;"
                    + " if in the last third the files took at most 1.5 times the live data"
                    + " and 256 MiB; and if the p99 of reads and writes at most doubled since the first third, and memory"
                    + " grew by at most a quarter."
        })
public final class SoakBench implements Callable<Integer> {

    private static final int HEAP_MEBIBYTES = 512;
    private static final int MEBIBYTE = 1 << 20;
    private static final int ERRORS_KEPT = 20;

    /**
     * The number of restarts in a soak of any length. They are further apart if the store needs that time to be read
     * completely.
     */
    private static final int RESTARTS = 20;

    private static final int RESTART_SECONDS_MIN = 10;

    /** The rate of clients that work as fast as they can. */
    private static final int UNPACED = 0;

    private static final int RATE_MIN = 10;
    private static final int PROBE_SECONDS_MAX = 60;

    private final Console console;
    private final List<Sample> samples = new ArrayList<>();
    private final List<String> events = new ArrayList<>();
    private final List<String> errors = new ArrayList<>();
    private final AtomicLong errorCount = new AtomicLong();
    private long begin;

    @Option(
            names = "--minutes",
            paramLabel = "N",
            defaultValue = "30",
            description = "Length of the soak in minutes. Default: ${DEFAULT-VALUE}.")
    private int minutes;

    @Option(
            names = "--keys",
            paramLabel = "N",
            defaultValue = "1000000",
            description = "Maximum number of keys. Default: ${DEFAULT-VALUE}.")
    private int keys;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Operations per second, half of them writes. Default: half of what the store can do.")
    private int rate;

    @Option(names = "--seed", paramLabel = "N", description = "Seed of the random numbers. Default: the time.")
    private long seed = System.nanoTime();

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    SoakBench(Console console) {
        this.console = console;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(SoakBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--minutes", minutes, 1, 100_000);
        Commands.bounds("--keys", keys, Blocks.KEYS * 100, 100_000_000);
        if (rate != UNPACED) {
            Commands.bounds("--rate", rate, RATE_MIN, 10_000_000);
        }
        // All blocks are complete, and each writer has the same number.
        keys -= keys % (Blocks.KEYS * 2);
        Processes processes = Processes.below(output.path("soak"));
        Map<String, String> facts = Machine.describe(processes.directory());
        facts.put("Java", Runtime.version().toString());
        try (Model model = Model.open(processes.directory().resolve("model"), SoakProcess.records(keys), keys)) {
            run(processes, model, facts);
        }
        facts.put(
                "soak",
                "%d minutes, %,d keys, %,d operations a second, heap of %d MiB, seed %d"
                        .formatted(minutes, keys, rate, HEAP_MEBIBYTES, seed));
        SoakReport report = new SoakReport(facts, samples, events, kept(), Check.all(errorCount.get(), samples));
        output.publish(console, "soak", report.markdown(), report.json(), report.charts());
        return report.holds() ? ExitCode.OK : ExitCode.FAILED;
    }

    private void run(Processes processes, Model model, Map<String, String> facts) throws IOException {
        SplittableRandom random = new SplittableRandom(seed);
        Path store = Files.createDirectory(processes.directory().resolve("store"));
        begin = System.nanoTime();
        try (Progress progress = Progress.start(console, "soaking", minutes * 60L, " s", 1)) {
            if (rate == UNPACED) {
                double most = probe(processes, random, progress);
                rate = (int) Math.max(RATE_MIN, most / 2);
                facts.put("the store's rate", Report.count(most) + " operations a second");
                progress.say("the store's rate is " + Report.count(most) + " operations a second; going on at half");
            }
            SoakChild child = start(processes, random);
            double restart = seconds() + pause(random);
            int nextMinute = 0;
            while (seconds() < minutes * 60) {
                LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
                sample(child, model, store);
                progress.step(1);
                String state = errorCount.get() + " errors, " + events.size() + " restarts";
                progress.message(state);
                if (!console.terminal() && seconds() >= 60.0 * nextMinute) {
                    progress.say("minute " + nextMinute++ + " of " + minutes + ": " + state);
                }
                requireAlive(child);
                if (seconds() > restart) {
                    child = restart(processes, child, random, progress);
                    restart = seconds() + pause(random);
                }
            }
            progress.message("reads everything");
            child.order(SoakProcess.STOP);
            child.end();
        }
    }

    /** Runs unpaced clients, kills their process, and returns the median of their operations in each second. */
    private double probe(Processes processes, SplittableRandom random, Progress progress) {
        progress.message("finds the store's rate");
        SoakChild child = start(processes, random);
        double[] writes = new double[Math.min(PROBE_SECONDS_MAX, minutes * 60 / 4)];
        for (int second = 0; second < writes.length; second++) {
            LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
            requireAlive(child);
            writes[second] = child.lastSecond().getOrDefault(SoakFigures.WRITES_PER_SECOND, 0.0);
            progress.step(1);
        }
        child.kill();
        return 2 * Results.median(writes);
    }

    private static void requireAlive(SoakChild child) {
        if (!child.isAlive()) {
            throw new Failure("the process of the store ended: " + child.tail());
        }
    }

    /** Returns the backlog of the writers in the last sample that has it. */
    private long behindNanos() {
        return samples.reversed().stream()
                .mapToDouble(sample -> sample.figure(SoakFigures.BEHIND_MILLIS))
                .filter(millis -> !Double.isNaN(millis))
                .mapToLong(millis -> (long) (millis * 1e6))
                .findFirst()
                .orElse(0);
    }

    private SoakChild start(Processes processes, SplittableRandom random) {
        Path directory = processes.directory();
        List<String> command = List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                // Allocate the whole heap at the start, so that any later growth is other memory.
                "-Xms" + HEAP_MEBIBYTES + "m",
                "-Xmx" + HEAP_MEBIBYTES + "m",
                "-XX:+AlwaysPreTouch",
                "-XX:+ExitOnOutOfMemoryError",
                "-cp",
                System.getProperty("java.class.path"),
                SoakProcess.class.getName(),
                "--directory=" + directory.resolve("store"),
                "--model=" + directory.resolve("model"),
                "--keys=" + keys,
                "--rate=" + rate,
                "--behind-nanos=" + behindNanos(),
                "--seed=" + random.nextLong());
        return new SoakChild(processes, command, this::failed);
    }

    /** Either closes and opens the store in its process, or kills the process and starts another. */
    private SoakChild restart(Processes processes, SoakChild child, SplittableRandom random, Progress progress) {
        double at = seconds();
        boolean kills = random.nextBoolean();
        SoakChild next = child;
        if (kills) {
            child.kill();
            next = start(processes, random);
        } else {
            child.order(SoakProcess.REOPEN);
        }
        String event = "%s after %.0f s; open and read whole after another %.1f s"
                .formatted(kills ? "killed" : "closed", at, seconds() - at);
        events.add(event);
        progress.say(event);
        return next;
    }

    private double pause(SplittableRandom random) {
        double mean = Math.max(RESTART_SECONDS_MIN, minutes * 60.0 / RESTARTS);
        return random.nextDouble(mean / 2, mean * 3 / 2);
    }

    private void sample(SoakChild child, Model model, Path store) throws IOException {
        Map<String, Double> figures = new LinkedHashMap<>(child.lastSecond());
        figures.put(SoakFigures.MEMORY_MEBIBYTES, (double) child.anonymousBytes() / MEBIBYTE);
        figures.put(SoakFigures.DISK_MEBIBYTES, (double) BlockDevice.allocatedBytes(store) / MEBIBYTE);
        figures.put(SoakFigures.LIVE_MEBIBYTES, (double) model.liveBytes() / MEBIBYTE);
        samples.add(new Sample(seconds(), figures));
    }

    private double seconds() {
        return (System.nanoTime() - begin) / 1e9;
    }

    private void failed(String what) {
        errorCount.incrementAndGet();
        synchronized (errors) {
            if (errors.size() < ERRORS_KEPT) {
                errors.add(what);
                console.say("error: " + what);
            }
        }
    }

    private List<String> kept() {
        synchronized (errors) {
            return List.copyOf(errors);
        }
    }
}
