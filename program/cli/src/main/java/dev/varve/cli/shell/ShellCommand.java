package dev.varve.cli.shell;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.transfer.text.TextInput;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jline.reader.EOFError;
import org.jline.reader.Parser.ParseContext;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Runs many commands in one process. */
@Command(
        name = "shell",
        description = {
            "Opens a shell with the commands of this program. 'varve' alone does the same on a terminal.",
            "Its connection options hold for all commands. The Tab key completes commands, options and keys.",
            "Words are quoted as in sh, and nothing is expanded. The history does not keep lines that contain a secret"
                    + " or begin with a space.",
            "If standard input is not a terminal, each of its lines is a command. All lines run, and the exit code"
                    + " is 1 if one fails. If only the last command fails, its exit code 3 or 4 is kept."
        })
public final class ShellCommand implements Callable<Integer> {

    private final Console console;
    private final Program program;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    public ShellCommand(Console console, Program program) {
        this.console = console;
        this.program = program;
    }

    @Override
    public Integer call() throws IOException {
        Map<String, String> environment = connection.variables();
        return console.canAsk() && (console.outTerminal() || console.terminal())
                ? new InteractiveShell(program, console, environment).run()
                : runLines(environment);
    }

    /** Runs the lines of standard input. */
    private int runLines(Map<String, String> environment) throws IOException {
        Console each = new Console(
                new Taken(), console.out(), console.err(), console.terminal(), environment, console.ticker());
        Session session =
                new Session(program, each, new Foreground(), words -> program.run(each, words.toArray(String[]::new)));
        ShellParser parser = new ShellParser();
        BufferedReader lines = new BufferedReader(
                new InputStreamReader(new TextInput("standard input", console.in()), StandardCharsets.UTF_8));
        StringBuilder command = new StringBuilder();
        long lineNumber = 0;
        long commandLine = 0;
        long failures = 0;
        long firstFailureLine = 0;
        for (String line; !session.ended() && (line = lines.readLine()) != null; ) {
            lineNumber++;
            commandLine = command.isEmpty() ? lineNumber : commandLine;
            command.append(line);
            try {
                parser.parse(command.toString(), 0, ParseContext.ACCEPT_LINE);
            } catch (EOFError open) {
                command.append('\n');
                continue;
            }
            if (!session.run(command.toString()) && failures++ == 0) {
                firstFailureLine = commandLine;
            }
            command.setLength(0);
        }
        if (!command.isEmpty()) {
            throw new Failure(
                    "The command in line " + commandLine + " was not run, since a quotation mark is not closed.");
        }
        int last = session.exitCode();
        if (failures == 0 || (failures == 1 && (last == ExitCode.NOT_FOUND || last == ExitCode.CONDITION))) {
            return last;
        }
        throw new Failure("Failed commands: " + failures + ", the first in line " + firstFailureLine + ".");
    }

    /** Standard input of a command whose line came from standard input. */
    private static final class Taken extends InputStream {
        @Override
        public int read() {
            throw new Failure("Standard input has the commands. Give the value in the line, or by a file.");
        }

        @Override
        public int read(byte[] bytes, int offset, int length) {
            return read();
        }
    }
}
