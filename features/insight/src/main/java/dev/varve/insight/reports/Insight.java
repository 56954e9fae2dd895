package dev.varve.insight.reports;

import dev.varve.protocol.History;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.SpaceUsage;
import dev.varve.protocol.TopLoad;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.Questions;
import dev.varve.service.admin.Questions.Topic;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Answers what the nodes do, as JSON for one user. The user's rights on this node decide which keys appear, also in the
 * reports of other nodes. Nothing blocks. A result fails with a {@link ServiceException}. Thread-safe.
 */
public final class Insight {

    /** Other nodes must answer within a second, so they count no longer than this. */
    private static final long OTHERS_COUNT_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(600);

    /** The most time that a count leaves for its answer. */
    private static final long ANSWER_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);

    /** Counts the space under a prefix, until a deadline or until it is abandoned. Must not block. */
    @FunctionalInterface
    public interface Counter {
        CompletionStage<SpaceUsage> count(
                byte[] prefix, byte[] separator, int childrenMax, long deadlineNanos, BooleanSupplier abandoned);
    }

    /**
     * What this node knows, with all keys.
     *
     * @param slow returns at most so many slow requests
     */
    public record Sources(
            HistoryRecorder history, IntFunction<SlowRequests> slow, Supplier<TopLoad> top, Counter usage) {}

    private final ServedStore served;
    private final LongSupplier ticker;
    private final Counter counter;
    private final NodeSurvey<History> history;
    private final NodeSurvey<SlowRequests> slow;
    private final NodeSurvey<TopLoad> top;
    private final NodeSurvey<SpaceUsage> usage;

    /**
     * Starts to answer the other nodes.
     *
     * @param work makes and reads the reports. It throws a {@link ServiceException} if too much is waiting
     */
    public Insight(ServedStore served, Questions questions, Sources sources, Executor work, LongSupplier ticker) {
        this.served = served;
        this.ticker = ticker;
        this.counter = sources.usage();
        Supplier<String> node = () -> served.view().node();
        history = new NodeSurvey<>(
                questions,
                Topic.HISTORY,
                History.FORM,
                node,
                work,
                question -> now(sources.history().report(question.get() != 0, question.getLong())));
        slow = new NodeSurvey<>(
                questions,
                Topic.SLOW,
                SlowRequests.FORM,
                node,
                work,
                question -> now(sources.slow().apply(question.getInt())));
        top = new NodeSurvey<>(
                questions,
                Topic.TOP,
                TopLoad.FORM,
                node,
                work,
                question -> now(sources.top().get()));
        usage = new NodeSurvey<>(questions, Topic.USAGE, SpaceUsage.FORM, node, work, this::countForOtherNode);
    }

    private static <T> CompletionStage<T> now(T report) {
        return CompletableFuture.completedFuture(report);
    }

    /** Returns the number of nodes from which {@code allNodes} may get a report. */
    public int nodes() {
        return served.view().members().size();
    }

    /** Returns the intervals of the last day, or of the last ten minutes, that end after a time. */
    public CompletionStage<byte[]> history(boolean allNodes, boolean ofDay, long afterSeconds) {
        byte[] question = ByteBuffer.allocate(1 + Long.BYTES)
                .put((byte) (ofDay ? 1 : 0))
                .putLong(afterSeconds)
                .array();
        return history.ask(question, allNodes ? question : null, report -> report);
    }

    /** Returns the last slow requests, at most {@code limit} of each node. */
    public CompletionStage<byte[]> slow(Caller caller, boolean allNodes, int limit) {
        byte[] question = ByteBuffer.allocate(Integer.BYTES).putInt(limit).array();
        return slow.ask(question, allNodes ? question : null, report -> report.shownIf(readable(caller)));
    }

    /** Returns the busiest keys, prefixes, users and clients. */
    public CompletionStage<byte[]> top(Caller caller, boolean allNodes) {
        byte[] question = {};
        return top.ask(question, allNodes ? question : null, report -> report.shownIf(readable(caller)));
    }

    /** Uses the present rights, since they may have changed while the request waited. */
    private static Predicate<byte[]> readable(Caller caller) {
        User user = caller.current().user();
        return start -> user.may(Right.Kind.READ, start); // A right covers all keys that begin with its prefix.
    }

    /**
     * Returns the space under a prefix. The count stops in time for an answer before the deadline.
     *
     * @param separator empty for a slash or a colon
     * @param abandoned true once nobody waits for the answer. Called from another thread
     * @throws ServiceException if the caller may not read all keys under the prefix
     */
    public CompletionStage<byte[]> usage(
            Caller caller,
            boolean allNodes,
            byte[] prefix,
            byte[] separator,
            int limit,
            long deadlineNanos,
            BooleanSupplier abandoned) {
        RangeQuery range = RangeQuery.prefix(prefix);
        caller.require(Permission.READ, range);
        long leftNanos = deadlineNanos - ticker.getAsLong();
        long nanos = leftNanos - Math.min(leftNanos / 3, ANSWER_NANOS_MAX);
        return usage.ask(
                () -> counter.count(prefix, separator, limit, ticker.getAsLong() + nanos, abandoned),
                allNodes ? usageQuestion(prefix, separator, limit, Math.min(nanos, OTHERS_COUNT_NANOS_MAX)) : null,
                report -> {
                    caller.current().require(Permission.READ, range);
                    return report;
                });
    }

    private static byte[] usageQuestion(byte[] prefix, byte[] separator, int limit, long nanos) {
        return ByteBuffer.allocate(3 * Integer.BYTES + Long.BYTES + prefix.length + separator.length)
                .putInt(prefix.length)
                .put(prefix)
                .putInt(separator.length)
                .put(separator)
                .putInt(limit)
                .putLong(nanos)
                .array();
    }

    private CompletionStage<SpaceUsage> countForOtherNode(ByteBuffer question) {
        return counter.count(
                bytes(question),
                bytes(question),
                question.getInt(),
                ticker.getAsLong() + question.getLong(),
                () -> false);
    }

    private static byte[] bytes(ByteBuffer question) {
        byte[] bytes = new byte[Math.min(question.getInt(), question.remaining())];
        question.get(bytes);
        return bytes;
    }
}
