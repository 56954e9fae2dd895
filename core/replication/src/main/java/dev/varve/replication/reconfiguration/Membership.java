package dev.varve.replication.reconfiguration;

import dev.varve.replication.members.AwaitedNodes;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.LeaderTransfer;
import dev.varve.replication.members.MemberEvents;
import dev.varve.replication.members.MemberRegister;
import dev.varve.replication.members.MemberRegister.Standing;
import dev.varve.replication.members.NodeObserver.MemberEvent;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.Transfers;
import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.RaftConfiguration;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the members and the leader of the cluster on request. Any node accepts requests. The leader makes the change
 * itself; another node forwards the request to it, in one hop. Thread-safe.
 */
public final class Membership {

    /** A change of a node. The name is empty for a transfer to any node. */
    public record Request(MemberChange change, String node, Sender sender) {

        private BodyWriter write(BodyWriter out) {
            return out.u8(change.number())
                    .text(node)
                    .text(sender.user())
                    .i64(sender.usersRevision())
                    .i64(sender.secretId());
        }

        private static Request read(BodyReader in) {
            return new Request(
                    MemberChange.of(in.u8()),
                    in.text(),
                    new Sender(in.textOr(Sender.ANONYMOUS.user()), in.i64Or(0), in.i64Or(0)));
        }
    }

    public static final Rpc<Request, Empty> CALL =
            Rpc.of(MessageIds.CHANGE, Codec.ofFields((out, it) -> it.write(out), Request::read), Codec.OUTCOME);

    private static final Logger logger = LoggerFactory.getLogger(Membership.class);

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1,64}");

    /** Every status lists the awaited nodes. */
    private static final int AWAITED_MAX = 64;

    private final ReplicaNode replica;
    private final LeaderTransfer leaderTransfer;
    private final Peers peers;
    private final RaftTransport transport;
    private final KnownMembers known;
    private final MemberRegister register;
    private final AwaitedNodes awaited;
    private final MemberEvents events;
    private final Users users;
    private final Function<String, List<Integer>> shardsOn;

    /**
     * The nodes that are being changed here, with the term in which the change started. Each node has one change at a
     * time, because the end of one change says nothing about the effects of another.
     */
    private final Map<String, Long> changing = new ConcurrentHashMap<>();

    /** @param shardsOn returns the shards of which a node has a replica. Such a node is not removed */
    public Membership(
            ReplicaNode replica,
            LeaderTransfer leaderTransfer,
            Peers peers,
            RaftTransport transport,
            KnownMembers known,
            MemberRegister register,
            AwaitedNodes awaited,
            MemberEvents events,
            Users users,
            Function<String, List<Integer>> shardsOn) {
        this.replica = replica;
        this.leaderTransfer = leaderTransfer;
        this.peers = peers;
        this.transport = transport;
        this.known = known;
        this.register = register;
        this.awaited = awaited;
        this.events = events;
        this.users = users;
        this.shardsOn = shardsOn;
        transport.handle(CALL.number(), CALL.handledBy(request -> peers.tasks().start(() -> lead(request))));
    }

    /**
     * Makes a change; see {@link ServedStore#change}. Waits for a leader if there is none. A transfer of leadership
     * also waits until no other change is in progress. So does each change in a cluster with shards, since its balancer
     * makes changes too. A change of members with an unknown outcome is requested again. If it was already made, it is
     * answered as done.
     */
    public void change(Request request, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        peers.run(request.sender.tenant(), () -> askLeader(request, peers.at(deadlineNanos)), callback);
    }

    private void askLeader(Request request, Deadline deadline) {
        boolean transfers = request.change == MemberChange.TRANSFER;
        Backoff backoff = new Backoff(deadline);
        Predicate<RuntimeException> mayPass = failure -> failure instanceof StoreException e
                && switch (e.kind()) {
                    case NO_LEADER -> true;
                    // After an unknown outcome, the last attempt may still be in progress.
                    case OVERLOADED ->
                        transfers
                                || backoff.mayHaveTakenEffect()
                                || replica.state().isSharded();
                    case OUTCOME_UNKNOWN -> !transfers;
                    default -> false;
                };
        var _ = backoff.repeat(() -> peers.leaderOnce(0, CALL, request, deadline), mayPass);
    }

    /** Answers a request on the leader. */
    private Empty lead(Request request) {
        long term = replica.leadingTerm();
        if (term == 0 || request.sender.usersRevision() > replica.state().visibleRevision()) {
            throw new StoreException(Kind.NO_LEADER, "the node does not lead its cluster yet; nothing was changed");
        }
        logger.info("requested change: {} {}", request.change, request.node.isEmpty() ? "any node" : request.node);
        try {
            decide(request.change, request.node, request.sender, term);
            return Empty.EMPTY;
        } catch (StoreException e) {
            logger.info("change {} {} failed: {}", request.change, request.node, e.getMessage());
            throw e;
        }
    }

    private void decide(MemberChange change, String node, Sender sender, long term) {
        StoreException refusal = CommandRights.administration(users.find(sender.user(), sender.secretId()));
        if (refusal != null) {
            throw refusal;
        } else if (change == MemberChange.TRANSFER) {
            peers.awaitOnWorker(done -> done.accept(
                    node.isEmpty()
                            ? leaderTransfer.toAny(Transfers.REQUESTED)
                            : replica.changes().transfer(node)));
        } else if (!NAME.matcher(node).matches()) {
            throw new StoreException(
                    Kind.INVALID_ARGUMENT,
                    "invalid node name '" + node + "': use 1 to 64 letters, digits, '-', '_' or '.'");
        } else if (!register.isLoaded(node)) { // The request is soon repeated.
            throw new StoreException(
                    Kind.NO_LEADER,
                    "the leader has not yet read from its disk what is registered for '" + node
                            + "'; nothing was changed");
        } else {
            String trouble = trouble(change, node);
            if (isDone(change, node)) {
                return;
            } else if (trouble != null) {
                throw new StoreException(Kind.INVALID_ARGUMENT, trouble);
            } else if (change == MemberChange.REMOVE
                    && node.equals(peers.node())
                    && members().voters().size() > 1) {
                // A leader that is no member would still be counted by Raft, and could answer reads with old values.
                peers.awaitOnWorker(done -> {
                    StoreException refused = leaderTransfer.toAny("the node is being removed");
                    done.accept(refused != null && refused.kind() != Kind.OVERLOADED ? refused : null);
                });
                throw new StoreException(Kind.NO_LEADER, "another node must become leader first; nothing was changed");
            }
            alone(node, term, () -> make(change, node, sender.user()));
        }
    }

    /** Runs a change of a node, unless another one is in progress. */
    private void alone(String node, long term, Runnable change) {
        if (Objects.equals(changing.put(node, term), term)) {
            throw new StoreException(
                    Kind.OVERLOADED, "another change of '" + node + "' is in progress; nothing was changed");
        }
        try {
            change.run();
        } finally {
            changing.remove(node, term);
        }
    }

    /** Returns whether an operator has added a node as a learner, or that cannot be read. May wait for the disk. */
    public boolean staysLearner(String node) {
        try {
            return register.standing(node) == Standing.LEARNER;
        } catch (IOException e) {
            logger.warn("cannot read whether node '{}' may vote", node, e);
            return true;
        }
    }

    /**
     * Promotes a learner, or makes a voter a learner, because the leader itself wants that. So no rights are checked,
     * and nothing is repeated.
     */
    public void setVote(String node, boolean votes, Consumer<@Nullable StoreException> callback) {
        peers.run(Tenant.SYSTEM, () -> setVote(node, votes), callback);
    }

    private void setVote(String node, boolean votes) {
        long term = replica.leadingTerm();
        String member =
                KnownMembers.member(votes ? members().learners() : members().voters(), node);
        if (term == 0 || node.equals(peers.node())) {
            throw new StoreException(Kind.NO_LEADER, "only another leader can do that; nothing was changed");
        } else if (member == null || (votes && enoughVoters(node) != null)) {
            throw new StoreException(Kind.OVERLOADED, "the members have changed; nothing was changed");
        }
        alone(node, term, votes ? () -> make(MemberChange.PROMOTE, node, null) : () -> demote(node, member));
    }

    /**
     * Takes a voter out and adds it again, as a promotion does. If the second step fails, a running node asks to join
     * by itself.
     */
    private void demote(String node, String member) {
        registerAnd(
                node, Standing.SPARE, Standing.SPARE, done -> replica.changes().dismiss(node, done));
        peers.awaitOnWorker(done -> replica.changes().admit(member, false, () -> false, () -> {}, done));
    }

    /** Returns the members, with a change that was just made, even if this node's own disk is slow to store it. */
    private RaftConfiguration members() {
        RaftConfiguration leading = replica.changes().members();
        return leading == null ? known.members() : leading;
    }

    /** @param user null if the leader itself wants the change */
    private void make(MemberChange change, String node, @Nullable String user) {
        Standing asLearner = register.asLearner(register.standingNow(node));
        boolean isMember = KnownMembers.member(members(), node) != null;
        boolean addsMember = isMember && (change == MemberChange.ADD || change == MemberChange.ADD_LEARNER);
        events.requested(node, addsMember ? null : user);
        try {
            registerAnd(node, standing(change), asLearner, done -> changeMembers(change, node, done));
        } catch (StoreException e) {
            events.requested(node, null);
            throw e;
        }
        if (change == MemberChange.REMOVE) {
            events.made(isMember ? MemberEvent.REMOVED : MemberEvent.WITHDRAWN, node);
        }
    }

    /**
     * Registers a standing, so that any later leader can complete the change, and then makes it. If that fails and the
     * node is still a member, registers its actual standing again.
     *
     * @param asLearner that standing if the node does not vote
     */
    private void registerAnd(
            String node, Standing standing, Standing asLearner, Consumer<Consumer<@Nullable StoreException>> change) {
        peers.awaitOnWorker(done -> register.set(node, standing, done));
        try {
            peers.awaitOnWorker(change);
        } catch (StoreException e) {
            if (e.kind() != Kind.OUTCOME_UNKNOWN && KnownMembers.member(members(), node) != null) {
                Standing actual = KnownMembers.member(members().voters(), node) != null ? Standing.VOTER : asLearner;
                peers.awaitOnWorker(done -> register.set(
                        node,
                        actual,
                        failure -> done.accept(
                                failure == null
                                        ? null
                                        : new StoreException(Kind.OUTCOME_UNKNOWN, e.getMessage(), failure))));
            }
            throw e;
        }
    }

    /**
     * Returns whether a change was already made, for example when its answer was lost. A promoted learner votes once it
     * has caught up.
     */
    private boolean isDone(MemberChange change, String node) {
        Standing standing = register.standingNow(node);
        return switch (change) {
            case REMOVE -> standing == Standing.REMOVED && KnownMembers.member(members(), node) == null;
            case PROMOTE ->
                standing == Standing.VOTER && KnownMembers.member(members().learners(), node) == null;
            case ADD, ADD_LEARNER, TRANSFER -> false;
        };
    }

    /** Returns why a change makes no sense, or null. */
    private @Nullable String trouble(MemberChange change, String node) {
        boolean votes = KnownMembers.member(members().voters(), node) != null;
        boolean learns = KnownMembers.member(members().learners(), node) != null;
        return switch (change) {
            case ADD ->
                learns
                        ? "'" + node + "' is a learner; run 'varve cluster promote " + node + "' to let it vote"
                        : tooManyAwaited(node);
            case ADD_LEARNER -> votes ? "'" + node + "' is a voting member; remove it first" : tooManyAwaited(node);
            case PROMOTE -> learns ? enoughVoters(node) : "'" + node + "' is not a learner of the cluster";
            case REMOVE ->
                votes || learns || isInvited(node) ? replicasOn(node) : "'" + node + "' is not a member of the cluster";
            case TRANSFER -> null;
        };
    }

    private @Nullable String tooManyAwaited(String node) {
        boolean isNew = !isInvited(node) && KnownMembers.member(members(), node) == null;
        return isNew && awaited.beside(members()).size() >= AWAITED_MAX
                ? AWAITED_MAX + " added nodes have not joined yet, which is the limit. Start them, or remove them with"
                        + " 'varve cluster remove'; 'varve cluster status' lists them"
                : null;
    }

    private @Nullable String enoughVoters(String node) {
        return replica.state().isSharded() && JoinAdmission.isSurplusVoter(members(), node)
                ? "the root of a sharded cluster needs no more than " + JoinAdmission.SHARDED_VOTERS_MAX
                        + " voters; remove one first. As a learner, '" + node + "' can still vote in shards"
                : null;
    }

    private @Nullable String replicasOn(String node) {
        List<String> there = shardsOn.apply(node).stream().map(String::valueOf).toList();
        return there.isEmpty()
                ? null
                : "'" + node + "' has replicas of these shards: " + String.join(", ", there)
                        + ". Move them first, with 'varve cluster drain " + node + "'";
    }

    private boolean isInvited(String node) {
        Standing standing = register.standingNow(node);
        return standing != null && standing != Standing.REMOVED;
    }

    private static Standing standing(MemberChange change) {
        return switch (change) {
            case ADD, PROMOTE, TRANSFER -> Standing.VOTER;
            case ADD_LEARNER -> Standing.LEARNER;
            case REMOVE -> Standing.REMOVED;
        };
    }

    /**
     * Returns whether a learner was taken out in order to become a voter. It then asks to join by itself, and votes
     * once it has caught up. False if this node no longer leads, since the next leader may not know that change.
     */
    private boolean isTakenOut(String node) {
        RaftConfiguration leading = replica.changes().members();
        return leading != null && KnownMembers.member(leading, node) == null;
    }

    private void changeMembers(MemberChange change, String node, Consumer<@Nullable StoreException> done) {
        String learner = KnownMembers.member(members().learners(), node);
        if (change == MemberChange.PROMOTE && learner != null) {
            replica.changes()
                    .admit(
                            learner,
                            true,
                            () -> transport.connect(node),
                            () -> register.set(node, Standing.VOTER, failure -> {}),
                            failure -> {
                                if (failure == null) {
                                    events.made(MemberEvent.PROMOTED, node);
                                }
                                done.accept(isTakenOut(node) ? null : failure);
                            });
        } else if (change == MemberChange.REMOVE) {
            replica.changes().dismiss(node, done); // Even if it is no member yet: it may be joining now.
        } else {
            done.accept(null); // The node becomes a member when it asks.
        }
    }
}
