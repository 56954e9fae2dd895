package dev.varve.cli.backup;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.tasks.DamageRecord;
import dev.varve.backup.tasks.Drill;
import dev.varve.backup.tasks.Restorable;
import dev.varve.backup.tasks.Verification;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Shows what a repository can restore. */
@Command(
        name = "list",
        description = {
            "Shows the backups, and the periods that can be restored.",
            "It reads no files, but shows the damage that 'varve backup verify' has recorded."
        })
final class BackupListCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    BackupListCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Environment environment = Environment.system();
        try (Repository repository = location.repository(console, environment)) {
            ClusterCatalog cluster =
                    ClusterCatalog.read(OpenRepository.open(repository, location.cipher(console, environment)));
            Catalog catalog = cluster.root();
            Set<String> damaged = DamageRecord.readAll(catalog.repository());
            if (output.format() == OutputFormat.RAW) {
                for (Backup backup : catalog.backups()) {
                    console.println(backup.name().toString());
                }
            } else {
                long sizeBytes = sizeBytes(cluster);
                Instant verified = Verification.lastTime(repository);
                Restorable restorable = Restorable.of(cluster, damaged);
                BackupStatus.Drill drill = Drill.last(catalog.repository());
                if (output.format() == OutputFormat.JSON) {
                    printJson(catalog, restorable, sizeBytes, verified, drill);
                } else {
                    printTables(
                            catalog,
                            restorable,
                            sizeBytes,
                            verified,
                            environment.wallClock().instant());
                    printDrill(drill, environment.wallClock().instant());
                }
            }
            List<DamagedObjectException> found = new ArrayList<>(cluster.damage());
            found.addAll(cluster.incomplete().values());
            found.forEach(damage -> console.say(damage.getMessage() + " Run 'varve backup verify'."));
            if (!damaged.isEmpty()) {
                console.say("The last verification found damage. Run 'varve backup create', and verify again.");
            }
            return found.isEmpty() && damaged.isEmpty() ? ExitCode.OK : ExitCode.FAILED;
        }
    }

    private static long sizeBytes(ClusterCatalog cluster) throws IOException {
        long sum = 0;
        for (Catalog group : cluster.groups()) {
            sum += group.repository().files().values().stream()
                            .mapToLong(Long::longValue)
                            .sum()
                    + group.pieceBytes();
        }
        return sum;
    }

    private void printDrill(BackupStatus.@Nullable Drill drill, Instant now) throws IOException {
        if (drill == null) {
            return;
        }
        String error = drill.error();
        console.println("The last drill was " + Reports.age(drill.time(), now) + ", and "
                + (error == null
                        ? "passed in " + Reports.length(drill.duration()) + "."
                        : "failed: " + Reports.text(error)));
    }

    private void printJson(
            Catalog catalog,
            Restorable restorable,
            long sizeBytes,
            @Nullable Instant verified,
            BackupStatus.@Nullable Drill drill)
            throws IOException {
        Reports.printJson(console, json -> {
            json.writeBooleanProperty("encrypted", catalog.repository().isEncrypted());
            json.writeNumberProperty("storedBytes", sizeBytes);
            json.writeStringProperty("verified", verified == null ? null : verified.toString());
            if (drill == null) {
                json.writeNullProperty("drill");
            } else {
                json.writeObjectPropertyStart("drill");
                Reports.writeFields(json, drill);
                json.writeEndObject();
            }
            Reports.writeObjects(json, "backups", catalog.backups(), Reports::writeFields);
            json.writeNumberProperty("damagedObjects", restorable.damaged().size());
            Reports.writeNames(json, "spoiledBackups", restorable.spoiled());
            Reports.writeObjects(json, "periods", restorable.periods(), Reports::writeFields);
        });
    }

    private void printTables(
            Catalog catalog, Restorable restorable, long sizeBytes, @Nullable Instant verified, Instant now)
            throws IOException {
        String state = verified == null ? "never verified" : "verified " + Reports.age(verified, now);
        if (!restorable.damaged().isEmpty()) {
            state = Reports.count(restorable.damaged().size(), "object") + " damaged or missing";
        }
        console.println(catalog.repository().objects().location() + ": "
                + Reports.count(catalog.backups().size(), "backup") + ", " + ByteSizes.show(sizeBytes) + " stored, "
                + (catalog.repository().isEncrypted() ? "encrypted, " : "")
                + state);
        if (catalog.backups().isEmpty()) {
            return;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("BACKUP", "AGE", "NODE", "SIZE", ""));
        for (Backup backup : catalog.backups()) {
            rows.add(List.of(
                    backup.name().toString(),
                    Reports.age(backup.time(), now),
                    Reports.origin(backup),
                    ByteSizes.show(backup.clusterSizeBytes()),
                    restorable.spoiled().contains(backup.name()) ? "spoiled" : ""));
        }
        console.println("");
        Reports.printTable(console, rows);
        console.println("");
        if (restorable.periods().isEmpty()) {
            console.println("Nothing can be restored.");
            return;
        }
        Reports.printPeriods(console, restorable.periods());
        console.println("");
        for (String line : PeriodChart.draw(restorable.periods())) {
            console.println(line);
        }
        console.println("The newest write or backup in the repository is from "
                + Reports.age(restorable.periods().getLast().to(), now) + ".");
    }
}
