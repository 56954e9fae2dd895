package dev.varve.cli.insight;

import dev.varve.cli.Bars;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.SeparatorOption;
import dev.varve.cli.Usage;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.protocol.SpaceUsage;
import dev.varve.storage.KeyRange;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows which prefixes take the space. */
@Command(
        name = "du",
        description = {
            "Shows the space of each folder and key under a prefix, the largest first.",
            "It counts the bytes of keys and values, not those of files. ~ marks an estimate.",
            "Needs the right monitor, and the right to read PREFIX. -o json prints the answer of /v1/admin/usage.",
            "Exit code 1: the server stopped counting at the timeout, so the list is incomplete."
        })
public final class DuCommand implements Callable<Integer> {

    private static final int OK = 200;
    private static final int LIMIT_MAX = 1_000;
    private static final int BAR_COLUMNS = 20;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Option(
            names = "--separator",
            paramLabel = "TEXT",
            description = "Text that ends the name of a folder. Default: a slash or a colon.")
    private @Nullable String separator;

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Parameters(paramLabel = "PREFIX", arity = "0..1", description = "Only keys with this prefix. Default: all keys.")
    private String prefixText = "";

    @Option(names = "--limit", paramLabel = "N", description = "Maximum number of rows, up to 1,000. Default: 20.")
    private int limit = 20;

    public DuCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Usage.unlessWithin("--limit", limit, 1, LIMIT_MAX, String::valueOf);
        byte[] prefix = prefixText.isEmpty() ? new byte[0] : keys.decode(prefixText);
        byte[] folderEnd = separator == null ? null : SeparatorOption.bytes(separator);
        String answer;
        List<QuotaList.Item> quotas;
        try (VarveClient client = connection.connect()) {
            answer = count(client, prefix, folderEnd);
            quotas = output.format() == OutputFormat.TABLE ? quotas(client, prefix) : List.of();
        }
        SpaceUsage usage = SpaceUsage.FORM.parse(answer).own();
        if (output.format() == OutputFormat.TABLE) {
            print(usage, prefix, quotas);
        } else {
            console.println(Printable.json(answer.strip()));
        }
        if (!usage.complete()) {
            console.out().flush();
            console.say("varve: The count stopped at the timeout, and covers only the first keys. Give a longer"
                    + " PREFIX, or a longer --timeout.");
        }
        return usage.complete() ? ExitCode.OK : ExitCode.FAILED;
    }

    private String count(VarveClient client, byte[] prefix, byte @Nullable [] folderEnd) {
        // The server must stop before this command gives up waiting.
        long countingMillis = Math.max(1, connection.timeout().toMillis() / 2);
        RequestTarget target = new RequestTarget(Routes.USAGE)
                .with(QueryParameters.PREFIX, prefix.length == 0 ? null : prefix)
                .with(QueryParameters.SEPARATOR, folderEnd)
                .with(QueryParameters.LIMIT, Integer.toString(limit))
                .with(QueryParameters.TIMEOUT, countingMillis + "ms");
        return Reports.fetch(client, target, prefix.length == 0 ? "--monitor --read \"\"" : "--monitor --read PREFIX");
    }

    /** Returns the quotas that cover some of the keys; none if the server refuses to list them. */
    private static List<QuotaList.Item> quotas(VarveClient client, byte[] prefix) {
        ToolClient.Page page = ToolClient.of(client).page(Routes.QUOTAS);
        return page.status() != OK
                ? List.of()
                : QuotaList.parse(page.text()).quotas().stream()
                        .filter(quota -> !quota.prefix().isHidden())
                        .filter(quota -> KeyRange.prefix(quota.prefix().bytes()).overlaps(KeyRange.prefix(prefix)))
                        .toList();
    }

    private void print(SpaceUsage usage, byte[] prefix, List<QuotaList.Item> quotas) throws IOException {
        if (usage.keys() == 0 && usage.complete()) {
            console.println(
                    prefix.length == 0 ? "The store has no keys." : "No key begins with " + Printable.of(prefix));
            return;
        }
        for (String line : lines(usage)) {
            console.println(line);
        }
        if (!quotas.isEmpty()) {
            console.println("");
            for (String line : QuotaTable.lines(quotas.subList(0, Math.min(limit, quotas.size())))) {
                console.println(line);
            }
        }
        console.out().flush();
        List<SpaceUsage.Child> children = usage.children();
        if (console.outTerminal() && !children.isEmpty() && children.getFirst().folder()) {
            console.say("'varve du PREFIX' looks into a folder, and 'varve ls PREFIX --folders' lists it.");
        }
    }

    static List<String> lines(SpaceUsage usage) {
        Table table = new Table().numbers("SIZE", "KEYS", "SHARE").texts(" ".repeat(BAR_COLUMNS), "NAME");
        long otherBytes = usage.bytes();
        long otherKeys = usage.keys();
        for (SpaceUsage.Child child : usage.children()) {
            add(table, usage, child.bytes(), child.keys(), child.estimated(), Figures.key(child.name()));
            otherBytes -= child.bytes();
            otherKeys -= child.keys();
        }
        if (usage.omitted() > 0) {
            String name = "(" + Figures.count((double) usage.omitted()) + " more)";
            add(table, usage, Math.max(0, otherBytes), Math.max(0, otherKeys), usage.estimated(), name);
        }
        String mark = usage.estimated() ? "~" : "";
        table.add(
                mark + Figures.bytes((double) usage.bytes()),
                mark + Figures.count((double) usage.keys()),
                "",
                "",
                usage.complete() ? "(total)" : "(counted so far)");
        return table.lines();
    }

    private static void add(Table table, SpaceUsage all, long bytes, long keys, boolean estimated, String name) {
        String mark = estimated ? "~" : "";
        double share = (double) bytes / Math.max(1, all.bytes());
        table.add(
                mark + Figures.bytes((double) bytes),
                mark + Figures.count((double) keys),
                Figures.percent(share),
                Bars.of(share, BAR_COLUMNS),
                name);
    }
}
