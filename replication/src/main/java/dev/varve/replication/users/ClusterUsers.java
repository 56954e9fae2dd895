package dev.varve.replication.users;

import dev.varve.commands.Consistency;
import dev.varve.commands.Sender;
import dev.varve.commands.users.UserChange;
import dev.varve.commands.users.UserDecision.Refusal;
import dev.varve.commands.users.UserOutcome;
import dev.varve.commands.users.Users;
import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.messages.UserCodec;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The users of a cluster, on one node. The leader decides changes; another node sends them to it. Thread-safe. */
public final class ClusterUsers implements ServedUsers {

    /** Pause before another attempt. */
    private static final long PAUSE_MILLIS = 50;

    /** The time that the leader has for the round before a forwarded change. */
    private static final long DECIDE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** For how long an answer waits at most until all nodes have applied a change. */
    private static final long SPREAD_MILLIS = 2_000;

    /** For how long it waits at most until all shards have the change. That outlasts an election. */
    private static final long SHARDS_MILLIS = 4_000;

    private final Users users;
    private final UserWriter writer;
    private final GroupRequests requests;
    private final RaftTransport transport;
    private final Supplier<@Nullable String> leader;
    private final Supplier<List<String>> others;
    private final Applied applied;
    private final Shards shards;
    private final Ticker ticker;
    private final ReplicaNode replica;

    /** True once this node has applied all changes of users that it must not miss. */
    private volatile boolean complete;

    /** Waits until this node has applied a revision; see {@code Replica.awaitRevision}. */
    @FunctionalInterface
    public interface Applied {
        void await(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback);
    }

    /** Waits until all shards have a change; see {@link UserSpread#await}. */
    @FunctionalInterface
    public interface Shards {
        void await(long revision, long timeoutMillis, Consumer<List<Integer>> lacking);
    }

    /**
     * @param users the users of the store
     * @param leader returns the name of the leader, or null if it is unknown
     * @param others returns the names of the other members
     */
    public ClusterUsers(
            ReplicaNode replica,
            Users users,
            GroupRequests requests,
            RaftTransport transport,
            Supplier<@Nullable String> leader,
            Supplier<List<String>> others,
            Applied applied,
            Shards shards,
            Ticker ticker) {
        this.users = users;
        this.writer = new UserWriter(users, requests::decide);
        this.requests = requests;
        this.transport = transport;
        this.leader = leader;
        this.others = others;
        this.applied = applied;
        this.shards = shards;
        this.ticker = ticker;
        this.replica = replica;
        transport.handle(MessageIds.USERS, this::asked);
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
    public void change(UserChange change, Sender sender, long deadlineNanos, Consumer<UserOutcome> callback) {
        attempt(change, sender, deadlineNanos, outcome -> {
            StoreException failure = outcome.failure();
            if (failure != null && failure.kind() == Kind.NO_LEADER && leftMillis(deadlineNanos) > PAUSE_MILLIS) {
                transport.scheduleOnWorker(() -> change(change, sender, deadlineNanos, callback), PAUSE_MILLIS);
            } else if (failure != null || outcome.refusal() != null) {
                callback.accept(outcome);
            } else {
                spread(outcome.revision(), deadlineNanos, () -> callback.accept(outcome));
            }
        });
    }

    private void attempt(UserChange change, Sender sender, long deadlineNanos, Consumer<UserOutcome> callback) {
        String leads = leader.get();
        if (leads == null) {
            callback.accept(
                    UserOutcome.failed(new StoreException(Kind.NO_LEADER, "no leader is known; nothing was changed")));
        } else if (leads.equals(transport.identity().node())) {
            decide(change, sender, deadlineNanos, callback);
        } else {
            transport.call(
                    leads,
                    MessageIds.USERS,
                    UserCodec.encode(new UserCodec.Forwarded(sender, change)),
                    Math.max(1, leftMillis(deadlineNanos)),
                    new Answered(callback));
        }
    }

    /**
     * Decides a change on this node, which leads. A refusal is an answer from the applied state. So the change is
     * decided after a round that has made sure that the state is current.
     */
    private void decide(UserChange change, Sender sender, long deadlineNanos, Consumer<UserOutcome> callback) {
        requests.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
            if (failure == null) {
                writer.change(change, sender, outcome -> awaitShards(change, outcome, deadlineNanos, callback));
            } else {
                callback.accept(UserOutcome.failed(failure));
            }
        });
    }

    /** Passes an outcome on once all shards have the users that it reports. Otherwise the change fails. */
    private void awaitShards(
            UserChange change, UserOutcome outcome, long deadlineNanos, Consumer<UserOutcome> callback) {
        if (outcome.failure() != null || (outcome.refusal() != null && !mayBeRepetition(change, outcome))) {
            callback.accept(outcome);
        } else {
            confirm(outcome, deadlineNanos, callback);
        }
    }

    @Override
    public void confirm(UserOutcome outcome, long deadlineNanos, Consumer<UserOutcome> callback) {
        shards.await(
                outcome.refusal() == null ? outcome.revision() : users.table().revision(),
                Math.clamp(leftMillis(deadlineNanos) / 4 * 3, 1, SHARDS_MILLIS),
                lacking -> callback.accept(lacking.isEmpty() ? outcome : outcome.unconfirmedBy(lacking)));
    }

    /** Returns whether a refusal could mean that an earlier request has made the change, such as "no such user". */
    private static boolean mayBeRepetition(UserChange change, UserOutcome refused) {
        return refused.refusal() == Refusal.NO_SUCH_USER
                || refused.refusal() == Refusal.CONDITION_FAILED
                || change instanceof UserChange.OfLibraries;
    }

    /**
     * Waits until this node and all that it reaches have applied a change. A client may use a new secret on any of
     * them at once. A node that takes too long is not waited for: the change is made all the same.
     */
    private void spread(long revision, long deadlineNanos, Runnable then) {
        int millis = spreadMillis(deadlineNanos);
        byte[] question = new BodyWriter(12).i64(revision).i32(millis).bytes();
        List<String> reached = others.get().stream().filter(transport::connect).toList();
        CallFuture[] answers = new CallFuture[reached.size() + 1];
        for (int i = 0; i < reached.size(); i++) {
            answers[i] = new CallFuture();
            transport.call(reached.get(i), MessageIds.APPLIED, question, millis, answers[i]);
        }
        CallFuture here = new CallFuture();
        answers[reached.size()] = here;
        applied.await(revision, after(millis), late -> here.answered(question));
        var _ = CompletableFuture.allOf(answers).whenComplete((nothing, failure) -> then.run());
    }

    private int spreadMillis(long deadlineNanos) {
        return Math.clamp(leftMillis(deadlineNanos) / 2, 1, (int) SPREAD_MILLIS);
    }

    private long after(long millis) {
        return ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(millis);
    }

    private long leftMillis(long deadlineNanos) {
        return TimeUnit.NANOSECONDS.toMillis(deadlineNanos - ticker.nanos());
    }

    /** Receives the leader's answer. */
    private record Answered(Consumer<UserOutcome> callback) implements CallCallback {

        @Override
        public void answered(byte[] body) {
            UserOutcome outcome;
            try {
                outcome = UserCodec.decodeOutcome(body);
            } catch (IllegalArgumentException e) {
                failed(false, String.valueOf(e.getMessage()));
                return;
            }
            callback.accept(outcome);
        }

        @Override
        public void failed(boolean unsent, String why) {
            callback.accept(UserOutcome.failed(new StoreException(
                    unsent ? Kind.NO_LEADER : Kind.OUTCOME_UNKNOWN, "the leader did not answer: " + why)));
        }
    }

    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        UserCodec.Forwarded forwarded = UserCodec.decode(body);
        decide(
                forwarded.change(),
                forwarded.sender(),
                ticker.nanos() + DECIDE_NANOS,
                outcome -> reply.answer(UserCodec.encode(outcome)));
    }
}
