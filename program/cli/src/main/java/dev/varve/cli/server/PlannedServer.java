package dev.varve.cli.server;

import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.Paths;
import dev.varve.http.options.ServerOptions;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;

/**
 * The options that {@code varve server} would have, read without starting it.
 *
 * @param heapBytes the heap that the launcher sets; null if it leaves that to the JVM
 */
public record PlannedServer(ServerOptions options, @Nullable Long heapBytes) {

    /**
     * Reads these arguments, the environment, and the configuration file.
     *
     * @throws dev.varve.cli.Usage if the server would refuse them
     */
    public static PlannedServer of(Console console, List<String> arguments) {
        // The server's warning about its heap would be about the heap of this process.
        PrintStream ignored = new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
        ServeCommand command = new ServeCommand(new Console(
                InputStream.nullInputStream(), ignored, ignored, false, console.environment(), console.ticker()));
        CommandLine line = new CommandLine(command)
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setExpandAtFiles(false)
                .registerConverter(Duration.class, new Durations())
                .registerConverter(Path.class, new Paths(console.environment()));
        line.parseArgs(arguments.toArray(String[]::new));
        Settings.fill(line.getCommandSpec(), console.environment());
        Long memory = Objects.requireNonNull(line.getCommandSpec().findOption("--memory"))
                .getValue();
        ServerOptions options = command.options();
        if (memory == null) {
            return new PlannedServer(options, DefaultMemory.ofThisMachine().heapBytes(options.store()));
        }
        return new PlannedServer(options, memory / 8 * 3);
    }
}
