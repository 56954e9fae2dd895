package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.Finding;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.storage.Health;
import java.util.List;

/** Checks the store of one node: whether it takes writes and answers requests, and whether its data are intact. */
public final class StoreChecks {

    static final String SPACE_REMEDY = "Find the largest prefixes with 'varve du', and delete keys with 'varve del"
            + " --prefix'. Or enlarge the disk, or remove other files from it.";

    static final String REQUESTS_FAIL = "requests-fail";

    private StoreChecks() {}

    /** Checks the number of requests a second that the node fails by no fault of their clients. */
    static List<Finding> requests(String node, double failures) {
        if (failures <= 0) {
            return List.of();
        }
        return List.of(new Finding(
                REQUESTS_FAIL,
                WARNING,
                node,
                "Requests fail on " + node + ": about "
                        + FindingText.count(Math.max(1, Math.round(failures)), "request") + " a second.",
                "'varve top' shows the load, and 'varve slow' where requests wait. The log of " + node
                        + " and the metric varve_requests_total name the errors."));
    }

    static List<Finding> health(String node, Health health) {
        String refuses = node + " refuses writes: " + FindingText.stopped(health.detail());
        return switch (health.state()) {
            case OK, CLOSED -> List.of(); // A closed store is being replaced, or its server stops.
            case DISK_FULL -> List.of(diskFull(node));
            case BLOCKED ->
                List.of(new Finding(
                        "store-blocked",
                        ERROR,
                        node,
                        refuses,
                        "Remove the cause, such as the owner or mode of the data directory. Writes then resume."));
            case LOG_FAILED ->
                List.of(new Finding(
                        "log-failed",
                        ERROR,
                        node,
                        refuses,
                        "Check the data directory, and the disk with 'dmesg'. Then restart the server."));
        };
    }

    static Finding diskFull(String node) {
        return new Finding("disk-full", ERROR, node, "The disk of " + node + " is full.", SPACE_REMEDY);
    }

    /** Checks the damage that a running node knows. */
    public static List<Finding> damage(String node, boolean inCluster, List<DamageReport.Place> places) {
        if (places.isEmpty()) {
            return List.of();
        }
        return List.of(new Finding(
                "damage",
                inCluster ? WARNING : ERROR,
                node,
                describe(node, places),
                inCluster
                        ? "The node repairs them from the others. Check its disk with 'dmesg'. If the damage stays,"
                                + " start the node with an empty directory."
                        : "Check the disk with 'dmesg', and restore a backup with 'varve restore'."));
    }

    /** Checks the damage in the directory of a stopped server, which may belong to a cluster or not. */
    public static List<Finding> damageAtRest(String node, String directory, List<DamageReport.Place> places) {
        if (places.isEmpty()) {
            return List.of();
        }
        return List.of(new Finding(
                "damage",
                ERROR,
                node,
                describe(node, places),
                "See all damage with 'varve verify " + directory
                        + "'. Start a node of a cluster with --rebuild, or with an"
                        + " empty directory. For a single server, restore a backup with 'varve restore'."));
    }

    private static String describe(String node, List<DamageReport.Place> places) {
        DamageReport.Place first = places.getFirst();
        return "The files of " + node + " are damaged in " + FindingText.count(places.size(), "place") + ", such as "
                + first.file() + " at offset " + first.offset() + ": " + FindingText.stopped(first.reason());
    }

    /** Checks the last comparison that a node has made. A replica that could not be read is no difference. */
    static List<Finding> comparison(String node, ReplicaComparison comparison) {
        if (comparison.groups().allMatch(group -> digests(group) <= 1)) {
            return List.of();
        }
        return List.of(new Finding(
                "replicas-differ",
                ERROR,
                node,
                "The nodes had different data when " + node + " last compared them.",
                "Find the node that differs with 'varve cluster verify', sent to " + node + ". Start that node with an"
                        + " empty directory, and verify again."));
    }

    private static long digests(ReplicaComparison group) {
        return group.replicas().stream()
                .filter(replica -> replica.trouble() == null)
                .map(ReplicaComparison.Replica::digest)
                .distinct()
                .count();
    }
}
