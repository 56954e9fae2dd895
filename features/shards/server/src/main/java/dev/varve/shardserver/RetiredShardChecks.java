package dev.varve.shardserver;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.Finding;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Retired;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Finds the retired shards that are not deleted when they should be. They take disk space and places of replicas. */
final class RetiredShardChecks {

    /** Beyond the balancer's rest, a shard may wait so long for archivers and repairs. */
    private static final Duration PATIENCE = Duration.ofMinutes(10);

    private RetiredShardChecks() {}

    static List<Finding> check(ShardStatus status, Instant now) {
        if (!status.gaps().isEmpty()) { // A retired shard may have the last copy of these keys.
            return List.of();
        }
        Map<String, List<Integer>> leaderless = new TreeMap<>();
        Map<String, List<Integer>> byCause = new TreeMap<>();
        for (Retired retired : status.retired()) {
            int id = retired.shard().id();
            if (retired.shard().leader() == null) {
                ShardOutage outage = new ShardOutage(retired.shard(), ShardChecks.jobOf(status, retired.shard()));
                leaderless
                        .computeIfAbsent(outage.remedyIfRetired(), _ -> new ArrayList<>())
                        .add(id);
            } else if (retired.note() != null && isOverdue(retired, status, now)) {
                byCause.computeIfAbsent(retired.note(), _ -> new ArrayList<>()).add(id);
            }
        }
        List<Finding> found = new ArrayList<>();
        leaderless.forEach((remedy, ids) -> found.add(new Finding(
                "shard-retired",
                WARNING,
                null,
                are(ids) + " retired by a merge, and cannot be deleted without a leader.",
                remedy)));
        byCause.forEach((cause, ids) -> found.add(new Finding(
                "shard-retired",
                NOTE,
                null,
                are(ids) + " retired by a merge, but not deleted yet: " + FindingText.stopped(cause),
                "A retired shard is deleted by itself when that has ended. See the other findings.")));
        return found;
    }

    private static String are(List<Integer> ids) {
        return FindingText.shards(ids) + (ids.size() == 1 ? " is" : " are");
    }

    /** A job that the list lacks has ended before all that it has. */
    private static boolean isOverdue(Retired retired, ShardStatus status, Instant now) {
        ShardStatus.Balancer balancer = status.balancer();
        Instant due = now.minus(PATIENCE).minusSeconds(balancer == null ? 0 : balancer.restSeconds());
        List<ShardJob> own = status.jobs().stream()
                .filter(job -> Objects.equals(job.child(), retired.mergedInto()))
                .toList();
        return (own.isEmpty() ? status.jobs() : own)
                .stream().map(ShardJob::ended).anyMatch(ended -> ended != null && ended.isBefore(due));
    }
}
