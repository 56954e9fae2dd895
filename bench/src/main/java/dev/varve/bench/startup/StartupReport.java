package dev.varve.bench.startup;

import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.LineChart;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Target;
import dev.varve.cli.bench.PutLoad;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;

/** Formats what a new server does second by second: a table in Markdown, JSON, and a chart. */
final class StartupReport {

    private static final String VARVE = "Varve";
    private static final int FIRST_SECONDS = 3;
    private static final int STEADY_SECONDS = 5;
    private static final String FIRST = "first-" + FIRST_SECONDS;
    private static final String STEADY = "steady";
    private static final String START = "start";
    private static final String ANSWERS_SECONDS = "answersSeconds";
    private static final String READY_SECONDS = "readySeconds";
    private static final String LOGIN_SECONDS = "loginSeconds";
    private static final String RESTART = "restart";
    private static final String FIRST_READ_SECONDS = "firstReadSeconds";
    private static final String OPENING_SECONDS = "openingSeconds";

    private static final List<Target> TARGETS = List.of(
            new Target(
                    "first " + FIRST_SECONDS + " s / steady state, puts a second",
                    series(FIRST, Series.PER_SECOND),
                    List.of(series(STEADY, Series.PER_SECOND)),
                    Bound.AT_LEAST,
                    0.4),
            new Target(
                    "first " + FIRST_SECONDS + " s, p99 in microseconds",
                    series(FIRST, Series.P99_MICROS),
                    List.of(),
                    Bound.AT_MOST,
                    100_000),
            atMost(Logins.CONNECTIONS + " logins, seconds", series(START, LOGIN_SECONDS), 1),
            atMost("first read after a kill, seconds", series(RESTART, FIRST_READ_SECONDS), 1.2),
            atMost("opening after a kill, seconds", series(RESTART, OPENING_SECONDS), 0.5));

    private final Report report;
    private final int seconds;
    private final Results results;

    /**
     * Creates a report.
     *
     * @param facts the machine and the settings, in the order of the report
     * @param seconds the length of each round
     */
    StartupReport(Map<String, String> facts, int seconds, Results results) {
        this.report = new Report(facts, results, TARGETS);
        this.seconds = seconds;
        this.results = results;
    }

    private static Series series(String part, String figure) {
        return new Series(part, VARVE, figure);
    }

    private static Target atMost(String title, Series series, double limit) {
        return new Target(title, series, List.of(), Bound.AT_MOST, limit);
    }

    private static String second(int number) {
        return "second-" + number;
    }

    /**
     * Adds when the server answered.
     *
     * @param answers seconds from the start of the process to the first answer
     * @param ready seconds from there to the first 200 of {@code /readyz}
     */
    static void addStart(Results.Round round, double answers, double ready) {
        round.add(START, VARVE, Map.of(ANSWERS_SECONDS, answers, READY_SECONDS, ready));
    }

    static void addLogins(Results.Round round, double seconds) {
        round.add(START, VARVE, Map.of(LOGIN_SECONDS, seconds));
    }

    static void addRestart(Results.Round round, Restart restart) {
        round.add(
                RESTART,
                VARVE,
                Map.of(FIRST_READ_SECONDS, restart.firstReadSeconds(), OPENING_SECONDS, restart.openingSeconds()));
    }

    /** Adds the load of a round, from its first second to its last. */
    static void add(Results.Round round, List<PutLoad.Interval> load) {
        for (int i = 0; i < load.size(); i++) {
            add(round, second(i + 1), load.subList(i, i + 1));
        }
        add(round, FIRST, load.subList(0, Math.min(FIRST_SECONDS, load.size())));
        if (load.size() >= FIRST_SECONDS + STEADY_SECONDS) {
            add(round, STEADY, load.subList(load.size() - STEADY_SECONDS, load.size()));
        }
    }

    private static void add(Results.Round round, String part, List<PutLoad.Interval> load) {
        PutLoad.Interval all = PutLoad.Interval.of(load);
        round.add(
                part,
                VARVE,
                Map.of(
                        Series.PER_SECOND,
                        all.rate(),
                        Series.P50_MICROS,
                        all.micros(50),
                        Series.P99_MICROS,
                        all.micros(99)));
    }

    /** Returns the table, line by line. */
    List<String> markdown() {
        List<String> lines = new ArrayList<>(report.facts());
        lines.add(String.format(
                Locale.ROOT,
                "- the first answer came %.1f s after the start of the process, readiness after %.1f s",
                results.median(series(START, ANSWERS_SECONDS)),
                results.median(series(START, READY_SECONDS))));
        lines.add("");
        lines.add("| after readiness | puts/s | p50, ms | p99, ms |");
        lines.add("|---|---|---|---|");
        for (int number = 1; number <= Math.min(seconds, 2 * STEADY_SECONDS); number++) {
            lines.add(row("second " + number, second(number)));
        }
        lines.add(row("first " + FIRST_SECONDS + " s", FIRST));
        if (seconds >= FIRST_SECONDS + STEADY_SECONDS) {
            lines.add(row("last " + STEADY_SECONDS + " s", STEADY));
        }
        lines.add("");
        lines.addAll(report.targets());
        return lines;
    }

    private String row(String title, String part) {
        return String.format(
                Locale.ROOT,
                "| %s | %,.0f | %.2f | %.1f |",
                title,
                results.median(series(part, Series.PER_SECOND)),
                results.median(series(part, Series.P50_MICROS)) / 1e3,
                results.median(series(part, Series.P99_MICROS)) / 1e3);
    }

    /** Returns all results as JSON. */
    String json() {
        return report.json();
    }

    /** Draws the rate of each second. */
    String svg() {
        List<LineChart.Point> points = IntStream.rangeClosed(1, seconds)
                .mapToObj(number ->
                        new LineChart.Point(number, results.median(series(second(number), Series.PER_SECOND))))
                .toList();
        return LineChart.draw("Puts a second after a start", "", List.of(new LineChart.Line("puts", points)));
    }
}
