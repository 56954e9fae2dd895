package dev.varve.backup.format;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;

/** Describes a backup completely. A backup exists once its description is stored. Immutable. */
public final class Description {

    private final Backup backup;

    /** Stays encoded, so that a version can list and prune backups of a level that it cannot read. */
    private final byte[] manifest;

    private final List<BackupFile> files;

    private Description(Backup backup, byte[] manifest, List<BackupFile> files) {
        this.backup = backup;
        this.manifest = manifest;
        this.files = List.copyOf(files);
    }

    /**
     * Describes a checkpoint.
     *
     * @param state see {@link ManifestState#shipped}
     * @param address where the node was reached
     * @param wallMicros the node's wall clock after it made the checkpoint
     * @param clusterMicros its cluster time then
     */
    public static Description of(
            ManifestState state, List<BackupFile> files, String address, long wallMicros, long clusterMicros) {
        return of(state, files, address, wallMicros, clusterMicros, null);
    }

    /** Like the other method, for the root of a cluster that may have shards. */
    public static Description of(
            ManifestState state,
            List<BackupFile> files,
            String address,
            long wallMicros,
            long clusterMicros,
            Backup.@Nullable Cut cut) {
        ReplayStart checkpoint = state.madeCheckpoint();
        ByteBuffer edits = state.encode();
        byte[] manifest = new byte[edits.remaining()];
        edits.get(manifest);
        Backup backup = new Backup(
                new BackupName(Times.ofMicros(wallMicros), state.identity().incarnation(), checkpoint.revision()),
                state.identity().nodeId(),
                address,
                state.storeId(),
                state.clusterLevel(),
                EntryMark.of(checkpoint),
                clusterMicros,
                files.size(),
                sizeBytes(files),
                checkpoint.settledRevision(),
                Backup.NO_PARENT,
                cut);
        return new Description(backup, manifest, files);
    }

    /**
     * Describes the first state of a shard. The result depends only on the log, so all archivers write the same link.
     *
     * @param split the entry of the parent that has the split
     * @param revision the revision of the split's write
     */
    public static Description link(int parent, long incarnation, EntryMark split, long revision) {
        BackupName name = new BackupName(Times.ofMicros(split.timeMicros()), incarnation, revision);
        Backup link = new Backup(
                name,
                "",
                "",
                new StoreId(0, 0),
                ClusterLevel.SHARDS,
                split,
                split.timeMicros(),
                0,
                0,
                revision,
                parent,
                null);
        return new Description(link, new byte[0], List.of());
    }

    private static long sizeBytes(List<BackupFile> files) {
        return files.stream().mapToLong(BackupFile::sizeBytes).sum();
    }

    public Backup backup() {
        return backup;
    }

    public List<BackupFile> files() {
        return files;
    }

    /**
     * Decodes the manifest of the checkpoint.
     *
     * @throws UnsupportedVersionException if this version cannot read the backup's level
     */
    public ManifestState state() throws IOException {
        ClusterLevel.check(backup.level(), "the backup " + backup.name());
        ByteBuffer edits = ByteBuffer.wrap(manifest).order(ByteOrder.LITTLE_ENDIAN);
        try {
            return ManifestState.decode(backup.storeId(), edits, new FileName(FileKind.MANIFEST, 0));
        } catch (CorruptionException e) {
            throw new DamagedObjectException(backup.name().object(), "its manifest is not valid: " + e.reason());
        }
    }

    /** Writes the description as JSON. */
    public void writeTo(OutputStream out) throws IOException {
        out.write(JsonFields.encode(json -> {
            json.writeStringProperty("node", backup.node());
            json.writeStringProperty("address", backup.address());
            json.writeStringProperty("incarnation", BackupName.incarnationText(backup.incarnation()));
            json.writeStringProperty("storeId", backup.storeId().toString());
            json.writeNumberProperty("level", backup.level());
            json.writeNumberProperty("index", backup.checkpoint().index());
            json.writeNumberProperty("term", backup.checkpoint().term());
            json.writeNumberProperty("revision", backup.revision());
            json.writeNumberProperty("checkpointMicros", backup.checkpoint().timeMicros());
            json.writeNumberProperty("clusterMicros", backup.clusterMicros());
            json.writeNumberProperty("wallMicros", Times.micros(backup.time()));
            json.writeStringProperty("manifest", Base64.getEncoder().encodeToString(manifest));
            json.writeArrayPropertyStart("files");
            files.forEach(file -> json.writeString(file.object()));
            json.writeEndArray();
            writeShardFields(json);
        }));
    }

    private void writeShardFields(JsonGenerator json) {
        if (backup.settledRevision() != backup.revision()) {
            json.writeNumberProperty("settled", backup.settledRevision());
        }
        if (backup.isLink()) {
            json.writeNumberProperty("parent", backup.parent());
        }
        Backup.Cut cut = backup.cut();
        if (cut != null) {
            json.writeNumberProperty("clusterRevision", cut.revision());
            json.writeNumberProperty("shardFiles", cut.fileCount());
            json.writeNumberProperty("shardBytes", cut.sizeBytes());
            json.writeArrayPropertyStart("shards");
            new TreeMap<>(cut.shards()).forEach((shard, name) -> json.writeString(shard + "/" + name));
            json.writeEndArray();
        }
    }

    private static Backup.@Nullable Cut readCut(JsonFields json) throws DamagedObjectException {
        long revision = json.number("clusterRevision", -1);
        if (revision < 0) {
            return null;
        }
        Map<Integer, BackupName> shards = new HashMap<>();
        for (String text : json.texts("shards")) {
            int slash = text.indexOf('/');
            int shard = Integer.parseInt(text.substring(0, slash));
            BackupName name = BackupName.parse(text.substring(slash + 1));
            if (shard <= 0 || name == null) {
                throw new IllegalArgumentException(text);
            }
            shards.put(shard, name);
        }
        return new Backup.Cut(revision, shards, Math.toIntExact(json.number("shardFiles")), json.number("shardBytes"));
    }

    /** Reads the description of a backup to the end of the stream. */
    public static Description read(BackupName name, InputStream in) throws IOException {
        JsonFields json = JsonFields.read(name.object(), in);
        try {
            List<BackupFile> files = new ArrayList<>();
            for (String object : json.texts("files")) {
                BackupFile file = BackupFile.parse(object);
                if (file == null) {
                    throw new DamagedObjectException(name.object(), "the name of a file is not valid");
                }
                files.add(file);
            }
            String storeId = json.text("storeId");
            Backup backup = new Backup(
                    name,
                    json.text("node"),
                    json.text("address"),
                    new StoreId(
                            HexFormat.fromHexDigitsToLong(storeId, 0, 16),
                            HexFormat.fromHexDigitsToLong(storeId, 16, storeId.length())),
                    Math.toIntExact(json.number("level")),
                    new EntryMark(json.number("index"), json.number("term"), json.number("checkpointMicros")),
                    json.number("clusterMicros"),
                    files.size(),
                    sizeBytes(files),
                    json.number("settled", name.revision()),
                    Math.toIntExact(json.number("parent", Backup.NO_PARENT)),
                    readCut(json));
            return new Description(backup, Base64.getDecoder().decode(json.text("manifest")), files);
        } catch (IllegalArgumentException | IndexOutOfBoundsException | ArithmeticException e) {
            throw new DamagedObjectException(name.object(), "a field is not valid");
        }
    }
}
