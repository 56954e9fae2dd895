package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.Segment;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Changes the members and the leader of a Raft group. Only the leader can do this. Thread-safe. */
public final class GroupChanges {

    /**
     * Maximum number of immediate attempts to add a member, which take seconds. JRaft gives up a new member when one
     * answer takes longer than an election timeout, as may happen just after the member's start. The member keeps the
     * entries that it has received.
     */
    private static final int ATTEMPTS = 10;

    private final RaftNode node;
    private final Log log;
    private final Transfers transfers = new Transfers();

    GroupChanges(RaftNode node, Log log) {
        this.node = node;
        this.log = log;
    }

    /**
     * Adds a member to the group, or turns a learner into a voter. A new voter is first brought up to date. The new
     * member replaces an old member of the same node.
     *
     * @param votes false for a learner, which gets all committed entries, and counts in no majority
     * @param connected returns whether the member can be reached
     * @param begun run once the member is being brought up to date. It should write a log entry: JRaft checks whether a
     *     member has caught up when that member stores an entry, and may overlook a member that lacks none
     * @param callback receives null once the change is made, or why it is not
     */
    public void admit(
            String memberId,
            boolean votes,
            BooleanSupplier connected,
            Runnable begun,
            Consumer<@Nullable StoreException> callback) {
        admit(memberId, votes, connected, ATTEMPTS, begun, callback);
    }

    private void admit(
            String memberId,
            boolean votes,
            BooleanSupplier connected,
            int attempts,
            Runnable begun,
            Consumer<@Nullable StoreException> callback) {
        PeerId joining = RaftSettings.peer(memberId);
        Configuration now = current();
        if (now == null) {
            callback.accept(notLeading());
        } else if (votes && now.getLearners().contains(joining)) {
            // JRaft treats a member's answers as those of a learner until the member reconnects, and closes the
            // connection of a learner that becomes a voter. Therefore the learner is removed first, and then added with
            // all its data.
            dismiss(joining.getIp(), trouble -> {
                if (trouble == null) {
                    admit(memberId, true, connected, attempts, begun, callback);
                } else {
                    callback.accept(trouble);
                }
            });
        } else {
            node.getOptions().setCatchupMargin(catchUpMargin());
            StoreException refusal = change(members -> with(members, joining, votes), status -> {
                boolean slow = status.getRaftError() == RaftError.ECATCHUP;
                if (slow && attempts > 1 && connected.getAsBoolean()) {
                    admit(memberId, votes, connected, attempts - 1, begun, callback);
                } else {
                    callback.accept(failure(status));
                }
            });
            if (refusal == null) {
                begun.run();
            } else {
                callback.accept(refusal);
            }
        }
    }

    /**
     * Removes a member from the group. A leader should hand over first: it would lead until the change is committed,
     * but could confirm no read.
     *
     * @param name the name of the node
     * @param callback receives null once the change is made, or why it is not
     */
    public void dismiss(String name, Consumer<@Nullable StoreException> callback) {
        StoreException refusal = change(members -> without(members, name), status -> callback.accept(failure(status)));
        if (refusal != null) {
            callback.accept(refusal);
        }
    }

    /**
     * Changes the voters by one joint consensus, and removes all learners. New voters are first brought up to date.
     *
     * @param expected the present voters. If they are other ones by now, nothing is changed
     * @param wanted must include this node, and no learner
     * @param begun run if a new voter is being brought up to date; see {@link #admit}
     * @param callback receives null once the change is committed, or why it is not
     */
    public void setVoters(
            Collection<String> expected,
            Collection<String> wanted,
            Runnable begun,
            Consumer<@Nullable StoreException> callback) {
        Configuration next =
                new Configuration(wanted.stream().map(RaftSettings::peer).toList());
        node.getOptions().setCatchupMargin(catchUpMargin());
        StoreException refusal = node.<@Nullable StoreException>exclusively(() -> {
            RaftConfiguration now = members();
            if (now == null) {
                return notLeading();
            }
            if (!Set.copyOf(now.voters()).equals(Set.copyOf(expected))) {
                return new StoreException(Kind.OVERLOADED, "another membership change came first; nothing was changed");
            }
            node.changePeers(next, status -> callback.accept(failure(status)));
            return null;
        });
        if (refusal != null) {
            callback.accept(refusal);
        } else if (!expected.containsAll(wanted)) {
            begun.run();
        }
    }

    /**
     * Begins a change, or returns why not. JRaft takes the whole new list of members. So the list is made under the
     * lock of the node; otherwise it could undo a change that has ended in between.
     */
    private @Nullable StoreException change(UnaryOperator<Configuration> edit, Closure done) {
        return node.<@Nullable StoreException>exclusively(() -> {
            Configuration now = current();
            if (now == null) {
                return notLeading();
            }
            Configuration wanted = edit.apply(now);
            if (wanted.isEmpty()) {
                return new StoreException(Kind.INVALID_ARGUMENT, "cannot remove the last voting member of a cluster");
            }
            node.changePeers(wanted, done);
            return null;
        });
    }

    private static StoreException notLeading() {
        return new StoreException(Kind.NO_LEADER, "this node does not lead; nothing was changed");
    }

    /**
     * Converts a failed status of JRaft, or returns null. If the leader stepped down, its successor may have made the
     * change.
     */
    static @Nullable StoreException failure(Status status) {
        if (status.isOk()) {
            return null;
        }
        String words = "JRaft says: " + status.getErrorMsg();
        return switch (status.getRaftError()) {
            case EPERM, ESHUTDOWN, ENODESHUTDOWN ->
                new StoreException(Kind.OUTCOME_UNKNOWN, "the leader changed during the membership change: " + words);
            case EBUSY ->
                new StoreException(
                        Kind.OVERLOADED, "another membership change is in progress; nothing was changed: " + words);
            default -> new StoreException(Kind.NO_LEADER, "nothing was changed: " + words);
        };
    }

    /**
     * Returns the members as the leader knows them; null if this node does not lead. Other nodes may have committed a
     * change before it is in the leader's own log.
     */
    public @Nullable RaftConfiguration members() {
        Configuration now = current();
        return now == null ? null : Configurations.of(now);
    }

    /** Returns the current members; null if this node does not lead. */
    private @Nullable Configuration current() {
        try {
            return new Configuration(node.listPeers(), node.listLearners());
        } catch (IllegalStateException e) {
            return null; // JRaft answers only on the leader.
        }
    }

    private static Configuration with(Configuration members, PeerId joining, boolean votes) {
        Configuration wanted = without(members, joining.getIp());
        var _ = votes ? wanted.addPeer(joining) : wanted.addLearner(joining);
        return wanted;
    }

    private static Configuration without(Configuration members, String name) {
        Configuration others = new Configuration();
        members.getPeers().stream().filter(each -> !each.getIp().equals(name)).forEach(others::addPeer);
        members.getLearners().stream()
                .filter(each -> !each.getIp().equals(name))
                .forEach(others::addLearner);
        return others;
    }

    /**
     * Transfers leadership to the given member, or to the most up-to-date one. Returns before the transfer has
     * happened. If the successor does not take over within an election timeout, this node continues to lead. May block
     * for up to 250 ms, while entries are in flight.
     *
     * @param name the name of the successor, or null
     * @param reason completes "because", in the log and in the event
     * @return why the transfer cannot start, or null
     */
    public @Nullable StoreException transfer(@Nullable String name, String reason) {
        Configuration now = current();
        if (now == null) {
            return notLeading();
        }
        List<PeerId> members = now.listPeers();
        PeerId to = members.stream()
                .filter(member -> member.getIp().equals(name))
                .findFirst()
                .orElse(PeerId.ANY_PEER);
        if (name != null && to.equals(PeerId.ANY_PEER)) {
            return new StoreException(Kind.INVALID_ARGUMENT, "'" + name + "' is not a voting member");
        }
        Status status = node.exclusively(() -> {
            Transfers.Transfer transfer = new Transfers.Transfer(name, reason);
            transfers.begins(transfer);
            Status answer = node.transferLeadershipTo(to);
            if (!answer.isOk() || to.equals(node.getServerId())) {
                transfers.refused(transfer);
            }
            return answer;
        });
        return status.getRaftError() == RaftError.EPERM ? notLeading() : failure(status);
    }

    /** Like the other method, for an administrator's request. */
    public @Nullable StoreException transfer(@Nullable String name) {
        return transfer(name, Transfers.REQUESTED);
    }

    public Transfers transfers() {
        return transfers;
    }

    /** Returns how many entries a new member may lack, depending on the size of the newest entries. */
    private int catchUpMargin() {
        long first = log.firstOfLast(RaftSettings.CATCH_UP_BYTES);
        long bytes = 0;
        for (Segment segment : log.segments().ofLog().reversed()) {
            if (bytes < RaftSettings.CATCH_UP_BYTES) {
                bytes += segment.end();
            }
        }
        return RaftSettings.catchUpMargin(bytes, log.lastIndex() - first + 1);
    }
}
