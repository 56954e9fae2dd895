package dev.varve.replication.members;

import dev.varve.commands.Outcome;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.ClusterLevel;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Brings the requests for a higher level to the leader of a group, in one hop. Thread-safe. */
public final class LevelRequests {

    private static final long ASK_MILLIS = 5000;

    private final RaftTransport transport;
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
            RaftTransport transport,
            IntSupplier level,
            int highest,
            Supplier<@Nullable String> leader,
            Raise raise,
            Raise adopt) {
        this.transport = transport;
        this.level = level;
        this.highest = highest;
        this.leader = leader;
        this.raise = raise;
        this.adopt = adopt;
        transport.handle(MessageIds.LEVEL, this::asked);
    }

    /** Ensures that the group has a level; see {@code Replica.requireLevel}. */
    public void require(int wanted, long timeoutMillis, Consumer<@Nullable StoreException> callback) {
        String leads = leader.get();
        if (wanted <= level.getAsInt()) {
            callback.accept(null);
        } else if (wanted > highest && wanted <= ClusterLevel.HIGHEST) {
            callback.accept(LevelRaising.forbidden(
                    wanted, "node '" + transport.identity().node() + "'", highest));
        } else if (leads == null) {
            callback.accept(new StoreException(Kind.NO_LEADER, "no leader is known; nothing was written"));
        } else if (leads.equals(transport.identity().node())) {
            raise.to(wanted, timeoutMillis, callback);
        } else {
            byte[] body = new BodyWriter(4).i32(wanted).bytes();
            transport.call(leads, MessageIds.LEVEL, body, Math.max(1, timeoutMillis), new CallCallback() {
                @Override
                public void answered(byte[] answer) {
                    StoreException failure = LevelRaising.refusal(wanted, "node '" + leads + "'");
                    try {
                        failure = CommandCodec.decodeAnswer(answer) instanceof Outcome.Failed failed
                                ? failed.failure()
                                : null;
                    } finally {
                        callback.accept(failure);
                    }
                }

                @Override
                public void failed(boolean unsent, String why) {
                    callback.accept(
                            unsent
                                    ? new StoreException(Kind.NO_LEADER, "the leader did not answer: " + why)
                                    : LevelRaising.refusal(wanted, "node '" + leads + "' (" + why + ")"));
                }
            });
        }
    }

    /** Tells the leader that a shard has a level. Nothing reports the outcome, so the caller repeats this. */
    public void adopt(int ofShard) {
        String leads = leader.get();
        if (transport.identity().node().equals(leads)) {
            adopt.to(ofShard, 0, _ -> {});
        } else if (leads != null) {
            byte[] body = new BodyWriter(5).i32(ofShard).u8(1).bytes();
            transport.call(leads, MessageIds.LEVEL, body, ASK_MILLIS, new CallFuture());
        }
    }

    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        BodyReader in = new BodyReader(body);
        int wanted = in.i32();
        boolean ofShard = in.u8Or(0) == 1 && wanted <= ClusterLevel.HIGHEST;
        Consumer<@Nullable StoreException> callback = failure -> reply.answer(
                CommandCodec.encode(failure == null ? new Outcome.Committed(0) : new Outcome.Failed(failure)));
        if (!Objects.equals(leader.get(), transport.identity().node())) {
            callback.accept(
                    new StoreException(Kind.NO_LEADER, "the node does not lead its cluster; nothing was written"));
        } else if (ofShard) {
            adopt.to(wanted, 0, callback);
        } else {
            require(wanted, ASK_MILLIS, callback);
        }
    }
}
