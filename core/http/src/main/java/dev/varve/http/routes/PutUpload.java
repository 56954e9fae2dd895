package dev.varve.http.routes;

import dev.varve.http.net.BodyUpload;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.uploads.UploadSizes;
import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/** Stores the long body of a {@code PUT} while it arrives. Used only on the connection's event loop. */
final class PutUpload {

    private final HttpConnection connection;
    private final Request request;
    private final PutHandler put;
    private final UploadSizes sizes;

    /** Parts of the body that the upload has had no room for. No further part is decoded meanwhile. */
    private final Deque<ByteBuf> waiting = new ArrayDeque<>(2);

    /** Null until the earlier requests are answered. */
    private @Nullable BodyUpload body;

    private long receivedBytes;
    private boolean isComplete;

    /** Tells the client to send the body. Null when that has happened. */
    private @Nullable Runnable invitation;

    private PutUpload(HttpConnection connection, Request request, PutHandler put, UploadSizes sizes) {
        this.connection = connection;
        this.request = request;
        this.put = put;
        this.sizes = sizes;
    }

    /**
     * Returns the upload for a body of at least this length, or null if the body is read whole.
     *
     * @param isExact whether the body has exactly this length
     * @throws ProblemException if no string may be that long, or the store is not open yet
     */
    static @Nullable PutUpload of(HttpConnection connection, Request request, long length, boolean isExact) {
        ServerContext server = connection.server();
        SizeLimits limits = server.limits();
        if (length <= UploadSizes.alwaysPlainBytes(limits) || !(request.handler() instanceof PutHandler put)) {
            return null;
        } else if (length > limits.stringBytesMax()) {
            throw Limits.stringTooLarge(isExact ? length : -1, limits);
        }
        String awaited = server.awaited();
        if (awaited != null || request.sender() == null) {
            throw new ProblemException(Problems.notReady(awaited == null ? "the store was just opened" : awaited));
        }
        String refusal = UploadSizes.refusalOfKey(put.key(), length, limits);
        if (refusal != null) {
            throw new ProblemException(
                    ErrorCode.VALUE_TOO_LARGE, "The value cannot be stored: " + refusal + ".", "Use a shorter key.");
        }
        UploadSizes sizes = UploadSizes.of(put.key(), limits);
        return sizes == null || length <= sizes.plainBytesMax() ? null : new PutUpload(connection, request, put, sizes);
    }

    /** Returns the upload for a body without a length that has no memory to stay whole, or null if it must. */
    static @Nullable PutUpload ofShort(HttpConnection connection, Request request) {
        ServerContext server = connection.server();
        if (!(request.handler() instanceof PutHandler put) || server.awaited() != null || request.sender() == null) {
            return null;
        }
        UploadSizes sizes = UploadSizes.of(put.key(), server.limits());
        return sizes == null ? null : new PutUpload(connection, request, put, sizes);
    }

    long receivedBytes() {
        return receivedBytes;
    }

    /**
     * Begins to store the body. The earlier requests are answered.
     *
     * @param askedBytes the length of a body that the client holds back until it is invited; otherwise 0
     * @param invite runs when the upload has its memory, and its quota has room for that length
     */
    void start(int askedBytes, Runnable invite) {
        invitation = invite;
        long timeoutNanos = request.deadlineNanos() - request.startNanos();
        BodyUpload.Target target = new BodyUpload.Target(request.caller(), put.key(), sizes, put.terms(), timeoutNanos);
        try {
            body = new BodyUpload(connection, connection.server().keys(), target, this::proceed);
        } catch (ServiceException e) {
            connection.reader().refuse(Problems.of(e));
            return;
        }
        if (askedBytes > 0 && put.mayBeRefusedEarly()) {
            body.upload().announce(askedBytes);
        }
        connection.reader().awaitBody();
        proceed();
    }

    /**
     * Adds the next part of the body, which belongs to this upload from now on.
     *
     * @throws ProblemException if the body is too long
     */
    void add(ByteBuf part, boolean isLast) {
        waiting.add(part);
        receivedBytes += part.readableBytes();
        isComplete = isLast;
        if (receivedBytes > connection.server().limits().stringBytesMax()) {
            throw Limits.stringTooLarge(-1, connection.server().limits());
        }
    }

    /** Passes on the parts that have arrived. Sets the key when the last one is stored. */
    void proceed() {
        if (body == null) {
            return;
        }
        ServiceException failure = body.upload().failure();
        if (failure != null) {
            connection.reader().refuse(Problems.of(failure));
            return;
        }
        if (invitation != null) {
            if (!body.tryBegin()) {
                return;
            }
            Runnable invite = invitation;
            invitation = null;
            invite.run();
        }
        for (ByteBuf part = waiting.peek(); part != null; part = waiting.peek()) {
            var _ = body.take(part, part.readableBytes());
            if (part.isReadable()) {
                return;
            }
            waiting.remove().release();
        }
        connection.reader().releaseLease(); // A body without a length has begun in one array.
        if (isComplete && body.tryEnd()) {
            connection.reader().bodyEnded(request);
            put.finish(connection, request.until(body.deadlineNanos()), body.upload(), (int) receivedBytes);
        }
    }

    /** Frees the parts that wait. */
    void release() {
        waiting.forEach(ByteBuf::release);
        waiting.clear();
    }
}
