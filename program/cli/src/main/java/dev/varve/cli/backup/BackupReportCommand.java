package dev.varve.cli.backup;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.tasks.StatusReport;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Tells the nodes what a repository can restore. */
@Command(
        name = "report",
        description = {
            "Tells the nodes what a repository can restore, and when it was verified.",
            "The console, 'varve doctor' and the metrics show that. 'create' and 'run' report it themselves, so use"
                    + " this command after 'verify' or 'prune'."
        })
final class BackupReportCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    BackupReportCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Environment environment = Environment.system();
        BackupStatus status;
        try (Repository repository = location.repository(console, environment)) {
            status = StatusReport.of(OpenRepository.open(repository, location.cipher(console, environment)));
            send(status, location.label(repository, console), connection);
        }
        console.println("Reported " + Reports.count(status.backups().size(), "backup") + " and "
                + Reports.count(status.periods().size(), "period") + ".");
        return ExitCode.OK;
    }

    /** Sends a status to the nodes, unless it belongs to another store. */
    static void send(BackupStatus status, RepositoryLabel label, ConnectionOptions connection) throws IOException {
        if (status.backups().isEmpty()) {
            throw new Failure("The repository has no backup, so nothing was reported. Run 'varve backup create'.");
        }
        requireIncarnation(status.backups().getLast().name().incarnation(), connection);
        try (Sources sources = new Sources(NodeSource.of(connection, false, 0, label))) {
            StatusReport.send(status, sources.all());
        }
    }

    /** The backups of another store would silence the alarms of this one. */
    private static void requireIncarnation(long followed, ConnectionOptions connection) {
        String revision;
        try (VarveClient client = connection.connect()) {
            revision = client.list(RangeQuery.prefix(new byte[0]).withLimit(1).withKeysOnly())
                    .revision();
        }
        if (!revision.startsWith(Long.toHexString(followed) + "-")) {
            throw new Failure("The repository follows the incarnation " + BackupName.incarnationText(followed)
                    + ", but the server has another one. Nothing was reported. Check --url and the repository.");
        }
    }
}
