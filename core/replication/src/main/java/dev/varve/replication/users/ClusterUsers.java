package dev.varve.replication.users;

import dev.varve.replication.group.AppliedQuestions;
import dev.varve.replication.group.BaseLevel;
import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.messages.UserCodec;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.rpc.Backoff;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.UserDecision.Refusal;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.StateMachine;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The users of a cluster, on one node. The leader decides changes; another node sends them to it. Thread-safe. */
public final class ClusterUsers implements ServedUsers {

    /** The answer is a change or a refusal. A failure is thrown. */
    public static final Rpc<UserCodec.Forwarded, UserOutcome> CALL = Rpc.of(
            MessageIds.USERS,
            Codec.of(UserCodec::encode, UserCodec::decode),
            new Codec<>(
                    UserCodec::encode,
                    body -> unlessFailed(UserCodec.decodeOutcome(body)),
                    failure -> UserCodec.encode(UserOutcome.failed(Tasks.reason(failure)))));

    /** The time that the leader has for the round before a forwarded change. */
    private static final long DECIDE_MILLIS = 5_000;

    /** For how long an answer waits at most until all nodes have applied a change. */
    private static final long SPREAD_MILLIS = 2_000;

    /** For how long it waits at most until all shards have the change. That outlasts an election. */
    private static final long SHARDS_MILLIS = 4_000;

    private final Users users;
    private final UserWriter writer;
    private final GroupRequests requests;
    private final RaftTransport transport;
    private final Peers peers;
    private final Supplier<List<String>> others;
    private final Shards shards;
    private final ReplicaNode replica;

    /** True once this node has applied all changes of users that it must not miss. */
    private volatile boolean complete;

    /** Waits until all shards have a change. */
    @FunctionalInterface
    public interface Shards {
        void await(long revision, long timeoutMillis, Consumer<List<Integer>> lacking);
    }

    /**
     * @param users the users of the store
     * @param others returns the names of the other members
     */
    public ClusterUsers(
            ReplicaNode replica,
            Users users,
            GroupRequests requests,
            RaftTransport transport,
            Peers peers,
            Supplier<List<String>> others,
            Shards shards) {
        this.users = users;
        this.writer = new UserWriter(users, requests::decide);
        this.requests = requests;
        this.transport = transport;
        this.peers = peers;
        this.others = others;
        this.shards = shards;
        this.replica = replica;
        transport.handle(CALL.number(), CALL.handledBy(request -> decide(request, peers.in(DECIDE_MILLIS))));
    }

    @Override
    public Users known() {
        return users;
    }

    @Override
    public @Nullable String awaited() {
        if (!complete) {
            StateMachine state = replica.state();
            if (state.users().isBehind(state.log().lastIndex(), replica.status().appliedIndex())) {
                return "the node has not applied the last change of users yet, which takes a majority of the nodes";
            }
            if (!replica.hasJoined()) {
                return "the node has not applied the entry yet that makes it a member";
            }
            complete = true;
        }
        return users.trouble();
    }

    @Override
    public void change(SettingChange change, Sender sender, long deadlineNanos, Consumer<UserOutcome> callback) {
        Deadline deadline = peers.at(deadlineNanos);
        var _ = peers.start(sender.tenant(), () -> {
                    UserOutcome outcome = askLeader(new UserCodec.Forwarded(sender, change), deadline);
                    if (outcome.refusal() == null) {
                        spread(outcome.revision(), deadline);
                    }
                    return outcome;
                })
                .whenComplete((outcome, failure) ->
                        callback.accept(failure == null ? outcome : UserOutcome.failed(Tasks.reason(failure))));
    }

    private UserOutcome askLeader(UserCodec.Forwarded request, Deadline deadline) {
        // The message carries no deadline, but this node knows it.
        Supplier<UserOutcome> attempt = () -> {
            BaseLevel.require(replica.state().clusterLevel());
            return peers.node().equals(replica.leader())
                    ? Tasks.join(decide(request, deadline))
                    : peers.leaderOnce(0, CALL, request, deadline);
        };
        return new Backoff(deadline).repeat(attempt, Backoff.after(Kind.NO_LEADER));
    }

    private static UserOutcome unlessFailed(UserOutcome outcome) {
        StoreException failure = outcome.failure();
        if (failure != null) {
            throw failure;
        }
        return outcome;
    }

    /**
     * Decides a change on this node, which leads. A refusal is an answer from the applied state. So the change is
     * decided after a round that has made sure that the state is current. No task does this, so that the changes of one
     * node keep their order.
     */
    private CompletableFuture<UserOutcome> decide(UserCodec.Forwarded request, Deadline deadline) {
        CompletableFuture<UserOutcome> answer = new CompletableFuture<>();
        requests.awaitCurrent(Consistency.LINEARIZABLE, deadline.nanos(), failure -> {
            if (failure != null) {
                answer.completeExceptionally(failure);
                return;
            }
            writer.change(request.change(), request.sender(), outcome -> {
                if (needsShards(request.change(), outcome)) {
                    confirm(outcome, deadline.nanos(), answer::complete);
                } else {
                    answer.complete(outcome);
                }
            });
        });
        return answer.thenApply(ClusterUsers::unlessFailed);
    }

    @Override
    public void confirm(UserOutcome outcome, long deadlineNanos, Consumer<UserOutcome> callback) {
        shards.await(
                outcome.refusal() == null ? outcome.revision() : users.table().revision(),
                Math.clamp(peers.at(deadlineNanos).leftMillis() / 4 * 3, 1, SHARDS_MILLIS),
                lacking -> callback.accept(lacking.isEmpty() ? outcome : outcome.unconfirmedBy(lacking)));
    }

    /** A refusal such as "no such user" could mean that an earlier request has made the change. */
    private static boolean needsShards(SettingChange change, UserOutcome outcome) {
        return outcome.failure() == null
                && (outcome.refusal() == null
                        || outcome.refusal() == Refusal.NO_SUCH_USER
                        || outcome.refusal() == Refusal.CONDITION_FAILED
                        || change instanceof SettingChange.OfLibraries);
    }

    /**
     * Waits until this node and all that it reaches have applied a change. A client may use a new secret on any of
     * them at once. A node that takes too long is not waited for: the change is made all the same.
     */
    private void spread(long revision, Deadline deadline) {
        int millis = Math.clamp(deadline.leftMillis() / 2, 1, (int) SPREAD_MILLIS);
        List<String> nodes = Stream.concat(
                        Stream.of(peers.node()), others.get().stream().filter(transport::connect))
                .toList();
        var _ = peers.all(
                nodes, 0, AppliedQuestions.CALL, new AppliedQuestions.Question(revision, millis), peers.in(millis));
    }
}
