package dev.varve.bench.engines;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Figures;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Turns;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Progress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Compares the embedded engine with its peers. {@code bench/engines} starts it. */
@Command(
        name = "bench/engines",
        mixinStandardHelpOptions = true,
        description = {
            "Compares the embedded engine with RocksDB, LMDB and MVStore, in one run on this machine.",
            "Prints tables, and writes them with JSON and a chart."
        },
        footer = {
            "",
            "Each engine runs in its own process with two threads, a heap of 1,400 MiB and 512 MiB for caches. Buffered"
                    + " writes have reached the operating system; durable ones are on the device. Keys have 16 to 24"
                    + " bytes, values are half compressible, and every answer is checked.",
            "RocksDB has LZ4, Bloom filters of 10 bits, and one block cache for everything; with blob files also those"
                    + " for values from 64 bytes on, compressed and collected. LMDB has MDB_NOTLS, MDB_NORDAHEAD, and"
                    + " MDB_NOSYNC for buffered writes. MVStore compresses, and commits buffered writes every second or"
                    + " 16 MiB.",
            "Overwrites of 1 KiB write three times the data. The parts with 512 MiB run in a control group that"
                    + " includes the page cache, and report only the last third of such overwrites. Each third may take"
                    + " three times --write-seconds; the report says how far an engine came.",
            "Bytes are counted until the disk is idle, 30 s at most. With values of 300 B and 4 KiB the benchmark also"
                    + " waits until Varve has rewritten its cold log.",
            "Ratios are taken within a round, and the median of the rounds is reported. The order of engines changes."
                    + " An engine that fails is named, and the run fails at the end."
        })
public final class EngineBench implements Callable<Integer> {

    private static final int KEYS_MAX = 100_000_000;
    private static final int QUICK_KEYS = 20_000;
    private static final double QUICK_SECONDS = 0.5;
    private static final List<Contender> QUICK_CONTENDERS = List.of(Contender.VARVE, Contender.ROCKSDB);

    private final Console console;
    private final List<String> notes = new ArrayList<>();
    private boolean failed;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "3",
            description = "Number of rounds, each with new stores. Default: ${DEFAULT-VALUE}.")
    private int rounds;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "4",
            description = "Seconds for each measurement of reads and durable writes. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Option(
            names = "--write-seconds",
            paramLabel = "N",
            defaultValue = "120",
            description = "Maximum seconds for filling or overwriting a store. Default: ${DEFAULT-VALUE}.")
    private int writeSeconds;

    @Option(
            names = "--keys",
            paramLabel = "N",
            defaultValue = "2000000",
            description =
                    "Keys in each store: half as many of 300 B, a tenth of 4 KiB. With limited memory, twice as many"
                            + " of 1 KiB, and five times as many of 100 B. Default: ${DEFAULT-VALUE}.")
    private int keys;

    @Option(
            names = "--workloads",
            paramLabel = "NAME",
            split = ",",
            description = "Run only these workloads, such as read-1k.")
    private List<String> only = List.of();

    @Option(
            names = "--contenders",
            paramLabel = "NAME",
            split = ",",
            description = "Run only these engines: varve, rocksdb, rocksdb-blob, lmdb, mvstore.")
    private List<String> onlyContenders = List.of();

    @Option(
            names = "--older",
            paramLabel = "JAR",
            description = "The jar varve-storage of an older build, which then takes part as well.")
    private @Nullable Path older;

    @Option(
            names = "--quick",
            description = "Run everything once in a minute or two: Varve and RocksDB with few keys. The figures are not"
                    + " meaningful.")
    private boolean quick;

    @Option(names = "--profile", description = "Also write a flight recording of each process.")
    private boolean profile;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    EngineBench(Console console) {
        this.console = console;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(EngineBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--rounds", rounds, 1, 50);
        Commands.bounds("--seconds", seconds, 1, 600);
        Commands.bounds("--write-seconds", writeSeconds, 1, 3600);
        Commands.bounds("--keys", keys, 1000, KEYS_MAX);
        if (quick) {
            rounds = 1;
            keys = QUICK_KEYS;
        }
        List<Workload> workloads = chosen(Workload.values(), Workload::id, only, "workload");
        List<Contender> contenders = contenders();
        Path target = output.path("engines");
        Processes processes = Processes.below(target);
        StageLauncher launcher = new StageLauncher(
                processes,
                new StageLauncher.Options(
                        keys, quick ? QUICK_SECONDS : seconds, writeSeconds, profile ? target : null, older));
        Map<String, String> facts = facts(processes, contenders);
        long reclaimed = Machine.reclaimedPages();
        Results results = measure(launcher, workloads, contenders);
        reclaimed = Machine.reclaimedPages() - reclaimed;
        if (reclaimed > 0) {
            notes.add("the system dropped " + Report.count((double) reclaimed)
                    + " pages of files although there was memory, so"
                    + " that what is called \"in memory\" had to be read from the disk at times");
        }
        EngineReport report = new EngineReport(facts, contenders, results, notes);
        output.publish(console, "engines", report.markdown(), report.json(), Map.of("engines.svg", report.svg()));
        return failed ? ExitCode.FAILED : ExitCode.OK;
    }

    private List<Contender> contenders() {
        Contender[] named = EnumSet.complementOf(EnumSet.of(Contender.OLDER)).toArray(Contender[]::new);
        Set<Contender> all = EnumSet.copyOf(
                quick && onlyContenders.isEmpty()
                        ? QUICK_CONTENDERS
                        : chosen(named, EngineBench::id, onlyContenders, "contender"));
        if (older != null) {
            if (!Files.isRegularFile(older)) {
                throw new Failure(older + " is not a file. Give the jar varve-storage of another build.");
            }
            older = older.toAbsolutePath();
            all.add(Contender.OLDER);
        }
        return List.copyOf(all);
    }

    private static String id(Contender contender) {
        return contender.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    private static <T> List<T> chosen(T[] all, Function<T, String> id, List<String> names, String what) {
        List<String> ids = Arrays.stream(all).map(id).toList();
        for (String name : names) {
            if (!ids.contains(name)) {
                throw new Failure("There is no " + what + " '" + name + "'; there are " + String.join(", ", ids) + ".");
            }
        }
        return Arrays.stream(all)
                .filter(one -> names.isEmpty() || names.contains(id.apply(one)))
                .toList();
    }

    private Map<String, String> facts(Processes processes, List<Contender> contenders) throws IOException {
        Map<String, String> facts = Machine.describe(processes.directory());
        facts.put("Java", Runtime.version().toString());
        contenders.forEach(contender -> facts.put(contender.title(), contender.version()));
        if (older != null) {
            facts.put(Contender.OLDER.title(), String.valueOf(older.getFileName()));
        }
        facts.put(
                "measured",
                "%d rounds, %,d keys, reads for %s s, writes for at most %d s%s"
                        .formatted(
                                rounds,
                                keys,
                                quick ? QUICK_SECONDS : seconds,
                                writeSeconds,
                                quick ? " (--quick)" : ""));
        return facts;
    }

    private Results measure(StageLauncher launcher, List<Workload> workloads, List<Contender> contenders)
            throws IOException {
        List<Stage> stages = new ArrayList<>(Arrays.asList(Stage.values()));
        stages.removeIf(stage -> Workload.of(stage, workloads).isEmpty());
        String obstacle = stages.stream().anyMatch(Stage::isLimited) ? MemoryLimit.obstacle() : null;
        if (obstacle != null) {
            stages.removeIf(Stage::isLimited);
            notes.add("left out what is done with " + Stage.LIMIT_MEBIBYTES + " MiB: " + obstacle);
        }
        Results results = new Results();
        long steps = (long) rounds * stages.size() * contenders.size();
        long started = 0;
        try (Progress progress = Progress.start(console, "measuring", steps, " stages", 1)) {
            for (int number = 0; number < rounds; number++) {
                Results.Round round = new Results.Round(Machine.busyShare());
                results.add(round);
                for (int at = 0; at < stages.size(); at++) {
                    Stage stage = stages.get(at);
                    // Another engine is first in each round and stage, so that no engine always runs after the same
                    // one.
                    List<Contender> order = Turns.order(contenders, number + at);
                    for (Contender contender : order) {
                        String step = "round " + (number + 1) + ", " + stage + ", " + contender.title();
                        progress.message(step);
                        if (!console.terminal()) {
                            progress.say("stage " + ++started + " of " + steps + ": " + step);
                        }
                        measure(launcher, stage, contender, Workload.of(stage, workloads), round, progress);
                        progress.step(1);
                    }
                }
            }
        }
        return results;
    }

    /** Measures one engine. If it fails, the others are still measured. */
    private void measure(
            StageLauncher launcher,
            Stage stage,
            Contender contender,
            List<Workload> workloads,
            Results.Round round,
            Progress progress)
            throws IOException {
        try {
            List<Figures> measured = launcher.run(stage, contender, workloads);
            measured.forEach(figures -> round.add(figures.subject(), contender.title(), figures.values()));
            progress.say(contender.title() + ": "
                    + measured.stream().map(EngineBench::brief).collect(Collectors.joining(", ")));
        } catch (Failure failure) {
            String note =
                    contender.title() + ", " + stage.name().toLowerCase(Locale.ROOT) + ": " + failure.getMessage();
            progress.say(note);
            notes.add(note);
            failed = true;
        }
    }

    private static String brief(Figures figures) {
        Double rate = figures.values().get(Series.PER_SECOND);
        Double open = figures.values().get(EngineFigures.OPEN_MILLIS);
        return figures.subject() + " "
                + (rate != null ? Report.count(rate) : open != null ? Report.count(open) + " ms" : "");
    }
}
