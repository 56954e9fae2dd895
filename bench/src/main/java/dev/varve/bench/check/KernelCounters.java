package dev.varve.bench.check;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.bench.harness.Processes;
import dev.varve.cli.Failure;
import java.io.BufferedReader;
import java.io.IOException;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Counts what the nodes of a cluster do between two moments. The kernel keeps all these counts, so the nodes run at
 * their usual speed. Under strace, their timers and batches would change.
 *
 * <ul>
 *   <li>{@code perf stat} counts the tracepoints of system calls.
 *   <li>A wake-up is each time that a thread gets a processor, as in {@code schedstat}.
 *   <li>A message is a TCP segment with data on a Raft connection, as {@code ss} reports it. On the loopback device,
 *       that is one send of up to 64 KiB.
 * </ul>
 */
final class KernelCounters {

    /** Architectures and kernels differ in their system calls, so these are patterns. */
    private static final String EVENTS =
            "raw_syscalls:sys_enter,syscalls:sys_enter_epoll_*wait*,syscalls:sys_enter_*sync";

    private static final Pattern SEGMENTS = Pattern.compile("\\bdata_segs_out:(\\d+)");
    private static final String PERF = "perf";
    private static final long SS_SECONDS = 60;

    /** perf fails if a thread ends while it attaches. */
    private static final int ATTEMPTS = 5;

    private final Processes processes;
    private final List<Process> nodes;
    private final List<Integer> raftPorts;

    /** Runs while the kernel counts. */
    interface Work {

        /** Returns the number by which the counts are divided, such as that of the requests. */
        double run();
    }

    KernelCounters(Processes processes, List<Process> nodes, List<Integer> raftPorts) {
        this.processes = processes;
        this.nodes = nodes;
        this.raftPorts = raftPorts;
    }

    /** Returns the counts of all nodes during some work. */
    Map<Figure, Double> count(Work work) throws IOException {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            Process perf = processes.startTalking(PERF, perfCommand());
            try (BufferedReader output = perf.inputReader(US_ASCII)) {
                if (counts(perf, output)) {
                    return count(work, perf, output);
                }
            } finally {
                processes.stop(perf);
            }
        }
        throw new Failure("perf cannot count the system calls of the nodes. Run as root, or leave out the part"
                + " 'cluster' with '--only counts,time'. " + processes.tail(PERF));
    }

    /** perf counts for as long as {@code cat} runs, which ends with its input. */
    private List<String> perfCommand() {
        String pids = nodes.stream().map(node -> Long.toString(node.pid())).collect(Collectors.joining(","));
        return List.of(PERF, "stat", "-x,", "--log-fd=1", "-e", EVENTS, "-p", pids, "--", "cat");
    }

    /** Waits until {@code cat} repeats a line, and returns whether it has. */
    private static boolean counts(Process perf, BufferedReader output) {
        try {
            perf.getOutputStream().write('\n');
            perf.getOutputStream().flush();
            return "".equals(output.readLine());
        } catch (IOException _) {
            return false; // perf has ended.
        }
    }

    /** The counters are read one after the other, so each also includes some milliseconds of idle nodes. */
    private Map<Figure, Double> count(Work work, Process perf, BufferedReader output) throws IOException {
        long messagesBefore = messages();
        Map<Long, Long> wakeUpsBefore = wakeUps();
        double divisor = work.run();
        perf.getOutputStream().close();
        long wakeUps = growth(wakeUpsBefore, wakeUps());
        long messages = messages() - messagesBefore;
        Map<Figure, Double> counts = parseEvents(output.lines().toList());
        counts.put(Figure.WAKE_UPS, (double) wakeUps);
        counts.put(Figure.MESSAGES, (double) messages);
        counts.replaceAll((_, count) -> count / divisor);
        return counts;
    }

    /** Parses the lines of {@code perf stat -x,}. Each has a count, a unit and an event. */
    static Map<Figure, Double> parseEvents(List<String> lines) {
        Map<Figure, Double> counts = new EnumMap<>(Figure.class);
        for (String line : lines) {
            String[] fields = line.split(",", -1);
            if (fields.length > 2 && fields[0].matches("\\d+")) {
                counts.merge(figure(fields[2]), Double.valueOf(fields[0]), Double::sum);
            }
        }
        if (counts.getOrDefault(Figure.ALL_CALLS, 0.0) == 0) {
            throw new Failure("perf saw no system calls. A launcher must start the JVM with 'exec'. " + lines);
        }
        return counts;
    }

    private static Figure figure(String event) {
        if (event.startsWith("raw_syscalls:")) {
            return Figure.ALL_CALLS;
        }
        return event.contains("epoll") ? Figure.POLLS : Figure.FSYNCS;
    }

    private Map<Long, Long> wakeUps() throws IOException {
        Map<Long, Long> byThread = new HashMap<>();
        for (Process node : nodes) {
            byThread.putAll(new ProcessFiles(node.pid()).wakeUps());
        }
        return byThread;
    }

    /** A thread that has ended takes its count with it, so the difference of two sums could be negative. */
    static long growth(Map<Long, Long> before, Map<Long, Long> after) {
        return after.entrySet().stream()
                .mapToLong(thread -> thread.getValue() - before.getOrDefault(thread.getKey(), 0L))
                .sum();
    }

    private long messages() {
        String filter = raftPorts.stream()
                .map(port -> "sport = :" + port + " or dport = :" + port)
                .collect(Collectors.joining(" or "));
        return parseSegments(processes.run("ss", List.of("ss", "-tinH", filter), SS_SECONDS));
    }

    /** Sums the segments with data that the sockets in the output of {@code ss -ti} have sent. */
    static long parseSegments(List<String> lines) {
        return lines.stream()
                .flatMap(line -> SEGMENTS.matcher(line).results())
                .mapToLong(found -> Long.parseLong(found.group(1)))
                .sum();
    }
}
