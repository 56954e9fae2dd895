package dev.varve.sharding.replicas;

import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.RaftConfiguration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Changes the voters of a shard on its leader. An order names the voters before and after it, so a late or repeated
 * order does no harm. Thread-safe.
 */
public final class VoterChange {

    private static final Pattern MEMBER = Pattern.compile("[A-Za-z0-9._-]{1,64}:[0-9]{1,10}");

    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final PeerStatusTable statuses;
    private final String self;

    /** What a leader does next for an order. */
    sealed interface Step {

        /** The order is invalid, or was meant for other voters. */
        record Refuse(String why) implements Step {}

        /** One of these voters must lead first. */
        record HandOver(Set<String> heirs) implements Step {}

        /** Makes these the voters, and removes the learners. */
        record Change(Set<String> voters, boolean last) implements Step {}
    }

    /** @param self the id of this replica as a member */
    public VoterChange(ReplicaNode replica, RaftTransport transport, PeerStatusTable statuses, String self) {
        this.replica = replica;
        this.transport = transport;
        this.statuses = statuses;
        this.self = self;
    }

    static Step next(RaftConfiguration now, String leader, Set<String> expected, Set<String> wanted) {
        Set<String> voters = new TreeSet<>(now.voters());
        Set<String> both = new TreeSet<>(expected);
        both.addAll(wanted);
        if (wanted.isEmpty()
                || !wanted.stream().allMatch(MEMBER.asMatchPredicate())
                || wanted.stream().map(MessageIds::node).distinct().count() < wanted.size()) {
            return new Step.Refuse("the voters must be members of different nodes, such as a:17, but are " + wanted);
        }
        boolean halfway = Collections.disjoint(expected, wanted) && voters.equals(both);
        if (!voters.equals(expected) && !voters.equals(wanted) && !halfway) {
            return new Step.Refuse("the order expects the voters " + expected + ", but they are " + voters);
        }
        if (!Collections.disjoint(now.learners(), wanted)) { // JRaft cannot turn a learner into a voter.
            return new Step.Change(voters, false);
        }
        if (wanted.contains(leader)) {
            return new Step.Change(wanted, true);
        }
        // A leader that is no member would still be counted by Raft, and could answer reads with old values.
        voters.retainAll(wanted);
        return voters.isEmpty() ? new Step.Change(both, false) : new Step.HandOver(voters);
    }

    /** Carries out an order; see {@code ShardReplica.changeMembers}. May wait for the lock of the Raft node. */
    public void change(List<String> expected, List<String> wanted, Consumer<@Nullable StoreException> callback) {
        RaftConfiguration now =
                replica.leadingTerm() == 0 ? null : replica.changes().members();
        if (now == null) {
            callback.accept(waiting("a leader", ": this node does not lead"));
            return;
        }
        switch (next(now, self, new TreeSet<>(expected), new TreeSet<>(wanted))) {
            case Step.Refuse(String why) -> callback.accept(unchanged(Kind.INVALID_ARGUMENT, why));
            case Step.HandOver(Set<String> heirs) -> callback.accept(handOver(List.copyOf(heirs)));
            case Step.Change(Set<String> voters, boolean last) ->
                change(now, voters, failure -> {
                    if (failure == null && !last) {
                        change(expected, wanted, callback);
                    } else {
                        callback.accept(failure);
                    }
                });
        }
    }

    private StoreException handOver(List<String> heirs) {
        String best = statuses.successor(heirs);
        StoreException trouble = replica.changes()
                .transfer(best == null ? MessageIds.node(heirs.getFirst()) : best, "the replica leaves the node");
        return waiting("another node to become leader", trouble == null ? "" : ": " + trouble.getMessage());
    }

    private void change(RaftConfiguration now, Set<String> voters, Consumer<@Nullable StoreException> callback) {
        // JRaft gives up an unconnected node, and holds the lock of its own node meanwhile.
        List<String> unconnected = voters.stream()
                .filter(member -> !now.voters().contains(member))
                .map(MessageIds::node)
                .filter(node -> !transport.connect(node))
                .toList();
        if (unconnected.isEmpty()) {
            replica.changes().setVoters(now.voters(), voters, () -> replica.logTime(replica.leadingTerm()), callback);
        } else {
            callback.accept(waiting("a connection to " + String.join(", ", unconnected) + " from the leader", ""));
        }
    }

    /** Returns the answer to an order that must be repeated. A job shows the words as its progress. */
    private StoreException waiting(String awaited, String detail) {
        return new StoreException(Kind.NO_LEADER, "waiting for " + awaited + " of shard " + transport.shard() + detail);
    }

    private StoreException unchanged(Kind kind, String why) {
        return new StoreException(kind, "the members of shard " + transport.shard() + " were not changed: " + why);
    }
}
