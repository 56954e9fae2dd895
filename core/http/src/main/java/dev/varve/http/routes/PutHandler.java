package dev.varve.http.routes;

import dev.varve.http.net.Refusals;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.uploads.Upload;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Stores the body of a request as the value of a key: at once, or at the end of a {@link PutUpload}.
 *
 * @param condition null if the write has none
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record PutHandler(
        byte[] key, Expiry expiry, Conditions.@Nullable OfWrite condition, WriteTerms terms, WriteAnswer answer)
        implements Endpoint.Handler {

    @Override
    public void handle(HttpConnection connection, Request request, byte[] value) {
        Write put = new Write().put(key, value, expiry);
        connection.submit(request, conditional(connection, put), terms, answer);
    }

    /** Returns false if the request may repeat one that has succeeded. It must then get the first answer. */
    boolean mayBeRefusedEarly() {
        return terms.idempotencyKey() == null;
    }

    /**
     * Tests the condition alone, before the client sends the body. Answers if it does not hold, and otherwise goes on.
     * The write tests the condition again, and meets any failure of this test itself.
     */
    void checkCondition(HttpConnection connection, Request request, Runnable goOn) {
        KeyValueService keys = connection.server().keys();
        Write test = conditional(
                connection, new Write().add(Operation.Get.withoutValue(key)).continueOnFailure(Integer.MAX_VALUE));
        Executor suspended = connection.suspend(Refusals.deadlineExceeded());
        WriteOutcome outcome = new WriteOutcome() {
            @Override
            public void committed(long revision, List<Result> results) {
                suspended.execute(goOn);
            }

            @Override
            public void conditionFailed(int index, long keyRevision) {
                suspended.execute(() -> {
                    Exchange exchange = new Exchange(connection, request, 0, terms.durability(), answer);
                    connection.reader().skipBody();
                    connection.enqueue(exchange);
                    exchange.conditionFailed(index, keyRevision);
                });
            }

            @Override
            public void failed(ServiceException failure) {
                suspended.execute(goOn);
            }
        };
        keys.write(request.caller(), test, terms, outcome);
    }

    /** Sets the key to an upload whose pieces are stored, and closes the upload afterwards. */
    void finish(HttpConnection connection, Request request, Upload upload, int length) {
        Write write = conditional(connection, new Write().add(upload.finish(expiry)));
        Exchange exchange = new Exchange(connection, request, 0, terms.durability(), answer);
        exchange.submitted(write, length, connection.loop().now());
        exchange.finishes(upload);
        connection.submit(
                exchange, write, new WriteTerms(terms.durability(), terms.idempotencyKey(), request.deadlineNanos()));
    }

    private Write conditional(HttpConnection connection, Write write) {
        return condition == null
                ? write
                : condition.addTo(write, key, connection.server().keys());
    }
}
