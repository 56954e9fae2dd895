package dev.varve.server.http;

import dev.varve.commands.Write;
import dev.varve.service.WriteTerms;
import dev.varve.service.uploads.Upload;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Stores the body of a request as the value of a key: at once, or at the end of a {@link PutUpload}.
 *
 * @param timeToLive null if the key does not expire
 * @param condition null if the write has none
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record PutHandler(
        byte[] key,
        @Nullable Duration timeToLive,
        Conditions.@Nullable OfWrite condition,
        WriteTerms terms,
        WriteAnswer answer)
        implements Endpoint.Handler {

    @Override
    public void handle(HttpConnection connection, Request request, byte[] value) {
        Write put = timeToLive == null ? new Write().put(key, value) : new Write().put(key, value, timeToLive);
        connection.submit(request, conditional(connection, put), terms, answer);
    }

    /** Sets the key to an upload whose pieces are stored, and closes the upload afterwards. */
    void finish(HttpConnection connection, Request request, Upload upload, int length) {
        long micros = timeToLive == null ? 0 : TimeUnit.MICROSECONDS.convert(timeToLive);
        Write write = conditional(connection, new Write().add(upload.finish(micros)));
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
