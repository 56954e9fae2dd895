package dev.varve.server.resp;

import dev.varve.commands.Consistency;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteTerms;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Carries out the plans of one connection. Writes are pipelined, and small {@code SET}s that arrive together become one
 * write. A read waits until all earlier writes are answered. Used only on the connection's event loop.
 */
final class PlanRunner {

    private static final int REPLY_BYTES = 64;
    private static final int VALUE_HEAD_BYTES = 16;

    /**
     * The time in which a write gets a reply. Some clients close the connection after three seconds without one, and
     * send the write again, which could then take effect twice.
     */
    static final long WRITE_NANOS = TimeUnit.MILLISECONDS.toNanos(2500);

    /** A write that no leader takes fails this much earlier, so that the client learns that nothing was written. */
    private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final RespConnection connection;
    private final ValueReplies values;

    /** The {@code SET}s of this read that are not submitted yet, or null. */
    private @Nullable SharedWrite shared;

    PlanRunner(RespConnection connection) {
        this.connection = connection;
        this.values = new ValueReplies(connection);
    }

    /** The unanswered writes whose replies have stored values. */
    ValueReplies values() {
        return values;
    }

    void run(Request request, Plan plan) {
        run(request, plan, Map.of());
    }

    /** @param watched revisions that keys must still have; otherwise the reply is nil */
    void run(Request request, Plan plan, Map<byte[], Long> watched) {
        if (values.blocks(plan, watched) && !(plan.onlyReads() && watched.isEmpty())) {
            connection.reader().whenFirst(() -> runInTurn(request, plan, watched));
            return;
        }
        Operation.Set set = watched.isEmpty() ? plan.plainSet() : null;
        if (set != null && SharedWrite.isSmall(set, connection.server().limits())) {
            share(request.within(WRITE_NANOS), plan, set);
            return;
        }

        if (plan.operations().isEmpty()) {
            connection.answer(
                    request,
                    out -> plan.reply().write(List.of(), connection.server().now(), out));
        } else if (plan.onlyReads() && watched.isEmpty()) {
            read(request, plan);
        } else {
            write(request.within(WRITE_NANOS), plan, watched);
        }
    }

    private void runInTurn(Request request, Plan plan, Map<byte[], Long> watched) {
        try {

            write(request.until(connection.loop().now() + WRITE_NANOS), plan, watched);
        } catch (ServiceException e) {
            connection.fail(request, e);
        }
    }

    private void write(Request request, Plan plan, Map<byte[], Long> watched) {
        Caller caller = connection.login().caller(); // Before the reply is queued, since this can fail.
        submitShared();
        WriteReply reply = new WriteReply(connection, caller, request, plan, watched);
        int valueBytesMax = plan.returnsValues() ? values.add(reply) : Integer.MAX_VALUE;
        connection.enqueue(reply);
        reply.submit(valueBytesMax);
    }

    private void share(Request request, Plan plan, Operation.Set set) {
        Caller caller = connection.login().caller();
        caller.require(Permission.WRITE, set.key()); // The other keys do not depend on this right.
        SharedWrite write = shared;
        if (write == null || !write.caller().equals(caller)) {
            submitShared();
            write = new SharedWrite(caller, terms(request));
            shared = write;
        }
        WriteReply reply = new WriteReply(connection, caller, request, plan, Map.of());
        write.add(set, reply);
        connection.enqueue(reply);
        if (write.isFull()) {
            submitShared();
        }
    }

    /** Submits the {@code SET}s that were gathered. Called before any other write, and when all input is decoded. */
    void submitShared() {
        SharedWrite write = shared;
        shared = null;
        if (write != null) {
            connection.server().keys().write(write.caller(), write.write(), write.terms(), write);
        }
    }

    static WriteTerms terms(Request request) {
        return new WriteTerms(null, null, request.deadlineNanos() - MARGIN_NANOS);
    }

    private void read(Request request, Plan plan) {
        new ResultsReply(connection, request, plan.operations()) {
            @Override
            public void results(List<Result> results) {
                int bytes = REPLY_BYTES;
                for (Result result : results) {
                    byte[] value = result.value();
                    bytes += value == null || value.length == 0 ? 0 : VALUE_HEAD_BYTES + value.length;
                }
                reply(
                        bytes,
                        out -> plan.reply().write(results, connection.server().now(), out));
            }
        }.start(connection.session().readsOwnCopy() ? Consistency.STALE : Consistency.LINEARIZABLE);
    }

    /** The reply to operations that only read. */
    abstract static class ResultsReply extends PendingRead implements ResultsReader {
        private final List<Operation> operations;

        ResultsReply(RespConnection connection, Request request, List<Operation> operations) {
            super(connection, request);
            this.operations = operations;
        }

        @Override
        final void begin(ReadTerms terms) {
            connection().server().keys().read(connection().login().caller(), operations, terms, this);
        }
    }
}
