package dev.varve.server.resp;

import dev.varve.commands.Write;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Times;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteOutcome;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The reply to a write. */
final class WriteReply extends RespConnection.Reply implements WriteOutcome {

    private final RespConnection connection;

    /** The user who sent the command. The connection may have another one when the write is submitted again. */
    private final Caller caller;

    private final Plan plan;
    private final Map<byte[], Long> watched;

    /** Null if a watched key has changed. */
    private @Nullable List<Result> results;

    /** Whether the write was submitted without operations. */
    private boolean plain = true;

    /** When the operations were submitted. Replies to plain writes have no times of keys. */
    private @Nullable Times times;

    WriteReply(RespConnection connection, Caller caller, Request request, Plan plan, Map<byte[], Long> watched) {
        super(connection, request, connection.reader().takeLease());
        this.connection = connection;
        this.caller = caller;
        this.plan = plan;
        this.watched = watched;
    }

    Plan plan() {
        return plan;
    }

    Map<byte[], Long> watched() {
        return watched;
    }

    /** Submits the write. If the values in its reply are larger, it goes to {@link ValueReplies#postpone}. */
    void submit(int valueBytesMax) {
        RespServer server = connection.server();
        Write write = plan.plainWrite(server.limits(), !watched.isEmpty());
        plain = write != null;
        if (write == null) {
            times = server.now();
            write = new Write().continueOnFailure(valueBytesMax);
            plan.operations().forEach(write::add);
        }
        for (Map.Entry<byte[], Long> key : watched.entrySet()) {
            write = key.getValue() == 0 ? write.ifAbsent(key.getKey()) : write.ifRevision(key.getKey(), key.getValue());
        }
        server.keys().write(caller, write, PlanRunner.terms(request()), this);
    }

    @Override
    public void committed(long revision, List<Result> found) {
        if (!plain && found.getFirst().failure() == Result.Failure.RESULTS_TOO_LARGE) {
            int valueBytes = (int) found.getFirst().number();
            connection.later(() -> connection.plans().values().postpone(this, valueBytes));
        } else {
            results = plain ? plan.done(true) : found;
            complete(null);
        }
    }

    @Override
    public void conditionFailed(int condition, long keyRevision) {
        results = watched.isEmpty() ? plan.done(false) : null;
        complete(null);
    }

    @Override
    public void failed(ServiceException failure) {
        complete(Errors.problem(failure));
    }

    @Override
    int valueBytes() {
        int bytes = 0;
        if (!plain && results != null && problem() == null) {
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
            plan.reply().write(results, times == null ? connection.server().now() : times, out);
        }
    }
}
