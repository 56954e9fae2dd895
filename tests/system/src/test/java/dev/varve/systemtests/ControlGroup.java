package dev.varve.systemtests;

import dev.varve.testkit.MissingTool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;

/** Limits the memory of processes as a container does, with cgroups v1 or v2. Close it after they have ended. */
public final class ControlGroup implements AutoCloseable {

    private static final Path ROOT = Path.of("/sys/fs/cgroup");
    private static final AtomicInteger CREATED = new AtomicInteger();

    private final Path directory;

    /** The start of the line of {@code memory.stat} that counts anonymous memory. */
    private final String anonymous;

    private ControlGroup(Path directory, String anonymous) {
        this.directory = directory;
        this.anonymous = anonymous;
    }

    /** Creates a group, or skips the test if that is impossible. */
    public static ControlGroup withMemory(long bytes) throws IOException {
        boolean v1 = Files.isDirectory(ROOT.resolve("memory"));
        Path directory = (v1 ? ROOT.resolve("memory") : ROOT)
                .resolve("varve-test-" + ProcessHandle.current().pid() + "-" + CREATED.incrementAndGet());
        try {
            Files.createDirectory(directory);
        } catch (IOException e) {
            return Assumptions.abort(MissingTool.skip("a control group needs Linux and root: " + e));
        }
        Path limit = directory.resolve(v1 ? "memory.limit_in_bytes" : "memory.max");
        if (!Files.exists(limit)) {
            Files.delete(directory);
            return Assumptions.abort(MissingTool.skip("control groups have no memory controller here"));
        }
        Files.writeString(limit, Long.toString(bytes));
        return new ControlGroup(directory, v1 ? "rss " : "anon ");
    }

    /** Returns a command that runs the given command in the group. */
    public List<String> inside(List<String> command) {
        Stream<String> enter =
                Stream.of("sh", "-c", "echo $$ > \"$0/cgroup.procs\" && exec \"$@\"", directory.toString());
        return Stream.concat(enter, command.stream()).toList();
    }

    /** Returns the memory of the group that no file backs. The kernel cannot free it without swap. */
    public long anonymousBytes() throws IOException {
        return Files.readAllLines(directory.resolve("memory.stat")).stream()
                .filter(line -> line.startsWith(anonymous))
                .mapToLong(line -> Long.parseLong(line.substring(anonymous.length())))
                .findFirst()
                .orElseThrow();
    }

    @Override
    public void close() throws IOException {
        Files.delete(directory);
    }
}
