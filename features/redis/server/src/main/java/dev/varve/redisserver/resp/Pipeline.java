package dev.varve.redisserver.resp;

import dev.varve.http.net.PendingAnswer;
import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.http.traffic.ClientWaits;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.redis.RedisCall;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadRequest;
import dev.varve.service.ServiceException;
import dev.varve.storage.memory.Allocator;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Commands of one connection that go to the store together. If the store refuses them as a whole, nothing is written,
 * and {@link PlanRunner} submits them singly. Used on the connection's event loop, unless a method says otherwise.
 */
abstract class Pipeline extends PendingAnswer implements ReadRequest {

    static final int COMMANDS_MAX = 128;

    /** The limit for the commands of a pipeline, and for their replies. A single command may exceed it. */
    static final int BYTES_MAX = 1 << 20;

    /** Replies to several commands need no reserved memory up to this size. A writable socket takes as much. */
    private static final int FREE_BYTES = 128 << 10;

    private static final Problem LOST_READ = new Problem(
            ErrorCode.NOT_READY, "the read was sent with a write whose outcome is unknown. Send it again", "");

    final RespConnection connection;
    final List<PipedCommand> commands;
    long deadlineNanos;

    /** What the commands hold of the budget for large requests. */
    private final long argumentBytes;

    private volatile long replyBytes;

    private boolean awaitsMemory;

    /** Read by any thread. */
    private volatile boolean over;

    Pipeline(RespConnection connection, List<PipedCommand> commands, long deadlineNanos) {
        super(connection, 0);
        this.connection = connection;
        this.commands = commands;
        this.deadlineNanos = deadlineNanos;
        this.argumentBytes = largeBytes(commands);
    }

    /** Submits the commands. */
    abstract void start();

    /** Returns the error for a pipeline whose deadline has passed. */
    abstract Problem ifLate();

    /** Returns whether the store still has the arguments, although the pipeline is over. */
    boolean isInFlight() {
        return false;
    }

    @Override
    public final Request request() {
        return commands.getFirst().request();
    }

    final boolean isShared() {
        return commands.size() > 1;
    }

    final boolean isOver() {
        return over;
    }

    /** Called some times a second. */
    void tick(long now) {
        if (now - deadlineNanos <= 0 || awaitsOutcome()) {
            return;
        } else if (awaitsMemory) {
            fail(Refusals.overloaded("No memory became free for the request before its deadline."));
        } else if (connection.server().keys().homes().isSharded()) {
            refuse(ifLate()); // Only one of its shards may be late.
        } else {
            fail(ifLate());
        }
    }

    /** Returns whether a blocked client's try is in flight. The store ends it when it knows the outcome. */
    private boolean awaitsOutcome() {
        return isInFlight() && commands.getFirst().task instanceof RedisCall call && call.isRepeatedUntilKnown();
    }

    // ---- Memory for the replies ----

    /** The size of replies that need no reserved memory. */
    final int freeBytes() {
        return isShared() ? FREE_BYTES : PendingRead.SMALL_BYTES_MAX;
    }

    @Override
    public final long memoryFor(int valueBytes) {
        RespServer server = connection.server();
        if (valueBytes > server.shareBytes() || (isShared() && valueBytes > BYTES_MAX && !readsOneBitmap())) {
            throw new ServiceException(ServiceException.Kind.TOO_LARGE, server.exceedsShare("the reply", valueBytes));
        } else if (valueBytes <= freeBytes()) {
            return 0;
        } else if (!fitsBesideArguments(valueBytes)) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "the reply of " + valueBytes + " bytes does not fit into memory beside the command's arguments."
                            + " Read the values with another command, or start the server with a larger --memory");
        }
        return valueBytes;
    }

    /** May be called from any thread. */
    final boolean fitsBesideArguments(long replyBytes) {
        return request().sizeBytes() + replyBytes
                <= connection.loop().network().memory().commandBytes();
    }

    /** Returns whether all commands read bits of one string. That is read once, and the replies are short. */
    private boolean readsOneBitmap() {
        return commands.stream()
                .map(PipedCommand::request)
                .allMatch(each -> each.command().equals("getbit")
                        && Arrays.equals(each.key(), request().key()));
    }

    @Override
    public final void withMemory(long bytes, Runnable then) {
        setAwaitsMemory(true);
        connection.backlog().expect(Allocator.sizeOf(bytes), connection.plans().heldBytes(this), granted -> {
            replyBytes = granted;
            setAwaitsMemory(false);
            then.run();
        });
        connection.plans().hurry();
    }

    @Override
    public final long heldBytes() {
        return argumentBytes + replyBytes;
    }

    private void setAwaitsMemory(boolean waits) {
        if (waits && !awaitsMemory) {
            connection.waits().begin(ClientWaits.Kind.RESULT_MEMORY);
        } else if (!waits && awaitsMemory) {
            connection.waits().end(ClientWaits.Kind.RESULT_MEMORY);
        }
        awaitsMemory = waits;
    }

    @Override
    public final void waitsFor(Wait wait) {
        connection.waitsFor(wait);
    }

    @Override
    public final void cancelIfClientLeaves(Future<?> task) {
        connection.cancelIfClientLeaves(task);
    }

    @Override
    public final Executor suspend() {
        return step -> connection.later(() -> {
            if (!over) {
                step.run();
            }
        });
    }

    // ---- The end ----

    /** Gives each command its part of the results; null if a watched key has changed. */
    final void succeed(@Nullable List<Result> results) {
        connection.backlog().chargeRest();
        close();
        int begin = 0;
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            begin = command.succeed(results, begin);
        }
        connection.plans().answered(commands, true);
    }

    /** Handles a failure of the whole pipeline. If nothing was written, it may concern only one of the commands. */
    final void refuse(Problem problem) {
        if (isShared() && problem.code() != ErrorCode.OUTCOME_UNKNOWN) {
            split(false);
        } else {
            fail(problem);
        }
    }

    /** Has the commands submitted again, one at a time. */
    final void split(boolean complete) {
        leave();
        for (PipedCommand command : commands) {
            command.alone = true;
            command.complete |= complete;
        }
        connection.plans().putBack(commands);
    }

    final void fail(Problem problem) {
        boolean unknown = problem.code() == ErrorCode.OUTCOME_UNKNOWN;
        if (isInFlight()) {
            connection.waits().mark(ClientWaits.Mark.WRITE);
        }
        close();
        for (PipedCommand command : commands) {
            command.end(unknown && command.onlyReads ? LOST_READ : problem);
        }
        connection.plans().answered(commands, !unknown && !problem.code().retryLater());
    }

    /** Ends the pipeline without a reply. */
    final void close() {
        leave();
        if (!isInFlight()) {
            release(connection, commands);
        }
    }

    /** Frees what the pipeline holds while it is in flight. */
    void leave() {
        over = true;
        setAwaitsMemory(false);
        connection.backlog().arrived();
        connection.plans().left();
    }

    /** Returns what commands hold of the budget for large requests. */
    static long largeBytes(Iterable<PipedCommand> commands) {
        long bytes = 0;
        for (PipedCommand command : commands) {
            bytes += RequestMemory.isLarge(command.heldBytes) ? command.heldBytes : 0;
        }
        return bytes;
    }

    /** Frees the memory of commands, with one call for all small ones. */
    static void release(RespConnection connection, Iterable<PipedCommand> commands) {
        RequestMemory memory = connection.loop().network().memory();
        long small = 0;
        Tenant tenant = Tenant.ANONYMOUS;
        for (PipedCommand command : commands) {
            if (RequestMemory.isLarge(command.heldBytes) || (small > 0 && !tenant.equals(command.leaseTenant()))) {
                memory.release(command.leaseTenant(), command.heldBytes);
            } else {
                tenant = command.leaseTenant();
                small += command.heldBytes;
            }
            command.heldBytes = 0;
        }
        if (small > 0) {
            memory.of(0).release(tenant, small);
        }
    }
}
