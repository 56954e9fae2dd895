package dev.varve.cli.shell;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Paths;
import dev.varve.cli.SecretPrompt;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jline.reader.EndOfFileException;
import org.jline.reader.LineReader;
import org.jline.reader.LineReaderBuilder;
import org.jline.reader.UserInterruptException;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/** The shell of a person at a terminal. */
final class InteractiveShell {

    private static final Pattern AUTHORITY = Pattern.compile("(?:[a-z]+://)?([^/,]+).*");
    private static final int PROMPT_SHARE = 3;
    private static final int COLUMNS = 80;
    private static final int ROWS = 24;

    private final Program program;
    private final Console console;
    private final Foreground foreground = new Foreground();

    /** What commands see. It also has the secret that somebody typed, if a command succeeded with it. */
    private final Map<String, String> environment;

    private @Nullable String typedSecret;

    InteractiveShell(Program program, Console console, Map<String, String> environment) {
        this.program = program;
        this.console = console;
        this.environment = new ConcurrentHashMap<>(environment); // Completion reads it, too.
    }

    int run() throws IOException {
        try (KeySearch keys = new KeySearch(environment);
                Terminal terminal = TerminalBuilder.builder()
                        .name("varve")
                        .encoding(encoding())
                        .stdinEncoding(encoding())
                        .stdoutEncoding(encoding())
                        .stderrEncoding(encoding())
                        .graphemeCluster(false) // To find out takes a question to the terminal.
                        .build()) {
            return run(terminal, keys);
        }
    }

    /** That of the locale. In the locale C it is UTF-8, which contains ASCII. */
    private static Charset encoding() {
        Charset locale = Charset.forName(System.getProperty("stdin.encoding", "UTF-8"), StandardCharsets.UTF_8);
        return locale.equals(StandardCharsets.US_ASCII) ? StandardCharsets.UTF_8 : locale;
    }

    /** Runs the shell on this terminal, until Ctrl-D. */
    int run(Terminal terminal, KeySearch keys) throws IOException {
        if (terminal.getSize().getColumns() == 0) { // As in a container, or under a program that types.
            terminal.setSize(Size.of(COLUMNS, ROWS));
        }
        if (isDumb(terminal)) { // JLine registers signals for others only.
            Signals.register("INT", () -> terminal.raise(Terminal.Signal.INT));
        }
        terminal.handle(Terminal.Signal.INT, _ -> {
            console.say(""); // The terminal has shown ^C.
            foreground.interrupt();
        });
        LineReader reader = reader(terminal, keys);
        Session session = new Session(program, console, foreground, words -> run(terminal, words));
        console.say("'help' lists the commands, and Ctrl-D ends the shell.");
        Thread.ofVirtual().name("varve-look").start(() -> look(keys, reader));
        while (!session.ended()) {
            try {
                session.run(reader.readLine(prompt(terminal)));
            } catch (UserInterruptException e) {
                // The line is dropped.
            } catch (EndOfFileException e) {
                break;
            } catch (IOException e) {
                session.fail(e);
            }
        }
        return ExitCode.OK;
    }

    private LineReader reader(Terminal terminal, KeySearch keys) {
        LineReaderBuilder builder = LineReaderBuilder.builder()
                .appName("varve")
                .terminal(terminal)
                .parser(new ShellParser())
                .history(new LineHistory())
                .completer(new Completion(() -> program.describe(console), keys, new Paths(environment)))
                .variable(LineReader.SECONDARY_PROMPT_PATTERN, "> ")
                .variable(LineReader.ERRORS, 0) // Otherwise the Tab key also corrects what it takes for an error.
                .option(LineReader.Option.DISABLE_EVENT_EXPANSION, true) // '!' is an ordinary character.
                .option(LineReader.Option.HISTORY_IGNORE_SPACE, true)
                .option(LineReader.Option.INSERT_TAB, false);
        try {
            builder.variable(LineReader.HISTORY_FILE, LineHistory.file(environment));
        } catch (IOException e) {
            console.say("The lines of this session are not kept: " + ErrorMessage.of(e));
        }
        return builder.build();
    }

    private String prompt(Terminal terminal) {
        String server =
                AUTHORITY.matcher(new ConnectionOptions(environment).url()).replaceFirst("$1");
        int width = terminal.getSize().getColumns();
        return (width > 0 && server.length() > width / PROMPT_SHARE ? "" : server) + "> ";
    }

    /** Says so if no server is there. The shell stays usable: somebody may start one meanwhile. */
    private static void look(KeySearch keys, LineReader reader) {
        String away = keys.whyAway();
        try {
            if (away != null) {
                reader.printAbove("varve: " + away);
            }
        } catch (IllegalStateException closed) {
            // The shell has ended before the server answered.
        }
    }

    private int run(Terminal terminal, List<String> words) throws IOException {
        Size screen = terminal.getSize();
        String pager = pager(terminal);
        boolean ends = !words.contains("watch");
        PagedOutput paged = pager != null && ends && console.outTerminal() && screen.getRows() > 0
                ? new PagedOutput(console.out(), screen, pager)
                : null;
        InputStream in = new TerminalInput(terminal);
        SecretPrompt prompt = new SecretPrompt(in, console.err());
        Console each = new Console(
                in,
                paged == null ? console.out() : paged,
                console.err(),
                console.terminal(),
                environment,
                console.ticker(),
                console.outTerminal(),
                () -> typedSecret = prompt.ask());
        typedSecret = null;
        int exitCode =
                OwnProcess.isFor(words) ? OwnProcess.run(each, words) : program.run(each, words.toArray(String[]::new));
        if (typedSecret != null && exitCode != ExitCode.FAILED) {
            environment.put("VARVE_SECRET", typedSecret);
        }
        if (paged == null) {
            console.out().flush();
        } else {
            paged.finish();
        }
        return exitCode;
    }

    private static boolean isDumb(Terminal terminal) {
        return terminal.getType().startsWith(Terminal.TYPE_DUMB);
    }

    /** A command that shows text page by page: that of the user, or one that is installed; null if there is none. */
    private @Nullable String pager(Terminal terminal) {
        if (isDumb(terminal)) {
            return null;
        }
        String chosen = environment.getOrDefault("PAGER", "");
        if (!chosen.isEmpty()) {
            return chosen;
        }
        for (String name : List.of("less", "more")) {
            for (String directory : environment.getOrDefault("PATH", "").split(":", -1)) {
                if (Files.isExecutable(Path.of(directory, name))) {
                    return name;
                }
            }
        }
        return null;
    }
}
