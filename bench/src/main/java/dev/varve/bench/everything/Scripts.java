package dev.varve.bench.everything;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Map;

/** The Lua code of the rows. One script reads each of its keys, and the other increments them. */
final class Scripts {

    private static final String READING = "for _, key in ipairs(KEYS) do redis.call('GET', key) end return 1";
    private static final String WRITING = "for _, key in ipairs(KEYS) do redis.call('INCR', key) end return 1";

    private static final String LIBRARY = """
            #!lua name=everything
            redis.register_function{function_name='reading', callback=function(KEYS) %s end, flags={'no-writes'}}
            redis.register_function('writing', function(KEYS) %s end)
            """.formatted(READING, WRITING);

    static final Map<String, String> PLACEHOLDERS = Map.of(
            "readingScript", READING, "writingScript", WRITING, "readingSha", sha(READING), "writingSha", sha(WRITING));

    private Scripts() {}

    static void load(Wire server) throws IOException {
        var _ = server.ask("SCRIPT", "LOAD", READING);
        var _ = server.ask("SCRIPT", "LOAD", WRITING);
        var _ = server.ask("FUNCTION", "LOAD", "REPLACE", LIBRARY);
    }

    private static String sha(String script) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(script.getBytes(ISO_8859_1)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
