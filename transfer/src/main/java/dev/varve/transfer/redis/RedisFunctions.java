package dev.varve.transfer.redis;

import static dev.varve.transfer.redis.RedisCollection.strings;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Keys;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Reads and loads libraries of functions, on Redis or on the Redis port of Varve. */
public final class RedisFunctions {

    /** Varve waits some seconds for a leader before each refusal that may pass. */
    private static final int ATTEMPTS = 10;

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

    /**
     * Loads libraries. Each replaces the library with its name.
     *
     * @throws TransferException if the server refuses one
     */
    public static void load(RedisConnection redis, Collection<byte[]> libraries) throws IOException {
        for (byte[] code : libraries) {
            Refusal refusal = load(redis, code);
            if (refusal != null) {
                String header = new String(code, ISO_8859_1).lines().findFirst().orElse("");
                throw new TransferException("The library " + Keys.show(header.getBytes(ISO_8859_1))
                        + " cannot be loaded: " + refusal.message());
            }
        }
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
