package dev.varve.cli;

import dev.varve.client.EntryJson;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.text.TextInput;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/** Makes several changes at once. */
@Command(
        name = "batch",
        description = {
            "Makes several changes atomically: all or none.",
            "The object {\"key\":\"value\",...} stores its members. 'import' takes any bytes and any number of entries,"
                    + " but not atomically.",
            "The object {\"if\":[...],\"do\":[...]} can also delete keys, add to counters (at most 16) and set conditions."
                    + " It has the form of POST /v1/batch, whose answer is printed, with the new values of counters.",
            "Exit code 4: a condition does not hold. Nothing is changed."
        })
final class BatchCommand implements Callable<Integer> {

    /** Servers take JSON that is twice as large as a batch may be, and a batch is bound as a value is. */
    private static final int JSON_BYTES_MAX = 2 * StoreOptions.VALUE_BYTES_BOUND;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Parameters(
            paramLabel = "FILE",
            arity = "0..1",
            defaultValue = "-",
            description = "File with the object; - (the default) is standard input.")
    private String file = "-";

    BatchCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        byte[] object = object();
        try (VarveClient client = connection.connect()) {
            if (isConditional(object)) {
                console.println(client.batch(object).strip());
            } else {
                client.putBatch(object);
            }
            return ExitCode.OK;
        } catch (RefusedException e) {
            if (!e.code().equals(ErrorCode.PRECONDITION_FAILED.code())) {
                throw e;
            }
            String key = e.revision() == null ? "does not exist" : "has the revision " + e.revision();
            console.say("varve: Condition " + e.condition() + " of \"if\" (counted from 0) does not hold: its key "
                    + key + ". Nothing was changed.");
            return ExitCode.CONDITION;
        }
    }

    /**
     * Returns whether the object has the form with "if" and "do". Their values are arrays. In an object of keys and
     * values, these names are keys, and all values are text.
     */
    private static boolean isConditional(byte[] object) {
        try (JsonParser parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), object)) {
            return parser.nextToken() == JsonToken.START_OBJECT
                    && parser.nextToken() == JsonToken.PROPERTY_NAME
                    && List.of("if", "do").contains(parser.currentName())
                    && parser.nextToken() == JsonToken.START_ARRAY;
        } catch (JacksonException malformed) {
            return false; // The server says what is wrong.
        }
    }

    private byte[] object() throws IOException {
        boolean isStream = file.equals("-");
        if (!isStream) {
            checkSize(Files.size(Path.of(file)) / 2); // In UTF-16 it takes twice the space.
        }
        try (InputStream in = isStream ? console.in() : Files.newInputStream(Path.of(file))) {
            byte[] object = new TextInput(isStream ? "standard input" : file, in).readNBytes(JSON_BYTES_MAX + 1);
            checkSize(object.length);
            return object;
        }
    }

    private static void checkSize(long bytes) {
        if (bytes > JSON_BYTES_MAX) {
            throw new Failure("The object exceeds " + ByteSizes.show(JSON_BYTES_MAX)
                    + ", the highest limit of a batch. Use 'varve import', which stores any number of entries.");
        }
    }
}
