package dev.varve.bench.harness;

import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;

/** Describes the machine, on which the figures depend. */
public final class Machine {

    private static final int IDLE = 3;
    private static final int IO_WAIT = 4;

    private Machine() {}

    /**
     * Returns facts about the machine by name, in the order of the report. The directory must be on the disk to
     * measure.
     */
    public static Map<String, String> describe(Path directory) throws IOException {
        Map<String, String> facts = new LinkedHashMap<>();
        facts.put(
                "processors",
                Runtime.getRuntime().availableProcessors() + " x " + field(Path.of("/proc/cpuinfo"), "model name"));
        facts.put("memory", field(Path.of("/proc/meminfo"), "MemTotal"));
        facts.put("system", System.getProperty("os.name") + " " + System.getProperty("os.version"));
        FileStore store = Files.getFileStore(directory);
        facts.put("file system", store.type() + " on " + store.name());
        return facts;
    }

    /**
     * Returns the share of CPU time, from 0 to 1, that other processes use. Measures for a second, in which this
     * process is idle.
     */
    public static double busyShare() throws IOException {
        long[] before = ticks();
        try {
            Thread.sleep(1000);
        } catch (InterruptedException e) {
            throw new Failure("Interrupted.", e);
        }
        return busyShare(before, ticks());
    }

    /** Returns that share from two results of {@link #ticks}. */
    static double busyShare(long[] before, long[] after) {
        double all = 0;
        for (int i = 0; i < after.length; i++) {
            all += after[i] - before[i];
        }
        long resting = after[IDLE] - before[IDLE] + after[IO_WAIT] - before[IO_WAIT];
        return all == 0 ? 0 : 1 - resting / all;
    }

    /** The first eight counters of /proc/stat, proc(5): user, nice, system, idle, iowait, irq, softirq, steal. */
    static long[] ticks() throws IOException {
        String[] fields = field(Path.of("/proc/stat"), "cpu ").split(" +", -1);
        return Arrays.stream(fields).skip(1).limit(8).mapToLong(Long::parseLong).toArray();
    }

    /**
     * Returns how many pages of files the system has dropped since its start although memory was free. The hosts of
     * some virtual machines request that. Returns 0 if the system does not report it.
     */
    public static long reclaimedPages() throws IOException {
        String digits = field(Path.of("/proc/vmstat"), "pgsteal_proactive").replaceAll("\\D", "");
        return digits.isEmpty() ? 0 : Long.parseLong(digits);
    }

    private static String field(Path file, String name) throws IOException {
        return Files.readAllLines(file).stream()
                .filter(line -> line.startsWith(name))
                .findFirst()
                .map(line -> line.substring(line.indexOf(':') + 1).strip())
                .orElse("unknown");
    }
}
