package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Survivor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Accepts or refuses the recovery of a group, by pure functions. A refusal is as in {@link RequestCheck}. */
public final class RecoveryCheck {

    private RecoveryCheck() {}

    public static String name(int shard) {
        return shard == Descriptor.ROOT ? "the root" : "shard " + shard;
    }

    /** Checks what needs no other node. */
    public static void checkBasics(int shard, @Nullable String from, Catalogue catalogue, List<String> nodes) {
        if (!catalogue.isEnabled()) {
            throw invalid(
                    "the cluster has no shards",
                    "If most of its nodes are lost for good, start one of the others with --force-new-cluster");
        } else if (shard != Descriptor.ROOT && !catalogue.shards().contains(shard)) {
            throw invalid("there is no shard " + shard, "'varve shards list' shows the shards");
        } else if (from != null && !nodes.contains(from)) {
            throw invalid("the named node is no node of the cluster", "Choose one of " + String.join(", ", nodes));
        }
    }

    /** Returns the node with the most complete log. Of several, it prefers one node. */
    public static String best(Map<String, Survivor> survivors, String preferred) {
        return survivors.values().stream()
                .max(Survivor.BY_LOG.thenComparing(each -> each.node().equals(preferred)))
                .map(Survivor::node)
                .orElse(preferred);
    }

    /**
     * Plans a recovery.
     *
     * @param survivors the usable replicas of the group, by the nodes that have answered
     * @param children the shards that are known to have been split off the group
     */
    public static RecoveryPlan plan(
            int shard,
            String from,
            Map<String, Survivor> survivors,
            Collection<Integer> children,
            Catalogue catalogue) {
        Survivor best = survivors.get(best(survivors, from));
        if (best == null) {
            throw invalid(
                    "no node that answers has a usable replica of " + name(shard),
                    "Start a node that has one, or restore a backup");
        }
        int epoch = Math.max(
                catalogue.epoch(shard),
                survivors.values().stream().mapToInt(Survivor::epoch).max().orElse(0));
        List<String> running = survivors.values().stream()
                .filter(each -> each.runs() && each.epoch() == epoch)
                .map(Survivor::member)
                .toList();
        if (areMost(running, best.voters()) && (best.oldVoters().isEmpty() || areMost(running, best.oldVoters()))) {
            throw hasMajority(shard);
        } else if (survivors.values().stream().anyMatch(each -> each.leads() && each.epoch() == epoch)) {
            throw later(name(shard) + " still has a leader"); // One without a majority soon steps down.
        }
        requireNoRecovery(shard, survivors, catalogue);
        if (!best.node().equals(from)) {
            throw invalid(
                    survivors.containsKey(from)
                            ? "the replica on node '" + best.node() + "' has later entries than that on '" + from + "'"
                            : "node '" + from + "' does not answer, or has no usable replica of " + name(shard),
                    "Recover from node '" + best.node() + "'");
        }
        for (int child : children) {
            if (!best.hasSplitOff(child)) {
                throw invalid(
                        "the replica on node '" + from + "' is from before the split that created shard " + child
                                + ", so two groups would have the same keys",
                        "Start a node with a later replica of " + name(shard) + ", or restore a backup");
            }
        }
        List<String> lost = Stream.concat(best.voters().stream(), best.oldVoters().stream())
                .filter(member -> !running.contains(member) && !member.equals(best.member()))
                .map(MessageIds::node)
                .distinct()
                .sorted()
                .toList();
        return new RecoveryPlan(shard, epoch + 1, best, lost);
    }

    private static boolean areMost(List<String> running, List<String> voters) {
        return voters.stream().filter(running::contains).count() > voters.size() / 2;
    }

    /** A recovery whose node is gone does not count, so that another one can replace it. */
    private static void requireNoRecovery(int shard, Map<String, Survivor> survivors, Catalogue catalogue) {
        Catalogue.Listed row = catalogue.listed(shard);
        if (row != null && row.voters().size() == 1) {
            Survivor chosen = survivors.get(MessageIds.node(row.voters().getFirst()));
            if (chosen != null && chosen.epoch() < row.epoch()) {
                throw runsAlready(shard, chosen.node());
            }
        }
    }

    /**
     * Returns the rows that begin the recovery of a shard. The root's leader decides this, so no two recoveries get
     * the same epoch.
     *
     * @param wanted has the new epoch, and the new member of the survivor
     */
    static List<Catalogue.Change> changes(Catalogue.Listed wanted, Catalogue catalogue, Picture picture) {
        Catalogue.Listed row = catalogue.listed(wanted.id());
        if (row != null && row.epoch() == wanted.epoch() && row.voters().containsAll(wanted.voters())) {
            return List.of(row); // A repetition.
        } else if (row != null && row.epoch() >= wanted.epoch()) {
            throw runsAlready(row.id(), MessageIds.node(row.voters().getFirst()));
        } else if (picture.leader(wanted.id()) != null) {
            throw hasMajority(wanted.id());
        }
        List<Catalogue.Change> changes = new ArrayList<>();
        Job job = catalogue.jobOf(wanted.id());
        if (job != null && job.child() == 0) { // A split goes on.
            changes.add(job.cancelled(picture.nowMicros(), "the shard was recovered"));
        }
        Descriptor descriptor =
                row == null ? wanted.descriptor() : row.descriptor().newer(wanted.descriptor());
        changes.add(new Catalogue.Listed(descriptor, wanted.voters(), wanted.epoch()));
        return changes;
    }

    /** A root that was recovered may have lost the row of a split. Then only the shards know which ids are taken. */
    static void requireAllIds(Catalogue catalogue, Picture picture) {
        NodeReport.Replica root = picture.leader(Descriptor.ROOT);
        if (root == null || root.epoch() == 0) {
            return;
        }
        for (int shard : catalogue.shards()) {
            NodeReport.Replica leader = picture.leader(shard);
            Descriptor known = leader == null ? null : leader.descriptor();
            if (known == null
                    || !known.children().stream().map(Descriptor.Child::id).allMatch(catalogue.shards()::contains)) {
                throw later("the root was recovered, so a split needs the descriptor of each shard, and that of shard "
                        + shard + " is not confirmed");
            }
        }
    }

    private static StoreException hasMajority(int shard) {
        return invalid(
                "most voters of " + name(shard) + " run, so it needs no recovery",
                shard == Descriptor.ROOT
                        ? "Remove lost nodes with 'varve cluster remove'"
                        : "Replace a lost replica with 'varve shards move'");
    }

    public static StoreException runsAlready(int shard, String node) {
        return new StoreException(
                Kind.BLOCKED,
                "another request recovers " + name(shard) + " from node '" + node
                        + "'; nothing was changed. 'varve shards list' shows the result");
    }

    public static StoreException later(String cause) {
        return new StoreException(Kind.OVERLOADED, cause + "; nothing was changed. Try again later");
    }
}
