package dev.varve.replication.group;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Counts the other members that have applied a revision, by asking them, and answers them. Thread-safe. */
public final class AppliedQuestions {

    /** Asks whether a node has applied a revision. The node waits so long for it. */
    public record Question(long revision, int waitMillis) {}

    public static final Rpc<Question, Boolean> CALL = Rpc.of(
            MessageIds.APPLIED,
            Codec.ofFields(
                    (out, it) -> out.i64(it.revision).i32(it.waitMillis), in -> new Question(in.i64(), in.i32())),
            Codec.BOOLEAN);

    /** A member that lacks the revision answers after this time, and is asked again in the next round. */
    private static final int ROUND_MILLIS = 100;

    private static final int PAUSE_MILLIS = 20;

    private final Peers peers;
    private final RaftTransport transport;
    private final Supplier<List<String>> others;
    private volatile boolean closed;

    /** Waits until this node has applied a revision; see {@code Replica.awaitRevision}. */
    @FunctionalInterface
    public interface Applied {
        void await(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback);
    }

    /** @param others returns the names of the other members */
    public AppliedQuestions(Peers peers, RaftTransport transport, Supplier<List<String>> others) {
        this.peers = peers;
        this.transport = transport;
        this.others = others;
    }

    /** Starts to answer the questions of the members. */
    public void answer(Applied applied) {
        transport.handle(
                CALL.number(),
                CALL.handledBy(it -> Tasks.future(done -> applied.await(
                                it.revision, peers.in(it.waitMillis).nanos(), done))
                        .handle((_, late) -> late == null)));
    }

    /**
     * Asks until so many members have the revision, or the deadline has passed. Never blocks.
     *
     * @param callback receives the most members that had it in one round
     */
    public void count(Tenant tenant, long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        Question question = new Question(revision, ROUND_MILLIS);
        Deadline deadline = peers.at(deadlineNanos);
        AtomicInteger most = new AtomicInteger();
        Runnable rounds = () -> {
            while (!closed && most.accumulateAndGet(round(question), Math::max) < wanted && !deadline.hasPassed()) {
                deadline.sleep(PAUSE_MILLIS);
            }
        };
        peers.run(tenant, rounds, failure -> {
            if (failure != null && failure.kind() == StoreException.Kind.OVERLOADED && !deadline.hasPassed()) {
                transport.schedule(() -> count(tenant, revision, wanted, deadlineNanos, callback), PAUSE_MILLIS);
            } else {
                callback.accept(most.get());
            }
        });
    }

    private int round(Question question) {
        Peers.Answers<Boolean> answers =
                peers.all(others.get(), transport.shard(), CALL, question, peers.in(2L * ROUND_MILLIS));
        return Collections.frequency(answers.values().values(), true);
    }

    /** Ends each count after its present round. */
    public void close() {
        closed = true;
    }
}
