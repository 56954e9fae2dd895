package dev.varve.cli.backup;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener.Unit;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.DeadlinePolicy;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.NewCluster;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.backup.restore.ShardStaging;
import dev.varve.backup.restore.UserPolicy;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Prefixes;
import dev.varve.cli.Usage;
import dev.varve.cli.server.LogConfiguration;
import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** {@code varve restore}: makes a new store from a repository, or puts keys back into a running cluster. */
@Command(
        name = "restore",
        description = {
            "Makes a new store from a backup, or puts lost keys back into a running server or cluster.",
            "It only reads the repository, and never replaces a store. Repeat an interrupted command to continue it.",
            "With --into, REPOSITORY may also be a copy that 'varve shards recover' has kept."
        },
        customSynopsis = {
            "varve restore [OPTIONS] REPOSITORY --data=DIR",
            "       varve restore [OPTIONS] REPOSITORY --data=DIR --shard=ID",
            "       varve restore [OPTIONS] REPOSITORY --prefix=KEY --into=URL"
        },
        footer = {
            "",
            "Examples:",
            "  varve restore /mnt/backup --data /var/lib/varve --to 2026-12-23T10:00:00Z",
            "  varve restore /mnt/backup --data /var/lib/varve --nodes a,b,c --node-id b --restore-id friday",
            "  varve restore /mnt/backup --data /var/lib/varve --shard 3",
            "  varve restore /mnt/backup --prefix orders/ --into http://127.0.0.1:8080"
        })
public final class RestoreCommand implements Callable<Integer> {

    private static final List<String> OF_DATA =
            List.of("--if-empty", "--drop-users", "--old-users", "--nodes", "--node-id", "--restore-id", "--shard");
    private static final List<String> OF_WHOLE = List.of(
            "--to", "--deadlines", "--if-empty", "--drop-users", "--old-users", "--nodes", "--node-id", "--restore-id");
    private static final List<String> OF_INTO =
            List.of("--prefix", "--all", "--overwrite", "--merge", "--as", "--list", "--yes", "--work-dir");

    private final Console console;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private RepositoryOptions repository = new RepositoryOptions();

    @Option(
            names = "--to",
            paramLabel = "MOMENT",
            converter = Moments.class,
            description = "What to restore: latest, a time with its zone, a time such as '10 minutes ago', a revision"
                    + " such as 677b0bfd6bec8399-812, before:REVISION, or the name of a backup. Default: latest.")
    private Moment moment = Moment.LATEST;

    @Option(
            names = "--deadlines",
            paramLabel = "RULE",
            description = "For keys with a deadline: keep leaves out those whose time has passed, extend gives each"
                    + " the time that it had left, and drop leaves out all. Default: keep.")
    private DeadlinePolicy deadlines = DeadlinePolicy.KEEP;

    @Option(names = "--data", paramLabel = "DIR", description = "The directory of the new store. It must be empty.")
    private @Nullable Path data;

    @Option(names = "--if-empty", description = "With --data: change nothing and exit with 0 if DIR has a store.")
    private boolean ifEmpty;

    @Option(
            names = "--drop-users",
            description = "With --data: delete all users. Like a new one, the store then needs no secret.")
    private boolean dropUsers;

    @Option(
            names = "--old-users",
            description = "With --data: restore the users as they were. By default, users, secrets and rights that"
                    + " were removed after the moment stay removed.")
    private boolean oldUsers;

    @Option(
            names = "--nodes",
            paramLabel = "NAMES",
            description = "With --data: the names of all nodes onto which shards are restored, separated by commas."
                    + " Each of these machines runs the command. Default: only this one.")
    private @Nullable String nodes;

    @Option(
            names = "--node-id",
            paramLabel = "NAME",
            description = "With --data: the name of this machine's node, if the moment has shards. Default: the name"
                    + " of the node that was backed up.")
    private @Nullable String nodeId;

    @Option(
            names = "--restore-id",
            paramLabel = "ID",
            description = "With --nodes: a word that is new for this restore, and the same on all machines.")
    private @Nullable String restoreId;

    @Option(
            names = "--shard",
            paramLabel = "ID",
            description = "With --data: restore only this shard, which has lost all replicas, up to the end of its"
                    + " archive. DIR is that of a node of the cluster, which may run. The store waits there for 'varve"
                    + " shards recover ID --from NODE --restored'.")
    private @Nullable Integer shard;

    @Option(
            names = "--into",
            paramLabel = "URL",
            description = "Put keys back into this server or cluster. Separate several URLs by commas.")
    private @Nullable String into;

    @Option(names = "--prefix", paramLabel = "KEY", description = "With --into: the keys that begin with this.")
    private @Nullable String prefix;

    @Option(names = "--all", description = "With --into: all keys.")
    private boolean all;

    @Option(names = "--overwrite", description = "With --into: also replace keys that have another value now.")
    private boolean overwrite;

    @Option(names = "--merge", description = "With --into: add lost members to collections that exist again.")
    private boolean merge;

    @Option(
            names = "--as",
            paramLabel = "PREFIX",
            description = "With --into: restore beside the live keys. PREFIX takes the place of --prefix; with --all"
                    + " it is put before each key.")
    private @Nullable String as;

    @Option(names = "--list", description = "With --into: print the keys that differ.")
    private boolean list;

    @Option(names = "--yes", description = "With --into: write the keys. Without it, the command only compares.")
    private boolean yes;

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "With --into: where to keep a copy of the whole store, or of one shard, while the command"
                    + " runs. Default: the environment variable TMPDIR, or /tmp.")
    private @Nullable Path workDirectory;

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    private RestoreCommand(Console console) {
        this.console = console;
    }

    /** Returns the command without {@code --url}: the cluster that gets the keys is never taken from a default. */
    public static CommandLine with(Console console) {
        CommandLine command = new CommandLine(new RestoreCommand(console));
        command.getCommandSpec().remove(command.getCommandSpec().findOption("--url"));
        return command;
    }

    static final class Moments implements ITypeConverter<Moment> {
        @Override
        public Moment convert(String text) {
            try {
                return Moment.parse(text);
            } catch (IllegalArgumentException e) {
                throw new TypeConversionException(String.valueOf(e.getMessage()));
            }
        }
    }

    @Override
    public Integer call() throws IOException {
        Environment environment = Environment.system();
        if (moment instanceof Moment.AtTime at) {
            String given = spec.findOption("--to").originalStringValues().getLast();
            Reports.sayTime(console, "--to", given, at.time());
            if (nodes != null && nodes.contains(",") && given.strip().matches("(?is)now|.*\\sago")) {
                throw new Usage("Each machine would restore another moment. Give all of them --to "
                        + Times.show(at.time()) + ".");
            }
        }
        RestoreOptions options = new RestoreOptions(moment, deadlines, users());
        if (repository.savedCopy(console) != null && (data != null || !moment.equals(Moment.LATEST))) {
            throw new Usage("The copy of a replica has only its last state, and only a part of the keys. Use --into"
                    + " URL, without --data and --to.");
        }
        if (data != null && into == null) {
            refuse(OF_INTO, "--into");
            if (data.toString().isEmpty()) {
                throw new Usage("--data is empty. Name the directory of the new store.");
            }
            return shard == null ? restoreStore(environment, data, options) : stageShard(environment, data, shard);
        }
        if (into != null && data == null) {
            refuse(OF_DATA, "--data");
            return putBack(environment, into, options);
        }
        throw new Usage("Give either --data DIR for a new store, or --prefix KEY --into URL to put keys back.");
    }

    private UserPolicy users() {
        if (dropUsers && oldUsers) {
            throw new Usage("Give either --drop-users, which deletes all users, or --old-users, which restores them.");
        }
        return dropUsers ? UserPolicy.DROP : oldUsers ? UserPolicy.OLD : UserPolicy.APPLY_REMOVALS;
    }

    private void refuse(List<String> options, String needed) {
        for (String option : options) {
            if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw new Usage(option + " works only with " + needed + ".");
            }
        }
    }

    private @Nullable NewCluster newCluster() {
        if (nodeId == null) {
            if (nodes != null || restoreId != null) {
                throw new Usage("Name this machine's node with --node-id.");
            }
            return null;
        }
        try {
            return new NewCluster(List.of((nodes == null ? nodeId : nodes).split(",", -1)), nodeId, restoreId);
        } catch (IllegalArgumentException e) {
            throw new Usage(String.valueOf(e.getMessage()));
        }
    }

    private int restoreStore(Environment environment, Path directory, RestoreOptions options) throws IOException {
        NewCluster cluster = newCluster();
        RestoreReport report = new RestoreReport(console, output.format());
        if (ifEmpty && Restore.hasStore(environment, directory)) {
            report.skipped(directory);
            return ExitCode.OK;
        }
        try (Repository objects = repository.repository(console, environment)) {
            OpenRepository open = OpenRepository.open(objects, repository.cipher(console, environment));
            // A late signal no longer stops the restore. The process then lives until the summary is printed.
            try (Interruptible signals =
                    new Interruptible(console, "The restore is not finished. Repeat the command to continue it.")) {
                RestoreResult result;
                try (TaskProgress progress = new TaskProgress(console)) {
                    result = Restore.run(open, environment, directory.toAbsolutePath(), options, cluster, progress);
                }
                if (result == null) {
                    report.leftToFirst(Objects.requireNonNull(cluster).first());
                    return ExitCode.OK;
                }
                signals.setMessage("The store is restored, and can be started. Give 'varve backup' the option --accept "
                        + BackupName.incarnationText(result.incarnation()) + ".");
                RestoreEvents.ofStore(
                        console,
                        environment,
                        directory.toAbsolutePath(),
                        result.moment().time());
                var _ = Thread.interrupted(); // An interrupt could close standard output.
                report.restored(
                        result, options, directory, environment.wallClock().instant());
                console.out().flush();
            }
        }
        return ExitCode.OK;
    }

    private int stageShard(Environment environment, Path directory, int id) throws IOException {
        for (String option : OF_WHOLE) {
            if (spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw new Usage(
                        option + " does not work with --shard, which restores the end of the archive as it is.");
            }
        }
        if (id <= 0) {
            throw new Usage("--shard needs the id of a shard, which is 1 or more. If all nodes have lost the root,"
                    + " restore the whole cluster.");
        }
        try (Repository objects = repository.repository(console, environment);
                var _ = new Interruptible(console, "The restore is not finished. Repeat the command to continue it.")) {
            OpenRepository open = OpenRepository.open(objects, repository.cipher(console, environment));
            ShardStaging.Result result;
            try (var _ = LogConfiguration.hideStorageInfo();
                    TaskProgress progress = new TaskProgress(console)) {
                result = ShardStaging.run(open, environment, directory.toAbsolutePath(), id, progress);
            }
            var _ = Thread.interrupted(); // An interrupt could close standard output.
            int exitCode = new RestoreReport(console, output.format())
                    .staged(id, result, environment.wallClock().instant());
            console.out().flush();
            return exitCode;
        }
    }

    private int putBack(Environment environment, String urls, RestoreOptions options) throws IOException {
        if (all == (prefix != null) || "".equals(prefix)) {
            throw new Usage("--into needs either --prefix with at least one byte, or --all.");
        }
        byte[] bytes = prefix == null ? new byte[0] : Prefixes.checked(keys.decode(prefix), console);
        KeyReturn.Rules rules = rules(bytes);
        try (Repository objects = repository.repository(console, environment);
                VarveClient client = connect(urls)) {
            KeySource source = keySource(objects, environment, options, bytes);
            KeyReturn.checkAccess(client, rules);
            String left = yes ? "Some keys may be back. Repeat the command for the others." : "Nothing was written.";
            try (var _ = new Interruptible(console, left);
                    var _ = LogConfiguration.hideStorageInfo();
                    WorkDirectory work = WorkDirectory.create(WorkDirectory.parent(workDirectory, console));
                    RestoredKeys restored = restoreKeys(source, work.path())) {
                LostKeys lost = new LostKeys(restored, bytes, rules.prefix());
                MergeJournal journal = merge
                        ? MergeJournal.open(client, rules, restored.moment().revisionText(), bytes)
                        : null;
                KeyReturnReport report = new KeyReturnReport(console, output.format(), rules, list);
                int incomplete;
                // A bar would be drawn between the listed keys.
                try (TaskProgress progress = (list || merge) && console.outTerminal()
                        ? TaskProgress.withoutBar(console)
                        : new TaskProgress(console)) {
                    restored.noteTo(progress);
                    progress.begin(yes ? "Putting keys back" : "Comparing", restored.count(), Unit.ITEMS);
                    KeyReturn keys = new KeyReturn(client, rules, lost, report, progress);
                    keys.run();
                    incomplete = keys.incomplete();
                    if (journal != null) {
                        new KeyMerge(client, rules, lost, journal, report, progress).run();
                    }
                }
                report.finish(restored.moment(), environment.wallClock().instant());
                if (yes && report.writes() > 0) {
                    RestoreEvents.ofKeys(
                            console, client, rules.prefix(), restored.moment().time());
                }
                if (report.writes() + report.failures() == 0
                        && repository.savedCopy(console) == null
                        && !spec.commandLine().getParseResult().hasMatchedOption("--to")) {
                    console.out().flush();
                    console.say("The latest state may already lack the lost keys. Find the delete with 'varve backup"
                            + " log', and give --to before:REVISION.");
                }
                boolean missedTheKeys = report.hadNoKey() && repository.savedCopy(console) == null;
                return yes && (missedTheKeys || report.failures() + incomplete > 0) ? ExitCode.FAILED : ExitCode.OK;
            }
        }
    }

    private KeyReturn.Rules rules(byte[] source) {
        if (merge && overwrite) {
            throw new Usage("Give either --merge, which keeps the live members, or --overwrite, which drops them.");
        }
        byte[] target = as == null || as.isEmpty() ? source : Prefixes.checked(keys.decode(as), console);
        if (as != null && Arrays.equals(target, source)) {
            throw new Usage("--as needs a prefix that has at least one byte, and differs from --prefix.");
        }
        KeyReturn.Mode mode = merge ? KeyReturn.Mode.MERGE : overwrite ? KeyReturn.Mode.OVERWRITE : KeyReturn.Mode.KEEP;
        return new KeyReturn.Rules(target, mode, as != null, yes);
    }

    private interface KeySource {
        RestoredKeys open(Path work, TaskProgress progress) throws IOException;
    }

    private KeySource keySource(Repository objects, Environment environment, RestoreOptions options, byte[] bytes)
            throws IOException {
        Path copy = repository.savedCopy(console);
        if (copy != null) {
            return (work, progress) -> RestoredKeys.ofCopy(copy, environment, work, deadlines, bytes, progress);
        }
        OpenRepository open = OpenRepository.open(objects, repository.cipher(console, environment));
        return (work, progress) -> RestoredKeys.open(open, environment, work, options, bytes, progress);
    }

    private RestoredKeys restoreKeys(KeySource source, Path work) throws IOException {
        try (TaskProgress progress = new TaskProgress(console)) {
            return source.open(work, progress);
        }
    }

    private VarveClient connect(String urls) {
        try {
            return connection.connect(urls, ClientOptions.defaults());
        } catch (Usage e) {
            throw new Usage(String.valueOf(e.getMessage()).replaceFirst("^--url", "--into"));
        }
    }
}
