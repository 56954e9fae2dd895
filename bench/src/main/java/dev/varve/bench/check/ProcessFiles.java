package dev.varve.bench.check;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads what Linux reports about a process; see proc(5). */
final class ProcessFiles {

    private static final String WRITTEN = "wchar: ";
    private static final String READ_POOL = "varve-read-";
    private static final Pattern SLEEPS = Pattern.compile("\\bvoluntary_ctxt_switches:\\s*(\\d+)");
    private static final int MICROS_PER_TICK = 10_000;

    private final Path directory;

    /** The line of a process or thread in its file {@code stat}. */
    record Stat(String name, long cpuMicros) {

        /** The name stands in parentheses, and may itself contain any character. */
        static Stat parse(String line) {
            int end = line.lastIndexOf(')');
            String[] fields = line.substring(end + 2).split(" ", -1);
            long ticks = Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
            return new Stat(line.substring(line.indexOf('(') + 1, end), ticks * MICROS_PER_TICK);
        }

        boolean isCompiler() {
            return name.startsWith("C1 Compiler") || name.startsWith("C2 Compiler");
        }
    }

    ProcessFiles(long pid) {
        directory = Path.of("/proc", Long.toString(pid));
    }

    /** Returns the bytes of all write calls so far, to files and to sockets. */
    long writtenBytes() throws IOException {
        return Files.readAllLines(directory.resolve("io")).stream()
                .filter(line -> line.startsWith(WRITTEN))
                .mapToLong(line -> Long.parseLong(line.substring(WRITTEN.length())))
                .sum();
    }

    /** Returns the processor time so far, including that of threads that have ended. */
    long cpuMicros() throws IOException {
        return Stat.parse(Files.readString(directory.resolve("stat"))).cpuMicros();
    }

    /** Returns the processor time of the JVM's compiler threads so far. */
    long compilerMicros() throws IOException {
        return threads().stream()
                .filter(Stat::isCompiler)
                .mapToLong(Stat::cpuMicros)
                .sum();
    }

    private List<Stat> threads() throws IOException {
        List<Stat> threads = new ArrayList<>();
        for (Path thread : list("task")) {
            try {
                threads.add(Stat.parse(Files.readString(thread.resolve("stat"))));
            } catch (IOException _) {
                // The thread has ended.
            }
        }
        return threads;
    }

    /** Returns how often each thread has got a processor, by its id. */
    Map<Long, Long> wakeUps() throws IOException {
        return wakeUps("");
    }

    /** Returns how often the threads of the pool for reads and scripts have got a processor. */
    long readPoolWakeUps() throws IOException {
        return wakeUps(READ_POOL).values().stream().mapToLong(count -> count).sum();
    }

    /** Returns how often the threads of that pool have given up their processor, as to wait for the device. */
    long readPoolSleeps() throws IOException {
        long sleeps = 0;
        for (Path thread : list("task")) {
            try {
                String status = Files.readString(thread.resolve("status"));
                Matcher count = SLEEPS.matcher(status);
                sleeps += status.contains(READ_POOL) && count.find() ? Long.parseLong(count.group(1)) : 0;
            } catch (IOException _) {
                // The thread has ended.
            }
        }
        return sleeps;
    }

    private Map<Long, Long> wakeUps(String namePrefix) throws IOException {
        Map<Long, Long> byThread = new HashMap<>();
        for (Path thread : list("task")) {
            try {
                if (!namePrefix.isEmpty()
                        && !Files.readString(thread.resolve("comm")).startsWith(namePrefix)) {
                    continue;
                }
                String[] fields =
                        Files.readString(thread.resolve("schedstat")).strip().split(" ", -1);
                byThread.put(Long.valueOf(thread.getFileName().toString()), Long.valueOf(fields[2]));
            } catch (IOException _) {
                // The thread has ended.
            }
        }
        return byThread;
    }

    /** Returns the descriptors by which threads wake an event loop. */
    Set<Long> wakeUpDescriptors() throws IOException {
        Set<Long> descriptors = new HashSet<>();
        for (Path link : list("fd")) {
            try {
                if (Files.readSymbolicLink(link).toString().equals("anon_inode:[eventfd]")) {
                    descriptors.add(Long.valueOf(link.getFileName().toString()));
                }
            } catch (IOException _) {
                // The descriptor was closed.
            }
        }
        return descriptors;
    }

    private List<Path> list(String name) throws IOException {
        try (Stream<Path> files = Files.list(directory.resolve(name))) {
            return files.toList();
        }
    }
}
