package dev.varve.server.resp;

import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Times;
import dev.varve.commands.operations.Transaction;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import dev.varve.service.TransactionOutcome;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The reply to a write that the leader computes. */
final class TransactionReply extends RespConnection.Reply implements TransactionOutcome {

    private final RespConnection connection;

    /** The user who sent the command. The connection may have another one when the write is submitted again. */
    private final Caller caller;

    private final Plan plan;
    private final Map<byte[], Long> watched;
    private final Times times;

    /** Null if a watched key has changed. */
    private @Nullable List<Result> results;

    TransactionReply(RespConnection connection, Caller caller, Request request, Plan plan, Map<byte[], Long> watched) {
        super(connection, request, connection.reader().takeLease());
        this.connection = connection;
        this.caller = caller;
        this.plan = plan;
        this.watched = watched;
        this.times = connection.server().now();
    }

    Plan plan() {
        return plan;
    }

    Map<byte[], Long> watched() {
        return watched;
    }

    /** Submits the write. If the values in its reply are larger, it goes to {@link ValueReplies#postpone}. */
    void submit(int valueBytesMax) {
        try {
            connection
                    .server()
                    .keys()
                    .transact(
                            caller,
                            new Transaction(plan.operations(), valueBytesMax),
                            watched,
                            PlanRunner.terms(request()),
                            this);
        } catch (ServiceException e) { // Such as a secret that has just expired.
            failed(e);
        }
    }

    @Override
    public void done(List<Result> found) {
        Result first = found.getFirst();
        if (first.failure() == Result.Failure.RESULTS_TOO_LARGE) {
            connection.later(() -> connection.plans().values().postpone(this, (int) first.number()));
        } else {
            results = found;
            complete(null);
        }
    }

    @Override
    public void conditionFailed() {
        complete(null);
    }

    @Override
    public void failed(ServiceException failure) {
        complete(Errors.problem(failure));
    }

    @Override
    int valueBytes() {
        int bytes = 0;
        if (results != null && problem() == null) {
            for (Result result : results) {
                byte[] value = result.value();
                bytes += value == null ? 0 : value.length;
            }
        }
        return bytes;
    }

    @Override
    void write(RespWriter out) {
        if (results == null) {
            out.nilArray();
        } else {
            plan.reply().write(results, times, out);
        }
    }
}
