package dev.varve.http.routes;

import static dev.varve.http.routes.HeadWriter.ascii;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.KeysJson;
import dev.varve.protocol.Problem;
import dev.varve.protocol.WatchJson;
import dev.varve.storage.Durability;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the answers of the routes: it chooses the status and the headers of each. The head and a small body share one
 * buffer, and so usually one packet. Used only on one event loop.
 */
public final class AnswerWriter {

    static final byte[] CONTINUE = ascii("HTTP/1.1 100 Continue\r\n\r\n");

    public static final String JSON = "application/json";
    public static final String TEXT = "text/plain; charset=utf-8";

    // Stored bytes are untrusted: a browser must not run them as a page of this server.
    private static final String UNTRUSTED_LINES =
            "X-Content-Type-Options: nosniff\r\nContent-Security-Policy: sandbox\r\n";
    private static final byte[] UNTRUSTED = ascii(UNTRUSTED_LINES);
    private static final byte[] BYTES_TYPE = ascii("Content-Type: application/octet-stream\r\n" + UNTRUSTED_LINES);
    // nginx would otherwise hold the lines back until it has a page of them.
    private static final byte[] UNBUFFERED = ascii("X-Accel-Buffering: no\r\n");
    private static final byte[] CHUNKED = ascii("Transfer-Encoding: chunked\r\n");
    private static final byte[] RETRY_AFTER = ascii("Retry-After: 1\r\n");
    private static final byte[] ACCEPT_ENCODING = ascii("Accept-Encoding: identity\r\n");
    private static final byte[] AUTHENTICATE =
            ascii("WWW-Authenticate: Basic realm=\"varve\", charset=\"UTF-8\"\r\nWWW-Authenticate: Bearer\r\n");

    private final HeadWriter head;

    AnswerWriter(HeadWriter head) {
        this.head = head;
    }

    /** Encodes the answer to a successful write: 200 without a body. */
    ByteBuf written(ByteBufAllocator allocator, boolean close, Exchange write) {
        head.begin(200);
        outcome(write);
        head.contentLength(0);
        head.end(write.request(), close);
        return head.finish(allocator, 0);
    }

    /** Encodes the answer to a put: 204 with the revision of the key. */
    ByteBuf stored(ByteBufAllocator allocator, boolean close, Exchange write) {
        head.begin(204);
        head.tag(write.revision());
        outcome(write);
        head.end(write.request(), close);
        return head.finish(allocator, 0);
    }

    /** Encodes the answer to a delete: 204. */
    ByteBuf deleted(ByteBufAllocator allocator, boolean close, Exchange write) {
        head.begin(204);
        outcome(write);
        head.end(write.request(), close);
        return head.finish(allocator, 0);
    }

    /** Encodes the answer to an increment: 200 with the new value, and the revision of the key. */
    ByteBuf counted(ByteBufAllocator allocator, boolean close, Exchange write) {
        byte[] body = ascii(Long.toString(write.results().getFirst().number()));
        head.begin(200);
        head.tag(write.revision());
        outcome(write);
        head.typeAndLength(TEXT, body.length);
        head.end(write.request(), close);
        return withBody(allocator, write.request(), body);
    }

    /** Encodes the answer to a batch: 200 with its results as JSON. */
    ByteBuf results(ByteBufAllocator allocator, boolean close, Exchange write, byte[] body) {
        head.begin(200);
        outcome(write);
        head.typeAndLength(JSON, body.length);
        head.end(write.request(), close);
        return withBody(allocator, write.request(), body);
    }

    /** A revision as clients see it. */
    String token(long revision) {
        return head.token(revision);
    }

    private void outcome(Exchange write) {
        if (write.revision() > 0) {
            head.revision(write.revision());
        }
        Durability asked = write.asked();
        if (asked != null) {
            head.durability(asked);
        }
    }

    /**
     * Encodes a value: 200 with the stored bytes.
     *
     * @param key what the headers say about the key
     * @param lag the number of log entries that the node is behind; negative to omit the header
     */
    ByteBuf value(
            ByteBufAllocator allocator,
            Request request,
            boolean close,
            KeyTags key,
            long revision,
            long lag,
            byte[] value) {
        valueHead(request, close, key, revision, lag, value.length);
        return head.finish(allocator, value.length).writeBytes(value);
    }

    /** Encodes only the head for a value, whose bytes the caller writes next. */
    ByteBuf valueStart(
            ByteBufAllocator allocator,
            Request request,
            boolean close,
            KeyTags key,
            long revision,
            long lag,
            long valueBytes) {
        valueHead(request, close, key, revision, lag, valueBytes);
        return head.finish(allocator, 0);
    }

    private void valueHead(Request request, boolean close, KeyTags key, long revision, long lag, long valueBytes) {
        ByteRange part = key.part();
        head.begin(part == null ? 200 : 206);
        head.append(BYTES_TYPE);
        if (part != null) {
            head.append(ascii(part.contentRange()));
        }
        head.tags(key);
        head.revision(revision);
        head.lag(lag);
        head.contentLength(valueBytes);
        head.end(request, close);
    }

    /** Encodes that the client has the value already: 304. */
    ByteBuf notModified(ByteBufAllocator allocator, Request request, boolean close, KeyTags key) {
        head.begin(304);
        head.tags(key);
        head.end(request, close);
        return head.finish(allocator, 0);
    }

    /**
     * Encodes only the head for a JSON body.
     *
     * @param mediaType the type of the body
     * @param contentLength the length of the body, or -1 if it is unknown. The body is then chunked, or ends with the
     *     connection for an HTTP/1.0 client
     */
    ByteBuf jsonStart(
            ByteBufAllocator allocator,
            Request request,
            boolean close,
            String mediaType,
            long revision,
            long lag,
            long contentLength) {
        head.begin(200);
        head.type(mediaType);
        head.append(UNTRUSTED);
        head.revision(revision);
        head.lag(lag);
        if (contentLength >= 0) {
            head.contentLength(contentLength);
        } else if (!request.http10()) {
            head.append(CHUNKED);
        }
        head.end(request, close);
        return head.finish(allocator, 0);
    }

    /** Encodes only the head for the lines of a watch. They are chunked, or end with the connection. */
    ByteBuf watchStart(ByteBufAllocator allocator, Request request, boolean close, long revision) {
        head.begin(200);
        head.type(request.wantsEvents() ? WatchJson.EVENTS : KeysJson.LINES);
        head.append(UNTRUSTED);
        head.append(UNBUFFERED);
        head.revision(revision);
        if (!request.http10()) {
            head.append(CHUNKED);
        }
        head.end(request, close);
        return head.finish(allocator, 0);
    }

    /** Encodes the error of a watch that cannot start, with the oldest revision from which it could. */
    ByteBuf compacted(ByteBufAllocator allocator, Request request, boolean close, Problem problem, long oldest) {
        byte[] body = problem.toJson();
        head.begin(410);
        head.oldestRevision(oldest);
        head.typeAndLength(Problem.MEDIA_TYPE, body.length);
        head.end(request, close);
        return withBody(allocator, request, body);
    }

    /** Encodes the error of a range that has no byte of the value, with the length of the value. */
    ByteBuf unsatisfiable(ByteBufAllocator allocator, Request request, boolean close, Problem problem, ByteRange part) {
        byte[] body = problem.toJson();
        head.begin(416);
        head.append(ascii(part.contentRange()));
        head.typeAndLength(Problem.MEDIA_TYPE, body.length);
        head.end(request, close);
        return withBody(allocator, request, body);
    }

    /** Encodes an answer with the given status and body. */
    ByteBuf page(
            ByteBufAllocator allocator, Request request, boolean close, int status, String mediaType, byte[] body) {
        head.begin(status);
        head.typeAndLength(mediaType, body.length);
        head.end(request, close);
        return withBody(allocator, request, body);
    }

    /**
     * Encodes an answer that a browser may keep, but must revalidate before each use.
     *
     * @param headers whole header lines, without {@code Content-Length}
     */
    ByteBuf revalidated(
            ByteBufAllocator allocator, Request request, boolean close, int status, String headers, byte[] body) {
        head.beginRevalidated(status);
        head.append(ascii(headers));
        if (status != 304) {
            head.contentLength(body.length);
        }
        head.end(request, close);
        return withBody(allocator, request, body);
    }

    /** 200 with JSON that has a revision, by which a client can make a change conditional. */
    ByteBuf document(ByteBufAllocator allocator, Request request, boolean close, long revision, byte[] json) {
        head.begin(200);
        head.tag(revision);
        head.typeAndLength(JSON, json.length);
        head.end(request, close);
        return withBody(allocator, request, json);
    }

    /** 204, which has no body. */
    ByteBuf noContent(ByteBufAllocator allocator, Request request, boolean close) {
        head.begin(204);
        head.end(request, close);
        return head.finish(allocator, 0);
    }

    /** Encodes the answer to {@code OPTIONS}: 200 with the methods of the route, without a body. */
    ByteBuf options(ByteBufAllocator allocator, Request request, boolean close) {
        head.begin(200);
        head.allow(request);
        head.preflight(request);
        head.contentLength(0);
        head.end(request, close);
        return head.finish(allocator, 0);
    }

    /**
     * Encodes an error.
     *
     * @param keyRevision the revision of the key that the error is about, for {@code ETag}; 0 for none
     */
    ByteBuf problem(ByteBufAllocator allocator, Request request, boolean close, Problem problem, long keyRevision) {
        ErrorCode code = problem.code();
        if (code.retryLater() && request.wantsEvents()) {
            // EventSource gives up for good at any error status, but connects again after the end of a stream.
            return page(
                    allocator,
                    request,
                    close,
                    200,
                    WatchJson.EVENTS,
                    WatchJson.event(null, WatchJson.end(code.code(), null)));
        }
        RequestHead asked = request.head();
        boolean isRead = request.kind() == OperationKind.READ
                || (asked != null && (asked.method().equals("GET") || asked.headOnly()));
        byte[] body = (isRead ? Refusals.ofRead(problem) : problem).toJson();
        head.begin(code.status());
        if (keyRevision > 0) {
            head.tag(keyRevision);
        }
        if (code.retryLater()) {
            head.append(RETRY_AFTER);
        }
        if (code == ErrorCode.METHOD_NOT_ALLOWED) {
            head.allow(request);
        }
        if (code == ErrorCode.UNSUPPORTED_ENCODING) {
            head.append(ACCEPT_ENCODING);
        }
        if (code == ErrorCode.UNAUTHENTICATED) {
            head.append(AUTHENTICATE);
        }
        head.typeAndLength(Problem.MEDIA_TYPE, body.length);
        head.end(request, close);
        return withBody(allocator, request, body);
    }

    private ByteBuf withBody(ByteBufAllocator allocator, Request request, byte[] body) {
        ByteBuf buffer = head.finish(allocator, request.headOnly() ? 0 : body.length);
        return request.headOnly() ? buffer : buffer.writeBytes(body);
    }

    /** Encodes text as UTF-8. Null becomes empty. */
    public static byte[] utf8(@Nullable String text) {
        return (text == null ? "" : text).getBytes(StandardCharsets.UTF_8);
    }
}
