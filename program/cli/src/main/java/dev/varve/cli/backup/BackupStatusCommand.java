package dev.varve.cli.backup;

import dev.varve.backup.format.Times;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.client.VarveClient;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.time.Instant;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Shows what the nodes know of each repository. */
@Command(
        name = "status",
        description = {
            "Shows what the nodes know of each repository, with its last errors and its last drill.",
            "It reads no repository. 'varve doctor' judges the status. Needs the right monitor. -o raw prints only the"
                    + " names."
        })
final class BackupStatusCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    BackupStatusCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        RequestTarget target = new RequestTarget(Routes.BACKUP_STATUS).with(QueryParameters.NODES, "all");
        BackupOverview overview;
        try (VarveClient client = connection.connect()) {
            overview = BackupOverview.parse(ConnectionOptions.page(client, target.text()));
        }
        if (output.format() == OutputFormat.JSON) {
            console.println(Printable.json(overview.toJson().strip()));
            return ExitCode.OK;
        }
        if (overview.repositories().isEmpty()) {
            console.say("No backup has been reported. Make one with 'varve backup create REPOSITORY'.");
        }
        Instant now = Environment.system().wallClock().instant();
        for (RepositoryStatus status : overview.repositories()) {
            console.println(Printable.of(overview.name(status)));
            if (output.format() == OutputFormat.TABLE) {
                print(status, now);
            }
        }
        return ExitCode.OK;
    }

    private void print(RepositoryStatus status, Instant now) throws IOException {
        BackupProgress progress = status.progress();
        RepositoryStatus.Place place = status.repository();
        if (place != null) {
            line("host", place.host());
        }
        line("backup", show(progress.backup(), now));
        line("archive", show(progress.archive(), now));
        Integer damaged = progress.damagedObjects();
        line(
                "verified",
                damaged != null && damaged > 0
                        ? Reports.count(damaged, "object") + " damaged or missing"
                        : show(progress.verified(), now));
        RepositoryStatus.Drill drill = status.drill();
        line(
                "drill",
                drill == null
                        ? "none"
                        : show(drill.time(), now)
                                + (drill.error() == null
                                        ? ", took " + Reports.length(drill.duration())
                                        : ", FAILED: " + drill.error()));
        for (RepositoryStatus.Failure failure : status.failures()) {
            line(
                    failure.ended() == null ? "FAILING" : "failed",
                    "the " + failure.task() + ", since " + Times.show(failure.time())
                            + (failure.ended() == null ? "" : " until " + Times.show(failure.ended())) + ": "
                            + failure.message());
        }
    }

    private static String show(@Nullable Instant time, Instant now) {
        return time == null ? "none" : Times.show(time) + ", " + Reports.age(time, now);
    }

    private void line(String label, String text) throws IOException {
        console.println("  " + label + " ".repeat(10 - label.length()) + Printable.line(text));
    }
}
