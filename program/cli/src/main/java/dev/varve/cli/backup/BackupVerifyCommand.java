package dev.varve.cli.backup;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.RestoredMoment;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.tasks.Drill;
import dev.varve.backup.tasks.StatusReport;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.backup.tasks.Verification;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Usage;
import dev.varve.cli.server.LogConfiguration;
import dev.varve.client.VarveException;
import dev.varve.storage.ScrubStatus;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.core.JsonGenerator;

/** Reads every object of a repository. */
@Command(
        name = "verify",
        description = {
            "Reads every object of a repository, and names the damaged and missing ones.",
            "It also shows the backups and the times that they spoil. The exit code is 1 if there are any,"
                    + " or if the repository has no backup.",
            "It records them in the repository, so that 'create' copies them again and 'prune' keeps older backups.",
            "With --restore it also runs a drill. If --url or VARVE_URL names the servers, it reports the result to"
                    + " them."
        })
final class BackupVerifyCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Option(
            names = "--restore",
            description = "Also restore the newest moment into a scratch directory, open the store and scrub it. The"
                    + " repository records the result and the duration. The exit code is 1 if this drill fails.")
    private boolean restore;

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "Where --restore makes its scratch directory. Needs room for the whole store. Default: the"
                    + " environment variable TMPDIR, or /tmp.")
    private @Nullable Path workDirectory;

    BackupVerifyCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (workDirectory != null && !restore) {
            throw new Usage("--work-dir works only with --restore.");
        }
        Environment environment = Environment.system();
        try (Repository repository = location.repository(console, environment)) {
            OpenRepository open = OpenRepository.open(repository, location.cipher(console, environment));
            return restore ? verifyAndDrill(open, environment) : print(verify(open), null);
        }
    }

    private Verification.Result verify(OpenRepository open) throws IOException {
        try (TaskProgress progress = new TaskProgress(console)) {
            return Verification.verify(open, progress);
        }
    }

    private int verifyAndDrill(OpenRepository open, Environment environment) throws IOException {
        Verification.Result result;
        Drill.Result drill;
        try (var _ = new Interruptible(console, "Interrupted. The drill is not finished.");
                var _ = LogConfiguration.hideStorageInfo();
                WorkDirectory work = WorkDirectory.create(WorkDirectory.parent(workDirectory, console));
                TaskProgress progress = new TaskProgress(console)) {
            result = verify(open);
            drill = Drill.run(open, work.path(), new TaskContext(environment, Pause.REAL, progress));
        }
        int exitCode = print(result, drill);
        console.out().flush();
        report(open, drill.summary());
        return exitCode;
    }

    /** The drill is given apart, since a repository that cannot be written has no record of it. */
    private void report(OpenRepository open, BackupStatus.Drill drill) {
        if (!connection.namesServers()) {
            console.say("No server was told. Give --url to show the drill in 'varve doctor' and the console.");
            return;
        }
        try {
            BackupReportCommand.send(
                    StatusReport.of(open).withDrill(drill), location.label(open.objects(), console), connection);
            console.say("Reported the drill to the servers.");
        } catch (IOException | Failure | VarveException e) {
            console.say("Warning: the servers were not told of the drill. " + ErrorMessage.of(e));
        }
    }

    /** Returns the exit code. */
    private int print(Verification.Result result, Drill.@Nullable Result drill) throws IOException {
        if (output.format() == OutputFormat.JSON) {
            printJson(result, drill);
        } else {
            printText(result);
            if (drill != null) {
                printText(drill);
            }
        }
        return result.passed() && (drill == null || drill.summary().error() == null) ? ExitCode.OK : ExitCode.FAILED;
    }

    private void printText(Drill.Result drill) throws IOException {
        RestoredMoment restored = drill.restored();
        Duration untilOpen = drill.untilOpen();
        ScrubStatus scrub = drill.scrub();
        String error = drill.summary().error();
        console.println("");
        if (restored != null) {
            console.println("restored  "
                    + RestoreReport.describe(restored, drill.summary().time()));
        }
        if (untilOpen != null) {
            console.println("open      after " + Reports.length(untilOpen));
        }
        if (scrub != null) {
            console.println("scrubbed  " + Reports.count(scrub.files(), "file") + ", " + ByteSizes.show(scrub.bytes()));
        }
        console.println(
                error == null
                        ? "The drill passed in "
                                + Reports.length(drill.summary().duration()) + "."
                        : "The drill failed: " + Reports.text(error));
    }

    private static void write(JsonGenerator json, Drill.Result drill) {
        RestoredMoment restored = drill.restored();
        Duration untilOpen = drill.untilOpen();
        ScrubStatus scrub = drill.scrub();
        json.writeObjectPropertyStart("drill");
        Reports.writeFields(json, drill.summary());
        if (restored != null) {
            json.writeStringProperty("revision", restored.revisionText());
        }
        if (untilOpen != null) {
            json.writeNumberProperty("untilOpenMillis", untilOpen.toMillis());
        }
        if (scrub != null) {
            json.writeNumberProperty("scrubbedBytes", scrub.bytes());
        }
        json.writeEndObject();
    }

    private void printJson(Verification.Result result, Drill.@Nullable Result drill) throws IOException {
        Reports.printJson(console, json -> {
            json.writeNumberProperty("objects", result.objects());
            json.writeNumberProperty("storedBytes", result.sizeBytes());
            Reports.writeObjects(json, "damage", result.damage(), (fields, damage) -> {
                fields.writeStringProperty("object", damage.path());
                fields.writeBooleanProperty("missing", damage.isMissing());
                fields.writeStringProperty("message", damage.getMessage());
            });
            Reports.writeNames(json, "spoiledBackups", result.spoiled());
            Reports.writeObjects(json, "lost", result.lost(), (fields, span) -> {
                fields.writeStringProperty("from", span.from().toString());
                fields.writeStringProperty("to", span.to().toString());
            });
            Reports.writeObjects(json, "periods", result.periods(), Reports::writeFields);
            if (drill != null) {
                write(json, drill);
            }
        });
    }

    private void printText(Verification.Result result) throws IOException {
        String read =
                "Read " + Reports.count(result.objects(), "object") + ", " + ByteSizes.show(result.sizeBytes()) + ".";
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
        if (result.damage().stream().anyMatch(damage -> damage.object().startsWith(PieceName.FOLDER + "/"))) {
            console.println("The log archive is not copied again. Its damage stays until a prune deletes that period.");
        }
    }
}
