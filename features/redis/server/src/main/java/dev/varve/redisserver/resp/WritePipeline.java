package dev.varve.redisserver.resp;

import dev.varve.http.net.Refusals;
import dev.varve.protocol.Problem;
import dev.varve.redis.Origin;
import dev.varve.redis.Plan;
import dev.varve.redis.RedisCall;
import dev.varve.redis.Task;
import dev.varve.sequencer.WaitObserver;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import dev.varve.storage.KeyRange;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A pipeline that is one write, with a {@linkplain dev.varve.sequencer.Command#steps step} for each command that may
 * change something. The memory for its replies must be there before the write is made, but only the leader
 * knows their size. So it is first submitted with a small limit. If the replies are larger, the leader changes nothing
 * and reports their size, and the pipeline is submitted again when it has the memory.
 *
 * <p>The time of the write starts again whenever it advances, or the work ahead of it does.
 */
final class WritePipeline extends Pipeline implements WriteOutcome, WaitObserver {

    /** A write that no leader takes fails this much earlier, so that the client learns that nothing was written. */
    private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** A larger command or reply waits for its turn, and reports no progress. It gets the whole time of a request. */
    private static final int LARGE_BYTES = 8 << 20;

    private static final Result DONE = Result.of(true);

    private int replyBytesMax = freeBytes();
    private int operations;
    private boolean plain;
    private boolean hasSteps;
    private boolean inFlight;

    /** The key by which the write has found its shard; null until it is submitted. */
    private byte @Nullable [] home;

    /** When the write last advanced. Valid if {@link #hasAdvanced} is true. Any thread writes both. */
    private volatile long advancedNanos;

    private volatile boolean hasAdvanced;

    /** The store's count at the last tick; -1 before the first one. */
    private long largeWriteSteps = -1;

    // The outcome. Any thread writes it, before it completes this answer.
    private @Nullable List<Result> results;
    private @Nullable Problem failure;
    private long revision;

    WritePipeline(RespConnection connection, List<PipedCommand> commands, long deadlineNanos) {
        super(connection, commands, deadlineNanos);
    }

    /** Returns whether a plan only sets values, whatever the keys hold. Such changes need no read. */
    static boolean isPlain(Plan plan) {
        for (int i = 0; i < plan.operations().size(); i++) {
            Operation operation = plan.operations().get(i);
            if (!(operation instanceof Operation.Set set)
                    || set.only() != Operation.Set.Only.ALWAYS
                    || !set.expiry().equals(Expiry.NEVER)
                    || set.returnsOld()) {
                return false;
            }
        }
        return true;
    }

    @Override
    void start() {
        if (request().sizeBytes() > LARGE_BYTES) {
            deadlineNanos += connection.requestNanos() - connection.plans().writeNanos();
        }
        submit();
    }

    private void submit() {
        choose(Task.Form.DIRECT);
        PipedCommand first = commands.getFirst();
        boolean isLarge = exceedsBatch();
        Write write = isLarge ? null : plainWrite();
        plain = write != null;
        if (write == null) {
            if (isLarge || !onlySets()) {
                choose(Task.Form.CALL);
            }
            write = operations();
        }
        BitSet steps = steps();
        hasSteps = steps != null;
        if (steps != null) {
            write.inSteps(steps);
        }
        for (int i = 0; i < first.watched.size(); i++) {
            write.onlyIf(first.watched.get(i));
        }
        inFlight = true;
        home = connection.server().keys().homes().homeKey(write);
        write.observedBy(this);
        connection
                .server()
                .keys()
                .write(first.caller, write, new WriteTerms(null, null, deadlineNanos - MARGIN_NANOS), this);
    }

    /** Returns where the writing commands after the first one begin; null if there are none, or below level 10. */
    private @Nullable BitSet steps() {
        if (!isShared() || !connection.server().keys().takesSteps()) {
            return null;
        }
        BitSet starts = new BitSet(operations);
        for (int i = 0, at = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            starts.set(at, !command.onlyReads);
            at += command.submitted.operations().size();
        }
        starts.clear(starts.nextSetBit(0));
        return starts.isEmpty() ? null : starts;
    }

    /** Returns whether a transaction or {@code MSET} exceeds a batch. Only as calls can it be logged in parts. */
    private boolean exceedsBatch() {
        if (operations == 1 || isShared()) {
            return false;
        }
        List<Operation> own = commands.getFirst().submitted.operations();
        long bytes = 0;
        for (int i = 0; i < own.size(); i++) {
            bytes += SizeLimits.CHANGE_BYTES + own.get(i).sizeBytes();
        }
        return bytes > connection.server().limits().writeBytesMax();
    }

    /** Returns whether all commands are such as {@code SET EX}. In their direct form the leader need not read. */
    private boolean onlySets() {
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            List<Operation> own = command.submitted.operations();
            for (int j = 0; j < own.size(); j++) {
                if (!(command.task instanceof RedisCall && own.get(j) instanceof Operation.Set set && set.isBlind())) {
                    return false;
                }
            }
        }
        return true;
    }

    private void choose(Task.Form form) {
        operations = 0;
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            command.submitted = form == Task.Form.DIRECT ? command.direct : command.task.plan(form);
            operations += command.submitted.operations().size();
        }
    }

    /** Returns the write without operations, or null if it depends on old values. */
    private @Nullable Write plainWrite() {
        PipedCommand first = commands.getFirst();
        List<Operation> own = first.submitted.operations();
        if (!isShared()
                && own.getFirst().deletesAll()
                && own.stream().allMatch(Operation.DeleteAll.class::isInstance)) {
            return new Write().deleteRange(KeyRange.all());
        } else if (!first.watched.isEmpty()) {
            return null; // The conditions of a plain write need the right to write their keys.
        }
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            if (!isPlain(command.submitted)) {
                return null;
            }
        }
        Write write = new Write();
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            for (int j = 0; j < command.submitted.operations().size(); j++) {
                Operation operation = command.submitted.operations().get(j);
                Operation.Set set = (Operation.Set) operation;
                write.put(set.key(), set.value());
            }
        }
        return write;
    }

    private Write operations() {
        Write write = new Write();
        Set<String> carried = new HashSet<>();
        boolean returnsValues = false;
        boolean isMarked = false;
        Origin.Source origins = Origin.Source.of(
                connection.server().scripts().node(), commands.getFirst().caller.user());
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            for (int j = 0; j < command.submitted.operations().size(); j++) {
                Operation operation = command.submitted.operations().get(j);
                if (origins != null && operation instanceof Origin.Publisher publisher) {
                    operation = publisher.from(origins);
                }
                returnsValues |= operation.returnsValue();
                // One call says for all that they are a pipeline. Each script must know it.
                if (operation instanceof EncodedOperation encoded && !(isMarked && encoded instanceof RedisCall)) {
                    EncodedOperation formed = form(encoded, command, carried);
                    isMarked |= formed.isInPipeline();
                    write.add(formed);
                } else {
                    write.add(operation);
                }
            }
        }
        return write.continueOnFailure(returnsValues ? replyBytesMax : Integer.MAX_VALUE);
    }

    private EncodedOperation form(EncodedOperation operation, PipedCommand command, Set<String> carried) {
        return command.complete ? operation.complete(carried) : isShared() ? operation.inPipeline() : operation;
    }

    @Override
    Problem ifLate() {
        return inFlight ? Refusals.outcomeUnknown() : Refusals.deadlineExceeded();
    }

    @Override
    boolean isInFlight() {
        return inFlight;
    }

    @Override
    void tick(long now) {
        long steps = home == null ? -1 : connection.server().keys().largeWriteSteps(home);
        if (inFlight && largeWriteSteps >= 0 && steps > largeWriteSteps) {
            advanced(now);
        }
        largeWriteSteps = steps;
        if (hasAdvanced) {
            long nanos = countsFromNanos();
            deadlineNanos = Math.max(deadlineNanos, nanos + connection.plans().writeNanos());
            connection.plans().advanced(nanos);
        }
        super.tick(now);
    }

    // ---- From any thread ----

    /** Returns when the time of the write starts again. Some steps report no progress, and grow with the write. */
    private long countsFromNanos() {
        long nanos = advancedNanos;
        return nanos + Math.max(0, nanos - request().startNanos()) / WaitObserver.SILENCE_DIVISOR;
    }

    @Override
    public void advanced(long nanos) {
        if (!hasAdvanced || nanos - advancedNanos > 0) {
            advancedNanos = nanos;
            hasAdvanced = true;
        }
    }

    /** A client that has left may send the write again on another connection. So this copy must not start late. */
    @Override
    public long deadlineNanos(long firstNanos) {
        return !hasAdvanced || isOver() || connection.clientLeft()
                ? firstNanos
                : Math.max(firstNanos, countsFromNanos() + connection.plans().writeNanos() - MARGIN_NANOS);
    }

    @Override
    public void began(WaitObserver.Wait wait) {
        connection.waits().began(wait);
    }

    @Override
    public void ended(WaitObserver.Wait wait) {
        connection.waits().ended(wait);
    }

    @Override
    public void readDisk(long beginNanos, long endNanos) {
        connection.waits().readDisk(beginNanos, endNanos);
    }

    @Override
    public Executor eventLoop() {
        return connection.waits().eventLoop();
    }

    @Override
    public void committed(long committedRevision, List<Result> found) {
        revision = committedRevision;
        ended(plain ? Collections.nCopies(operations, DONE) : found, null);
    }

    @Override
    public void conditionFailed(int condition, long keyRevision) {
        ended(null, null);
    }

    @Override
    public void failed(ServiceException cause) {
        ended(null, Errors.problem(cause));
    }

    private void ended(@Nullable List<Result> found, @Nullable Problem problem) {
        results = found;
        failure = problem;
        complete(problem);
    }

    // ---- On the event loop again ----

    @Override
    protected void completed() {
        inFlight = false;
        if (revision > 0) {
            TrackingClient tracking = connection.tracking();
            long own = revision;
            for (int i = commands.size() - 1; tracking != null && i >= 0; i--) {
                tracking.wrote(commands.get(i), own);
                own -= hasSteps && !commands.get(i).onlyReads ? 1 : 0;
            }
        }
        List<Result> found = results;
        results = null; // They are charged only until they are sent, and the pipeline can live longer.
        Result refusal = found == null ? DONE : found.getFirst();
        if (isOver()) {
            release(connection, commands);
        } else if (failure != null) {
            refuse(failure);
        } else if (refusal.failure() == Result.Failure.SEND_AGAIN) {
            split(true);
        } else if (refusal.failure() == Result.Failure.RESULTS_TOO_LARGE) {
            awaitMemory((int) refusal.number());
        } else {
            succeed(found);
        }
    }

    private void awaitMemory(int neededBytes) {
        try {
            memoryFor(neededBytes);
        } catch (ServiceException e) {
            refuse(Errors.problem(e));
            return;
        }
        // Replies that have grown since the last attempt may grow again.
        long doubled = Math.min(2L * neededBytes, connection.server().shareBytes());
        replyBytesMax = replyBytesMax > freeBytes() && fitsBesideArguments(doubled) ? (int) doubled : neededBytes;
        deadlineNanos = connection.loop().now() + connection.requestNanos();
        withMemory(replyBytesMax, () -> {
            boolean isLarge = Math.max(request().sizeBytes(), neededBytes) > LARGE_BYTES;
            deadlineNanos = connection.loop().now()
                    + (isLarge ? connection.requestNanos() : connection.plans().writeNanos());
            submit();
        });
    }
}
