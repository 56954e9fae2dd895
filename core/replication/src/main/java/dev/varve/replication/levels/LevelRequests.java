package dev.varve.replication.levels;

import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Brings the requests for a higher level to the leader of a group, in one hop. Thread-safe. */
public final class LevelRequests {

    /** Asks for a level. {@code ofShard} says that a shard has it already. */
    public record Request(int level, boolean ofShard) {}

    /** A failure of the leader is an answer here. */
    public static final Rpc<Request, Outcome> CALL = Rpc.of(
            MessageIds.LEVEL,
            Codec.ofFields(
                    (out, it) -> it.ofShard ? out.i32(it.level).u8(1) : out.i32(it.level),
                    in -> new Request(in.i32(), in.u8Or(0) == 1)),
            Codec.of(CommandCodec::encode, CommandCodec::decodeAnswer));

    static final long ASK_MILLIS = 5000;

    /** Writes across shards can cause many requests, which must leave room for the node's own calls. */
    static final Tenant TENANT = Tenant.user("(levels)");

    private final Peers peers;
    private final int shard;
    private final IntSupplier level;
    private final int highest;
    private final Supplier<@Nullable String> leader;
    private final Raise raise;
    private final Raise adopt;

    /** Raises the level on the leader. The callback receives null once the row is committed, or why it is not. */
    @FunctionalInterface
    public interface Raise {
        void to(int level, long timeoutMillis, Consumer<@Nullable StoreException> callback);
    }

    /**
     * @param level the level of the group, as far as this node has applied its log
     * @param highest the highest level that this node can read and allows
     * @param leader returns the name of the leader, or null if it is unknown
     * @param adopt like {@code raise}, for a level that a shard has already
     */
    public LevelRequests(
            Peers peers,
            RaftTransport transport,
            IntSupplier level,
            int highest,
            Supplier<@Nullable String> leader,
            Raise raise,
            Raise adopt) {
        this.peers = peers;
        this.shard = transport.shard();
        this.level = level;
        this.highest = highest;
        this.leader = leader;
        this.raise = raise;
        this.adopt = adopt;
        transport.handle(
                CALL.number(),
                CALL.handledBy(request -> Tasks.future(done -> asked(request, done))
                        .handle((_, failure) -> failure == null
                                ? new Outcome.Committed(0)
                                : new Outcome.Failed(Tasks.reason(failure)))));
    }

    /** Ensures that the group has a level; the callback receives null then, or why it has not. */
    public void require(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        String leads = leader.get();
        if (wanted <= level.getAsInt()) {
            callback.accept(null);
        } else if (wanted > highest && wanted <= ClusterLevel.HIGHEST) {
            callback.accept(LevelRaising.forbidden(peers.node(), highest));
        } else if (leads == null) {
            callback.accept(new StoreException(Kind.NO_LEADER, "no leader is known; nothing was written"));
        } else if (leads.equals(peers.node())) {
            raise.to(wanted, timeoutMillis, callback);
        } else {
            var _ = peers.send(leads, shard, CALL, new Request(wanted, false), TENANT, peers.in(timeoutMillis))
                    .whenComplete((outcome, silence) -> callback.accept(
                            silence != null
                                    ? unanswered(leads, Tasks.reason(silence))
                                    : outcome instanceof Outcome.Failed failed ? failed.failure() : null));
        }
    }

    private static StoreException unanswered(String leader, StoreException why) {
        return why.outcomeUnknown()
                ? new StoreException(Kind.NO_LEADER, "node '" + leader + "' did not answer: " + why.getMessage(), why)
                : why;
    }

    /** Tells the leader that a shard has a level. Nothing reports the outcome, so the caller repeats this. */
    public void adopt(int ofShard) {
        String leads = leader.get();
        if (leads != null) {
            var _ = peers.send(leads, shard, CALL, new Request(ofShard, true), TENANT, peers.in(ASK_MILLIS));
        }
    }

    private void asked(Request request, Consumer<@Nullable StoreException> callback) {
        if (!peers.node().equals(leader.get())) {
            callback.accept(
                    new StoreException(Kind.NO_LEADER, "the node does not lead its cluster; nothing was written"));
        } else if (request.ofShard && request.level <= ClusterLevel.HIGHEST) {
            adopt.to(request.level, 0, callback);
        } else {
            require(request.level, ASK_MILLIS, callback);
        }
    }
}
