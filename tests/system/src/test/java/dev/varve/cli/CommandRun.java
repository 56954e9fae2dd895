package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.io.Ticker;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.Map;

/**
 * A command of {@code varve} that has run in this process.
 *
 * @param output has both streams
 */
public record CommandRun(int exitCode, String output) {

    public static CommandRun of(Map<String, String> environment, String... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, UTF_8),
                false,
                environment,
                Ticker.system());
        int exitCode = Main.execute(console, arguments);
        return new CommandRun(exitCode, out.toString(UTF_8));
    }
}
