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
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Reads and loads libraries of functions, on Redis or on the Redis port of Varve. */
public final class RedisFunctions {

    /** Varve waits some seconds for a leader before each refusal that may pass. */
    private static final int ATTEMPTS = 10;

    private static final int NAMED_MAX = 5;
    private static final Pattern EXISTS = Pattern.compile("ERR Library .* already exists");
    private static final Pattern NAME = Pattern.compile("(?i)\\sname=['\"]?(\\w+)");

    /** Takes commands that do no harm twice. */
    public interface Server {
        /** Returns the reply, which may be a {@link Refusal}. */
        @Nullable
        Object ask(List<byte[]> command) throws IOException;
    }

    /**
     * The libraries that a server has refused.
     *
     * @param reasons whole sentences about the first ones; empty if there are none
     * @param conflicts the names of those that the server has with other code
     */
    public record Refused(int count, String reasons, List<String> conflicts) {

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

    /**
     * Loads libraries, also those behind one that is refused.
     *
     * @param overwrites whether a library replaces other code with its name
     */
    public static Refused load(RedisConnection redis, Map<String, byte[]> libraries, boolean overwrites)
            throws IOException {
        return load(libraries, _ -> overwrites, command -> ask(redis, command));
    }

    /** The same for another kind of connection, and with the names of the libraries that may be replaced. */
    public static Refused load(Map<String, byte[]> libraries, Predicate<String> mayReplace, Server server)
            throws IOException {
        List<String> sentences = new ArrayList<>();
        List<String> conflicts = new ArrayList<>();
        int refused = 0;
        boolean hasWrongCode = false;
        for (Map.Entry<String, byte[]> library : libraries.entrySet()) {
            String name = library.getKey();
            byte[] code = library.getValue();
            Object reply = server.ask(List.of(
                    mayReplace.test(name)
                            ? strings("FUNCTION", "LOAD", "REPLACE", code)
                            : strings("FUNCTION", "LOAD", code)));
            if (reply instanceof Refusal refusal
                    && EXISTS.matcher(refusal.message()).matches()) {
                if (!has(server, name, code)) {
                    conflicts.add(name);
                }
            } else if (reply instanceof Refusal refusal) {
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
        if (!conflicts.isEmpty()) {
            String names = conflicts.stream()
                    .limit(NAMED_MAX)
                    .map(RedisFunctions::show)
                    .collect(Collectors.joining(", "));
            sentences.add("The target keeps its own code for " + Wording.count(conflicts.size(), "library", "libraries")
                    + (conflicts.size() > NAMED_MAX ? ", such as " : ": ") + names
                    + ". Only if you can do without that code, add --overwrite.");
        }
        return new Refused(refused + conflicts.size(), String.join(" ", sentences), conflicts);
    }

    /** Returns whether a server has a library with this code. It has not if the user may not read that. */
    public static boolean has(Server server, String name, byte[] code) throws IOException {
        return server.ask(List.of(strings("FUNCTION", "LIST", "WITHCODE", "LIBRARYNAME", name))) instanceof List<?> all
                && all.stream()
                        .anyMatch(each -> each instanceof List<?> pairs
                                && RedisCollection.field(pairs, "library_code") instanceof byte[] stored
                                && Arrays.equals(stored, code));
    }

    /** Returns the names of the libraries that a server has; none if it does not tell them. */
    public static Set<String> names(Server server) throws IOException {
        Set<String> names = new HashSet<>();
        if (server.ask(List.of(strings("FUNCTION", "LIST"))) instanceof List<?> all) {
            for (Object each : all) {
                if (each instanceof List<?> pairs
                        && RedisCollection.field(pairs, "library_name") instanceof byte[] name) {
                    names.add(new String(name, ISO_8859_1));
                }
            }
        }
        return names;
    }

    private static @Nullable Object ask(RedisConnection redis, List<byte[]> command) throws IOException {
        for (int attempt = 1; ; attempt++) {
            redis.send(command.toArray(byte[][]::new));
            redis.flush();
            Object reply = redis.receive();
            if (attempt == ATTEMPTS
                    || !(reply instanceof Refusal refusal && refusal.message().matches("(LOADING|UNKNOWN) .*"))) {
                return reply;
            }
        }
    }
}
