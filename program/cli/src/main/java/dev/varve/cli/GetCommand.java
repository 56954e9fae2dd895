package dev.varve.cli;

import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.ValueStream;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Prints values. */
@Command(
        name = "get",
        description = {
            "Prints the value of a key, byte for byte as it was stored.",
            "With several keys, a line end follows each value.",
            "A hash, set, list, sorted set or stream is printed with a line for each item.",
            "Exit code 3: at least one key does not exist. The others are printed."
        })
final class GetCommand implements Callable<Integer> {

    private static final int TERMINAL_ITEMS = 1000;

    /** A longer value is streamed, with a progress bar. */
    private static final int QUIET_BYTES_MAX = 8 << 20;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Parameters(paramLabel = "KEY", arity = "1..*", description = "The keys.")
    private List<String> names = List.of();

    @Option(
            names = {"-o", "--output"},
            paramLabel = "FORMAT",
            description =
                    "Output format: raw, json or table. Default: raw. Without this option, a terminal shows a value"
                            + " that is not text in hexadecimal.")
    private @Nullable OutputFormat format;

    @Option(
            names = "--limit",
            paramLabel = "N",
            description = "Maximum number of items of a collection; 0 for all. Default: " + TERMINAL_ITEMS
                    + " on a terminal, else all.")
    private @Nullable Long limit;

    GetCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (limit != null && limit < 0) {
            throw new Usage("--limit must not be negative.");
        }
        List<byte[]> decoded = names.stream().map(keys::decode).toList();
        EntryPrinter printer = EntryPrinter.ofKeys(console, format, decoded.size() > 1);
        int found = 0;
        try (VarveClient client = connection.connect()) {
            for (byte[] key : decoded) {
                if (print(client, key, printer)) {
                    found++;
                } else {
                    console.say("varve: The key " + Keys.show(key) + " does not exist.");
                }
            }
        }
        if (found > 0 || decoded.size() > 1) {
            printer.close();
        }
        return found == decoded.size() ? ExitCode.OK : ExitCode.NOT_FOUND;
    }

    /** Returns false if the key does not exist. */
    private boolean print(VarveClient client, byte[] key, EntryPrinter printer) throws IOException {
        try (ValueStream value = client.open(key)) {
            if (value == null) {
                return false;
            } else if (printString(key, value, printer)) {
                return true;
            }
        } catch (RefusedException e) {
            if (!e.code().equals(ErrorCode.WRONG_TYPE.code())) {
                throw e;
            }
        }
        return printCollection(client, key, printer);
    }

    /** Returns false if the string must be printed in parts, like a collection. */
    private boolean printString(byte[] key, ValueStream value, EntryPrinter printer) throws IOException {
        boolean isRaw = format == OutputFormat.RAW || (format == null && !console.outTerminal());
        if (isRaw && (value.length() < 0 || value.length() > QUIET_BYTES_MAX)) {
            stream(value);
        } else if (value.length() <= StoreOptions.VALUE_BYTES_BOUND) {
            printer.print(new Entry(key, value.readAllBytes()));
        } else if (format == OutputFormat.JSON) {
            return false;
        } else {
            printer.print(new CollectionInfo(key, "string", value.length(), null));
            console.say("The value of " + Keys.show(key) + " is too long to show. -o raw prints it.");
        }
        return true;
    }

    private void stream(ValueStream value) throws IOException {
        if (console.outTerminal()) { // A bar would overwrite the value.
            value.transferTo(console.out());
        } else {
            try (Progress progress = Progress.ofBytes(console, "Downloading", value.length())) {
                progress.following(value).transferTo(console.out());
            }
        }
        if (names.size() > 1 || console.outTerminal()) {
            console.out().write('\n');
        }
    }

    private boolean printCollection(VarveClient client, byte[] key, EntryPrinter printer) throws IOException {
        long asked = limit != null ? limit : console.outTerminal() ? TERMINAL_ITEMS : 0;
        try (RangeReader reader = client.entriesWithItems(RangeQuery.between(key, key))) {
            Listed found = reader.nextListed();
            if (found instanceof CollectionPart first) {
                ItemPages items = new ItemPages(first, reader, asked == 0 ? Long.MAX_VALUE : asked);
                printer.print(items);
                if (items.isCut()) {
                    CollectionInfo whole = client.collection(key);
                    console.out().flush();
                    console.say("These are the first " + asked + " items of " + Keys.show(key)
                            + (whole == null ? "" : " (" + CollectionText.summary(whole) + ")")
                            + ". --limit 0 prints all.");
                }
            } else if (found != null) { // A string has replaced it meanwhile.
                printer.print(found);
            }
            return found != null;
        }
    }
}
