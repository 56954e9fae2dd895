package dev.varve.cli.backup;

import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.tasks.BackupDeletion;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Usage;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Deletes one backup. */
@Command(
        name = "delete",
        description = {
            "Deletes one backup, such as one that was made while a clock was wrong.",
            "Without --yes it only shows the periods that would remain. The next prune frees the space."
        })
final class BackupDeleteCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Parameters(index = "1", paramLabel = "BACKUP", description = "Its name, as 'varve backup list' shows it.")
    private String backup = "";

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(
            names = {"-y", "--yes"},
            description = "Delete the backup.")
    private boolean yes;

    BackupDeleteCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        BackupName name = BackupName.parse(backup);
        if (name == null) {
            throw new Usage("'" + backup + "' is not the name of a backup. 'varve backup list' shows the names.");
        }
        Environment environment = Environment.system();
        List<Moments> periods;
        try (Repository repository = location.repository(console, environment);
                var _ = new Interruptible(console, "Interrupted. 'varve backup list' shows the backups that remain.");
                TaskProgress progress = new TaskProgress(console)) {
            OpenRepository open = OpenRepository.open(repository, location.cipher(console, environment));
            periods = yes
                    ? BackupDeletion.delete(open, name, new TaskContext(environment, Pause.REAL, progress))
                    : BackupDeletion.preview(open, name);
        }
        if (output.format() == OutputFormat.JSON) {
            Reports.printJson(console, json -> {
                json.writeBooleanProperty("deleted", yes);
                json.writeStringProperty("backup", name.toString());
                Reports.writeObjects(json, "periods", periods, Reports::writeFields);
            });
            return ExitCode.OK;
        }
        console.println(
                yes
                        ? "Deleted the backup " + name + ". These periods remain:"
                        : "Without the backup " + name + ", these periods would remain:");
        Reports.printPeriods(console, periods);
        console.println(yes ? "The next prune frees its space." : "Nothing was deleted. Repeat with --yes.");
        return ExitCode.OK;
    }
}
