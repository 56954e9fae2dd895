package dev.varve.cli.doctor;

import dev.varve.insight.findings.Checkup.StoredData;
import dev.varve.protocol.DamageReport;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds the damage that is quick to see: a damaged manifest, and files that are missing or too short. It only reads.
 * It takes no lock, because a server that starts meanwhile would then fail.
 */
final class StoppedStore {

    /** The subdirectory in which {@code varve restore} builds a store. */
    private static final String RESTORING = "restoring";

    private StoppedStore() {}

    /** @throws IOException also if a newer version has written the store, or its restore is not finished */
    static StoredData read(FileSystem files, Path directory) throws IOException {
        if (!files.isDirectory(directory)) {
            return StoredData.NONE;
        }
        StoredData first = lookAtAll(files, directory);
        if (first.damage().isEmpty()) {
            return first;
        }
        // A server may run after all, and replace files between two reads. Real damage is there both times.
        StoredData second = lookAtAll(files, directory);
        return new StoredData(
                second.exists(),
                second.sizeBytes(),
                second.damage().stream().filter(first.damage()::contains).toList());
    }

    /** Looks at the store of a directory, and at its shards. */
    private static StoredData lookAtAll(FileSystem files, Path directory) throws IOException {
        StoredData root = look(files, directory);
        long sizeBytes = root.sizeBytes();
        List<DamageReport.Place> damage = new ArrayList<>(root.damage());
        for (Path shard : ShardDirectories.peek(files, directory)) {
            StoredData replica = look(files, directory.resolve(shard));
            sizeBytes += replica.sizeBytes();
            replica.damage()
                    .forEach(place -> damage.add(
                            new DamageReport.Place(shard + "/" + place.file(), place.offset(), place.reason())));
        }
        return new StoredData(root.exists(), sizeBytes, damage);
    }

    private static StoredData look(FileSystem files, Path directory) throws IOException {
        List<FileName> names = FileName.parseAll(files.list(directory));
        FileName manifest = Manifest.find(names).orElse(null);
        if (manifest == null && files.exists(directory.resolve(RESTORING))) {
            throw new IOException("its restore is not finished. Repeat 'varve restore', which continues it");
        }
        if (manifest == null) {
            List<DamageReport.Place> orphans = names.stream()
                    .filter(name -> name.kind() != FileKind.VOTE) // A new store has it before its manifest.
                    .map(name -> new DamageReport.Place(name.toString(), 0, "the manifest of its store is missing"))
                    .toList();
            return new StoredData(!orphans.isEmpty(), 0, orphans);
        }
        try (StoreFile file = files.openForRead(directory.resolve(manifest.toString()))) {
            return compare(files, directory, Manifest.scan(file, manifest).state());
        } catch (CorruptionException e) {
            return new StoredData(true, 0, List.of(new DamageReport.Place(e.file(), e.offset(), e.reason())));
        } catch (NoSuchFileException e) {
            return new StoredData(true, 0, List.of(missing(manifest)));
        }
    }

    private static StoredData compare(FileSystem files, Path directory, ManifestState state) throws IOException {
        Map<FileName, Long> leastSizes = new LinkedHashMap<>();
        state.segments().forEach(id -> leastSizes.put(new FileName(FileKind.LOG, id), 0L));
        state.values().forEach(info -> leastSizes.put(new FileName(FileKind.VALUES, info.id()), info.sizeBytes()));
        state.tables().forEach(info -> leastSizes.put(new FileName(FileKind.TABLE, info.id()), info.sizeBytes()));
        List<DamageReport.Place> damage = new ArrayList<>();
        long total = 0;
        for (Map.Entry<FileName, Long> file : leastSizes.entrySet()) {
            try {
                long size = files.sizeBytes(directory.resolve(file.getKey().toString()));
                total += size;
                if (size < file.getValue()) {
                    damage.add(new DamageReport.Place(file.getKey().toString(), size, "the file is too short"));
                }
            } catch (NoSuchFileException e) {
                damage.add(missing(file.getKey()));
            }
        }
        return new StoredData(true, total, damage);
    }

    private static DamageReport.Place missing(FileName name) {
        return new DamageReport.Place(name.toString(), 0, "the file is missing");
    }
}
