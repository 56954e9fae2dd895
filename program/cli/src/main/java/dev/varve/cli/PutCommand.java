package dev.varve.cli;

import dev.varve.client.Keys;
import dev.varve.client.PutOptions;
import dev.varve.client.RefusedException;
import dev.varve.client.ValueSource;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.storage.io.ByteSizes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Stores one value. */
@Command(
        name = "put",
        description = {
            "Stores a value under a key, durably.",
            "The value is the second argument, the content of --file, or standard input if that is not empty.",
            "Exit code 4: the condition of --if-absent or --if-match does not hold. Nothing is stored."
        })
final class PutCommand implements Callable<Integer> {

    private static final Pattern REVISION = Pattern.compile("(?:W/)?\"?([!#-~]+)\"?");

    /** A longer value is streamed. */
    private static final int HELD_BYTES_MAX = 8 << 20;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Parameters(index = "0", paramLabel = "KEY", description = "The key.")
    private String key = "";

    @Parameters(index = "1", paramLabel = "VALUE", arity = "0..1", description = "The value, as text.")
    private @Nullable String value;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "File with the value; - is standard input.")
    private @Nullable Path file;

    @Option(
            names = "--ttl",
            paramLabel = "DURATION",
            description = "Delete the key after this time, such as 30s, 12h or 7d. Default: the key stays.")
    private @Nullable Duration ttl;

    @Option(names = "--if-absent", description = "Store the value only if the key does not exist.")
    private boolean ifAbsent;

    @Option(
            names = "--if-match",
            paramLabel = "REVISION",
            description = "Store the value only if the key still has this revision, as 'watch' or the HTTP header ETag"
                    + " shows it; '*' if the key exists.")
    private @Nullable String ifMatch;

    PutCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (value != null && file != null) {
            throw new Usage("Use VALUE or --file, not both.");
        }
        if (ifAbsent && ifMatch != null) {
            throw new Usage("Use --if-absent or --if-match, not both.");
        }
        byte[] keyBytes = keys.decode(key);
        PutOptions options = new PutOptions(ttl, ifMatch == null ? null : revision(ifMatch), ifAbsent);
        try (VarveClient client = connection.connect()) {
            if (value != null) {
                put(
                        client,
                        keyBytes,
                        ArgumentText.bytes("The value", value, "give it by --file or standard input"),
                        options);
            } else {
                putInput(client, keyBytes, options);
            }
            return ExitCode.OK;
        } catch (RefusedException e) {
            if (!e.code().equals(ErrorCode.PRECONDITION_FAILED.code())) {
                throw e;
            }
            String present = e.revision() == null ? " does not exist" : " exists and has the revision " + e.revision();
            console.say("varve: The key " + Keys.show(keyBytes) + present + ". Nothing was stored.");
            return ExitCode.CONDITION;
        }
    }

    /** The revision in the form of the header ETag, or without its quotation marks. */
    private static String revision(String given) {
        Matcher matcher = REVISION.matcher(given);
        if (!matcher.matches()) {
            throw new Usage("--if-match: '" + given + "' is not a revision, such as 677b0bfd6bec8399-812.");
        }
        return matcher.group(1);
    }

    private static void put(VarveClient client, byte[] key, byte[] bytes, PutOptions options) {
        if (options.equals(PutOptions.defaults())) {
            client.put(key, bytes); // Servers of any version can do this.
        } else {
            client.put(key, bytes, options);
        }
    }

    private void putInput(VarveClient client, byte[] keyBytes, PutOptions options) throws IOException {
        Path path = file == null || file.toString().equals("-") ? null : file;
        try (InputStream in = path == null ? console.in() : Files.newInputStream(path)) {
            byte[] start = in.readNBytes(HELD_BYTES_MAX + 1);
            if (start.length == 0 && file == null) {
                throw new Usage("No VALUE was given, and standard input is empty. Nothing was stored. To store an empty"
                        + " value, give '' as VALUE, or --file -.");
            }
            if (start.length <= HELD_BYTES_MAX) {
                put(client, keyBytes, start, options);
                return;
            }
            long length = path != null && Files.isRegularFile(path) ? Files.size(path) : -1;
            if (length > Integer.MAX_VALUE) {
                throw new Failure(
                        "The file has " + ByteSizes.show(length) + ". No server stores a value of 2 GiB or more.");
            }
            ValueSource source =
                    path != null && length > 0 ? () -> Files.newInputStream(path) : new PipedValue(start, in);
            try (Progress progress = Progress.ofBytes(console, "Uploading", length)) {
                client.put(keyBytes, length > 0 ? length : -1, () -> progress.following(source.open()), options);
            }
        }
    }
}
