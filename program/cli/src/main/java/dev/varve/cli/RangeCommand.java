package dev.varve.cli;

import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import java.io.IOException;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Lists entries. */
@Command(
        name = "range",
        description = {
            "Lists or counts entries in the order of their keys' bytes, from one snapshot.",
            "Without bounds it lists all entries. 'export' writes them to files.",
            "'varve ls PREFIX --folders' lists one level of the tree of keys, with sizes in place of values.",
            "A collection has its type and size in place of a value. 'get' prints its items.",
            "-o raw prints key, tab, value and line end, without escapes. -o json prints an array, as the"
                    + " server does."
        })
final class RangeCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Mixin
    private RangeOptions range = new RangeOptions();

    @Parameters(
            index = "0",
            paramLabel = "START",
            arity = "0..1",
            description = "First key, inclusive. With --folders: the prefix.")
    private @Nullable String start;

    @Parameters(index = "1", paramLabel = "END", arity = "0..1", description = "Last key, inclusive.")
    private @Nullable String end;

    @Option(names = "--limit", paramLabel = "N", description = "Maximum number of entries.")
    private @Nullable Long limit;

    @Option(names = "--keys-only", description = "Print keys without values.")
    private boolean keysOnly;

    @Option(names = "--reverse", description = "List in descending order. --after then means the keys before.")
    private boolean reverse;

    @Option(names = "--count-only", description = "Print only the number of entries.")
    private boolean countOnly;

    @Option(
            names = "--folders",
            description = "List the keys that continue after a separator as one folder. -o raw prints only names.")
    private boolean folders;

    @Mixin
    private SeparatorOption separator = new SeparatorOption();

    @Mixin
    private OutputOptions output = new OutputOptions();

    RangeCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        long most = limit == null ? Long.MAX_VALUE : limit;
        if (most < 0) {
            throw new Usage("--limit must not be negative.");
        }
        if (folders) {
            listFolders(most);
            return ExitCode.OK;
        }
        if (separator.isGiven()) {
            throw new Usage("--separator needs --folders.");
        }
        RangeQuery query = range.query(keys, start, end);
        if (most == 0) { // To the server it means no limit.
            if (countOnly) {
                printCount(0);
                return ExitCode.OK;
            }
            EntryPrinter.of(console, output.format(), keysOnly).close();
            return ExitCode.OK;
        }
        if (limit != null) {
            query = query.withLimit(most);
        }
        query = reverse ? query.withReverse() : query;
        query = keysOnly ? query.withKeysOnly() : query;
        try (VarveClient client = connection.connect()) {
            if (countOnly) {
                printCount(client.count(query));
            } else {
                print(client, query);
            }
        }
        return ExitCode.OK;
    }

    private void listFolders(long most) throws IOException {
        if (end != null || (start != null && range.prefix() != null)) {
            throw new Usage("--folders takes one prefix, as in 'varve ls app/ --folders'.");
        }
        String text = start != null ? start : range.prefix();
        byte[] prefix = text == null || text.isEmpty() ? new byte[0] : keys.decode(text);
        String after = range.after();
        RequestTarget target = FolderReader.target(prefix, separator.of(prefix))
                .with(QueryParameters.AFTER, after == null ? null : keys.decode(after))
                .with(QueryParameters.LIMIT, limit == null ? null : Long.toString(Math.max(1, most)))
                .with(QueryParameters.REVERSE, reverse ? "true" : null)
                .with(QueryParameters.READABLE_ONLY, "true");
        FolderPrinter printer = new FolderPrinter(console, output.format(), keysOnly);
        long count = 0;
        try (VarveClient client = connection.connect();
                FolderReader reader = new FolderReader(client, target)) {
            for (FolderReader.Child child = reader.next(); child != null && count < most; child = reader.next()) {
                count++;
                if (!countOnly) {
                    printer.print(child);
                }
            }
            if (count == 0 && most > 0 && after == null) {
                requireRight(client, prefix);
            }
        }
        if (countOnly) {
            printCount(count);
        } else {
            printer.close();
        }
    }

    /** Fails if the user may not read the prefix, which would otherwise look empty. */
    private void requireRight(VarveClient client, byte[] prefix) {
        RequestTarget first = FolderReader.target(prefix, separator.of(prefix)).with(QueryParameters.LIMIT, "1");
        try (FolderReader reader = new FolderReader(client, first)) {
            var _ = reader.next();
        }
    }

    private void printCount(long count) throws IOException {
        console.println(output.format() == OutputFormat.JSON ? "{\"count\":" + count + "}" : Long.toString(count));
    }

    private void print(VarveClient client, RangeQuery query) throws IOException {
        try (RangeReader reader = client.entriesWithTypes(query)) {
            EntryPrinter printer = EntryPrinter.of(console, output.format(), keysOnly);
            for (Listed entry = reader.nextListed(); entry != null; entry = reader.nextListed()) {
                printer.print(entry);
            }
            printer.close();
        }
    }
}
