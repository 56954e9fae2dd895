package dev.varve.replication.scans;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.format.RaftConfiguration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Asks other members for the keys behind their {@linkplain ScanCursors cursors}, and answers them. Thread-safe. */
public final class CursorQuestions implements ScanCursors.Others {

    /** Asks for the key behind a cursor, for a user. */
    public record Question(long cursor, String user) {}

    public static final Rpc<Question, Optional<byte[]>> CALL = Rpc.of(
            MessageIds.CURSOR,
            Codec.ofFields((out, it) -> out.i64(it.cursor).text(it.user), in -> new Question(in.i64(), in.textOr(""))),
            Codec.ofFields(
                    (out, key) -> key.isPresent() ? out.u8(1).shortBytes(key.get()) : out.u8(0),
                    in -> in.u8() == 0 ? Optional.empty() : Optional.of(in.shortBytes())));

    /** A member that does not answer in this time has probably died, and its cursors with it. */
    private static final long ANSWER_MILLIS = 2000;

    private final Peers peers;
    private final Supplier<RaftConfiguration> members;

    public CursorQuestions(Peers peers, Supplier<RaftConfiguration> members) {
        this.peers = peers;
        this.members = members;
    }

    /** Answers the questions of other members from now on. */
    public static void answer(RaftTransport transport, ScanCursors own) {
        transport.handle(CALL.number(), CALL.handledBy(it -> {
            byte[] key = own.given(it.cursor);
            own.pass(it.user, it.cursor);
            return CompletableFuture.completedFuture(Optional.ofNullable(key));
        }));
    }

    @Override
    public void ask(int giver, String user, long cursor, long deadlineNanos, Consumer<byte @Nullable []> callback) {
        RaftConfiguration now = members.get();
        String node = Stream.concat(now.voters().stream(), now.learners().stream())
                .filter(member -> ScanCursors.isGiver(ScanCursors.hash(member), giver))
                .map(MessageIds::node)
                .findFirst()
                .orElse(null);
        if (node == null) {
            callback.accept(null);
            return;
        }
        Deadline deadline = peers.at(deadlineNanos).atMost(ANSWER_MILLIS);
        var _ = peers.start(Tenant.user(user), () -> peers.call(node, 0, CALL, new Question(cursor, user), deadline))
                .whenComplete((key, failure) -> callback.accept(failure == null ? key.orElse(null) : null));
    }
}
