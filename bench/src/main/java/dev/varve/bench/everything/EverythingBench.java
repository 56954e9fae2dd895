package dev.varve.bench.everything;

import dev.varve.bench.everything.Servers.Port;
import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Steps;
import dev.varve.bench.peers.Programs;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Times everything once, and sorts it by its gap. {@code bench/everything} starts it. */
@Command(
        name = "bench/everything",
        mixinStandardHelpOptions = true,
        description = {
            "Times each Redis command, each route on keys, the calls of both Java libraries, and the tools that move"
                    + " many keys. Each row runs with two sizes, in memory and cold. The report has the largest gap"
                    + " to a reference first. Fails if a command or route has no row.",
            "It needs Linux, and Valkey 9.1 or later on the PATH. This installs it into DIR/bin:",
            "  micromamba create -p DIR -c conda-forge valkey-server"
        })
public final class EverythingBench implements Callable<Integer> {

    private static final String NAME = "everything";
    private static final int LARGE_FACTOR = 100;

    /** The warm-up passes all rows several times, so that the compiler sees them mixed, as in a real server. */
    private static final int WARM_UP_PASSES = 8;

    private final Console console;
    private final @Nullable List<String> program;
    private int lastInput;

    @Option(
            names = "--rows",
            paramLabel = "REGEX",
            defaultValue = "",
            description = "Run only the rows in whose title this is found, such as '^(SINTER|LPOS) '.")
    private Pattern wanted = Pattern.compile("");

    @Option(names = "--list", description = "Print the rows, and check that none is missing. Needs no Valkey.")
    private boolean lists;

    @Option(
            names = "--size",
            paramLabel = "N",
            defaultValue = "37",
            description = "The small size. The large one is a hundred times that. Default: ${DEFAULT-VALUE}.")
    private int size;

    @Option(
            names = "--warm-up",
            paramLabel = "SECONDS",
            defaultValue = "60",
            description = "At least how long Varve runs the rows before they are timed. Default: ${DEFAULT-VALUE}.")
    private int warmUpSeconds;

    @Option(
            names = "--millis",
            paramLabel = "N",
            defaultValue = "10",
            description = "How long a server repeats a row in each round. Default: ${DEFAULT-VALUE}.")
    private int millis;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "2",
            description = "Rounds in memory, of which the best median counts. Default: ${DEFAULT-VALUE}.")
    private int rounds;

    @Option(
            names = "--cold",
            paramLabel = "N",
            defaultValue = "3",
            description =
                    "Cold trials of a row with the small size, of which the median counts. Default: ${DEFAULT-VALUE}.")
    private int coldTrials;

    @Option(
            names = "--port",
            paramLabel = "N",
            defaultValue = "0",
            description = "The first of three ports for the servers. Default: any free ones.")
    private int port;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    /** @param program the command that starts {@code varve}; null for the launcher of the clone */
    EverythingBench(Console console, @Nullable List<String> program) {
        this.console = console;
        this.program = program;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(console -> new EverythingBench(console, null), args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--size", size, 10, 80); // The large batches must fit the default limits.
        Commands.bounds("--warm-up", warmUpSeconds, 0, 3600);
        Commands.bounds("--millis", millis, 0, 60_000);
        Commands.bounds("--rounds", rounds, 1, 100);
        Commands.bounds("--cold", coldTrials, 0, 15);
        List<Row> all = Stream.of(RequestRows.all(), LibraryRows.all(), ToolRows.all())
                .flatMap(List::stream)
                .toList();
        List<Row> rows =
                all.stream().filter(row -> wanted.matcher(row.title()).find()).toList();
        if (rows.isEmpty()) {
            throw new Failure("No row matches '" + wanted + "'. --list prints the rows.");
        } else if (!lists && !Programs.isInstalled(Servers.VALKEY)) {
            throw new Failure(Servers.VALKEY + " is not on the PATH. --help says how to install it.");
        }
        List<String> varve = program == null ? List.of(output.program().toString()) : program;
        try (Processes processes = Processes.below(output.path(NAME));
                Servers servers = new Servers(processes, varve, port)) {
            servers.restartVarve();
            requireRows(all, servers);
            if (lists) {
                for (Row row : rows) {
                    console.println(row.title());
                }
            } else {
                GapReport report = new GapReport(facts(processes), measure(cells(rows, servers), servers, processes));
                output.publish(console, NAME, report.markdown(), report.json(), Map.of());
            }
        }
        return ExitCode.OK;
    }

    private static void requireRows(List<Row> rows, Servers servers) throws IOException {
        List<String> commands =
                servers.wire(Port.VARVE).ask("COMMAND", "LIST").lines().toList();
        List<String> missing = Coverage.missing(rows, commands, servers.page("/openapi.json"));
        if (!missing.isEmpty()) {
            throw new Failure("Add a row to requests.txt for " + String.join(", ", missing) + ".");
        }
    }

    private Map<String, String> facts(Processes processes) throws IOException {
        Map<String, String> facts = Machine.describe(processes.directory());
        List<String> version = processes.run("version", List.of(Servers.VALKEY, "--version"), 10);
        facts.put("reference", version.getFirst().replaceFirst(" sha=.*", "") + ", with appendfsync always");
        facts.put(
                "measured",
                "%d s of warm-up, %d rounds of %d ms, %d cold trials"
                        .formatted(warmUpSeconds, rounds, millis, coldTrials));
        return facts;
    }

    private List<Cell> cells(List<Row> rows, Servers servers) {
        List<Cell> cells = new ArrayList<>();
        for (Row row : rows) {
            for (int each : row.isSized() ? List.of(size, LARGE_FACTOR * size) : List.of(size)) {
                cells.add(new Cell(row, each, servers, inputSize -> new Input(++lastInput, inputSize)));
            }
        }
        return cells;
    }

    /** The cold inputs are stored before a restart, and read last. So the caches lack them, but the code has run. */
    private List<Gap> measure(List<Cell> cells, Servers servers, Processes processes) throws IOException {
        Steps steps = new Steps(console);
        servers.startValkey();
        if (coldTrials > 0) {
            steps.say("storing the cold inputs");
            repeat(coldTrials, cells, Cell::prepareCold);
            servers.restartVarve();
        }
        steps.say("warming up");
        long warmUpNanos = TimeUnit.SECONDS.toNanos(warmUpSeconds);
        for (long end = System.nanoTime() + warmUpNanos; System.nanoTime() < end; ) {
            repeat(1, cells, cell -> cell.warmUp(warmUpNanos / WARM_UP_PASSES / cells.size()));
        }
        steps.say("timing " + cells.size() + " rows in memory");
        repeat(rounds, cells, cell -> cell.measure(TimeUnit.MILLISECONDS.toNanos(millis)));
        List<Gap> gaps = new ArrayList<>(cells.stream().map(Cell::inMemory).toList());
        steps.say("timing the cold rows");
        ColdFiles files = new ColdFiles(processes.directory());
        BlockDevice device = new BlockDevice(processes.directory());
        processes.settle();
        repeat(
                1,
                cells,
                cell -> Stream.ofNullable(cell.measureCold(files, device)).forEach(gaps::add));
        steps.say("done");
        return gaps;
    }

    private interface Work {
        void on(Cell cell) throws IOException;
    }

    /** Fails at the end of a pass, with all rows that have failed in it. */
    private static void repeat(int passes, List<Cell> cells, Work work) {
        for (int pass = 0; pass < passes; pass++) {
            List<String> failures = new ArrayList<>();
            for (Cell cell : cells) {
                try {
                    work.on(cell);
                } catch (IOException | RuntimeException e) {
                    failures.add(cell.name() + ": " + (e instanceof Failure ? e.getMessage() : e));
                }
            }
            if (!failures.isEmpty()) {
                throw new Failure("These rows have failed:\n" + String.join("\n", failures));
            }
        }
    }
}
