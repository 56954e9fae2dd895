package dev.varve.server.resp;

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

    private static final class Calls {
        final LongAdder count = new LongAdder();
        final LongAdder nanos = new LongAdder();
        final LongAdder rejected = new LongAdder();
        final LongAdder failed = new LongAdder();
    }

    private final Map<String, Calls> commands = new ConcurrentHashMap<>();
    private final Map<String, LongAdder> errors = new ConcurrentHashMap<>();

    /** @param error the beginning of the reply if that is an error; otherwise null */
    void answered(Request request, @Nullable String error, long nowNanos) {
        if (error != null) {
            errors.computeIfAbsent(code(error), _ -> new LongAdder()).increment();
        }
        if (request.command().isEmpty()) {
            return;
        }
        Calls calls = commands.get(request.command()); // Takes no lock, unlike computeIfAbsent.
        calls = calls == null ? commands.computeIfAbsent(request.command(), _ -> new Calls()) : calls;
        if (error != null && REJECTIONS.stream().anyMatch(error::startsWith)) {
            calls.rejected.increment();
            return;
        }
        calls.count.increment();
        calls.nanos.add(nowNanos - request.startNanos());
        if (error != null) {
            calls.failed.increment();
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
        new TreeMap<>(commands).forEach((name, calls) -> {
            long count = calls.count.sum();
            long micros = calls.nanos.sum() / 1000;
            lines.append(String.format(
                    Locale.ROOT,
                    "cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d\r\n",
                    name,
                    count,
                    micros,
                    (double) micros / Math.max(1, count),
                    calls.rejected.sum(),
                    calls.failed.sum()));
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
        commands.clear();
        errors.clear();
    }
}
