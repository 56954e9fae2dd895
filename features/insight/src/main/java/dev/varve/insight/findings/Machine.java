package dev.varve.insight.findings;

import com.sun.management.OperatingSystemMXBean;
import com.sun.management.UnixOperatingSystemMXBean;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.NodeFacts;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Measures the disk of a server and the limits of this process. Writes nothing. Thread-safe. */
public final class Machine {

    /** The least memory for the JVM's code, classes and stacks. */
    private static final long JVM_BYTES = 64 << 20;

    private static final int MEMTABLES = 3;

    private final Environment environment;
    private final Path directory;
    private final Path measured;
    private final long memoryBytes;

    /** Null until it is known. It is read once, because that reads all mounts. */
    private volatile @Nullable String kind;

    /**
     * Prepares the measurements for a server.
     *
     * @param measured an existing directory on the file system of the data
     * @param heapBytes the largest heap of the server
     */
    public Machine(ServerOptions options, Path measured, long heapBytes, Environment environment) {
        this.environment = environment;
        this.directory = options.data().toAbsolutePath().normalize();
        this.measured = measured;
        StoreOptions store = options.store();
        this.memoryBytes = JVM_BYTES
                + heapBytes
                + options.requestMemoryBytes()
                + store.cacheBytes()
                + (long) MEMTABLES * store.memtableBytes()
                + store.maxPendingBytes();
    }

    /** Returns the memory of the machine or container, or null. */
    public static @Nullable Long memoryBytes() {
        return ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
                ? positive(system.getTotalMemorySize())
                : null;
    }

    /**
     * Measures now. May wait for the disk.
     *
     * @param syncNanos the times of recent fsyncs
     */
    public NodeFacts measure(String node, long storeBytes, long[] syncNanos) {
        Long free = null;
        Long total = null;
        try {
            long usable = environment.files().usableBytes(measured);
            free = usable == Long.MAX_VALUE ? null : usable;
            total = positive(environment.files().totalBytes(measured));
        } catch (IOException e) {
            // The space stays unknown. If the store cannot write either, it reports that itself.
        }
        UnixOperatingSystemMXBean unix =
                ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean bean ? bean : null;
        return new NodeFacts(
                node,
                environment.wallClock().instant(),
                directory.toString(),
                kind(),
                free,
                total,
                storeBytes,
                medianMicros(syncNanos),
                syncNanos.length,
                unix == null ? null : openFiles(unix),
                unix == null ? null : positive(unix.getMaxFileDescriptorCount()),
                memoryBytes,
                memoryBytes());
    }

    private static @Nullable Long openFiles(UnixOperatingSystemMXBean system) {
        try {
            return positive(system.getOpenFileDescriptorCount());
        } catch (InternalError e) { // Counting needs a descriptor, and none is left.
            return positive(system.getMaxFileDescriptorCount());
        }
    }

    private @Nullable String kind() {
        String known = kind;
        if (known == null) {
            try {
                known = environment.files().kind(measured);
                kind = known;
            } catch (IOException e) {
                return null; // As in a chroot, where no mount contains the directory.
            }
        }
        return known.isEmpty() ? null : known;
    }

    private static @Nullable Long medianMicros(long[] nanos) {
        long[] sorted = Arrays.stream(nanos).sorted().toArray();
        return sorted.length == 0 ? null : TimeUnit.NANOSECONDS.toMicros(sorted[(sorted.length - 1) / 2]);
    }

    private static @Nullable Long positive(long number) {
        return number > 0 ? number : null;
    }
}
