package dev.varve.server.resp;

import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.service.Caller;
import dev.varve.service.Consistency;
import dev.varve.service.KeyState;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.StatesReader;
import dev.varve.service.Write;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import java.util.ArrayList;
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
        Write plain = watched.isEmpty() ? plan.plainWrite(connection.server().limits()) : null;
        if (plan.operations().isEmpty()) {
            connection.answer(
                    request,
                    out -> plan.reply().write(List.of(), connection.server().now(), out));
        } else if (plan.onlyReads() && watched.isEmpty()) {
            read(request, plan);
        } else {
            write(request.within(WRITE_NANOS), plan, plain, watched);
        }
    }

    private void runInTurn(Request request, Plan plan, Map<byte[], Long> watched) {
        try {
            Write plain =
                    watched.isEmpty() ? plan.plainWrite(connection.server().limits()) : null;
            write(request.until(connection.loop().now() + WRITE_NANOS), plan, plain, watched);
        } catch (ServiceException e) {
            connection.fail(request, e);
        }
    }

    private void write(Request request, Plan plan, @Nullable Write plain, Map<byte[], Long> watched) {
        Caller caller = connection.login().caller(); // Before the reply is queued, since this can fail.
        submitShared();
        if (plain != null) {
            PlainReply reply = new PlainReply(connection, request, plan);
            connection.enqueue(reply);
            connection.server().keys().write(caller, plain, terms(request), reply);
        } else {
            TransactionReply reply = new TransactionReply(connection, caller, request, plan, watched);
            int valueBytesMax = plan.returnsValues() ? values.add(reply) : Integer.MAX_VALUE;
            connection.enqueue(reply);
            reply.submit(valueBytesMax);
        }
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
        PlainReply reply = new PlainReply(connection, request, plan);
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
            try {
                connection.server().keys().write(write.caller(), write.write(), write.terms(), write);
            } catch (ServiceException e) { // Such as a secret that has just expired.
                write.failed(e);
            }
        }
    }

    static WriteTerms terms(Request request) {
        return new WriteTerms(null, null, request.deadlineNanos() - MARGIN_NANOS);
    }

    private void read(Request request, Plan plan) {
        List<Operation.Get> keys = new ArrayList<>(plan.operations().size());
        plan.operations().forEach(operation -> keys.add((Operation.Get) operation));
        new StatesReply(connection, request, keys) {
            @Override
            public void states(List<@Nullable KeyState> states) {
                List<Result> results = new ArrayList<>(states.size());
                int bytes = REPLY_BYTES;
                for (KeyState state : states) {
                    results.add(
                            state == null
                                    ? new Result(null, 0, null)
                                    : new Result(null, state.deadlineMicros(), state.value()));
                    bytes += state == null || state.value().length == 0 ? 0 : VALUE_HEAD_BYTES + state.value().length;
                }
                reply(
                        bytes,
                        out -> plan.reply().write(results, connection.server().now(), out));
            }
        }.start(connection.session().readsOwnCopy() ? Consistency.STALE : Consistency.LINEARIZABLE);
    }

    /** A read of some keys. */
    abstract static class StatesReply extends PendingRead implements StatesReader {

        private final List<Operation.Get> keys;

        StatesReply(RespConnection connection, Request request, List<Operation.Get> keys) {
            super(connection, request);
            this.keys = keys;
        }

        @Override
        final void begin(ReadTerms terms) {
            connection().server().keys().states(connection().login().caller(), keys, terms, this);
        }
    }

    /** The reply to a write that does not depend on the old value. */
    static final class PlainReply extends RespConnection.Reply implements WriteOutcome {

        private final RespServer server;
        private final Plan plan;
        private boolean made = true;

        PlainReply(RespConnection connection, Request request, Plan plan) {
            super(connection, request, connection.reader().takeLease());
            this.server = connection.server();
            this.plan = plan;
        }

        @Override
        public void committed(long revision, long[] counters) {
            complete(null);
        }

        @Override
        public void conditionFailed(int condition, long keyRevision) {
            made = false;
            complete(null);
        }

        @Override
        public void failed(ServiceException failure) {
            complete(Errors.problem(failure));
        }

        @Override
        void write(RespWriter out) {
            plan.reply().write(plan.done(made), server.now(), out);
        }
    }
}
