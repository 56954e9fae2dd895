package dev.varve.redisserver.resp;

import dev.varve.http.traffic.SlowLog;
import dev.varve.protocol.SlowRequests;
import dev.varve.redis.Arguments;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.service.Permission;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** {@code LATENCY}, and the subcommands of {@code MEMORY} that concern the node. They show only measured figures. */
final class Diagnostics {

    /** The only event of {@code LATENCY}: a request in the {@link SlowLog}. */
    private static final String EVENT = "command";

    private Diagnostics() {}

    static Plan latency(RespConnection connection, Arguments arguments) {
        SlowLog log = connection.server().slowLog();
        connection.login().caller().require(arguments.is(1, "RESET") ? Permission.ADMIN : Permission.MONITOR);
        NavigableMap<Long, Long> samples = samples(log);
        boolean named = IntStream.range(2, arguments.size())
                .anyMatch(i -> arguments.shown(i).equals(EVENT));
        return switch (arguments.text(1).toUpperCase(Locale.ROOT)) {
            case "LATEST" -> Plan.reply(out -> latest(out, samples));
            case "HISTORY" -> {
                connection.awaitAnswers(); // Otherwise many long replies could queue up behind a slow write.
                yield Plan.reply(out -> history(out, named ? samples : Map.of()));
            }
            case "RESET" -> {
                boolean resets = named || arguments.size() == 2;
                if (resets) {
                    log.clear();
                }
                yield Plan.reply(out -> out.integer(resets && !samples.isEmpty() ? 1 : 0));
            }
            case "HISTOGRAM" -> Plan.reply(out -> out.map(0));
            default -> advice("Run 'varve slow' to see where slow requests have spent their time.");
        };
    }

    /** Returns the milliseconds of the slowest request by the second since 1970. */
    private static NavigableMap<Long, Long> samples(SlowLog log) {
        NavigableMap<Long, Long> samples = new TreeMap<>();
        for (SlowLog.Logged logged : log.newest(SlowLog.CAPACITY)) {
            SlowRequests.Entry entry = logged.entry();
            samples.merge(entry.time().getEpochSecond(), TimeUnit.MICROSECONDS.toMillis(entry.micros()), Math::max);
        }
        return samples;
    }

    private static void latest(ReplyWriter out, NavigableMap<Long, Long> samples) {
        Map.Entry<Long, Long> last = samples.lastEntry();
        out.array(last == null ? 0 : 1);
        if (last != null) {
            out.array(4);
            out.bulk(EVENT);
            out.integer(last.getKey());
            out.integer(last.getValue());
            out.integer(Collections.max(samples.values()));
        }
    }

    private static void history(ReplyWriter out, Map<Long, Long> samples) {
        out.array(samples.size());
        samples.forEach((second, millis) -> {
            out.array(2);
            out.integer(second);
            out.integer(millis);
        });
    }

    static Plan memory(RespConnection connection, Arguments arguments) {
        connection.login().caller().require(Permission.MONITOR);
        if (arguments.is(1, "PURGE")) {
            return Plan.reply(ReplyWriter::ok);
        } else if (!arguments.is(1, "STATS")) {
            return advice("Run 'varve doctor' to check the memory of the nodes.");
        }
        RespServer server = connection.server();
        long used = ServerInfo.usedBytes();
        Map<String, Long> figures = new LinkedHashMap<>();
        figures.put("peak.allocated", server.peakBytes(used));
        figures.put("total.allocated", used);
        figures.put("clients.normal", connection.loop().network().memory().usedBytes());
        figures.put("lua.caches", server.scripts().cachedBytes());
        return Plan.reply(out -> {
            out.map(figures.size());
            figures.forEach((name, bytes) -> {
                out.bulk(name);
                out.integer(bytes);
            });
        });
    }

    private static Plan advice(String text) {
        return Plan.reply(out -> out.verbatim(text + "\n"));
    }
}
