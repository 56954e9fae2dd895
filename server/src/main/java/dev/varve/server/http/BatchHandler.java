package dev.varve.server.http;

import dev.varve.commands.Write;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.server.net.Refusals;
import dev.varve.service.WriteTerms;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Parses and submits the batches of one connection. Small batches are parsed on the event loop, large ones on the read
 * pool, so that they do not delay other connections. Used only on the connection's event loop.
 */
final class BatchHandler {

    private static final int PARSED_ON_LOOP_BYTES_MAX = 64 << 10;

    private static final Logger logger = LoggerFactory.getLogger(BatchHandler.class);

    private final HttpConnection connection;
    /** The number of the parse in progress, counted from 1; 0 if there is none. */
    private long awaited;

    private long begunCount;

    /**
     * A parsed batch, or the reason why it was refused.
     *
     * @param answer how to answer it
     * @param entriesBytes the memory that was reserved for its entries
     */
    private record Parsed(
            @Nullable Write batch,
            WriteAnswer answer,
            @Nullable Problem problem,
            long entriesBytes) {

        static Parsed refused(Problem problem) {
            return new Parsed(null, WriteAnswer.OK, problem, 0);
        }
    }

    /** The form of the batches of one route. */
    @FunctionalInterface
    interface Form {
        /**
         * Parses a batch into the builder.
         *
         * @return how to answer it
         * @throws ProblemException if it has another form
         */
        WriteAnswer parse(byte[] json, BatchBuilder batch);
    }

    BatchHandler(HttpConnection connection) {
        this.connection = connection;
    }

    void begin(Request request, WriteTerms terms, byte[] json, Form form) {
        long leaseBytes = connection.reader().leaseBytes();
        Tenant tenant = connection.reader().leaseTenant();
        if (json.length <= PARSED_ON_LOOP_BYTES_MAX) {
            finish(request, terms, parse(json, form, tenant, leaseBytes));
            return;
        }
        long parse = ++begunCount;
        awaited = parse;
        boolean begun = connection.server().readPool().begin(tenant, () -> {
            Parsed parsed = parse(json, form, tenant, leaseBytes);
            connection.later(() -> {
                if (awaited == parse) {
                    awaited = 0;
                    finish(request, terms, parsed);
                    connection.reader().advance();
                } else {
                    largeRequests().release(tenant, parsed.entriesBytes());
                }
            });
        });
        if (!begun) {
            awaited = 0;
            finish(request, terms, Parsed.refused(Refusals.overloaded("Too many batches are waiting to be parsed.")));
        }
    }

    /** Cancels a batch that is being parsed. Nothing of it has been stored. */
    boolean abandon() {
        boolean waiting = awaited != 0;
        awaited = 0;
        return waiting;
    }

    private void finish(Request request, WriteTerms terms, Parsed parsed) {
        connection.reader().addToLease(parsed.entriesBytes());
        Write batch = parsed.batch();
        if (batch != null && batch.size() > 0) {
            connection.submit(request, batch, terms, parsed.answer());
        } else {
            // An empty batch succeeds without a write.
            connection.reader().releaseLease();
            connection.answer(request, terms.durability(), parsed.problem());
        }
    }

    private FairBudget largeRequests() {
        return connection.loop().network().memory().large();
    }

    private Parsed parse(byte[] json, Form form, Tenant tenant, long leaseBytes) {
        ServerContext server = connection.server();
        BatchBuilder batch = new BatchBuilder(server.keys(), server.limits(), largeRequests(), tenant, leaseBytes);
        Problem problem;
        try {
            WriteAnswer answer = form.parse(json, batch);
            return new Parsed(batch.write(), answer, null, batch.entriesBytes());
        } catch (ProblemException e) {
            problem = e.problem();
        } catch (RuntimeException | Error e) {
            logger.error("Refusing a batch after an unexpected error", e);
            problem = Problems.internal();
        }
        batch.release();
        return Parsed.refused(problem);
    }
}
