package dev.varve.shardserver.reads;

import dev.varve.replication.rpc.Deadline;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets tasks with the same question share the work for its answer. One round runs at a time, and serves all tasks that
 * have arrived before it began. If it fails, one of them makes the next round. Thread-safe.
 */
final class SharedRounds<Q, A> {

    /** The tasks with one question. Guarded by the map. */
    private static final class Line<A> {
        int tasks;
        long begun;

        /** The last round that has succeeded, and its answer. */
        long answered;

        @Nullable
        A answer;

        CompletableFuture<Boolean> ended = CompletableFuture.completedFuture(true);
    }

    private final Map<Q, Line<A>> lines = new HashMap<>();

    /** Returns the answer of a round that begins after this call; null if other rounds last until the deadline. */
    @Nullable
    A ask(Q question, Deadline deadline, Supplier<A> round) {
        Line<A> line;
        long earlier;
        synchronized (lines) {
            line = lines.computeIfAbsent(question, _ -> new Line<>());
            line.tasks++;
            earlier = line.begun;
        }
        try {
            while (true) {
                CompletableFuture<Boolean> ended;
                boolean isOwn;
                synchronized (lines) {
                    if (line.answered > earlier) {
                        return line.answer;
                    }
                    isOwn = line.ended.isDone();
                    if (isOwn) {
                        line.begun++;
                        line.ended = new CompletableFuture<>();
                    }
                    ended = line.ended;
                }
                if (isOwn) {
                    return run(line, ended, round);
                } else if (!deadline.await(ended)) {
                    return null;
                }
            }
        } finally {
            synchronized (lines) {
                if (--line.tasks == 0) {
                    lines.remove(question);
                }
            }
        }
    }

    private A run(Line<A> line, CompletableFuture<Boolean> ended, Supplier<A> round) {
        try {
            A answer = round.get();
            synchronized (lines) {
                line.answer = answer;
                line.answered = line.begun;
            }
            return answer;
        } finally {
            ended.complete(true);
        }
    }
}
