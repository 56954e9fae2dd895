package dev.varve.storage.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The memory that this process may use: the machine's memory, or the lowest limit of the process's control groups. Read
 * from files of Linux. The JVM offers it only through JMX, which takes longer to load than a store to open.
 */
public final class MachineMemory {

    private static final long REPORTED_BYTES = reportedBytes(Path.of("/"));

    private MachineMemory() {}

    /** Returns the memory in bytes, as of the first call, or the largest heap size if the system does not report it. */
    static long bytes() {
        return orHeap(REPORTED_BYTES);
    }

    /** @param root directory that contains the system's {@code proc} and {@code sys} */
    static long bytes(Path root) {
        return orHeap(reportedBytes(root));
    }

    private static long orHeap(long reported) {
        return reported == Long.MAX_VALUE ? Runtime.getRuntime().maxMemory() : reported;
    }

    /** Returns the memory in bytes, as of the first call, or {@link Long#MAX_VALUE} if the system reports none. */
    public static long reportedBytes() {
        return REPORTED_BYTES;
    }

    private static long reportedBytes(Path root) {
        long bytes = total(lines(root.resolve("proc/meminfo")));
        Path groups = root.resolve("sys/fs/cgroup");
        for (String line : lines(root.resolve("proc/self/cgroup"))) {
            String[] parts = line.split(":", 3);
            if (parts.length == 3 && parts[1].equals("memory")) {
                bytes = Math.min(bytes, limit(groups.resolve("memory"), parts[2], "memory.limit_in_bytes"));
            } else if (parts.length == 3 && parts[1].isEmpty()) {
                bytes = Math.min(bytes, limit(groups, parts[2], "memory.max"));
            }
        }
        return bytes;
    }

    private static long total(List<String> meminfo) {
        for (String line : meminfo) {
            if (line.startsWith("MemTotal:")) {
                return Long.parseLong(line.replaceAll("\\D", "")) << 10;
            }
        }
        return Long.MAX_VALUE;
    }

    /** Returns the lowest limit of a group and its ancestors. */
    private static long limit(Path root, String group, String file) {
        long least = Long.MAX_VALUE;
        Path at = root.resolve(group.substring(1)).normalize();
        while (at != null && at.startsWith(root)) {
            for (String line : lines(at.resolve(file))) {
                if (line.matches("\\d{1,18}")) {
                    least = Math.min(least, Long.parseLong(line));
                }
            }
            at = at.getParent();
        }
        return least;
    }

    private static List<String> lines(Path file) {
        try {
            return Files.readAllLines(file);
        } catch (IOException e) {
            return List.of(); // Another system, or a group that is invisible to this process.
        }
    }
}
