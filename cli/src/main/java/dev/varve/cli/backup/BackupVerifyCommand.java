package dev.varve.cli.backup;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.tasks.Verification;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Sizes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Reads every object of a repository. */
@Command(
        name = "verify",
        description = {
            "Reads every object of a repository, and names the damaged and missing ones.",
            "It also shows the backups and the times that they spoil. The exit code is 1 if there are any,"
                    + " or if the repository has no backup.",
            "It records them in the repository, so that 'create' copies them again and 'prune' keeps older backups."
        })
final class BackupVerifyCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    BackupVerifyCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Environment environment = Environment.system();
        Verification.Result result;
        try (Repository repository = location.repository(console, environment);
                TaskProgress progress = new TaskProgress(console)) {
            result = Verification.verify(
                    OpenRepository.open(repository, location.cipher(console, environment)), progress);
        }
        if (output.format() == OutputFormat.JSON) {
            printJson(result);
        } else {
            printText(result);
        }
        return result.passed() ? ExitCode.OK : ExitCode.FAILED;
    }

    private void printJson(Verification.Result result) throws IOException {
        Reports.printJson(console, json -> {
            json.writeNumberProperty("objects", result.objects());
            json.writeNumberProperty("storedBytes", result.sizeBytes());
            Reports.writeObjects(json, "damage", result.damage(), (fields, damage) -> {
                fields.writeStringProperty("object", damage.object());
                fields.writeBooleanProperty("missing", damage.isMissing());
                fields.writeStringProperty("message", damage.getMessage());
            });
            Reports.writeNames(json, "spoiledBackups", result.spoiled());
            Reports.writeObjects(json, "lost", result.lost(), (fields, span) -> {
                fields.writeStringProperty("from", span.from().toString());
                fields.writeStringProperty("to", span.to().toString());
            });
            Reports.writeObjects(json, "periods", result.periods(), Reports::writeFields);
        });
    }

    private void printText(Verification.Result result) throws IOException {
        String read = "Read " + Reports.count(result.objects(), "object") + ", " + Sizes.show(result.sizeBytes()) + ".";
        if (result.damage().isEmpty()) {
            console.println(read
                    + (result.passed()
                            ? " Nothing is damaged or missing."
                            : " The repository has no backup, so nothing can be restored. Run 'varve backup create'."));
            return;
        }
        for (DamagedObjectException damage : result.damage()) {
            console.println(String.valueOf(damage.getMessage()));
        }
        if (result.damage().size() == Verification.FINDINGS_MAX) {
            console.println("More objects may be damaged, and more times may be lost.");
        }
        console.println("");
        for (BackupName backup : result.spoiled()) {
            console.println("spoiled   the backup " + backup);
        }
        for (BackupStatus.Span span : result.lost()) {
            console.println("lost      from " + Times.show(span.from()) + " to " + Times.show(span.to()));
        }
        console.println("");
        if (result.periods().isEmpty()) {
            console.println("Nothing can be restored.");
        } else {
            Reports.printPeriods(console, result.periods());
        }
        console.println("");
        console.println(read + " " + Reports.count(result.damage().size(), "object") + " cannot be used.");
        console.println(
                "Run 'varve backup create'. It copies these files again if the store still has them. Then verify again.");
    }
}
