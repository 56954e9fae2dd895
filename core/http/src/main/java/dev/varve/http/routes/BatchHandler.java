package dev.varve.http.routes;

import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteTerms;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.function.Supplier;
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

    /** The parse of the current request; null if there is none. */
    private @Nullable LargeParse awaited;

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
        Supplier<Parsed> parser = () -> parse(json, form, tenant, leaseBytes);
        if (json.length <= PARSED_ON_LOOP_BYTES_MAX) {
            finish(request, terms, parser.get());
            return;
        }
        long copiesBytes = json.length < Allocator.LARGE_BYTES ? 0 : 2 * Allocator.sizeOf(json.length);
        awaited = new LargeParse(request, terms);
        awaited.begin(parser, Math.min(copiesBytes, memory().workBytesBeside(leaseBytes)));
    }

    /** Cancels a batch that is being parsed. Nothing of it has been stored. */
    boolean abandon() {
        LargeParse parse = awaited;
        awaited = null;
        if (parse != null && !parse.isInPool) {
            parse.release(0);
        }
        return parse != null;
    }

    /**
     * A parse on the read pool. It keeps the memory of its request until it ends, also if it is abandoned. Its copies
     * count as work too, because a small heap cannot hold them beside the copies of a large command.
     */
    private final class LargeParse {
        private final Request request;
        private final WriteTerms terms;
        private final Tenant tenant = connection.reader().leaseTenant();
        private final long leaseBytes = connection.reader().takeLease();
        private final Account copies = memory().allocator().open(Purpose.WORK);
        private boolean isInPool;

        LargeParse(Request request, WriteTerms terms) {
            this.request = request;
            this.terms = terms;
        }

        void begin(Supplier<Parsed> parser, long copiesBytes) {
            if (copies.tryCharge(copiesBytes)) {
                handToPool(parser);
            } else {
                copies.await(copiesBytes, () -> connection.later(() -> handToPool(parser)));
            }
        }

        private void handToPool(Supplier<Parsed> parser) {
            if (equals(awaited)) {
                isInPool = true;
                if (!connection.server().readPool().begin(tenant, () -> end(parser.get()))) {
                    end(Parsed.refused(Refusals.overloaded("Too many batches are waiting to be parsed.")));
                }
            }
        }

        /** May be called on any thread. */
        private void end(Parsed parsed) {
            copies.close();
            connection.later(() -> {
                if (equals(awaited)) {
                    awaited = null;
                    connection.reader().addToLease(leaseBytes);
                    finish(request, terms, parsed);
                    connection.reader().advance();
                } else {
                    release(parsed.entriesBytes());
                }
            });
        }

        void release(long entriesBytes) {
            copies.close();
            memory().large().release(tenant, leaseBytes + entriesBytes);
        }
    }

    private void finish(Request request, WriteTerms terms, Parsed parsed) {
        connection.reader().addToLease(parsed.entriesBytes());
        Write batch = parsed.batch();
        if (batch != null && !batch.isEmpty()) {
            connection.submit(request, batch, terms, parsed.answer());
        } else {
            // An empty batch succeeds without a write.
            connection.reader().releaseLease();
            connection.answer(request, terms.durability(), parsed.problem());
        }
    }

    private RequestMemory memory() {
        return connection.loop().network().memory();
    }

    private Parsed parse(byte[] json, Form form, Tenant tenant, long leaseBytes) {
        ServerContext server = connection.server();
        BatchBuilder batch = new BatchBuilder(server.keys(), server.limits(), memory().large(), tenant, leaseBytes);
        Problem problem;
        try {
            WriteAnswer answer = form.parse(json, batch);
            return new Parsed(batch.write(), answer, null, batch.entriesBytes());
        } catch (ProblemException e) {
            problem = e.problem();
        } catch (ServiceException e) {
            problem = Problems.of(e);
        } catch (RuntimeException | Error e) {
            logger.error("Refusing a batch after an unexpected error", e);
            problem = Problems.internal();
        }
        batch.release();
        return Parsed.refused(problem);
    }
}
