package dev.varve.cli.backup;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.StoppedStoreSource;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.StatusReport;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Usage;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Makes one backup. */
@Command(
        name = "create",
        description = {
            "Makes one backup of a server, a cluster or a stopped store.",
            "It copies only the files that the repository lacks, so an interrupted backup continues where it stopped."
                    + " --url must name each node of a cluster, not a load balancer."
        })
final class BackupCreateCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private CopyOptions copying = new CopyOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(names = "--stale", description = "Also back up a node without a leader. It may lack the newest writes.")
    private boolean stale;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            description = "Back up the stopped store in this directory, also one of an older version. The store stays"
                    + " unchanged.")
    private @Nullable Path data;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    BackupCreateCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (data != null && (stale || spec.commandLine().getParseResult().hasMatchedOption("--url"))) {
            throw new Usage("--data names a stopped store. Leave out --url and --stale, which are for servers.");
        }
        Environment environment = Environment.system();
        long began = console.ticker().nanos();
        try (Repository repository = location.repository(console, environment)) {
            if (data != null
                    && repository instanceof DirectoryRepository
                    && RepositoryLabel.real(Path.of(repository.location())).startsWith(RepositoryLabel.real(data))) {
                throw new Usage(
                        "The repository is inside the data directory. Name a place outside it, best on another disk.");
            }
            try (Sources sources = sources(environment, location.label(repository, console))) {
                BackupCreation.Result result = create(repository, sources, environment);
                print(result, Duration.ofNanos(console.ticker().nanos() - began));
                report(result, sources);
                sources.ended(Attempt.Task.BACKUP, null);
            }
        }
        return ExitCode.OK;
    }

    private Sources sources(Environment environment, RepositoryLabel label) throws IOException {
        return new Sources(
                data == null
                        ? NodeSource.of(connection, stale, copying.bytesPerSecond(), label)
                        : List.of(StoppedStoreSource.open(environment, data, copying.workDirectory(console))));
    }

    private BackupCreation.Result create(Repository repository, Sources sources, Environment environment)
            throws IOException {
        try (var _ = new Interruptible(console, "Interrupted. Repeat the command to continue the backup.");
                TaskProgress progress = new TaskProgress(console)) {
            Destination destination = copying.destination(repository, location.cipher(console, environment));
            TaskContext context = new TaskContext(environment, Pause.REAL, progress);
            return BackupCreation.create(destination, sources.all(), copying.workDirectory(console), context);
        } catch (IOException | RuntimeException e) {
            sources.ended(Attempt.Task.BACKUP, e);
            throw e;
        }
    }

    private void print(BackupCreation.Result result, Duration took) throws IOException {
        Backup backup = result.backup();
        if (output.format() == OutputFormat.JSON) {
            Reports.printJson(console, json -> {
                Reports.writeFields(json, backup);
                json.writeNumberProperty("copiedFiles", result.copiedFiles());
                json.writeNumberProperty("copiedBytes", result.copiedBytes());
            });
        } else if (output.format() == OutputFormat.RAW) {
            console.println(backup.name().toString());
        } else {
            console.println("backup    " + backup.name());
            console.println("time      " + Times.show(backup.time()) + ", revision " + backup.clusterRevision());
            console.println("from      " + Reports.origin(backup) + " (" + Reports.text(backup.address()) + ")");
            console.println("size      " + ByteSizes.show(backup.clusterSizeBytes()) + " in "
                    + Reports.count(backup.clusterFileCount(), "file"));
            console.println("copied    " + ByteSizes.show(result.copiedBytes()) + " in "
                    + Reports.count(result.copiedFiles(), "file") + ", in " + Reports.length(took));
        }
        console.out().flush();
    }

    /** The backup exists, so a failure here is only a warning. */
    private void report(BackupCreation.Result result, Sources sources) {
        try {
            if (data == null) {
                StatusReport.send(StatusReport.of(result.repository()), sources.all());
            }
        } catch (IOException e) {
            console.say("Warning: the server's metrics do not show this backup: " + ErrorMessage.of(e));
        }
    }
}
