package dev.varve.cli.inspect;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Progress;
import dev.varve.cli.insight.Figures;
import dev.varve.client.EntryJson;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** Verifies a store that no server has open. */
@Command(
        name = "verify",
        description = {
            "Verifies all files of a store that no server has open.",
            "This covers every checksum, the order of the log, and the value that each pointer names, also in the"
                    + " shards of a node. Nothing is changed. -o raw prints only the damaged places.",
            "Exit code 1: the store is damaged. Each place is named by file and offset."
        })
public final class VerifyCommand implements Callable<Integer> {

    private final Console console;

    @Parameters(paramLabel = "DIR", description = "Directory of the store.")
    private Path directory = Path.of("");

    @Mixin
    private OutputOptions output = new OutputOptions();

    public VerifyCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Findings findings = new Findings();
        Verification.Counts counts = new Verification.Counts();
        List<Path> shards;
        try (StoreFiles root = StoreFiles.open(directory)) { // Its lock keeps a server from starting.
            verify(root, "verify", counts, findings);
            shards = ShardDirectories.peek(root.files(), directory);
            for (Path shard : shards) {
                findings.enter(shard);
                try (StoreFiles store = StoreFiles.open(directory.resolve(shard))) {
                    verify(store, "verify " + shard, counts, findings);
                } catch (Failure e) {
                    findings.damage("", 0, String.valueOf(e.getMessage()));
                }
            }
        }
        switch (output.format()) {
            case TABLE -> printTable(counts, findings, shards.size());
            case JSON -> console.println(json(counts, findings));
            case RAW -> {
                for (Findings.Damage damage : findings.damages()) {
                    console.println(damage.toString());
                }
            }
        }
        return findings.damageCount() == 0 ? ExitCode.OK : ExitCode.FAILED;
    }

    private void verify(StoreFiles store, String task, Verification.Counts counts, Findings findings)
            throws IOException {
        try {
            Manifest.Scan manifest = store.scanManifest();
            try (Progress progress = Progress.start(console, task, bytes(store, manifest.state()), " MiB", 1 << 20);
                    Verification verification = new Verification(store, findings, progress::step)) {
                counts.add(verification.run(manifest));
            }
        } catch (CorruptionException e) {
            // The manifest itself: without it nobody knows which files there should be.
            findings.damage(e);
        }
    }

    private static long bytes(StoreFiles store, ManifestState state) throws IOException {
        long bytes = store.size(store.manifestName());
        for (long id : state.segments()) {
            bytes += store.size(new FileName(FileKind.LOG, id));
        }
        for (ValueSegmentInfo info : state.values()) {
            bytes += info.sizeBytes();
        }
        for (TableInfo table : state.tables()) {
            bytes += table.sizeBytes();
        }
        return bytes;
    }

    private void printTable(Verification.Counts counts, Findings findings, int shards) throws IOException {
        if (shards > 0) {
            console.println("stores   the root and " + Figures.counted(shards, "shard"));
        }
        console.println(String.format(
                Locale.ROOT,
                "log      %,d segments, %,d records, %,d writes",
                counts.segments,
                counts.records,
                counts.writes));
        if (counts.valueSegments > 0) {
            console.println(String.format(
                    Locale.ROOT, "values   %,d segments, %,d values", counts.valueSegments, counts.values));
        }
        console.println(String.format(
                Locale.ROOT,
                "tables   %,d, with %,d entries, of which %,d point to values, and %,d range tombstones",
                counts.tables,
                counts.entries,
                counts.pointers,
                counts.rangeTombstones));
        console.println("verified " + ByteSizes.show(counts.bytes));
        for (String note : findings.notes()) {
            console.println("note     " + note);
        }
        for (Findings.Damage damage : findings.damages()) {
            console.println("DAMAGED  " + damage);
        }
        console.println(
                findings.damageCount() == 0
                        ? "No damage was found."
                        : "Damaged places: " + findings.damageCount()
                                + ". Restore a single server from a backup. A cluster node repairs"
                                + " itself while it runs; if it does not start, use 'varve server --rebuild'.");
    }

    private static String json(Verification.Counts counts, Findings findings) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            json.writeStartObject();
            json.writeBooleanProperty("whole", findings.damageCount() == 0);
            json.writeNumberProperty("segments", counts.segments);
            json.writeNumberProperty("records", counts.records);
            json.writeNumberProperty("writes", counts.writes);
            json.writeNumberProperty("valueSegments", counts.valueSegments);
            json.writeNumberProperty("values", counts.values);
            json.writeNumberProperty("tables", counts.tables);
            json.writeNumberProperty("entries", counts.entries);
            json.writeNumberProperty("pointers", counts.pointers);
            json.writeNumberProperty("rangeTombstones", counts.rangeTombstones);
            json.writeNumberProperty("bytes", counts.bytes);
            json.writeArrayPropertyStart("notes");
            findings.notes().forEach(json::writeString);
            json.writeEndArray();
            json.writeNumberProperty("damageCount", findings.damageCount());
            json.writeArrayPropertyStart("damages");
            for (Findings.Damage damage : findings.damages()) {
                json.writeStartObject();
                json.writeStringProperty("file", damage.file());
                json.writeNumberProperty("offset", damage.offset());
                json.writeStringProperty("reason", damage.reason());
                json.writeEndObject();
            }
            json.writeEndArray();
            json.writeEndObject();
        }
        return out.toString(StandardCharsets.UTF_8);
    }
}
