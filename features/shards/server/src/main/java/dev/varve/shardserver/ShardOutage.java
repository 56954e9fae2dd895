package dev.varve.shardserver;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus.Replica;
import dev.varve.protocol.ShardStatus.Shard;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Why a shard has no leader, and the remedy. A recovery can lose writes, so it is named only without a majority. */
final class ShardOutage {

    private static final Set<String> WORKING = Set.of("leader", "follower", "behind", "opening");

    private final Shard shard;
    private final List<Replica> voters;
    private final List<String> silent;
    private final List<String> failed;

    /** The nodes that run without the data. */
    private final List<String> empty;

    /** @param job the running job of the shard, or null */
    ShardOutage(Shard shard, @Nullable ShardJob job) {
        String target = job != null && job.kind().equals("move") ? job.to() : null;
        String refilled = job != null && job.kind().equals("refill") ? job.to() : null;
        this.shard = shard;
        this.voters = shard.replicas().stream()
                .filter(replica -> !replica.node().equals(target))
                .filter(replica -> !Set.of("joining", "leaving").contains(replica.state()))
                .toList();
        this.silent = nodesIn(voters, "silent");
        this.failed = nodesIn(voters, "failed");
        this.empty = voters.stream()
                .filter(replica -> replica.state().equals("missing")
                        || (replica.state().equals("fetching") && replica.node().equals(refilled)))
                .map(Replica::node)
                .toList();
    }

    private static List<String> nodesIn(List<Replica> replicas, String state) {
        return replicas.stream()
                .filter(replica -> replica.state().equals(state))
                .map(Replica::node)
                .toList();
    }

    /** Returns whether the shard can elect a leader with the nodes that answer. */
    boolean canElect() {
        long working = voters.stream()
                .filter(replica -> WORKING.contains(replica.state()))
                .count();
        return 2 * working > voters.size() || (silent.isEmpty() && failed.isEmpty() && empty.isEmpty());
    }

    /** Returns sentences about the nodes, each with a space before it. */
    String cause() {
        return sentence(silent, "is away", "are away")
                + sentence(failed, "has a failed replica", "have failed replicas")
                + sentence(empty, "runs without the data", "run without the data");
    }

    private static String sentence(List<String> nodes, String ofOne, String ofSeveral) {
        return nodes.isEmpty()
                ? ""
                : " " + String.join(", ", nodes) + " " + (nodes.size() == 1 ? ofOne : ofSeveral) + ".";
    }

    String remedy() {
        if (canElect()) {
            return "An election takes a few seconds. If this persists, repair the network between the --raft"
                    + " addresses of the nodes that 'varve shards list' shows.";
        } else if (silent.size() + empty.size() == shard.replicas().size()) {
            return "No node that answers has a replica, so there is nothing to recover from. "
                    + (silent.isEmpty() ? "Put back an old disk." : FindingText.start(silent))
                    + " If all replicas are lost for good, " + restoreAlone(shard.id());
        } else if (2 * empty.size() >= voters.size()) {
            return "Too few replicas remain for an election, and only a leader can send the data again. Put back the"
                    + " old disks, or see 'varve help shards recover'.";
        }
        return repairs() + "Most replicas of a shard must run; 'varve shards list' shows them. If they are lost for"
                + " good, see 'varve help shards recover'.";
    }

    /** A retired shard needs no restore, since the merged shard has its keys. */
    String remedyIfRetired() {
        return canElect()
                ? remedy()
                : repairs() + "If most replicas are lost for good, run 'varve shards recover --all'.";
    }

    private String repairs() {
        return (silent.isEmpty() ? "" : FindingText.start(silent) + " ")
                + (failed.isEmpty()
                        ? ""
                        : "Check the disk of " + String.join(", ", failed) + ", and restart the server there. ");
    }

    static String restoreAlone(@Nullable Integer shard) {
        return "restore a backup of this shard with 'varve restore REPOSITORY --shard " + shard
                + " --data DIR'; see docs/manual/backup.md#one-shard-is-lost.";
    }
}
