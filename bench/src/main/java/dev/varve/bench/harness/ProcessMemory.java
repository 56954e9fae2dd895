package dev.varve.bench.harness;

import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Measures the memory of a process. */
public final class ProcessMemory {

    private static final int KIB = 1 << 10;

    private ProcessMemory() {}

    /**
     * Returns the memory that belongs to this process alone: heap, off-heap and stacks. The page cache is not included,
     * because the system can reclaim it. Returns 0 if the process has ended.
     *
     * @param process the process id, or {@code self}
     */
    public static long anonymousBytes(String process) {
        try {
            return anonymousBytes(Files.readAllLines(Path.of("/proc", process, "status")));
        } catch (IOException gone) {
            return 0;
        }
    }

    /** Returns the bytes of the objects that are in use in a JVM. It runs a full collection for that. */
    public static long liveHeapBytes(Processes processes, Process process) {
        Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        List<String> lines = processes.run(
                "jcmd", List.of(jcmd.toString(), String.valueOf(process.pid()), "GC.class_histogram"), 60);
        return lines.stream()
                .filter(line -> line.startsWith("Total"))
                .mapToLong(line -> Long.parseLong(line.strip().replaceAll("Total +[0-9]+ +([0-9]+).*", "$1")))
                .findFirst()
                .orElseThrow(() -> new Failure("jcmd says nothing of the heap."));
    }

    /** Parses /proc/PID/status, proc(5). */
    static long anonymousBytes(List<String> lines) {
        return lines.stream()
                .filter(line -> line.startsWith("RssAnon:") || line.startsWith("RssShmem:"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("[^0-9]", "")) * KIB)
                .sum();
    }
}
