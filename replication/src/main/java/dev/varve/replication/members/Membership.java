package dev.varve.replication.members;

import dev.varve.commands.CommandRights;
import dev.varve.commands.Outcome;
import dev.varve.commands.Sender;
import dev.varve.commands.users.Users;
import dev.varve.replication.group.ShardPlaces;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.Transfers;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.RaftConfiguration;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the members and the leader of the cluster on request. Any node accepts requests. The leader makes the change
 * itself; another node forwards the request to it, in one hop. Thread-safe.
 */
public final class Membership {

    private static final Logger logger = LoggerFactory.getLogger(Membership.class);

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1,64}");

    /** Pause between two attempts. */
    private static final int PAUSE_MILLIS = 100;

    private final ReplicaNode replica;
    private final LeaderTransfer leaderTransfer;
    private final Supplier<@Nullable String> leader;
    private final RaftTransport transport;
    private final KnownMembers known;
    private final MemberRegister register;
    private final Users users;

    /**
     * The nodes that are being changed here, with the term in which the change started. Each node has one change at a
     * time, because the end of one change says nothing about the effects of another.
     */
    private final Map<String, Long> changing = new ConcurrentHashMap<>();

    private volatile @Nullable ShardPlaces shards;

    /** @param leader returns the name of the leader, or null if it is unknown */
    public Membership(
            ReplicaNode replica,
            LeaderTransfer leaderTransfer,
            Supplier<@Nullable String> leader,
            RaftTransport transport,
            KnownMembers known,
            MemberRegister register,
            Users users) {
        this.replica = replica;
        this.leaderTransfer = leaderTransfer;
        this.leader = leader;
        this.transport = transport;
        this.known = known;
        this.register = register;
        this.users = users;
        transport.handle(MessageIds.CHANGE, this::asked);
    }

    /** Refuses from now on to remove a node that has a replica of a shard. */
    public void keepNodesOf(ShardPlaces places) {
        shards = places;
    }

    /**
     * Makes a change; see {@link ServedStore#change}. Waits for a leader if there is none. A transfer of leadership
     * also waits until no other change is in progress. So does each change in a cluster with shards, since its balancer
     * makes changes too. A change of members with an unknown outcome is requested again. If it was already made, it is
     * answered as done.
     *
     * @param leftMillis returns the remaining time
     */
    public void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            LongSupplier leftMillis,
            Consumer<@Nullable StoreException> callback) {
        change(change, node, sender, leftMillis, null, callback);
    }

    /** @param unknown the failure of the last attempt with an unknown outcome; null if there was none */
    private void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            LongSupplier leftMillis,
            @Nullable StoreException unknown,
            Consumer<@Nullable StoreException> callback) {
        attempt(change, node, sender, leftMillis.getAsLong(), failure -> {
            boolean transfers = change == MemberChange.TRANSFER;
            StoreException last = failure != null && failure.kind() == Kind.OUTCOME_UNKNOWN ? failure : unknown;
            boolean again = failure != null
                    && switch (failure.kind()) {
                        case NO_LEADER -> true;
                        // After an unknown outcome, the last attempt may still be in progress.
                        case OVERLOADED ->
                            transfers || unknown != null || replica.state().isSharded();
                        case OUTCOME_UNKNOWN -> !transfers;
                        default -> false;
                    };
            if (again && leftMillis.getAsLong() > PAUSE_MILLIS) {
                transport.scheduleOnWorker(
                        () -> change(change, node, sender, leftMillis, last, callback), PAUSE_MILLIS);
            } else {
                callback.accept(again && last != null ? last : failure);
            }
        });
    }

    private void attempt(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            long timeoutMillis,
            Consumer<@Nullable StoreException> callback) {
        String leads = leader.get();
        if (leads == null) {
            callback.accept(new StoreException(Kind.NO_LEADER, "no leader is known; nothing was changed"));
        } else if (leads.equals(transport.identity().node())) {
            // A transfer blocks, and the caller may be the event loop of many clients.
            transport.scheduleOnWorker(() -> changeHere(change, node, sender, callback), 0);
        } else {
            byte[] body = new BodyWriter(64)
                    .u8(change.number())
                    .text(node == null ? "" : node)
                    .text(sender.user())
                    .i64(sender.usersRevision())
                    .i64(sender.secretId())
                    .bytes();
            transport.call(leads, MessageIds.CHANGE, body, Math.max(1, timeoutMillis), new Answered(callback));
        }
    }

    /** Receives the leader's answer. */
    private record Answered(Consumer<@Nullable StoreException> callback) implements CallCallback {

        @Override
        public void answered(byte[] body) {
            try {
                callback.accept(
                        CommandCodec.decodeAnswer(body) instanceof Outcome.Failed failed ? failed.failure() : null);
            } catch (IllegalArgumentException e) {
                failed(false, String.valueOf(e.getMessage()));
            }
        }

        @Override
        public void failed(boolean unsent, String why) {
            callback.accept(new StoreException(
                    unsent ? Kind.NO_LEADER : Kind.OUTCOME_UNKNOWN, "the leader did not answer: " + why));
        }
    }

    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        MemberChange change = MemberChange.of(in.u8());
        String node = in.text();
        Sender sender = new Sender(in.textOr(Sender.ANONYMOUS.user()), in.i64Or(0), in.i64Or(0));
        if (change == null) {
            throw new IllegalArgumentException("unknown kind of member change");
        }
        changeHere(
                change,
                node.isEmpty() ? null : node,
                sender,
                failure -> reply.answer(
                        CommandCodec.encode(failure == null ? new Outcome.Committed(0) : new Outcome.Failed(failure))));
    }

    private void changeHere(
            MemberChange change, @Nullable String node, Sender sender, Consumer<@Nullable StoreException> callback) {
        logger.info("requested change: {} {}", change, node == null ? "any node" : node);
        Consumer<@Nullable StoreException> done = failure -> {
            if (failure != null) {
                logger.info("change {} {} failed: {}", change, node, failure.getMessage());
            }
            callback.accept(failure);
        };
        long term = replica.leadingTerm();
        StoreException refusal = CommandRights.administration(users.find(sender.user(), sender.secretId()));
        if (term == 0 || sender.usersRevision() > replica.state().visibleRevision()) {
            callback.accept(
                    new StoreException(Kind.NO_LEADER, "the node does not lead its cluster yet; nothing was changed"));
        } else if (refusal != null) {
            done.accept(refusal);
        } else if (change == MemberChange.TRANSFER) {
            done.accept(
                    node == null
                            ? leaderTransfer.toAny(Transfers.REQUESTED)
                            : replica.changes().transfer(node));
        } else if (node == null || !NAME.matcher(node).matches()) {
            done.accept(new StoreException(
                    Kind.INVALID_ARGUMENT,
                    "invalid node name '" + node + "': use 1 to 64 letters, digits, '-', '_' or '.'"));
        } else if (!register.isLoaded(node)) { // The request is soon repeated.
            callback.accept(new StoreException(
                    Kind.NO_LEADER,
                    "the leader has not yet read from its disk what is registered for '" + node
                            + "'; nothing was changed"));
        } else {
            String trouble = trouble(change, node);
            if (isDone(change, node)) {
                done.accept(null);
            } else if (trouble != null) {
                done.accept(new StoreException(Kind.INVALID_ARGUMENT, trouble));
            } else if (change == MemberChange.REMOVE && leadsAmongOthers(node)) {
                // A leader that is no member would still be counted by Raft, and could answer reads with old values.
                StoreException refused = leaderTransfer.toAny("the node is being removed");
                done.accept(
                        refused != null && refused.kind() != Kind.OVERLOADED
                                ? refused
                                : new StoreException(
                                        Kind.NO_LEADER, "another node must become leader first; nothing was changed"));
            } else {
                alone(node, term, ended -> makeChange(change, node, ended), done);
            }
        }
    }

    /** Runs a change of a node, unless another one is in progress. */
    private void alone(
            String node,
            long term,
            Consumer<Consumer<@Nullable StoreException>> change,
            Consumer<@Nullable StoreException> done) {
        if (Objects.equals(changing.put(node, term), term)) {
            done.accept(new StoreException(
                    Kind.OVERLOADED, "another change of '" + node + "' is in progress; nothing was changed"));
        } else {
            change.accept(failure -> {
                changing.remove(node, term);
                done.accept(failure);
            });
        }
    }

    /** Returns whether an operator has added a node as a learner, or that cannot be read. May wait for the disk. */
    public boolean staysLearner(String node) {
        try {
            return register.standing(node) == MemberRegister.Standing.LEARNER;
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
        long term = replica.leadingTerm();
        String member =
                KnownMembers.member(votes ? members().learners() : members().voters(), node);
        if (term == 0 || node.equals(transport.identity().node())) {
            callback.accept(new StoreException(Kind.NO_LEADER, "only another leader can do that; nothing was changed"));
        } else if (member == null || (votes && enoughVoters(node) != null)) {
            callback.accept(new StoreException(Kind.OVERLOADED, "the members have changed; nothing was changed"));
        } else if (votes) {
            alone(node, term, ended -> makeChange(MemberChange.PROMOTE, node, ended), callback);
        } else {
            alone(node, term, ended -> demote(node, member, ended), callback);
        }
    }

    /**
     * Takes a voter out and adds it again, as a promotion does. If the second step fails, a running node asks to join
     * by itself.
     */
    private void demote(String node, String member, Consumer<@Nullable StoreException> done) {
        register.set(node, MemberRegister.Standing.SPARE, unregistered -> {
            if (unregistered != null) {
                done.accept(unregistered);
                return;
            }
            replica.changes().dismiss(node, refused -> {
                if (refused != null) {
                    complete(node, MemberRegister.Standing.SPARE, refused, done);
                } else {
                    replica.changes().admit(member, false, () -> false, () -> {}, done);
                }
            });
        });
    }

    private boolean leadsAmongOthers(String node) {
        return node.equals(transport.identity().node()) && members().voters().size() > 1;
    }

    /** Returns the members, with a change that was just made, even if this node's own disk is slow to store it. */
    private RaftConfiguration members() {
        RaftConfiguration leading = replica.changes().members();
        return leading == null ? known.members() : leading;
    }

    private void makeChange(MemberChange change, String node, Consumer<@Nullable StoreException> done) {
        MemberRegister.Standing asLearner = register.asLearner(register.standingNow(node));
        // The standing is registered first, so that any later leader can complete an interrupted change.
        register.set(node, standing(change), failure -> {
            if (failure != null) {
                done.accept(failure);
            } else {
                changeMembers(change, node, refused -> complete(node, asLearner, refused, done));
            }
        });
    }

    /**
     * Completes a change. If it failed and the node is still a member, registers the node's actual standing again.
     *
     * @param asLearner that standing if the node does not vote
     */
    private void complete(
            String node,
            MemberRegister.Standing asLearner,
            @Nullable StoreException trouble,
            Consumer<@Nullable StoreException> done) {
        if (trouble == null || trouble.kind() == Kind.OUTCOME_UNKNOWN || KnownMembers.member(members(), node) == null) {
            done.accept(trouble);
            return;
        }
        boolean votes = KnownMembers.member(members().voters(), node) != null;
        register.set(
                node,
                votes ? MemberRegister.Standing.VOTER : asLearner,
                failure -> done.accept(
                        failure == null
                                ? trouble
                                : new StoreException(Kind.OUTCOME_UNKNOWN, trouble.getMessage(), failure)));
    }

    /**
     * Returns whether a change was already made, for example when its answer was lost. A promoted learner votes once it
     * has caught up.
     */
    private boolean isDone(MemberChange change, String node) {
        MemberRegister.Standing standing = register.standingNow(node);
        return switch (change) {
            case REMOVE -> standing == MemberRegister.Standing.REMOVED && KnownMembers.member(members(), node) == null;
            case PROMOTE ->
                standing == MemberRegister.Standing.VOTER
                        && KnownMembers.member(members().learners(), node) == null;
            case ADD, ADD_LEARNER, TRANSFER -> false;
        };
    }

    /** Returns why a change makes no sense, or null. */
    private @Nullable String trouble(MemberChange change, String node) {
        boolean votes = KnownMembers.member(members().voters(), node) != null;
        boolean learns = KnownMembers.member(members().learners(), node) != null;
        return switch (change) {
            case ADD ->
                learns ? "'" + node + "' is a learner; run 'varve cluster promote " + node + "' to let it vote" : null;
            case ADD_LEARNER -> votes ? "'" + node + "' is a voting member; remove it first" : null;
            case PROMOTE -> learns ? enoughVoters(node) : "'" + node + "' is not a learner of the cluster";
            case REMOVE ->
                votes || learns || isInvited(node) ? replicasOn(node) : "'" + node + "' is not a member of the cluster";
            case TRANSFER -> null;
        };
    }

    private @Nullable String enoughVoters(String node) {
        return replica.state().isSharded() && JoinAdmission.isSurplusVoter(members(), node)
                ? "the root of a sharded cluster needs no more than " + JoinAdmission.SHARDED_VOTERS_MAX
                        + " voters; remove one first. As a learner, '" + node + "' can still vote in shards"
                : null;
    }

    private @Nullable String replicasOn(String node) {
        ShardPlaces places = shards;
        List<String> there = places == null
                ? List.of()
                : places.shards().stream()
                        .filter(shard -> places.nodes(shard).contains(node))
                        .map(String::valueOf)
                        .toList();
        return there.isEmpty()
                ? null
                : "'" + node + "' has replicas of these shards: " + String.join(", ", there)
                        + ". Move them first, with 'varve cluster drain " + node + "'";
    }

    private boolean isInvited(String node) {
        MemberRegister.Standing standing = register.standingNow(node);
        return standing != null && standing != MemberRegister.Standing.REMOVED;
    }

    private static MemberRegister.Standing standing(MemberChange change) {
        return switch (change) {
            case ADD, PROMOTE, TRANSFER -> MemberRegister.Standing.VOTER;
            case ADD_LEARNER -> MemberRegister.Standing.LEARNER;
            case REMOVE -> MemberRegister.Standing.REMOVED;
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
                            () -> register.set(node, MemberRegister.Standing.VOTER, failure -> {}),
                            failure -> done.accept(isTakenOut(node) ? null : failure));
        } else if (change == MemberChange.REMOVE) {
            replica.changes().dismiss(node, done); // Even if it is no member yet: it may be joining now.
        } else {
            done.accept(null); // The node becomes a member when it asks.
        }
    }
}
