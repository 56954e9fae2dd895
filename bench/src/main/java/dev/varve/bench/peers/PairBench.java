package dev.varve.bench.peers;

import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.Steps;
import dev.varve.bench.harness.Target;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Compares two builds of Varve. {@code bench/pairs} starts it. */
@Command(
        name = "bench/pairs",
        mixinStandardHelpOptions = true,
        description = {
            "Compares the processor time for each request of this clone with that of another build of Varve, and the"
                    + " time to the first read after kill -9. Prints a table, and writes it with JSON.",
            "Needs wrk and redis-benchmark (Debian: apt-get install wrk redis-tools)."
        },
        footer = {
            "",
            "Each pair has two new servers, which take turns, also in the warm-up. Another one is first in each pair."
                    + " The load has 64 clients, 100,000 keys and values of 256 bytes. Ratios are taken within a pair,"
                    + " and the median of the pairs is reported. A server is killed right after 50,000 SETs.",
            "Each workload first runs for a second that does not count. Its time then counts until its server is idle."
                    + " So merges and compilations are not charged to the next workload. A merge costs about"
                    + " half a second, so measurements much shorter than the default depend on where it falls."
        })
public final class PairBench implements Callable<Integer> {

    private static final String OTHER = "other build";
    private static final String THIS = "this build";
    private static final List<String> BUILDS = List.of(OTHER, THIS);
    private static final int CLIENTS = 64;
    private static final String FIRST_READ = "first read after kill -9, ms";
    private static final String UNIT = ", µs";
    private static final String FIGURE = "time";
    private static final int SETS_BEFORE_KILL = 50_000;

    private static final RedisWorkload SET = RedisWorkload.named("SET, 64 clients");
    private static final List<Row> ROWS = List.of(
            http("put", Operation.PUT),
            http("get", Operation.GET),
            redis("SET", SET),
            redis("GET", RedisWorkload.named("GET, 64 clients")),
            redis("INCR", RedisWorkload.named("INCR, 64 clients")),
            redis("SET EX", RedisWorkload.named("SET EX, 64 clients")));

    private final Console console;
    private final Steps steps;

    @Parameters(paramLabel = "OTHER", description = "The launcher 'varve' of the other build.")
    private Path other = Path.of("");

    @Option(
            names = "--pairs",
            paramLabel = "N",
            defaultValue = "5",
            description = "Number of pairs. Default: ${DEFAULT-VALUE}.")
    private int pairs;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "8",
            description = "Seconds for each measurement. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Option(
            names = "--turns",
            paramLabel = "N",
            defaultValue = "1",
            description = "Measurements of each build in a pair, which are added up. Many short ones even out changes"
                    + " in the speed of the machine. Default: ${DEFAULT-VALUE}.")
    private int turns;

    @Option(
            names = "--warm-up",
            paramLabel = "N",
            defaultValue = "3",
            description =
                    "How often each server runs all workloads for a second beforehand. Default: ${DEFAULT-VALUE}.")
    private int warmUps;

    @Option(
            names = "--workloads",
            paramLabel = "NAME",
            split = ",",
            defaultValue = "put,get,SET,GET,INCR,SET EX",
            description = "The workloads that are measured; the warm-up has all. Default: ${DEFAULT-VALUE}.")
    private List<String> workloads = List.of();

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    /** A running build with its load generators. */
    private record Build(String title, RedisProcess process, Wrk wrk, RedisLoad load) {}

    /** Runs a workload, and returns the number of its requests. */
    private interface Load {
        double run(Build build, int seconds);
    }

    private record Row(String title, Load load) {}

    PairBench(Console console) {
        this.console = console;
        this.steps = new Steps(console);
    }

    public static void main(String[] args) throws IOException {
        Commands.main(PairBench::new, args);
    }

    private static Row http(String title, Operation operation) {
        return new Row(title + UNIT, (build, seconds) ->
                (double) build.wrk().requests(new Workload(operation, CLIENTS), seconds));
    }

    private static Row redis(String title, RedisWorkload workload) {
        return new Row(
                title + UNIT,
                (build, seconds) -> build.load().run(workload, seconds).getOrDefault(RedisLoad.REQUESTS, Double.NaN));
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--pairs", pairs, 1, 50);
        Commands.bounds("--seconds", seconds, 1, 60);
        Commands.bounds("--turns", turns, 1, 100);
        Commands.bounds("--warm-up", warmUps, 0, 100);
        var _ = measured();
        other = Programs.launcher(other);
        Processes processes = Processes.below(output.path("pairs"));
        Map<String, String> facts = Machine.describe(processes.directory());
        for (String title : BUILDS) {
            steps.say(title + ": building, if need be");
            facts.put(title, Programs.describe(processes, program(title)));
        }
        facts.put("measured", pairs + " pairs of " + turns + " x " + seconds + " s");
        Wrk.copyScripts(processes.directory());
        Results results = new Results();
        for (int number = 0; number < pairs; number++) {
            results.add(pair(processes, number));
        }
        Report report = new Report(facts, results, List.of());
        output.publish(console, "pairs", markdown(report, results), report.json(), Map.of());
        return ExitCode.OK;
    }

    private List<Row> measured() {
        return workloads.stream()
                .map(name -> ROWS.stream()
                        .filter(row -> row.title().equals(name + UNIT))
                        .findAny()
                        .orElseThrow(() -> new Failure("There is no workload '" + name + "'. --help lists them.")))
                .toList();
    }

    private Path program(String title) {
        return title.equals(THIS) ? output.program() : other;
    }

    private Results.Round pair(Processes processes, int number) throws IOException {
        String pair = "pair " + (number + 1) + " of " + pairs + ": ";
        Results.Round round = new Results.Round(Machine.busyShare());
        List<Build> builds = new ArrayList<>();
        try {
            for (String title : number % 2 == 0 ? BUILDS : BUILDS.reversed()) {
                builds.add(start(processes, title));
            }
            steps.say(pair + "warm-up");
            warmUp(builds);
            for (Row row : measured()) {
                cpuMicros(row.load(), builds).forEach((title, micros) -> {
                    steps.say(pair + title + ", " + row.title() + ": " + Report.decimal(micros));
                    round.add(row.title(), title, Map.of(FIGURE, micros));
                });
            }
            for (Build build : builds) {
                var _ = build.load().send(SET, SETS_BEFORE_KILL);
                double millis = build.process().millisToFirstRead(KeySpace.key(0));
                steps.say(pair + build.title() + ", " + FIRST_READ + ": " + Report.count(millis));
                round.add(FIRST_READ, build.title(), Map.of(FIGURE, millis));
                build.process().close(); // Its work after the start would slow the other build.
            }
        } finally {
            for (Build build : builds) {
                build.process().close();
            }
        }
        return round;
    }

    /** Returns the processor time for each request by build, with the background work that the requests cause. */
    private Map<String, Double> cpuMicros(Load load, List<Build> builds) {
        Map<String, Double> micros = new LinkedHashMap<>();
        Map<String, Double> requests = new HashMap<>();
        for (int turn = 0; turn < turns; turn++) {
            for (Build build : turn % 2 == 0 ? builds : builds.reversed()) {
                if (turn == 0) { // The server may have been idle, and have returned its memory.
                    var _ = load.run(build, 1);
                    build.process().awaitIdle();
                }
                double before = build.process().cpuMicros();
                requests.merge(build.title(), load.run(build, seconds), Double::sum);
                build.process().awaitIdle();
                micros.merge(build.title(), build.process().cpuMicros() - before, Double::sum);
            }
        }
        micros.replaceAll((title, sum) -> sum / requests.getOrDefault(title, Double.NaN));
        return micros;
    }

    private Build start(Processes processes, String title) throws IOException {
        String http = ServerStarter.freeAddress();
        RedisProcess process = new RedisProcess(
                processes,
                title.replace(' ', '-'),
                (directory, port) -> RedisServer.varve(program(title), directory, http, port));
        Wrk wrk = new Wrk(processes, processes.directory().resolve("varve.lua"), "http://" + http);
        return new Build(title, process, wrk, new RedisLoad(processes, process, KeySpace.KEYS, List.of()));
    }

    /** The builds take turns. Otherwise only the first one would have time for its background work. */
    private void warmUp(List<Build> builds) {
        for (Build build : builds) {
            RedisFill fill = new RedisFill(build.process().port());
            fill.httpKeys();
            fill.strings(KeySpace.KEYS);
        }
        for (int i = 0; i < warmUps; i++) {
            for (Row row : ROWS) {
                for (Build build : i % 2 == 0 ? builds : builds.reversed()) {
                    var _ = row.load().run(build, 1);
                }
            }
        }
        builds.forEach(build -> build.process().awaitIdle());
    }

    private List<String> markdown(Report report, Results results) {
        List<String> lines = new ArrayList<>(report.facts());
        lines.add("");
        lines.addAll(RedisSection.head("processor time for each request", List.of(OTHER, THIS, "ratio (pairs)")));
        measured().forEach(row -> lines.add(row(results, row.title())));
        lines.add(row(results, FIRST_READ));
        return lines;
    }

    private static String row(Results results, String title) {
        Series others = new Series(title, OTHER, FIGURE);
        Series ours = new Series(title, THIS, FIGURE);
        double[] ratios = results.values(new Target(title, ours, List.of(others), Bound.AT_MOST, 1));
        return "| %s | %s | %s | %s (%s to %s) |"
                .formatted(
                        title,
                        Report.decimal(results.median(others)),
                        Report.decimal(results.median(ours)),
                        String.format(Locale.ROOT, "%.3f", Results.median(ratios)),
                        Report.decimal(ratios[0]),
                        Report.decimal(ratios[ratios.length - 1]));
    }
}
