package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The seconds for which a Varve server has throttled or stalled its writes.
 *
 * @param seconds by kind and reason, such as {@code delay-merge} and {@code stall-flush}
 */
record WriteWaits(Map<String, Double> seconds) {

    private static final Pattern METRIC =
            Pattern.compile("(?m)^varve_write_(delay|stall)_seconds_total\\{.*reason=\"(\\w+)\".*\\} (\\S+)$");

    /** Reads the metrics of a server. Has no figures for a peer, or if a stalled server does not answer. */
    static WriteWaits of(Processes processes, RedisService service) {
        return parse(MetricsText.orEmpty(processes, service).text());
    }

    static WriteWaits parse(String metrics) {
        return new WriteWaits(METRIC.matcher(metrics)
                .results()
                .collect(Collectors.toMap(
                        found -> found.group(1) + "-" + found.group(2), found -> Double.valueOf(found.group(3)))));
    }

    /** Returns the waits since an earlier moment, as far as both moments have them. */
    WriteWaits since(WriteWaits earlier) {
        Map<String, Double> added = new TreeMap<>();
        seconds.forEach((name, value) -> {
            Double before = earlier.seconds.get(name);
            if (before != null) {
                added.put(name, value - before);
            }
        });
        return new WriteWaits(added);
    }

    /** Lists the waits that have happened, each after a comma. */
    String describe() {
        return seconds.entrySet().stream()
                .filter(wait -> wait.getValue() > 0)
                .map(wait -> String.format(Locale.ROOT, ", %s %.1f s", wait.getKey(), wait.getValue()))
                .collect(Collectors.joining());
    }
}
