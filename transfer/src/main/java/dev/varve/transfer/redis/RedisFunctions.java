package dev.varve.transfer.redis;

import static dev.varve.transfer.redis.RedisCollection.strings;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Keys;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Reads and loads libraries of functions, on Redis or on the Redis port of Varve. */
public final class RedisFunctions {

    /** Varve waits some seconds for a leader before each refusal that may pass. */
    private static final int ATTEMPTS = 10;

    private static final int NAMED_MAX = 5;
    private static final Pattern NAME = Pattern.compile("(?i)\\sname=['\"]?(\\w+)");

    /** Takes {@code FUNCTION LOAD REPLACE}. */
    public interface Server {
        /** Returns the reply, which may be a {@link Refusal}. */
        @Nullable
        Object load(byte[] code) throws IOException;
    }

    /**
     * The libraries that a server has refused.
     *
     * @param reasons whole sentences about the first ones; empty if there are none
     */
    public record Refused(int count, String reasons) {

        /** Returns what an import lacks; null if nothing. */
        public @Nullable Loss loss() {
            String what = Wording.count(count, "library", "libraries");
            return count == 0
                    ? null
                    : new Loss(Loss.Kind.FUNCTIONS, "Not imported: " + what + " of functions. " + reasons);
        }
    }

    private RedisFunctions() {}

    /**
     * Returns the code of each library by its name. A Redis before 7.0 has none.
     *
     * @throws TransferException if the user may not read them
     */
    public static SortedMap<String, byte[]> list(RedisConnection redis) throws IOException {
        SortedMap<String, byte[]> libraries = new TreeMap<>();
        if (redis.ask("FUNCTION", "LIST") instanceof List<?> names && names.isEmpty()) {
            return libraries; // Varve shows the names to any user, and the code only to administrators.
        }
        Object reply = redis.ask("FUNCTION", "LIST", "WITHCODE");
        if (reply instanceof Refusal refusal && !refusal.isUnknownCommand()) {
            throw new TransferException("The functions cannot be read: " + refusal.message());
        }
        for (Object each : reply instanceof List<?> all ? all : List.of()) {
            if (!(each instanceof List<?> pairs
                    && RedisCollection.field(pairs, "library_name") instanceof byte[] name
                    && RedisCollection.field(pairs, "library_code") instanceof byte[] code)) {
                throw new TransferException("Redis answers FUNCTION LIST in another form.");
            }
            libraries.put(new String(name, ISO_8859_1), code);
        }
        return libraries;
    }

    /** Returns the name in the first line of a library. Code without a name gets a digest. */
    public static String nameOf(byte[] code) {
        String text = new String(code, ISO_8859_1);
        Matcher name = NAME.matcher(text);
        return name.find() ? name.group(1) : "#" + Wording.digest(text);
    }

    /** Returns the name of a library as messages show it. */
    public static String show(String name) {
        return Keys.show(name.getBytes(ISO_8859_1));
    }

    /** Loads libraries, also those behind one that is refused. Each replaces the library with its name. */
    public static Refused load(RedisConnection redis, Map<String, byte[]> libraries) throws IOException {
        return load(libraries, code -> load(redis, code));
    }

    /** The same for another kind of connection. */
    public static Refused load(Map<String, byte[]> libraries, Server server) throws IOException {
        List<String> sentences = new ArrayList<>();
        int refused = 0;
        boolean hasWrongCode = false;
        for (Map.Entry<String, byte[]> library : libraries.entrySet()) {
            if (server.load(library.getValue()) instanceof Refusal refusal) {
                hasWrongCode |=
                        refusal.message().matches("(?s)ERR (Error compiling|Error registering|Engine|the name) .*");
                if (++refused <= NAMED_MAX) {
                    sentences.add("The library " + show(library.getKey()) + " cannot be loaded: "
                            + refusal.message().replaceFirst("\\.?$", "."));
                }
            }
        }
        if (hasWrongCode) {
            sentences.add("Correct such a library in the source, or delete it there with FUNCTION DELETE. Then repeat"
                    + " the command.");
        }
        return new Refused(refused, String.join(" ", sentences));
    }

    private static @Nullable Refusal load(RedisConnection redis, byte[] code) throws IOException {
        for (int attempt = 1; ; attempt++) {
            redis.send(strings("FUNCTION", "LOAD", "REPLACE", code));
            redis.flush();
            if (!(redis.receive() instanceof Refusal refusal)) {
                return null;
            } else if (attempt == ATTEMPTS || !refusal.message().matches("(LOADING|UNKNOWN) .*")) {
                return refusal;
            }
        }
    }
}
