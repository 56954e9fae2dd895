package dev.varve.server.resp;

import dev.varve.commands.operations.Operation;
import dev.varve.service.ServiceException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The unanswered writes of a connection whose replies have stored values, such as {@code GETDEL}. The memory for such a
 * reply must be there before the write is made, but its size is known only to the leader.
 *
 * <p>So a write is first submitted with a small limit. If its values are larger, the leader changes nothing and reports
 * their size. The write is submitted again when its reply is the next one and has its memory. Later writes of the same
 * keys wait, which keeps their order. Watched keys count too. Used only on the connection's event loop.
 */
final class ValueReplies {

    /** The limit for a write that follows other unanswered ones. All of them fit into a writable socket's buffer. */
    private static final int PIPELINED_BYTES_MAX = 1 << 10;

    /** A postponed write cannot take effect, so it has no deadline at which its outcome would be unknown. */
    private static final long NEVER_NANOS = TimeUnit.DAYS.toNanos(365);

    private record Postponed(WriteReply reply, int valueBytes, long sinceNanos) {}

    private final RespConnection connection;
    private final Set<ByteBuffer> keys = new HashSet<>();
    private final List<Postponed> postponed = new ArrayList<>(0);

    /** Whether one of the writes deletes all keys. */
    private boolean allKeys;

    private boolean closed;

    ValueReplies(RespConnection connection) {
        this.connection = connection;
    }

    /** Returns whether a write has to wait until these are answered. */
    boolean blocks(Plan plan, Map<byte[], Long> watched) {
        return !keys.isEmpty()
                && !plan.operations().isEmpty()
                && (allKeys || deletesAll(plan) || keysOf(plan, watched).anyMatch(keys::contains));
    }

    /** Adds a write whose reply is not queued yet. Returns the limit with which it is submitted. */
    int add(WriteReply write) {
        allKeys |= deletesAll(write.plan());
        keysOf(write.plan(), write.watched()).forEach(keys::add);
        return connection.allAnswered() ? PendingRead.SMALL_BYTES_MAX : PIPELINED_BYTES_MAX;
    }

    /** Removes a write whose reply is being sent. */
    void remove(WriteReply write) {
        allKeys &= !deletesAll(write.plan());
        keysOf(write.plan(), write.watched()).forEach(keys::remove);
        connection.backlog().arrived();
    }

    private static boolean deletesAll(Plan plan) {
        return plan.operations().stream().anyMatch(Operation::deletesAll);
    }

    private static Stream<ByteBuffer> keysOf(Plan plan, Map<byte[], Long> watched) {
        return Stream.concat(
                        plan.operations().stream().flatMap(each -> each.keys().stream()), watched.keySet().stream())
                .map(ByteBuffer::wrap);
    }

    /** Takes a write that was not made, because its reply needs so much memory. */
    void postpone(WriteReply reply, int valueBytes) {
        if (closed || reply.problem() != null) { // Its deadline has passed.
            giveUp(reply);
            return;
        }
        long now = connection.loop().now();
        reply.waitUntil(now + NEVER_NANOS);
        postponed.add(new Postponed(reply, valueBytes, now));
        proceed(false);
    }

    /**
     * Submits the postponed write whose reply is the next one, if there is memory for it.
     *
     * @param urgent whether it has waited, and may pass other requests
     */
    void proceed(boolean urgent) {
        for (int i = 0; i < postponed.size(); i++) {
            Postponed next = postponed.get(i);
            if (!connection.isNext(next.reply)) {
                continue;
            }
            long now = connection.loop().now();
            if (connection.hasRoomForAnswers() && connection.backlog().expect(next.valueBytes, urgent)) {
                postponed.remove(i);
                next.reply.waitUntil(now + PlanRunner.WRITE_NANOS);
                next.reply.submit(next.valueBytes);
            } else if (now - next.sinceNanos > connection.requestNanos()) {
                postponed.remove(i);
                giveUp(next.reply);
            }
            return;
        }
    }

    /** Ends the postponed writes, which frees the memory of their commands. */
    void close() {
        closed = true;
        postponed.forEach(each -> giveUp(each.reply));
        postponed.clear();
    }

    private static void giveUp(WriteReply reply) {
        reply.failed(new ServiceException(
                ServiceException.Kind.OVERLOADED,
                "no memory became free for the reply (--memory); nothing was changed"));
    }
}
