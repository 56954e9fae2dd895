package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.http.checks.RootOutage;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ClusterStatus.Member;
import dev.varve.protocol.Finding;
import dev.varve.protocol.NodeReports;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Checks the cluster as one node sees it. */
public final class ClusterChecks {

    /** The limit of the alarm for Prometheus. */
    private static final Duration CERTIFICATE_WARNING = Duration.ofDays(14);

    /** The log of a node warns from here on. */
    private static final Duration CERTIFICATE_NOTE = Duration.ofDays(30);

    /** The trouble that a node with a full disk reports. */
    private static final String FULL = "its disk is full";

    private ClusterChecks() {}

    /** Checks a status. A node lags if it has not applied the overdue index, which is 0 if unknown. */
    public static List<Finding> check(ClusterStatus status, long overdueIndex, Instant now) {
        List<Finding> found = new ArrayList<>();
        if (status.leader() == null) {
            found.add(new Finding(
                    "no-leader",
                    ERROR,
                    null,
                    status.sharded()
                            ? "The root of the cluster has no leader that " + status.node() + " knows, so changes of"
                                    + " users, members and shards fail. 'varve shards list' shows the shards' leaders."
                            : "The cluster has no leader that " + status.node()
                                    + " knows, so writes and most reads fail.",
                    RootOutage.remedy(status)));
        }
        status.present().forEach(member -> found.addAll(member(member, status, overdueIndex)));
        status.absent().forEach(node -> found.add(awaited(node.name())));
        if (!status.sharded()) { // A fourth node holds shards, and the balancer chooses the voters.
            found.addAll(voters(status.members()));
        }
        found.addAll(versions(status.members()));
        status.certificates().forEach(certificate -> found.addAll(certificate(certificate, now)));
        return found;
    }

    /** Finds the nodes that take part in the cluster and could have checked themselves, but gave no report. */
    static List<Finding> unchecked(ClusterStatus status, List<NodeReports.Missing> missing) {
        return missing.stream()
                .filter(each -> !each.reason().equals(NodeReports.Missing.OLDER))
                .map(NodeReports.Missing::node)
                .filter(node -> status.members().stream()
                        .anyMatch(member -> member.name().equals(node) && member.reachable()))
                .map(node -> new Finding(
                        "unchecked-node",
                        WARNING,
                        node,
                        node + " runs, but did not check its machine and its store, so it may have unknown problems.",
                        "Try again. If this persists, read the log of " + node + ", and check its processors and its"
                                + " disk, as with 'iostat -x 1' and 'dmesg'."))
                .toList();
    }

    private static Finding awaited(String node) {
        return new Finding(
                "awaited-node",
                WARNING,
                node,
                node + " was added, but has not joined.",
                "Start it with an empty directory, --node-id " + node + ", and a member in --peers. If the name is"
                        + " wrong, or the node is not needed, run 'varve cluster remove " + node + "'.");
    }

    private static List<Finding> member(Member member, ClusterStatus status, long overdueIndex) {
        String node = member.name();
        String trouble = member.trouble() == null ? "." : ": " + FindingText.stopped(member.trouble());
        if (!member.reachable()) {
            return List.of(new Finding(
                    "silent-node",
                    WARNING,
                    node,
                    node + " does not answer " + status.node() + trouble,
                    "Start " + node + ", or read its log and check the network to its --raft address. If it is gone"
                            + " for good, "
                            + (status.sharded()
                                    ? "add a node unless you have a spare one, run 'varve cluster drain " + node
                                            + "', and then "
                                    : "run ")
                            + "'varve cluster remove " + node + "'."));
        }
        if (member.role().equals("failed")) {
            return List.of(new Finding(
                    "failed-node",
                    ERROR,
                    node,
                    node + " has failed, and takes no part in the cluster.",
                    "Read the cause in its log, check its disk with 'dmesg', and restart it."));
        }
        if (FULL.equals(member.trouble())) {
            return List.of(StoreChecks.diskFull(node));
        }
        if (!isMember(member)) {
            return List.of(new Finding(
                    "not-a-member",
                    WARNING,
                    node,
                    node + " runs, but is not a member" + trouble,
                    status.leader() == null
                            ? "Only a leader can add it, and a node with an empty disk has no vote until then."
                                    + (RootOutage.lacksMajority(status) ? " " + RootOutage.recovery(status) : "")
                            : "Wait if it has just started. Otherwise run 'varve cluster add " + node
                                    + "', or stop it."));
        }
        if (member.appliedIndex() < overdueIndex) {
            return List.of(new Finding(
                    "lagging-node",
                    WARNING,
                    node,
                    node + " is more than " + CommitHistory.SECONDS + " seconds behind, with "
                            + FindingText.count(member.lag(), "log record") + " to apply" + trouble,
                    "Wait if it is catching up; 'varve cluster status' shows its progress. Otherwise check its disk"
                            + " with 'iostat -x 1', its processors and its network."));
        }
        return List.of();
    }

    private static boolean isMember(Member member) {
        return member.voter() || member.learner();
    }

    private static List<Finding> voters(List<Member> members) {
        long voters = members.stream().filter(Member::voter).count();
        // The count is not final while a node joins, and not known while a node has never answered.
        if (voters == 0 || voters % 2 == 1 || !members.stream().allMatch(ClusterChecks::isMember)) {
            return List.of();
        }
        return List.of(new Finding(
                "even-voters",
                WARNING,
                null,
                "The cluster has " + voters + " voters, and survives no more failures than with " + (voters - 1) + ".",
                "Add a voter with 'varve cluster add NODE' or 'varve cluster promote NODE', or remove one with 'varve"
                        + " cluster remove NODE'."));
    }

    private static List<Finding> versions(List<Member> members) {
        List<Member> running = members.stream().filter(Member::reachable).toList();
        if (running.stream().map(Member::version).distinct().count() <= 1) {
            return List.of();
        }
        return List.of(new Finding(
                "different-versions",
                WARNING,
                null,
                "The nodes run different versions: "
                        + running.stream()
                                .map(member -> member.name() + " " + member.version())
                                .collect(Collectors.joining(", "))
                        + ".",
                "Finish the upgrade: restart the older nodes in the new version, one by one. Until then, new features"
                        + " may be refused."));
    }

    /** Checks when a certificate expires. */
    public static List<Finding> certificate(ClusterStatus.Certificate certificate, Instant now) {
        Duration left = Duration.between(now, certificate.expires());
        if (!certificate.expired() && left.compareTo(CERTIFICATE_NOTE) >= 0) {
            return List.of();
        }
        boolean expired = certificate.expired() || left.isNegative();
        boolean raft = certificate.port().equals("raft");
        return List.of(new Finding(
                "certificate",
                expired ? ERROR : left.compareTo(CERTIFICATE_WARNING) < 0 ? WARNING : NOTE,
                certificate.node(),
                "The certificate of " + certificate.node() + " for " + (raft ? "other nodes" : "clients")
                        + (expired ? " expired" : " expires in " + FindingText.length(left) + ",") + " on "
                        + certificate.expires().truncatedTo(ChronoUnit.SECONDS) + ".",
                "Replace the file of " + (raft ? "--raft-tls-cert" : "--tls-cert") + ", or that of the authority if it"
                        + " expires first. A restart is not needed."));
    }
}
