package dev.varve.http.routes;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates the conditions of a {@code GET} or {@code HEAD} in the order of RFC 9110, section 13.2.2. No resource has a
 * date of modification, so the RFC demands that {@code If-Modified-Since} and {@code If-Unmodified-Since} are ignored.
 * A handler calls this class only if it would answer 200: an error has priority over every condition.
 */
final class ConditionalRead {

    private static final Problem UNMET = new Problem(
            ErrorCode.PRECONDITION_FAILED,
            "The answer would have no ETag that If-Match lists.",
            "Send the request without If-Match to get the present state.");

    private ConditionalRead() {}

    /** Returns a handler for a resource that always exists and has no ETag. */
    static Endpoint.Handler untagged(Endpoint.Handler handler) {
        return (connection, request, body) -> {
            if (!answered(connection, request)) {
                handler.handle(connection, request, body);
            }
        };
    }

    /** Returns the part of a value that {@code Range} and {@code If-Range} select; null for the whole value. */
    static @Nullable ByteRange part(HttpConnection connection, Request request, long revision, int valueLength) {
        RequestHead head = request.head();
        String range = head == null ? null : head.range();
        return head != null
                        && range != null
                        && head.conditions().holdsRange(connection.answers().token(revision))
                ? ByteRange.of(range, valueLength)
                : null;
    }

    /** Answers 304 or 412 for a resource without an ETag if a condition demands it. Returns whether it did. */
    static boolean answered(HttpConnection connection, Request request) {
        return answered(connection, request, -1, -1);
    }

    /**
     * Answers 304 or 412 if a condition demands it. Returns whether it did.
     *
     * @param revision the revision in the ETag of the resource; -1 if it has no ETag
     * @param expiresInMillis see {@link KeyTags#expiresInMillis}
     */
    static boolean answered(HttpConnection connection, Request request, long revision, long expiresInMillis) {
        RequestHead head = request.head();
        if (head == null || !head.conditions().namesTags()) {
            return false;
        }
        String tag = revision < 0 ? null : connection.answers().token(revision);
        if (!head.conditions().holdsMatch(tag)) {
            connection.fail(request, UNMET);
            return true;
        }
        if (head.conditions().holdsNoneMatch(tag)) {
            return false;
        }
        KeyTags tags = new KeyTags();
        tags.set(Math.max(0, revision), expiresInMillis);
        connection.send(
                request,
                connection
                        .answers()
                        .notModified(connection.channel().alloc(), request, connection.closesAfterThis(), tags));
        return true;
    }
}
