package dev.varve.cli;

import dev.varve.cli.backup.BackupCommand;
import dev.varve.cli.backup.RestoreCommand;
import dev.varve.cli.bench.BenchCommand;
import dev.varve.cli.cluster.ClusterCommand;
import dev.varve.cli.cluster.DevClusterCommand;
import dev.varve.cli.doctor.DoctorCommand;
import dev.varve.cli.insight.DuCommand;
import dev.varve.cli.insight.EventsCommand;
import dev.varve.cli.insight.SlowCommand;
import dev.varve.cli.insight.TopCommand;
import dev.varve.cli.inspect.InspectCommand;
import dev.varve.cli.inspect.VerifyCommand;
import dev.varve.cli.quota.QuotaCommand;
import dev.varve.cli.server.ServeCommand;
import dev.varve.cli.server.StopSignal;
import dev.varve.cli.shards.ShardsCommand;
import dev.varve.cli.shell.Program;
import dev.varve.cli.shell.ShellCommand;
import dev.varve.cli.status.ScrubCommand;
import dev.varve.cli.status.StatusCommand;
import dev.varve.cli.transfer.ExportCommand;
import dev.varve.cli.transfer.ImportCommand;
import dev.varve.cli.user.SecretCommand;
import dev.varve.cli.user.UserCommand;
import dev.varve.cli.user.WhoamiCommand;
import dev.varve.client.NotFoundException;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.InvalidOptionException;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;
import tools.jackson.core.exc.JacksonIOException;

/** Where the process begins: the root command, under which every other one stands. */
@Command(
        name = "varve",
        description = {
            "A durable, ordered key/value store whose log is the database.",
            "",
            "  varve server --resp        # serves HTTP at port 8080, and Redis at 6379",
            "  varve put city Uppsala     # in another terminal",
            "  varve get city",
            "  varve range --prefix ci",
            ""
        },
        commandListHeading = "",
        mixinStandardHelpOptions = true,
        versionProvider = VersionProvider.class,
        synopsisSubcommandLabel = "COMMAND",
        footer = {
            "",
            "Exit codes: 0 success, 1 failure, 2 wrong usage, 3 key not found, 4 condition not met.",
            "'varve help COMMAND' describes a command. Aliases: set (put), ls (range), rm and delete (del)."
        })
public final class Main implements Callable<Integer> {

    /** For the shell. */
    public static final Program PROGRAM = new Program() {
        @Override
        public int run(Console console, String... words) {
            return execute(console, words);
        }

        @Override
        public CommandLine describe(Console console) {
            return commandLine(console);
        }
    };

    /** The commands by name, in the order of the reference. */
    private static final SequencedMap<String, Function<Console, Object>> COMMANDS = new LinkedHashMap<>();

    static {
        COMMANDS.put("server", ServeCommand::new);
        COMMANDS.put("put", PutCommand::new);
        COMMANDS.put("get", GetCommand::new);
        COMMANDS.put("range", RangeCommand::new);
        COMMANDS.put("watch", WatchCommand::new);
        COMMANDS.put("del", DeleteCommand::new);
        COMMANDS.put("incr", IncrementCommand::new);
        COMMANDS.put("batch", BatchCommand::new);
        COMMANDS.put("import", ImportCommand::new);
        COMMANDS.put("export", ExportCommand::new);
        COMMANDS.put("backup", BackupCommand::with);
        COMMANDS.put("restore", RestoreCommand::with);
        COMMANDS.put("doctor", DoctorCommand::new);
        COMMANDS.put("status", StatusCommand::new);
        COMMANDS.put("top", TopCommand::new);
        COMMANDS.put("slow", SlowCommand::new);
        COMMANDS.put("events", EventsCommand::new);
        COMMANDS.put("du", DuCommand::new);
        COMMANDS.put("cluster", ClusterCommand::with);
        COMMANDS.put("shards", ShardsCommand::with);
        COMMANDS.put("quota", QuotaCommand::with);
        COMMANDS.put("user", UserCommand::with);
        COMMANDS.put("whoami", WhoamiCommand::new);
        COMMANDS.put("secret", SecretCommand::new);
        COMMANDS.put("dev-cluster", DevClusterCommand::new);
        COMMANDS.put("inspect", InspectCommand::new);
        COMMANDS.put("verify", VerifyCommand::new);
        COMMANDS.put("scrub", ScrubCommand::new);
        COMMANDS.put("bench", BenchCommand::new);
        COMMANDS.put("shell", console -> new ShellCommand(console, PROGRAM));
        COMMANDS.put("completion", CompletionCommand::new);
    }

    /** A heading of the help, and the names of its commands. */
    private record Group(String heading, String names) {}

    private static final List<Group> GROUPS = List.of(
            new Group("Run a server", "server dev-cluster"),
            new Group("Read and write keys", "put get range watch del incr batch shell"),
            new Group("Move and back up data", "import export backup restore"),
            new Group("Monitor", "doctor status top slow events du"),
            new Group("Administer", "cluster shards quota user whoami secret"),
            new Group("Check files", "inspect verify scrub"),
            new Group("Other tools", "bench completion"));

    /** A command that takes more edits was hardly meant. */
    private static final int EDITS_MAX = 2;

    /** What other programs call these commands. */
    private static final Map<String, String> FURTHER_NAMES =
            Map.of("set", "put", "ls", "range", "rm", "del", "delete", "del");

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private final Console console;

    private Main(Console console) {
        this.console = console;
    }

    /** What the command shares with the shell. */
    Console console() {
        return console;
    }

    public static void main(String[] args) {
        NameCache.limit();
        if (args.length > 0 && args[0].equals("server")) {
            StopSignal.exitAtOnce();
            // To link the system's functions takes as long as to read the command line: another core does it meanwhile.
            Thread.ofPlatform().daemon().name("varve-link").start(Environment::system);
        } else {
            useTemporaryDirectory(System.getenv("TMPDIR"));
        }
        System.exit(execute(Console.system(), args));
    }

    /**
     * The JVM ignores {@code TMPDIR}. The variable replaces the JVM's default on Linux and macOS, but not a directory
     * that was given as a property. A server writes only to its data directory.
     */
    private static void useTemporaryDirectory(@Nullable String named) {
        String present = System.getProperty("java.io.tmpdir");
        if (named != null && !named.isEmpty() && (present.equals("/tmp") || present.startsWith("/var/folders/"))) {
            System.setProperty("java.io.tmpdir", named);
        }
    }

    /** Runs one command line and returns its exit code. */
    static int execute(Console console, String... arguments) {
        String[] args = usualWords(arguments);
        // Only the command that is named, since to describe them all takes longer than to start a server.
        Function<Console, Object> named = args.length == 0 ? null : COMMANDS.get(args[0]);
        int exitCode;
        try {
            exitCode = commandLine(console, named == null ? COMMANDS : Map.of(args[0], named))
                    .execute(args);
        } catch (OutOfMemoryError e) { // As of a file that is larger than any array.
            exitCode = failed(console, e);
        }
        try {
            console.out().flush();
        } catch (IOException e) {
            // A command that has failed has said why, and most likely it was this.
            return exitCode == ExitCode.FAILED ? exitCode : failed(console, e);
        }
        return exitCode;
    }

    /** {@code help COMMAND} is {@code COMMAND --help}, and a further name of a command is its first one. */
    private static String[] usualWords(String... arguments) {
        List<String> words = new ArrayList<>(List.of(arguments));
        if (!words.isEmpty() && words.getFirst().equals("help")) {
            words.removeFirst();
            words.add("--help");
        }
        if (!words.isEmpty()) {
            words.set(0, FURTHER_NAMES.getOrDefault(words.getFirst(), words.getFirst()));
        }
        return words.toArray(String[]::new);
    }

    /** The program's commands, ready to parse. */
    static CommandLine commandLine(Console console) {
        return commandLine(console, COMMANDS);
    }

    private static CommandLine commandLine(Console console, Map<String, Function<Console, Object>> commands) {
        CommandLine root = new CommandLine(new Main(console));
        commands.forEach((name, command) -> root.addSubcommand(name, command.apply(console)));
        addHelp(root);
        root.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, Main::commandList);
        root.getHelpSectionMap()
                .put(UsageMessageSpec.SECTION_KEY_FOOTER, help -> help.footer() + ManualLocation.describe());
        return root.setCaseInsensitiveEnumValuesAllowed(true)
                .setExpandAtFiles(false) // Keys and values may begin with '@'.
                .registerConverter(Duration.class, new Durations())
                .registerConverter(Path.class, new Paths(console.environment()))
                .setOut(new PrintWriter(console.out(), true, StandardCharsets.UTF_8))
                .setErr(new PrintWriter(console.err(), true, console.err().charset()))
                .setUsageHelpAutoWidth(true)
                .setExecutionStrategy(Main::run)
                .setParameterExceptionHandler(Main::refuse)
                .setExecutionExceptionHandler((exception, command, parsed) -> failed(console, exception));
    }

    private static String commandList(Help help) {
        StringBuilder list = new StringBuilder();
        for (Group group : GROUPS) {
            Map<String, Help> commands = new LinkedHashMap<>(help.subcommands());
            commands.keySet().retainAll(List.of(group.names.split(" ", -1)));
            list.append(help.createHeading("%n%s:%n", group.heading)).append(help.commandList(commands));
        }
        return list.toString();
    }

    private static void addHelp(CommandLine parent) {
        for (CommandLine command : parent.getSubcommands().values()) {
            command.getCommandSpec().mixinStandardHelpOptions(true).versionProvider(new VersionProvider());
            addHelp(command);
        }
    }

    private static int run(ParseResult parsed) {
        ParseResult last = parsed;
        while (last.hasSubcommand()) {
            last = last.subcommand();
        }
        // Other clients take the host so. The help alone, and the exit code 0, would hide that nothing was done.
        List<String> words = parsed.originalArgs();
        int help = words.indexOf("-h");
        boolean hasValue =
                help > 0 && help + 1 < words.size() && !words.get(help + 1).startsWith("-");
        if (hasValue && last.isUsageHelpRequested()) {
            for (String address : List.of("--url", "--http")) {
                if (last.commandSpec().findOption(address) != null) {
                    throw new ParameterException(
                            last.commandSpec().commandLine(), "-h shows the help. To set the address, use " + address);
                }
            }
        }
        return new CommandLine.RunLast().execute(parsed);
    }

    /** Says what is wrong with a command line, and where help is. The help itself would push the error out of sight. */
    private static int refuse(ParameterException exception, String... args) {
        CommandLine command = exception.getCommandLine();
        Set<String> commands = command.getSubcommands().keySet();
        PrintWriter err = command.getErr();
        String hint = exception instanceof UnmatchedArgumentException unmatched
                        && !unmatched.getUnmatched().isEmpty()
                ? Hints.of(command.getCommandSpec(), unmatched.getUnmatched().getFirst())
                : null;
        if (exception instanceof UnmatchedArgumentException unmatched
                && !commands.isEmpty()
                && !unmatched.isUnknownOption()) {
            String name = unmatched.getUnmatched().getFirst();
            String small = name.toLowerCase(Locale.ROOT);
            String nearest = Spelling.nearest(commands, FURTHER_NAMES.getOrDefault(small, small));
            int edits = Spelling.distance(nearest, FURTHER_NAMES.getOrDefault(small, small));
            if (edits <= (hint == null ? EDITS_MAX : 0)) {
                hint = "Did you mean '" + nearest + "'?";
            }
            err.println("varve: Unknown command '" + name + "'." + (hint == null ? "" : " " + hint));
        } else {
            String message = String.valueOf(exception.getMessage());
            err.println("varve: " + message + (message.endsWith(".") ? "" : "."));
            if (hint == null) {
                UnmatchedArgumentException.printSuggestions(exception, err);
            } else {
                err.println(hint);
            }
        }
        err.println("'" + command.getCommandSpec().qualifiedName() + " --help' lists "
                + (commands.isEmpty() ? "its options." : "the commands."));
        return ExitCode.USAGE;
    }

    /** Says what went wrong; a stack trace only where nobody has foreseen it. */
    private static int failed(Console console, Throwable failure) {
        if (failure instanceof UncheckedIOException || failure instanceof JacksonIOException) {
            return failed(console, Objects.requireNonNull(failure.getCause()));
        }
        if (Thread.currentThread().isInterrupted() && !(failure instanceof OutcomeUnknownException)) {
            return ExitCode.FAILED; // Ctrl-C in the shell: the reason is known.
        }
        String message = ErrorMessage.ofKnown(failure);
        if (message == null) {
            console.say("varve: This is a defect of the program; please report it with these lines:");
            failure.printStackTrace(console.err());
        } else if (!(failure instanceof StandardOutput.ReaderGoneException)) { // Otherwise nobody is left to tell.
            console.say("varve: " + message);
        }
        return switch (failure) {
            case Usage _, InvalidOptionException _, InvalidPathException _ -> ExitCode.USAGE;
            case NotFoundException _ -> ExitCode.NOT_FOUND;
            default -> ExitCode.FAILED;
        };
    }

    /** Without a command: the shell for a person at a terminal, and otherwise the help. */
    @Override
    public Integer call() {
        if (console.canAsk() && console.outTerminal()) {
            return execute(console, "shell");
        }
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitCode.USAGE;
    }
}
