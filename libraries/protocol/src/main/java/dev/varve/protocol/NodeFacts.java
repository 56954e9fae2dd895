package dev.varve.protocol;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The measurements of one node, from which {@linkplain Finding findings} are made. An unknown value is null.
 *
 * @param node its name
 * @param time its wall clock at the end of the measurement
 * @param directory its data directory
 * @param fileSystem the kind of that file system, such as {@code ext4}
 * @param freeBytes the space that the server can still use there
 * @param totalBytes the size of the file system
 * @param storeBytes the size of the store's files
 * @param syncMicros the median time of recent fsyncs
 * @param syncs how many fsyncs that median covers
 * @param openFiles the open descriptors of the process
 * @param openFilesMax their limit
 * @param memoryBytes the memory that the process can take with its options
 * @param machineMemoryBytes the memory of the machine or container
 */
public record NodeFacts(
        String node,
        Instant time,
        String directory,
        @Nullable String fileSystem,
        @Nullable Long freeBytes,
        @Nullable Long totalBytes,
        long storeBytes,
        @Nullable Long syncMicros,
        long syncs,
        @Nullable Long openFiles,
        @Nullable Long openFilesMax,
        long memoryBytes,
        @Nullable Long machineMemoryBytes) {

    void write(JsonWriter json) {
        json.text("node", node);
        json.time("time", time);
        json.text("directory", directory);
        json.text("fileSystem", fileSystem);
        json.number("freeBytes", freeBytes);
        json.number("totalBytes", totalBytes);
        json.number("storeBytes", storeBytes);
        json.number("syncMicros", syncMicros);
        json.number("syncs", syncs);
        json.number("openFiles", openFiles);
        json.number("openFilesMax", openFilesMax);
        json.number("memoryBytes", memoryBytes);
        json.number("machineMemoryBytes", machineMemoryBytes);
    }

    static NodeFacts read(JsonFields json) {
        return new NodeFacts(
                json.text("node"),
                json.time("time"),
                json.text("directory"),
                json.optionalText("fileSystem"),
                optional(json, "freeBytes"),
                optional(json, "totalBytes"),
                json.number("storeBytes"),
                optional(json, "syncMicros"),
                json.number("syncs"),
                optional(json, "openFiles"),
                optional(json, "openFilesMax"),
                json.number("memoryBytes"),
                optional(json, "machineMemoryBytes"));
    }

    private static @Nullable Long optional(JsonFields json, String name) {
        return json.has(name) ? json.number(name) : null;
    }
}
