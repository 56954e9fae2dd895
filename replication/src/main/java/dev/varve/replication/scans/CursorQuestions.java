package dev.varve.replication.scans;

import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Ticker;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Asks other members for the keys behind their {@linkplain ScanCursors cursors}, and answers them. Thread-safe. */
public final class CursorQuestions implements ScanCursors.Others {

    /** A member that does not answer in this time has probably died, and its cursors with it. */
    private static final long ANSWER_MILLIS = 2000;

    /** Pause before another attempt while a member has not reported yet which messages it answers. */
    private static final long PAUSE_MILLIS = 20;

    private final RaftTransport transport;
    private final Supplier<RaftConfiguration> members;
    private final Supplier<PeerStatusTable> statuses;
    private final Ticker ticker;

    public CursorQuestions(
            RaftTransport transport,
            Supplier<RaftConfiguration> members,
            Supplier<PeerStatusTable> statuses,
            Ticker ticker) {
        this.transport = transport;
        this.members = members;
        this.statuses = statuses;
        this.ticker = ticker;
    }

    /** Answers the questions of other members from now on. */
    public void answer(ScanCursors own) {
        transport.handle(MessageIds.CURSOR, (from, body, reply) -> {
            BodyReader in = new BodyReader(body);
            long cursor = in.i64();
            byte[] key = own.given(cursor);
            own.pass(in.textOr(""), cursor);
            reply.answer(
                    key == null
                            ? new BodyWriter(1).u8(0).bytes()
                            : new BodyWriter(3 + key.length)
                                    .u8(1)
                                    .shortBytes(key)
                                    .bytes());
        });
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
        } else {
            long patience = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(ANSWER_MILLIS);
            ask(
                    node,
                    new BodyWriter(64).i64(cursor).text(user).bytes(),
                    Math.min(deadlineNanos - patience, 0) + patience,
                    callback);
        }
    }

    private void ask(String node, byte[] question, long deadlineNanos, Consumer<byte @Nullable []> callback) {
        OptionalInt newest = statuses.get().newestMessage(node);
        long leftMillis = TimeUnit.NANOSECONDS.toMillis(deadlineNanos - ticker.nanos());
        if (leftMillis <= 0) {
            callback.accept(null);
        } else if (newest.isEmpty()) {
            transport.schedule(() -> ask(node, question, deadlineNanos, callback), PAUSE_MILLIS);
        } else if (newest.getAsInt() < MessageIds.CURSOR) {
            callback.accept(null);
        } else {

            transport.call(node, MessageIds.CURSOR, question, leftMillis, new Answered(callback));
        }
    }

    private record Answered(Consumer<byte @Nullable []> callback) implements CallCallback {

        @Override
        public void answered(byte[] body) {
            byte[] key;
            try {
                BodyReader in = new BodyReader(body);
                key = in.u8() == 0 ? null : in.shortBytes();
            } catch (IllegalArgumentException e) {
                key = null;
            }
            callback.accept(key);
        }

        @Override
        public void failed(boolean unsent, String why) {
            callback.accept(null);
        }
    }
}
