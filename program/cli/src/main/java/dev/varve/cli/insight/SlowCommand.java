package dev.varve.cli.insight;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.Routes;
import dev.varve.protocol.SlowRequests;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Lists slow requests. */
@Command(
        name = "slow",
        description = {
            "Lists the slow requests of all nodes, and where each spent most of its time.",
            "A node keeps the last 256 requests that took longer than its --slow-request. The newest come first.",
            "Needs the right monitor. -o json prints the answer of /v1/admin/slow, with all stages and sizes."
        })
public final class SlowCommand implements Callable<Integer> {

    private static final int TABLE_ROWS = 20;
    private static final int TEXT_COLUMNS = 100;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(
            names = "--limit",
            paramLabel = "N",
            description = "Maximum number of requests. Default: 20 in a table, and all in JSON.")
    private @Nullable Integer limit;

    @Option(names = "--slowest", description = "Show the slowest requests in place of the newest.")
    private boolean slowest;

    public SlowCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (limit != null && limit < 1) {
            throw new Usage("--limit must be at least 1.");
        }
        NodeReports<SlowRequests> reports;
        try (VarveClient client = connection.connect()) {
            reports = SlowRequests.FORM.parse(Reports.fetch(client, Reports.ofAllNodes(Routes.SLOW)));
        }
        boolean table = output.format() == OutputFormat.TABLE;
        List<SlowList.Row> all = SlowList.merge(reports);
        List<SlowList.Row> shown = all.stream()
                .sorted(Comparator.comparingLong(row -> slowest ? -row.request().micros() : 0))
                .limit(limit != null ? limit : table ? TABLE_ROWS : all.size())
                .toList();
        if (!table) {
            console.println(Printable.json(
                    SlowRequests.FORM.toJson(only(reports, shown)).strip()));
        } else if (shown.isEmpty()) {
            console.println(SlowList.none(reports));
        } else {
            print(shown);
        }
        console.out().flush();
        if (table && shown.size() < all.size()) {
            console.say("These are the " + (slowest ? "slowest " : "newest ") + shown.size() + " of " + all.size()
                    + " recorded requests. --limit shows more.");
        }
        reports.missing().forEach(node -> console.say(Reports.explain(node)));
        return ExitCode.OK;
    }

    private static NodeReports<SlowRequests> only(NodeReports<SlowRequests> reports, List<SlowList.Row> rows) {
        Set<SlowRequests.Entry> wanted =
                rows.stream().map(SlowList.Row::request).collect(Collectors.toSet());
        return reports.map(report -> new SlowRequests(
                report.thresholdMicros(),
                report.total(),
                report.requests().stream().filter(wanted::contains).toList()));
    }

    private void print(List<SlowList.Row> rows) throws IOException {
        Table table = new Table()
                .texts("ENDED", "NODE")
                .numbers("TOOK")
                .texts("LARGEST STAGE", "OPERATION", "USER", "CLIENT", "KEY");
        for (SlowList.Row row : rows) {
            SlowRequests.Entry request = row.request();
            table.add(
                    request.time().truncatedTo(ChronoUnit.SECONDS).toString(),
                    Printable.of(row.node()),
                    Figures.micros(request.micros()),
                    row.largestStage() + (row.remarks().isEmpty() ? "" : "; " + row.remarks()),
                    Printable.of(request.operation()),
                    request.user() == null ? Figures.UNKNOWN : Printable.of(request.user()),
                    Printable.of(request.client()),
                    row.key());
        }
        for (String line : table.lines()) {
            console.println(line);
        }
        console.println("");
        for (String line : Widths.wrap(SlowList.summary(rows), TEXT_COLUMNS)) {
            console.println(line);
        }
    }
}
