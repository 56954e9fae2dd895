package dev.varve.replication.members;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/** Counts the other members that have applied a revision, by asking them. Thread-safe. */
public final class AppliedQuestions {

    /** A member that lacks the revision answers after this time, and is asked again in the next round. */
    private static final int ROUND_MILLIS = 100;

    private static final int PAUSE_MILLIS = 20;

    /** Raft's own calls share the links, and must always find room. */
    private static final int ROUNDS_MAX = 128;

    private final RaftTransport transport;
    private final Supplier<List<String>> others;
    private final Ticker ticker;
    private final Semaphore rounds = new Semaphore(ROUNDS_MAX);

    /** @param others returns the names of the other members */
    public AppliedQuestions(RaftTransport transport, Supplier<List<String>> others, Ticker ticker) {
        this.transport = transport;
        this.others = others;
        this.ticker = ticker;
    }

    /** Asks until so many members have the revision, or the deadline has passed. Never blocks. */
    public void count(long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        count(revision, wanted, deadlineNanos, callback, 0);
    }

    private void count(long revision, int wanted, long deadlineNanos, IntConsumer callback, int known) {
        IntConsumer counted = count -> {
            int most = Math.max(known, count);
            if (most >= wanted || ticker.nanos() - deadlineNanos >= 0) {
                callback.accept(most);
            } else {
                transport.schedule(() -> count(revision, wanted, deadlineNanos, callback, most), PAUSE_MILLIS);
            }
        };
        if (!rounds.tryAcquire()) {
            counted.accept(0);
            return;
        }
        byte[] question = new BodyWriter(12).i64(revision).i32(ROUND_MILLIS).bytes();
        List<CallFuture> answers = new ArrayList<>();
        for (String node : others.get()) {
            CallFuture answer = new CallFuture();
            answers.add(answer);
            transport.call(node, MessageIds.APPLIED, question, 2L * ROUND_MILLIS, answer);
        }
        var _ = CompletableFuture.allOf(answers.toArray(CallFuture[]::new)).whenComplete((nothing, failure) -> {
            rounds.release();
            counted.accept(
                    (int) answers.stream().filter(AppliedQuestions::isYes).count());
        });
    }

    private static boolean isYes(CallFuture answer) {
        return !answer.isCompletedExceptionally() && Arrays.equals(answer.join(), new byte[] {1});
    }
}
