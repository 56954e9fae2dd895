package dev.varve.cli;

import dev.varve.cli.bucket.DefaultChains;
import dev.varve.storage.io.Ticker;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the program shares with the shell that started it. Answers go to {@code out} as bytes, everything said to people
 * about them goes to {@code err}.
 *
 * @param in standard input
 * @param out standard output, buffered; the program flushes it at its end
 * @param err standard error
 * @param terminal whether people read standard error, so that bars may move on it
 * @param environment the environment variables
 * @param ticker measures how long things take
 * @param outTerminal whether people read standard output
 * @param secretPrompt asks the person at standard input for a secret, who may give none; null if it is no terminal
 * @param defaultChains finds credentials for Amazon S3
 */
public record Console(
        InputStream in,
        OutputStream out,
        PrintStream err,
        boolean terminal,
        Map<String, String> environment,
        Ticker ticker,
        boolean outTerminal,
        @Nullable Supplier<@Nullable String> secretPrompt,
        DefaultChains defaultChains) {

    private static final Path STANDARD_INPUT = Path.of("/proc/self/fd/0");
    private static final Path STANDARD_OUTPUT = Path.of("/proc/self/fd/1");
    private static final Path STANDARD_ERROR = Path.of("/proc/self/fd/2");
    private static final int BUFFER_BYTES = 64 << 10;

    /** The process's own. */
    public static Console system() {
        // Not System.out: it keeps failures to itself, and a full disk must not pass for a complete answer.
        OutputStream out = new BufferedOutputStream(StandardOutput.system(), BUFFER_BYTES);
        return new Console(
                System.in,
                out,
                System.err,
                isTerminal(STANDARD_ERROR),
                System.getenv(),
                Ticker.system(),
                isTerminal(STANDARD_OUTPUT),
                isTerminal(STANDARD_INPUT) ? new SecretPrompt(System.in, System.err)::ask : null,
                DefaultChains.SYSTEM);
    }

    /** One without access to Amazon S3. */
    public Console(
            InputStream in,
            OutputStream out,
            PrintStream err,
            boolean terminal,
            Map<String, String> environment,
            Ticker ticker,
            boolean outTerminal,
            @Nullable Supplier<@Nullable String> secretPrompt) {
        this(in, out, err, terminal, environment, ticker, outTerminal, secretPrompt, DefaultChains.NONE);
    }

    /** One whose standard input and output are files or pipes. */
    public Console(
            InputStream in,
            OutputStream out,
            PrintStream err,
            boolean terminal,
            Map<String, String> environment,
            Ticker ticker) {
        this(in, out, err, terminal, environment, ticker, false, null);
    }

    /** Prints text to standard output, in UTF-8. */
    void print(String text) throws IOException {
        out.write(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Prints one line to standard output, in UTF-8. */
    public void println(String line) throws IOException {
        print(line);
        out.write('\n');
    }

    /** Says one line to people. */
    public void say(String line) {
        err.println(line);
    }

    /** Whether somebody at standard input can answer questions. */
    public boolean canAsk() {
        return secretPrompt != null;
    }

    /** Asks the person at standard input, and returns whether the answer is yes. */
    public boolean confirm(String question) throws IOException {
        err.print(question + " [y/N] ");
        err.flush();
        String answer = readLine(in);
        return answer.equalsIgnoreCase("y") || answer.equalsIgnoreCase("yes");
    }

    /** Reads one line and nothing behind it. */
    static String readLine(InputStream in) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int b = in.read(); b >= 0 && b != '\n'; b = in.read()) {
            line.write(b);
        }
        return line.toString(StandardCharsets.UTF_8).strip();
    }

    /** Whether people read what is written to this descriptor of the process, as a link of /proc names it. */
    @SuppressWarnings(
            "SystemConsoleNull") // It is null since JDK 25 again where neither input nor output is a terminal.
    static boolean isTerminal(Path descriptor) {
        if (Files.isSymbolicLink(descriptor)) {
            try {
                String target = Files.readSymbolicLink(descriptor).toString();
                return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty") || target.equals("/dev/console");
            } catch (IOException unreadable) {
                return false;
            }
        }
        java.io.Console console = System.console();
        return console != null && console.isTerminal();
    }
}
