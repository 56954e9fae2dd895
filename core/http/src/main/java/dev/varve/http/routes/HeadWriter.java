package dev.varve.http.routes;

import dev.varve.protocol.Headers;
import dev.varve.storage.Durability;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.Locale;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the head of one answer after the other: {@link #begin}, the headers, {@link #end}, {@link #finish}. Common
 * headers are encoded only when they change, and the date once a second. Used only on one event loop.
 */
final class HeadWriter {

    private static final DateTimeFormatter DATE = DateTimeFormatter.ofPattern(
                    "EEE, dd MMM yyyy HH:mm:ss 'GMT'", Locale.ENGLISH)
            .withZone(ZoneOffset.UTC);

    private static final byte[] OK = ascii("HTTP/1.1 200 OK\r\n");
    private static final byte[] NO_CONTENT = ascii("HTTP/1.1 204 No Content\r\n");
    private static final byte[] NOT_MODIFIED = ascii("HTTP/1.1 304 Not Modified\r\n");
    private static final byte[] REVISION = ascii(Headers.REVISION + ": ");
    private static final byte[] OLDEST_REVISION = ascii(Headers.OLDEST_REVISION + ": ");
    private static final byte[] EXPIRES_IN = ascii(Headers.EXPIRES_IN + ": ");
    private static final byte[] LAG = ascii(Headers.LAG + ": ");
    private static final byte[] CONTENT_LENGTH = ascii("Content-Length: ");
    private static final byte[] CONTENT_TYPE = ascii("Content-Type: ");
    // The next read may find another value, and a proxy must not change the bytes, for example by compression.
    private static final byte[] CACHE_CONTROL = ascii("Cache-Control: no-store, no-transform\r\n");
    private static final byte[] REVALIDATE = ascii("Cache-Control: no-cache\r\n");
    private static final byte[] ETAG = ascii("ETag: \"");
    private static final byte[] ETAG_END = ascii("\"\r\n");
    private static final byte[] LINE_END = ascii("\r\n");
    private static final byte[] CLOSE_END = ascii("Connection: close\r\n\r\n");
    private static final byte[] KEEP_ALIVE_END = ascii("Connection: keep-alive\r\n\r\n");

    private final OriginCheck origins;

    private byte[] revisionPrefix = ascii("0-");
    private UnaryOperator<Durability> durability = asked -> asked;
    private @Nullable String leader;
    private byte[] leaderLine = new byte[0];
    private byte[] dateLine = new byte[0];
    private long dateSecond = Long.MIN_VALUE;

    /** The headers that all answers have: leader, date, and cache control. */
    private byte[] common = new byte[0];

    private byte[] head = new byte[1024];
    private int length;

    HeadWriter(OriginCheck origins) {
        this.origins = origins;
        setTime(0);
    }

    /**
     * Sets the store that the answers come from.
     *
     * @param incarnation the incarnation of the store, which is the first part of the revisions in answers
     * @param durabilities returns the durability that a write gets for the one that it asked for
     */
    void setStore(long incarnation, UnaryOperator<Durability> durabilities) {
        revisionPrefix = ascii(Long.toHexString(incarnation) + "-");
        durability = durabilities;
    }

    /** Sets the time for {@code Date}, in milliseconds since 1970. */
    void setTime(long millis) {
        long second = Math.floorDiv(millis, 1000);
        if (second != dateSecond) {
            dateSecond = second;
            dateLine = ascii("Date: " + DATE.format(Instant.ofEpochSecond(second)) + "\r\n");
            joinCommon();
        }
    }

    /** Sets the value of {@code Varve-Leader}. Null omits the header. */
    void setLeader(@Nullable String now) {
        if (!Objects.equals(now, leader)) {
            leader = now;
            leaderLine = now == null ? new byte[0] : ascii(Headers.LEADER + ": " + now + "\r\n");
            joinCommon();
        }
    }

    private void joinCommon() {
        length = 0;
        append(leaderLine);
        append(dateLine);
        append(CACHE_CONTROL);
        common = Arrays.copyOf(head, length);
    }

    /** A revision as clients see it. */
    String token(long revision) {
        return new String(revisionPrefix, StandardCharsets.US_ASCII) + revision;
    }

    /** Starts a head with the status line and the common headers. */
    void begin(int status) {
        statusLine(status);
        append(common);
    }

    /** Starts the head of an answer that a browser may keep, but must revalidate before each use. */
    void beginRevalidated(int status) {
        statusLine(status);
        append(dateLine);
        append(REVALIDATE);
    }

    private void statusLine(int status) {
        length = 0;
        append(
                switch (status) {
                    case 200 -> OK;
                    case 204 -> NO_CONTENT;
                    case 304 -> NOT_MODIFIED;
                    default -> ascii("HTTP/1.1 " + status + " " + reason(status) + "\r\n");
                });
    }

    void tags(KeyTags key) {
        if (key.revision() > 0) {
            tag(key.revision());
        }
        if (key.expiresInMillis() >= 0) {
            append(EXPIRES_IN);
            append(key.expiresInMillis());
            append(LINE_END);
        }
    }

    /** Appends the revision of a key or a user as {@code ETag}. */
    void tag(long revision) {
        append(ETAG);
        append(revisionPrefix);
        append(revision);
        append(ETAG_END);
    }

    void revision(long revision) {
        append(REVISION);
        append(revisionPrefix);
        append(revision);
        append(LINE_END);
    }

    void oldestRevision(long revision) {
        append(OLDEST_REVISION);
        append(revisionPrefix);
        append(revision);
        append(LINE_END);
    }

    /** Appends the durability that a write got, given the one that it asked for. */
    void durability(Durability asked) {
        append(ascii(Headers.DURABILITY + ": " + Parameters.name(durability.apply(asked)) + "\r\n"));
    }

    void allow(Request request) {
        if (request.allow() != null) {
            append(ascii("Allow: " + request.allow() + "\r\n"));
        }
    }

    /** Appends what a browser asks by a preflight request, if this is one. */
    void preflight(Request request) {
        RequestHead asked = request.head();
        if (asked != null && asked.isPreflight() && request.allow() != null) {
            append(ascii(OriginCheck.preflightLines(request.allow())));
        }
    }

    void lag(long lag) {
        if (lag >= 0) {
            append(LAG);
            append(lag);
            append(LINE_END);
        }
    }

    void contentLength(long bytes) {
        append(CONTENT_LENGTH);
        append(bytes);
        append(LINE_END);
    }

    void typeAndLength(String mediaType, int bodyBytes) {
        type(mediaType);
        contentLength(bodyBytes);
    }

    void type(String mediaType) {
        append(CONTENT_TYPE);
        append(ascii(mediaType));
        append(LINE_END);
    }

    void end(Request request, boolean close) {
        RequestHead asked = request.head();
        if (asked != null && asked.otherOrigin() != null) {
            append(ascii(origins.answerLines(asked.otherOrigin())));
        }
        append(close ? CLOSE_END : request.http10() ? KEEP_ALIVE_END : LINE_END);
    }

    /** Returns a buffer with the head, and with room for a body. */
    ByteBuf finish(ByteBufAllocator allocator, int bodyBytes) {
        return allocator.directBuffer(length + bodyBytes).writeBytes(head, 0, length);
    }

    /** Appends encoded bytes, such as whole header lines. */
    void append(byte[] bytes) {
        if (bytes.length > head.length - length) {
            head = Arrays.copyOf(head, 2 * (length + bytes.length));
        }
        System.arraycopy(bytes, 0, head, length, bytes.length);
        length += bytes.length;
    }

    /** Appends a number that is not negative, in decimal. */
    private void append(long number) {
        if (head.length - length < 20) {
            head = Arrays.copyOf(head, 2 * head.length);
        }
        int digits = 1;
        for (long rest = number; rest >= 10; rest /= 10) {
            digits++;
        }
        length += digits;
        long rest = number;
        for (int at = length - 1; digits > 0; digits--, at--) {
            head[at] = (byte) ('0' + rest % 10);
            rest /= 10;
        }
    }

    private static String reason(int status) {
        return switch (status) {
            case 202 -> "Accepted";
            case 206 -> "Partial Content";
            case 302 -> "Found";
            case 400 -> "Bad Request";
            case 401 -> "Unauthorized";
            case 403 -> "Forbidden";
            case 404 -> "Not Found";
            case 405 -> "Method Not Allowed";
            case 408 -> "Request Timeout";
            case 409 -> "Conflict";
            case 410 -> "Gone";
            case 412 -> "Precondition Failed";
            case 413 -> "Content Too Large";
            case 414 -> "URI Too Long";
            case 415 -> "Unsupported Media Type";
            case 416 -> "Range Not Satisfiable";
            case 417 -> "Expectation Failed";
            case 422 -> "Unprocessable Content";
            case 429 -> "Too Many Requests";
            case 431 -> "Request Header Fields Too Large";
            case 500 -> "Internal Server Error";
            case 501 -> "Not Implemented";
            case 503 -> "Service Unavailable";
            case 504 -> "Gateway Timeout";
            case 505 -> "HTTP Version Not Supported";
            case 507 -> "Insufficient Storage";
            default -> throw new IllegalArgumentException("no reason for status " + status);
        };
    }

    static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
