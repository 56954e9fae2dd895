package dev.varve.redisserver.resp;

import dev.varve.http.metrics.CommandCounter;
import dev.varve.http.metrics.CommandCounter.Counts;
import dev.varve.http.metrics.LoopMetrics;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.metrics.ProtocolMetrics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Counts the replies of a node by command and by error, for {@code INFO}. Thread-safe. */
final class CommandCounts {

    /** Scripts can invent error codes. Further ones count as {@code ERR}. */
    private static final int CODES_MAX = 128;

    private static final Pattern CODE = Pattern.compile("([A-Z0-9_]+)[ \r]");

    /** The beginnings of the errors for a command that has not run. */
    private static final List<String> REJECTIONS =
            List.of("NOAUTH ", "NOPERM ", "LOADING ", "OOM ", "ERR wrong number of arg", "ERR unknown subcommand");

    private final List<LoopMetrics> loops;
    private final Map<String, LongAdder> errors = new ConcurrentHashMap<>();

    /** The metrics never go back, so a reset only remembers them. */
    private volatile Map<String, Counts> atReset = Map.of();

    CommandCounts(List<LoopMetrics> loops) {
        this.loops = loops;
    }

    /** Returns what metrics and logs call a command. */
    static String label(String command) {
        return command.isEmpty() ? ProtocolMetrics.UNKNOWN : command;
    }

    /**
     * @param metrics those of the calling event loop
     * @param command the name in the table of commands, or the empty string
     * @param error the beginning of the reply if that is an error; otherwise null
     */
    void answered(ProtocolMetrics metrics, String command, @Nullable String error, long latencyNanos) {
        CommandCounter counter = metrics.command(command, CommandCounts::label);
        if (error != null) {
            errors.computeIfAbsent(code(error), _ -> new LongAdder()).increment();
        }
        if (error != null && REJECTIONS.stream().anyMatch(error::startsWith)) {
            counter.rejected();
        } else {
            counter.answered(error != null, latencyNanos);
        }
    }

    private String code(String error) {
        Matcher code = CODE.matcher(error);
        return code.lookingAt() && (errors.size() < CODES_MAX || errors.containsKey(code.group(1)))
                ? code.group(1)
                : "ERR";
    }

    long errorReplies() {
        return errors.values().stream().mapToLong(LongAdder::sum).sum();
    }

    /** Returns the lines of the section {@code commandstats}. */
    String commandLines() {
        StringBuilder lines = new StringBuilder();
        Map<String, Counts> before = atReset;
        ProtocolMetrics.commands(loops, Protocol.REDIS).forEach((name, total) -> {
            Counts counts = total.minus(before.getOrDefault(name, Counts.NONE));
            if (name.equals(ProtocolMetrics.UNKNOWN) || counts.carriedOut() + counts.rejected() == 0) {
                return;
            }
            long micros = counts.nanos() / 1000;
            lines.append(String.format(
                    Locale.ROOT,
                    "cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d\r\n",
                    name,
                    counts.carriedOut(),
                    micros,
                    (double) micros / Math.max(1, counts.carriedOut()),
                    counts.rejected(),
                    counts.failed()));
        });
        return lines.toString();
    }

    /** Returns the lines of the section {@code errorstats}. */
    String errorLines() {
        StringBuilder lines = new StringBuilder();
        new TreeMap<>(errors).forEach((code, count) -> lines.append("errorstat_" + code + ":count=" + count + "\r\n"));
        return lines.toString();
    }

    void reset() {
        atReset = ProtocolMetrics.commands(loops, Protocol.REDIS);
        errors.clear();
    }
}
