package dev.varve.http.routes;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Headers;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.util.AsciiString;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a request's line and headers that this server uses.
 *
 * @param method the method
 * @param path the path of the target, with unnecessary percent-encoding removed. {@code *} and the authority form are
 *     unchanged
 * @param rawQuery the query of the target as received, one character for each byte
 * @param http10 true for HTTP/1.0, false for HTTP/1.1
 * @param keepAlive true if the connection stays open after this request
 * @param contentLength the size of the body in bytes; 0 if there is none; -1 if it is chunked
 * @param expectsContinue true if the client waits for {@code 100 Continue} before it sends the body
 * @param accept the {@code Accept} header, or null
 * @param idempotencyKey the {@code Idempotency-Key} header as received, or null
 * @param conditions the headers that make the request conditional
 * @param range the {@code Range} header as received, or null. Several are joined by a line end
 * @param authorization the {@code Authorization} header as received, or null. Several are joined by a line end
 * @param minRevision the {@code Varve-Min-Revision} header as received, or null
 * @param lastEventId the {@code Last-Event-ID} header of a watch as received, or null
 * @param fromOtherSite true if a browser sent the request for a page of another site
 * @param otherOrigin the origin of that page, or null
 * @param isPreflight true if the browser only asks whether that page may send a request
 * @param bodyChanger the header that makes the body something else than the value, or null. See
 *     {@link #bodyChanger(HttpHeaders)}
 */
public record RequestHead(
        String method,
        String path,
        String rawQuery,
        boolean http10,
        boolean keepAlive,
        long contentLength,
        boolean expectsContinue,
        @Nullable String accept,
        @Nullable String idempotencyKey,
        Conditions conditions,
        @Nullable String range,
        @Nullable String authorization,
        @Nullable String minRevision,
        @Nullable String lastEventId,
        boolean fromOtherSite,
        @Nullable String otherOrigin,
        boolean isPreflight,
        @Nullable String bodyChanger) {

    private static final String REMEDY = "Send a valid HTTP/1.1 request (RFC 9112). The connection is closed.";

    // Each request is searched for these names. An AsciiString remembers its hash.
    private static final AsciiString FETCH_SITE = AsciiString.cached("Sec-Fetch-Site");
    private static final AsciiString IDEMPOTENCY_KEY = AsciiString.cached(Headers.IDEMPOTENCY_KEY);
    private static final AsciiString MIN_REVISION = AsciiString.cached(Headers.MIN_REVISION);

    private static final String REQUESTED_WITH = "X-Requested-With";

    /**
     * Creates the head from Netty's decoded request. Refuses ambiguous requests that Netty accepts: a missing, repeated
     * or invalid {@code Host}, control characters in the target, and any transfer coding other than {@code chunked}.
     *
     * @param lineBytesMax the maximum length of the request line
     * @param headerBytesMax the maximum size of the header section
     * @throws ProblemException if the request is refused. Further input on the connection must then be ignored
     */
    static RequestHead of(HttpRequest request, int lineBytesMax, int headerBytesMax) {
        if (request.decoderResult().isFailure()) {
            throw notDecoded(request, lineBytesMax, headerBytesMax);
        }
        HttpHeaders headers = request.headers();
        boolean http10 = isHttp10(request.protocolVersion());
        checkHost(headers, http10);
        boolean continueExpected = !http10 && expectsContinue(headers);
        long contentLength = bodyLength(headers);
        String target = request.uri();
        int pathFrom = pathStart(target);
        int pathTo = pathEnd(target, pathFrom);
        String path = pathFrom == pathTo ? "/" : unescaped(target.substring(pathFrom, pathTo));
        boolean fromOtherSite = isFromOtherSite(headers);
        return new RequestHead(
                request.method().name(),
                path,
                pathTo < target.length() ? target.substring(pathTo + 1) : "",
                http10,
                HttpUtil.isKeepAlive(request),
                contentLength,
                continueExpected && contentLength != 0,
                accept(headers),
                only(headers, IDEMPOTENCY_KEY),
                Conditions.of(headers),
                only(headers, HttpHeaderNames.RANGE),
                authorization(headers),
                only(headers, MIN_REVISION),
                path.equals(Routes.WATCH) ? only(headers, Headers.LAST_EVENT_ID) : null,
                fromOtherSite,
                fromOtherSite ? headers.get(HttpHeaderNames.ORIGIN) : null,
                fromOtherSite && headers.contains(HttpHeaderNames.ACCESS_CONTROL_REQUEST_METHOD),
                bodyChanger(headers));
    }

    /**
     * Parses the query of the target.
     *
     * @throws ProblemException if an escape is malformed. The next request can still be read
     */
    QueryParameters query() {
        return QueryParameters.parse(rawQuery);
    }

    /** Returns the key that the request names, or its path if there is none. */
    String target() {
        try {
            String key = query().optionalText(QueryParameters.KEY);
            return key == null ? path : key;
        } catch (ProblemException e) {
            return path;
        }
    }

    /** Returns whether the answer has no body. */
    boolean headOnly() {
        return method.equals("HEAD");
    }

    /** Returns whether the request has a body. */
    boolean hasBody() {
        return contentLength != 0;
    }

    /**
     * Returns the header which says that the body is only a part of the value ({@code Content-Range}) or encoded
     * ({@code Content-Encoding}), or null if there is none. The server supports neither, and must not store such a body
     * as the value (RFC 9110, 14.5). The header may also be in a trailer.
     */
    static @Nullable String bodyChanger(HttpHeaders headers) {
        if (headers.contains(HttpHeaderNames.CONTENT_RANGE)) {
            return "Content-Range";
        }
        boolean encoded = headers.contains(HttpHeaderNames.CONTENT_ENCODING)
                && !headers.getAll(HttpHeaderNames.CONTENT_ENCODING).stream()
                        .allMatch(coding ->
                                coding.isEmpty() || HttpHeaderValues.IDENTITY.contentEqualsIgnoreCase(coding));
        return encoded ? "Content-Encoding" : null;
    }

    /**
     * Creates the refusal of a body that is a part of the value, or encoded.
     *
     * @param header the reason, from {@link #bodyChanger(HttpHeaders)}
     */
    static ProblemException changedBody(String header) {
        boolean isPart = header.equals("Content-Range");
        return new ProblemException(
                isPart ? ErrorCode.MALFORMED_REQUEST : ErrorCode.UNSUPPORTED_ENCODING,
                "According to the header " + header + ", the body is " + (isPart ? "a part of the value" : "encoded")
                        + ", which the server does not support.",
                "Send the whole body, unencoded and without " + header + "; nothing was changed.");
    }

    /** Creates the refusal of a chunked body that Netty could not decode. */
    static ProblemException bodyNotDecoded() {
        return malformed("The chunked body is malformed: each chunk starts with its size in hexadecimal digits, below"
                + " 2 GiB, and CR LF follows both the size and the data.");
    }

    /** Creates the refusal of a head that Netty could not decode, because Netty's own messages are for programmers. */
    private static ProblemException notDecoded(HttpRequest request, int lineBytesMax, int headerBytesMax) {
        return switch (request.decoderResult().cause()) {
            case TooLongHttpLineException _ ->
                tooLong(ErrorCode.URI_TOO_LONG, "The request line has more than " + lineBytesMax + " bytes.");
            case TooLongHttpHeaderException _ ->
                tooLong(
                        ErrorCode.HEADERS_TOO_LARGE,
                        "The header section has more than " + headerBytesMax + " bytes or "
                                + RequestDecoder.HEADER_LINES_MAX + " lines.");
            // If even the request line is malformed, Netty returns a full request.
            case Throwable _
            when request instanceof FullHttpRequest ->
                malformed("The request line is malformed: it consists of method, target and version, with one space"
                        + " between them, and ends in CR LF.");
            case null, default ->
                malformed(
                        "The header section is malformed: each line consists of name, colon and value, without control"
                                + " characters, and ends in CR LF. Content-Length may appear only once.");
        };
    }

    private static boolean isHttp10(HttpVersion version) {
        if (!version.equals(HttpVersion.HTTP_1_1) && !version.equals(HttpVersion.HTTP_1_0)) {
            throw new ProblemException(
                    ErrorCode.VERSION_NOT_SUPPORTED, "The version " + version + " is not supported.", REMEDY);
        }
        return version.equals(HttpVersion.HTTP_1_0);
    }

    private static void checkHost(HttpHeaders headers, boolean http10) {
        List<String> hosts = headers.getAll(HttpHeaderNames.HOST);
        if (hosts.size() > 1 || (hosts.isEmpty() && !http10)) {
            throw malformed(hosts.isEmpty() ? "The Host header is missing." : "There is more than one Host header.");
        }
        if (!hosts.isEmpty() && !isHost(hosts.getFirst())) {
            throw malformed("The Host header is not a host with an optional port.");
        }
    }

    /** Returns whether the client waits for {@code 100 Continue}, the only expectation that HTTP defines. */
    private static boolean expectsContinue(HttpHeaders headers) {
        boolean expects = false;
        if (headers.contains(HttpHeaderNames.EXPECT)) {
            for (String expectation : headers.getAll(HttpHeaderNames.EXPECT)) {
                if (HttpHeaderValues.CONTINUE.contentEqualsIgnoreCase(expectation)) {
                    expects = true;
                } else if (!expectation.isEmpty()) {
                    throw new ProblemException(
                            ErrorCode.EXPECTATION_FAILED,
                            "The only supported expectation is 100-continue.",
                            "Send the request without this Expect header.");
                }
            }
        }
        return expects;
    }

    /**
     * Returns the size of the body, or -1 if it is chunked. Netty has checked that {@code Content-Length} is a number,
     * and that a chunked body has none.
     */
    private static long bodyLength(HttpHeaders headers) {
        if (headers.contains(HttpHeaderNames.TRANSFER_ENCODING)) {
            if (!HttpHeaderValues.CHUNKED.contentEqualsIgnoreCase(
                    String.join(",", headers.getAll(HttpHeaderNames.TRANSFER_ENCODING)))) {
                throw new ProblemException(
                        ErrorCode.NOT_IMPLEMENTED,
                        "The only supported transfer coding is chunked.",
                        "Send the body unencoded, either chunked or with a Content-Length.");
            }
            return -1;
        }
        String length = headers.get(HttpHeaderNames.CONTENT_LENGTH);
        return length == null ? 0 : Long.parseLong(length);
    }

    private static @Nullable String accept(HttpHeaders headers) {
        return headers.contains(HttpHeaderNames.ACCEPT)
                ? String.join(",", headers.getAll(HttpHeaderNames.ACCEPT))
                : null;
    }

    /**
     * Returns whether a browser sent the request for a page of another site. Browsers send
     * {@code Sec-Fetch-Site} only to servers on the same machine or behind TLS; for other servers {@code Origin}
     * decides. A proxy may have changed {@code Host}, so {@code X-Requested-With: varve} overrules {@code Origin}: a
     * page of another site cannot send it without a preflight request. The value matters, because Android's WebView
     * adds this header to all requests, with the name of its app.
     */
    private static boolean isFromOtherSite(HttpHeaders headers) {
        String site = headers.get(FETCH_SITE);
        if (site != null) {
            return !site.equals("same-origin") && !site.equals("none");
        }
        String origin = headers.get(HttpHeaderNames.ORIGIN);
        return origin != null
                && !"varve".equals(headers.get(REQUESTED_WITH))
                && !origin.substring(origin.indexOf("://") + 1)
                        .equalsIgnoreCase("//" + headers.get(HttpHeaderNames.HOST));
    }

    /** Like {@link #only}, but needs only one lookup, because many requests have this header. */
    private static @Nullable String authorization(HttpHeaders headers) {
        if (!headers.contains(HttpHeaderNames.AUTHORIZATION)) {
            return null;
        }
        Iterator<String> values = headers.valueStringIterator(HttpHeaderNames.AUTHORIZATION);
        String first = values.next();
        return values.hasNext() ? first + "\n" + values.next() : first;
    }

    /**
     * Returns a header that may appear only once, or null. Several are joined by a control character, which the parser
     * of the header then refuses.
     */
    private static @Nullable String only(HttpHeaders headers, CharSequence name) {
        return headers.contains(name) ? String.join("\n", headers.getAll(name)) : null;
    }

    /**
     * Returns the index at which the path begins, which is after scheme and host if the target has them (absolute
     * form).
     */
    private static int pathStart(String target) {
        int scheme = target.startsWith("/") ? -1 : target.indexOf("://");
        boolean absolute = scheme >= 0
                && ("http".equalsIgnoreCase(target.substring(0, scheme))
                        || "https".equalsIgnoreCase(target.substring(0, scheme)));
        if (!absolute) {
            return 0;
        }
        int at = scheme + 3;
        while (at < target.length() && target.charAt(at) != '/' && target.charAt(at) != '?') {
            at++;
        }
        return at;
    }

    /** Returns the index after the path, at which a query may begin. */
    private static int pathEnd(String target, int pathFrom) {
        for (int i = 0; i < target.length(); i++) {
            if (isControlOrSpace(target.charAt(i))) {
                throw malformed("The target contains a space or a control character.");
            }
        }
        int query = target.indexOf('?', pathFrom);
        int end = query < 0 ? target.length() : query;
        if (target.lastIndexOf('#', end - 1) >= 0) {
            throw malformed("The target has a fragment; write a literal # as %23.");
        }
        return end;
    }

    /** Decodes the escapes of unreserved characters, so {@code /%72ead} becomes {@code /read} (RFC 3986, 6.2.2.2). */
    private static String unescaped(String path) {
        if (path.indexOf('%') < 0) {
            return path;
        }
        StringBuilder plain = new StringBuilder(path.length());
        for (int i = 0; i < path.length(); i++) {
            char c = path.charAt(i);
            if (c == '%' && i + 2 < path.length()) {
                int high = Character.digit(path.charAt(i + 1), 16);
                int low = Character.digit(path.charAt(i + 2), 16);
                int code = 16 * high + low;
                if (high >= 0 && low >= 0 && RequestTarget.isUnreserved(code)) {
                    c = (char) code;
                    i += 2;
                }
            }
            plain.append(c);
        }
        return plain.toString();
    }

    private static boolean isHost(String host) {
        for (int i = 0; i < host.length(); i++) {
            char c = host.charAt(i);
            if (isControlOrSpace(c) || c == '/' || c == '@' || c == ',') {
                return false;
            }
        }
        return true;
    }

    private static boolean isControlOrSpace(char c) {
        return c <= ' ' || c == 0x7f;
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(ErrorCode.MALFORMED_REQUEST, detail, REMEDY);
    }

    private static ProblemException tooLong(ErrorCode code, String detail) {
        return new ProblemException(
                code, detail, "Send a shorter request. The limit is fixed. The connection is closed.");
    }
}
