package dev.varve.cli;

import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.NotFoundException;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Removes keys. */
@Command(
        name = "del",
        description = {
            "Deletes keys, durably, one after the other, or all keys with a prefix at once.",
            "Before it deletes a prefix, it shows some of the keys and asks. End a prefix with a separator: 'test/',"
                    + " not 'test', which also matches 'test2'.",
            "Exit code 3: at least one key did not exist. The others are deleted."
        })
final class DeleteCommand implements Callable<Integer> {

    private static final int KEYS_SHOWN = 3;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Parameters(paramLabel = "KEY", arity = "0..*", description = "The keys.")
    private List<String> names = List.of();

    @Option(names = "--prefix", paramLabel = "PREFIX", description = "Delete all keys with this prefix.")
    private @Nullable String prefix;

    @Option(names = "--yes", description = "Do not ask before the keys of --prefix are deleted.")
    private boolean yes;

    @Option(names = "--all", description = "Allow an empty --prefix, which means all keys of the store.")
    private boolean all;

    DeleteCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (prefix == null && names.isEmpty()) {
            throw new Usage("Name the keys to delete, or --prefix.");
        }
        if (prefix != null && !names.isEmpty()) {
            throw new Usage("Use KEY or --prefix, not both. Nothing was deleted.");
        }
        return prefix == null ? deleteKeys() : deletePrefix(prefix);
    }

    private int deleteKeys() {
        List<byte[]> decoded = names.stream().map(keys::decode).toList();
        int exitCode = ExitCode.OK;
        try (VarveClient client = connection.connect()) {
            for (byte[] key : decoded) {
                try {
                    client.delete(key);
                } catch (NotFoundException missing) {
                    console.say("varve: The key " + Keys.show(key) + " does not exist.");
                    exitCode = ExitCode.NOT_FOUND;
                }
            }
        }
        return exitCode;
    }

    private int deletePrefix(String text) throws IOException {
        if (text.isEmpty() && !all) {
            throw new Usage("--prefix is empty, which means all keys. If you mean it, add --all. Nothing was deleted.");
        }
        byte[] begin = text.isEmpty() ? new byte[0] : Prefixes.checked(keys.decode(text), console);
        if (!yes && !console.canAsk()) {
            throw new Usage("Nobody can confirm the deletion, because standard input is not a terminal. If you mean it,"
                    + " add --yes. Nothing was deleted.");
        }
        try (VarveClient client = connection.connect()) {
            Prefixes.requireMeant(begin, client);
            if (!yes) {
                if (!showSome(client, begin)) {
                    console.say("There are no such keys.");
                    return ExitCode.OK;
                }
                String which = begin.length == 0 ? "" : " that begin with " + quoted(begin, "\"");
                if (!console.confirm("Delete all keys" + which + ", such as these?")) {
                    console.say("Nothing was deleted.");
                    return ExitCode.FAILED;
                }
            }
            client.deletePrefix(begin);
        }
        return ExitCode.OK;
    }

    /** Shows the first keys with a prefix. Returns false if there are none. */
    private boolean showSome(VarveClient client, byte[] begin) {
        RangeQuery some = RangeQuery.prefix(begin).withKeysOnly().withLimit(KEYS_SHOWN);
        try (RangeReader reader = client.entriesWithTypes(some)) {
            for (Listed entry = reader.nextListed(); entry != null; entry = reader.nextListed()) {
                console.say(quoted(entry.key(), ""));
            }
            return reader.lastKey() != null;
        }
    }

    /** A key as text in other quotation marks, or in hexadecimal. */
    private static String quoted(byte[] key, String mark) {
        String shown = Keys.show(key);
        return shown.startsWith("'") ? mark + shown.substring(1, shown.length() - 1) + mark : shown;
    }
}
