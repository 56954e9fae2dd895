package dev.varve.cli.shell;

import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.shell.ShellParser.Word;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import picocli.CommandLine;

/** Runs lines of commands. */
final class Session {

    /** Commands that are no use here, and what to do instead. */
    static final Map<String, String> ELSEWHERE = Map.of(
            "server", "A server runs until it is stopped. Start it in another terminal: varve server",
            "dev-cluster", "A cluster runs until it is stopped. Start it in another terminal: varve dev-cluster",
            "completion", "The script is for bash and zsh. Here the Tab key completes commands, options and keys.",
            "shell", "This is the shell already. To use another server, end it and start 'varve shell --url URL'.");

    private static final Set<String> ENDS = Set.of("exit", "quit");
    private static final Set<String> OPERATORS = Set.of("|", "||", "&", "&&", ";", ">", ">>", "<");

    /** Runs one command with the streams that it needs. */
    interface Runner {
        int run(List<String> words) throws IOException;
    }

    private final Program program;
    private final Console console;
    private final Foreground foreground;
    private final Runner runner;
    private int exitCode = ExitCode.OK;
    private boolean ended;

    Session(Program program, Console console, Foreground foreground, Runner runner) {
        this.program = program;
        this.console = console;
        this.foreground = foreground;
        this.runner = runner;
    }

    /** Whether a command has ended the session. */
    boolean ended() {
        return ended;
    }

    /** The exit code of the last command. */
    int exitCode() {
        return exitCode;
    }

    /**
     * Runs the commands of a text, one after the other, until one of them is interrupted or ends the session.
     *
     * @return false if one of them failed
     */
    boolean run(String text) throws IOException {
        boolean succeeded = true;
        for (List<Word> command : ShellParser.commands(text)) {
            exitCode = foreground.run(() -> run(command));
            succeeded &= ended || exitCode == ExitCode.OK;
            if (ended || foreground.wasInterrupted()) {
                break;
            }
        }
        return succeeded;
    }

    private int run(List<Word> command) throws IOException {
        for (Word word : command) {
            if (!word.quoted() && OPERATORS.contains(word.text())) {
                console.say("varve: The shell runs one command a line, without pipes or files for its output. If '"
                        + word.text() + "' belongs to a key or value, put it in quotation marks.");
                return ExitCode.USAGE;
            }
        }
        List<String> words = new ArrayList<>(command.stream().map(Word::text).toList());
        if (isProgram(words.getFirst())) { // As in a line that was copied from a terminal.
            words.removeFirst();
        }
        String name = words.isEmpty() ? "help" : words.getFirst();
        if (ENDS.contains(name)) {
            ended = true;
            return exitCode;
        }
        String elsewhere = words.contains("--help") ? null : ELSEWHERE.get(name);
        if (elsewhere != null) {
            console.say("varve: " + elsewhere);
            return ExitCode.USAGE;
        }
        boolean overview = words.size() <= 1 && Set.of("help", "--help", "-h").contains(name);
        return overview ? showHelp() : runner.run(words);
    }

    static boolean isProgram(String word) {
        return word.equals("varve") || word.endsWith("/varve");
    }

    private int showHelp() throws IOException {
        CommandLine root = program.describe(console);
        ELSEWHERE.keySet().forEach(root.getCommandSpec()::removeSubcommand);
        root.getCommandSpec().mixinStandardHelpOptions(false);
        root.getCommandSpec()
                .usageMessage()
                .customSynopsis("COMMAND [ARGUMENT...]")
                .description("The commands of the program 'varve', with the same options.")
                .footer(
                        "",
                        "'help COMMAND' describes a command. The Tab key completes commands, options and keys.",
                        "Ctrl-C ends a command, and Ctrl-D or 'exit' the shell.");
        root.usage(new PrintWriter(console.out(), true, StandardCharsets.UTF_8));
        return ExitCode.OK;
    }

    /** Says why a command could not be run at all. */
    void fail(IOException failure) {
        console.say("varve: " + ErrorMessage.of(failure));
        exitCode = ExitCode.FAILED;
    }
}
