package dev.varve.http.routes;

import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * An answer in JSON that other threads make as a whole. Its memory is reserved before that work begins, and is held
 * until the client has taken the last piece.
 */
public final class ReportAnswer implements BodySource {

    /** A smaller answer is sent at once. */
    private static final int WHOLE_BYTES_MAX = 32 << 10;

    private final BodySource body;
    private final RequestMemory memory;
    private final Tenant tenant;
    private final AtomicLong leaseBytes;

    private ReportAnswer(byte[] json, RequestMemory memory, Tenant tenant, long leaseBytes) {
        this.body = ValueSource.raw(json, 0);
        this.memory = memory;
        this.tenant = tenant;
        this.leaseBytes = new AtomicLong(leaseBytes);
    }

    /**
     * Answers a request.
     *
     * @param memoryBytes the most memory that the work needs
     * @param work begins the work, on the event loop. It may throw a {@link ServiceException}
     */
    public static void send(
            HttpConnection connection, Request request, long memoryBytes, Supplier<CompletionStage<byte[]>> work) {
        connection.keys().withMemory(memoryBytes, () -> {
            Executor suspended = connection.suspend(Refusals.deadlineExceeded());
            try {
                var _ = work.get()
                        .whenComplete((json, failure) -> suspended.execute(() -> {
                            if (failure == null) {
                                send(connection, request, json);
                            } else {
                                fail(connection, request, failure);
                            }
                        }));
            } catch (RuntimeException e) {
                suspended.execute(() -> fail(connection, request, e));
            }
        });
    }

    private static void fail(HttpConnection connection, Request request, Throwable failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : null;
        connection.fail(request, Problems.of(ServiceException.ofRead(cause == null ? failure : cause)));
    }

    private static void send(HttpConnection connection, Request request, byte[] json) {
        if (json.length <= WHOLE_BYTES_MAX || request.headOnly()) {
            connection.json(request, json);
            return;
        }
        RequestReader reader = connection.reader();
        reader.reduceLease(json.length + 2L * AnswerStream.PIECE_BYTES);
        // The body takes over the lease. Otherwise it would wait for memory again, without being counted.
        BodySource body =
                new ReportAnswer(json, connection.loop().network().memory(), reader.leaseTenant(), reader.takeLease());
        connection.keys().stream(request, body, AnswerWriter.JSON, -1, 0);
    }

    @Override
    public boolean fill(ByteBuffer out) {
        return body.fill(out);
    }

    @Override
    public long revision() {
        return 0;
    }

    @Override
    public void close() {
        long bytes = leaseBytes.getAndSet(0);
        if (bytes > 0) {
            memory.release(tenant, bytes);
        }
    }
}
