package dev.varve.protocol;

import java.util.List;

/**
 * The files that a node holds for a backup: the answer of {@value Routes#BACKUP_HOLDS}.
 *
 * @param id names the hold in later requests
 * @param revision the last revision in the checkpoint
 * @param storeId the id in the headers of the files, as 32 hexadecimal digits
 * @param manifest the edits of the checkpoint's manifest, in base64
 * @param manifestChecksum the CRC32C of the edits
 * @param wallMicros the node's wall clock after the checkpoint was made, in microseconds since 1970
 * @param clusterMicros its cluster time at the same moment
 * @param shards the shards of the cluster, with all that were split off before the checkpoint; empty without shards
 * @param descriptor the shard's descriptor after the checkpoint, in base64; empty for the root
 */
public record BackupHold(
        String id,
        long revision,
        String storeId,
        String manifest,
        long manifestChecksum,
        long wallMicros,
        long clusterMicros,
        List<File> files,
        List<Integer> shards,
        String descriptor) {

    /** The highest rate at which the files of a hold are sent, unless the request names another. */
    public static final long BYTES_PER_SECOND_DEFAULT = 32L << 20;

    /** The lowest rate that a request may name. 0 stands for no limit. */
    public static final long BYTES_PER_SECOND_MIN = 64L << 10;

    public BackupHold {
        files = List.copyOf(files);
        shards = List.copyOf(shards);
    }

    /**
     * A file of the checkpoint.
     *
     * @param modifiedMicros when it was last written, in microseconds since 1970
     */
    public record File(String name, long sizeBytes, long modifiedMicros) {

        private void write(JsonWriter json) {
            json.text("name", name);
            json.number("sizeBytes", sizeBytes);
            json.number("modifiedMicros", modifiedMicros);
        }

        private static File read(JsonFields json) {
            return new File(json.text("name"), json.number("sizeBytes"), json.number("modifiedMicros"));
        }
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.text("id", id);
            json.number("revision", revision);
            json.text("storeId", storeId);
            json.text("manifest", manifest);
            json.number("manifestChecksum", manifestChecksum);
            json.number("wallMicros", wallMicros);
            json.number("clusterMicros", clusterMicros);
            json.objects("files", files, File::write);
            if (!shards.isEmpty()) {
                json.objects("shards", shards, (shard, fields) -> fields.number("id", shard));
            }
            if (!descriptor.isEmpty()) {
                json.text("descriptor", descriptor);
            }
        });
    }

    /** Reads the answer of a server. */
    public static BackupHold parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new BackupHold(
                json.text("id"),
                json.number("revision"),
                json.text("storeId"),
                json.text("manifest"),
                json.number("manifestChecksum"),
                json.number("wallMicros"),
                json.number("clusterMicros"),
                json.objects("files", File::read),
                json.has("shards") ? json.objects("shards", shard -> (int) shard.number("id")) : List.of(),
                json.has("descriptor") ? json.text("descriptor") : "");
    }
}
