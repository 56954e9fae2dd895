package dev.varve.testkit.cluster;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The start of a leader's term, also after a transfer.
 *
 * @param shard 0 for the root
 */
public record Election(Instant time, int shard, long term, String node) {

    private static final Pattern LINE = Pattern.compile(
            "(?m)^([\\d-]{10}) ([\\d:.]{12}) INFO +\\w+: (?:shard (\\d+): )?node '(.+)' leads in term (\\d+)$");

    /** Returns the elections that the log of a server reports. */
    public static List<Election> inLog(String log) {
        return LINE.matcher(log)
                .results()
                .map(line -> new Election(
                        LocalDateTime.parse(line.group(1) + "T" + line.group(2))
                                .atZone(ZoneId.systemDefault())
                                .toInstant(),
                        line.group(3) == null ? 0 : Integer.parseInt(line.group(3)),
                        Long.parseLong(line.group(5)),
                        line.group(4)))
                .toList();
    }

    static String group(int shard) {
        return shard == 0 ? "the root" : "shard " + shard;
    }
}
