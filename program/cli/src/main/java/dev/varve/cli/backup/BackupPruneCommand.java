package dev.varve.cli.backup;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.tasks.MinutesCheck;
import dev.varve.backup.tasks.Prune;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Deletes what is older than needed. */
@Command(
        name = "prune",
        description = {
            "Shows what is older than needed, and deletes it with --yes.",
            "The newest backup always stays. An interrupted prune can be repeated."
        })
final class BackupPruneCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(
            names = "--keep",
            paramLabel = "DURATION",
            required = true,
            converter = Keep.Converter.class,
            description = "Keep every moment of this time restorable, such as 30d. So the newest backup before that"
                    + " time stays, too. The unit m means minutes, and is refused if it would delete a backup that is"
                    + " older than a day.")
    private Keep keep = new Keep(Duration.ZERO, false);

    @Option(
            names = {"-y", "--yes"},
            description = "Delete. Without this option the command only counts.")
    private boolean yes;

    @Option(
            names = "--no-lock",
            description = "Write no lock, as in a bucket that is full. Stop all backups to the repository first.")
    private boolean noLock;

    BackupPruneCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Environment environment = Environment.system();
        Instant since = environment.wallClock().instant().minus(keep.length());
        Prune.Result result;
        try (Repository repository = location.repository(console, environment);
                var _ = new Interruptible(console, "Interrupted. The remaining backups are complete.");
                TaskProgress progress = new TaskProgress(console)) {
            OpenRepository open = OpenRepository.open(repository, location.cipher(console, environment));
            TaskContext context = new TaskContext(environment, Pause.REAL, progress);
            if (keep.mayMeanMonths()) {
                MinutesCheck.check(open, keep.length(), context);
            }
            if (yes) {
                result = noLock
                        ? Prune.deleteWithoutLock(open, keep.length(), context)
                        : Prune.delete(open, keep.length(), context);
            } else {
                result = Prune.preview(open, keep.length(), context);
            }
        }
        if (output.format() == OutputFormat.JSON) {
            printJson(result, since);
        } else {
            printText(result, since);
        }
        return result.skippedShards().isEmpty() ? ExitCode.OK : ExitCode.FAILED;
    }

    private void printJson(Prune.Result result, Instant since) throws IOException {
        Reports.printJson(console, json -> {
            json.writeBooleanProperty("deleted", yes);
            json.writeStringProperty("keptSince", since.toString());
            Reports.writeNames(json, "backups", result.backups());
            json.writeNumberProperty("files", result.files());
            json.writeNumberProperty("pieces", result.pieces());
            json.writeNumberProperty("storedBytes", result.sizeBytes());
            Reports.writeNames(
                    json, "kept", result.kept().stream().map(Backup::name).toList());
            json.writeArrayPropertyStart("skippedShards");
            result.skippedShards().forEach(json::writeNumber);
            json.writeEndArray();
        });
    }

    private void printText(Prune.Result result, Instant since) throws IOException {
        String label = yes ? "deleted   " : "delete    ";
        for (BackupName backup : result.backups()) {
            console.println(label + "the backup " + backup);
        }
        if (!result.isEmpty()) {
            console.println(label + Reports.count(result.files(), "file") + " and "
                    + Reports.count(result.pieces(), "piece") + " of the log, " + ByteSizes.show(result.sizeBytes()));
        }
        String kept = yes ? "kept      " : "keep      ";
        console.println(kept + "the last " + Reports.length(keep.length()) + ", since " + Times.show(since));
        console.println(kept
                + Reports.count(result.kept().size(), "backup")
                + (result.kept().isEmpty()
                        ? ""
                        : ", from " + Times.show(result.kept().getFirst().time())));
        if (result.isEmpty() && result.skippedShards().isEmpty()) {
            console.println("Nothing is older than needed.");
        } else if (!result.isEmpty() && !yes) {
            console.println("Nothing was deleted. Repeat with --yes.");
        }
    }
}
