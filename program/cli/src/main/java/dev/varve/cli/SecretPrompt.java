package dev.varve.cli;

import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.ProcessBuilder.Redirect;
import org.jspecify.annotations.Nullable;

/**
 * Asks the person at the terminal for a secret, which the terminal does not show. Unlike {@link java.io.Console}, it
 * also works if standard output is a file.
 */
public final class SecretPrompt {

    private final InputStream terminal;
    private final PrintStream err;

    /** @param terminal standard input, which must be a terminal */
    public SecretPrompt(InputStream terminal, PrintStream err) {
        this.terminal = terminal;
        this.err = err;
    }

    /** Returns what was typed; null for nothing, or if the terminal cannot hide it. */
    public @Nullable String ask() {
        Thread restore = Thread.ofPlatform().unstarted(() -> echo(true)); // For Ctrl-C.
        Runtime.getRuntime().addShutdownHook(restore);
        try {
            if (!echo(false)) {
                return null;
            }
            err.print("The server requires a secret: ");
            err.flush();
            String line = Console.readLine(terminal);
            err.println();
            return line.isEmpty() ? null : line;
        } catch (IOException e) {
            return null;
        } finally {
            echo(true);
            Runtime.getRuntime().removeShutdownHook(restore);
        }
    }

    /** Shows or hides what is typed. Returns false if that fails. */
    private static boolean echo(boolean shown) {
        try {
            return new ProcessBuilder("stty", shown ? "echo" : "-echo")
                            .redirectInput(Redirect.INHERIT)
                            .redirectOutput(Redirect.DISCARD)
                            .redirectError(Redirect.DISCARD)
                            .start()
                            .waitFor()
                    == 0;
        } catch (IOException e) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
