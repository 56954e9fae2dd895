package dev.varve.bench.check;

import dev.varve.bench.harness.Processes;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Records the system calls of a running process with strace, except the calls by which threads wait for each other. */
final class Trace {

    /** The number of these calls depends on timing. So does that of reads and writes that wake an event loop. */
    private static final String WAITS =
            "/^(sched_yield|futex.*|p?poll|p?select6?|epoll_p?wait2?|(clock_)?nanosleep|restart_syscall)$";

    private static final Set<String> FSYNCS =
            Set.of("fsync", "fdatasync", "msync", "sync_file_range", "syncfs", "sync");

    /** Thread, seconds, microseconds, name, and the first argument. The rest of an interrupted line does not match. */
    private static final Pattern CALL = Pattern.compile("\\d+ +(\\d+)\\.(\\d{6}) (\\w+)\\((?:0x(\\p{XDigit}+))?");

    private static final long ATTACH_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Processes processes;
    private final Process strace;
    private final Path file;
    private final Set<Long> wakeUps;

    record Call(Instant start, String name) {

        boolean isFsync() {
            return FSYNCS.contains(name);
        }
    }

    /** Starts to record, and returns when strace has attached to all threads. */
    Trace(Processes processes, Process traced) throws IOException {
        this.processes = processes;
        String name = "strace-" + traced.pid();
        file = processes.directory().resolve(name);
        wakeUps = new ProcessFiles(traced.pid()).wakeUpDescriptors();
        strace = processes.start(
                name,
                List.of("strace", "-f", "-ttt", "--raw=all", "--trace=!" + WAITS, "-o", name, "-p", "" + traced.pid()));
        long begin = System.nanoTime();
        while (!Files.readString(processes.log(name)).contains(" attached")) {
            if (!strace.isAlive() || System.nanoTime() - begin > ATTACH_NANOS_MAX) {
                throw new Failure(
                        "strace cannot attach to a server. Run as root, or set kernel.yama.ptrace_scope to 0. "
                                + processes.tail(name));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Ends the recording, and returns the calls. */
    List<Call> stop() throws IOException {
        if (!strace.isAlive()) {
            throw new Failure("strace has ended too early: "
                    + processes.tail(file.getFileName().toString()));
        }
        processes.stop(strace);
        return parse(Files.readAllLines(file), wakeUps);
    }

    /** @param wakeUps the descriptors whose reads and writes are left out */
    static List<Call> parse(List<String> lines, Set<Long> wakeUps) {
        List<Call> calls = new ArrayList<>();
        for (String line : lines) {
            Matcher call = CALL.matcher(line);
            if (call.lookingAt() && !isWakeUp(call, wakeUps)) {
                long nanos = TimeUnit.MICROSECONDS.toNanos(Long.parseLong(call.group(2)));
                calls.add(new Call(Instant.ofEpochSecond(Long.parseLong(call.group(1)), nanos), call.group(3)));
            }
        }
        return calls;
    }

    private static boolean isWakeUp(Matcher call, Set<Long> wakeUps) {
        return (call.group(3).equals("read") || call.group(3).equals("write"))
                && call.group(4) != null
                && wakeUps.contains(Long.parseUnsignedLong(call.group(4), 16));
    }
}
