package dev.varve.replication.members;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.users.ClusterUsers;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/** Counts the other members that have applied a revision, by asking them, and answers them. Thread-safe. */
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
    private final Set<Count> open = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    /** One request: the most members that had the revision in one round, and its answer. */
    private record Count(AtomicInteger known, CompletableFuture<Integer> answer) {}

    /** @param others returns the names of the other members */
    public AppliedQuestions(RaftTransport transport, Supplier<List<String>> others, Ticker ticker) {
        this.transport = transport;
        this.others = others;
        this.ticker = ticker;
    }

    /** Starts to answer the questions of the other members. */
    public void answer(ClusterUsers.Applied applied) {
        transport.handle(MessageIds.APPLIED, (from, body, reply) -> {
            BodyReader in = new BodyReader(body);
            applied.await(
                    in.i64(),
                    ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(in.i32()),
                    late -> reply.answer(
                            new BodyWriter(1).u8(late == null ? 1 : 0).bytes()));
        });
    }

    /** Asks until so many members have the revision, or the deadline has passed. Never blocks. */
    public void count(long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        Count count = new Count(new AtomicInteger(), new CompletableFuture<>());
        var _ = count.answer.thenAccept(callback::accept);
        open.add(count);
        if (closed) {
            end(count);
        } else {
            ask(revision, wanted, deadlineNanos, count);
        }
    }

    private void ask(long revision, int wanted, long deadlineNanos, Count count) {
        IntConsumer counted = members -> {
            int most = count.known.accumulateAndGet(members, Math::max);
            if (most >= wanted || ticker.nanos() - deadlineNanos >= 0) {
                end(count);
            } else {
                transport.schedule(() -> ask(revision, wanted, deadlineNanos, count), PAUSE_MILLIS);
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

    /** Answers all open counts and every later one with what is known. A closed transport starts no further round. */
    public void close() {
        closed = true;
        open.forEach(this::end);
    }

    private void end(Count count) {
        open.remove(count);
        count.answer.complete(count.known.get());
    }

    private static boolean isYes(CallFuture answer) {
        return !answer.isCompletedExceptionally() && Arrays.equals(answer.join(), new byte[] {1});
    }
}
