package dev.varve.bench.engines;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory of processes with a Linux control group (cgroups v1, memory controller) below that of this process.
 * The limit includes the page cache. Closing removes the group; its processes must have ended by then.
 */
public final class MemoryLimit implements AutoCloseable {

    private static final Path ROOT = Path.of("/sys/fs/cgroup/memory");
    private static final String CONTROLLER = ":memory:";
    private static final int REMOVE_ATTEMPTS = 50;
    private static final AtomicInteger GROUPS = new AtomicInteger();

    private final Path group;

    private MemoryLimit(Path group) {
        this.group = group;
    }

    /** Returns why such a group cannot be created on this machine, or null if it can. */
    public static @Nullable String obstacle() {
        try {
            of(1L << 30).close();
            return null;
        } catch (IOException e) {
            return "cannot create a memory control group (cgroups v1), which requires root: " + e.getMessage();
        }
    }

    /** Creates a group with the given limit. */
    public static MemoryLimit of(long bytes) throws IOException {
        String own = own(Files.readAllLines(Path.of("/proc/self/cgroup")));
        Path group = ROOT.resolve(own.substring(1))
                .resolve("varve-bench-" + ProcessHandle.current().pid() + "-" + GROUPS.incrementAndGet());
        Files.createDirectories(group);
        Files.writeString(group.resolve("memory.limit_in_bytes"), Long.toString(bytes));
        return new MemoryLimit(group);
    }

    /** Returns the group of this process from the lines of /proc/self/cgroup. */
    static String own(List<String> lines) throws IOException {
        for (String line : lines) {
            int at = line.indexOf(CONTROLLER);
            if (at >= 0) {
                return line.substring(at + CONTROLLER.length());
            }
        }
        throw new IOException("/proc/self/cgroup names no memory controller");
    }

    /** Returns a command that runs the given command in the group. */
    public List<String> inside(List<String> command) {
        List<String> inside =
                new ArrayList<>(List.of("sh", "-c", "echo $$ > \"$0/cgroup.procs\" && exec \"$@\"", group.toString()));
        // By default glibc creates many arenas per core, which wastes the limited memory.
        inside.addAll(List.of("env", "MALLOC_ARENA_MAX=2"));
        inside.addAll(command);
        return inside;
    }

    /** The kernel may need a moment to release the last process. */
    @Override
    public void close() throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                Files.deleteIfExists(group);
                return;
            } catch (IOException e) {
                if (attempt == REMOVE_ATTEMPTS) {
                    throw e;
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
            }
        }
    }
}
