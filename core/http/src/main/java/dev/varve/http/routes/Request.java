package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.TimedRequest;
import dev.varve.protocol.AcceptHeader;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.KeysJson;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.Routes;
import dev.varve.protocol.WatchJson;
import dev.varve.sequencer.Consistency;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.SizeLimits;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A request whose head was parsed.
 *
 * @param endpoint the endpoint of the request; null if there is none, or for {@code OPTIONS}
 * @param handler handles the request; null if it was refused
 * @param allow the value of the {@code Allow} header for the path; null if the path is unknown
 * @param startNanos the time when the head was parsed
 * @param deadlineNanos the time by which the request must be answered
 * @param keepAlive true if the connection stays open after this request
 * @param http10 true for HTTP/1.0, false for HTTP/1.1
 * @param headOnly true if the answer has no body
 * @param accept the {@code Accept} header, or null
 * @param head the head; null if it could not be parsed
 * @param sender the user who sent the request; null if unknown, or if the store is not open yet
 * @param key the key in the parameters, or the start of their range; null if there is none
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Request(
        @Nullable Endpoint endpoint,
        Endpoint.@Nullable Handler handler,
        @Nullable String allow,
        long startNanos,
        long deadlineNanos,
        boolean keepAlive,
        boolean http10,
        boolean headOnly,
        @Nullable String accept,
        @Nullable RequestHead head,
        @Nullable Caller sender,
        byte @Nullable [] key)
        implements TimedRequest {

    private static final int SHOWN_CHARACTERS_MAX = 60;

    /** The prefix under which an import keeps the state of a move from Redis. */
    private static final byte[] MOVES = "@redis-db/move/".getBytes(StandardCharsets.US_ASCII);

    /**
     * Finds the endpoint of a request and its sender, parses the parameters, and checks the rights for the keys in
     * them.
     *
     * @throws ProblemException if the request is refused
     * @throws dev.varve.service.ServiceException if its secret is not valid, or its sender lacks a right
     */
    static Request of(
            Endpoints routes,
            RequestHead head,
            long nowNanos,
            long timeoutNanosDefault,
            SizeLimits limits,
            Consistency reads,
            Authentication authentication,
            OriginCheck origins) {
        Endpoints.Resource resource = routes.at(head.method(), head.path());
        Caller sender = isOpen(head, resource)
                ? authentication.callerIfValid(head.authorization())
                : authentication.caller(head.authorization(), nowNanos);
        if (head.fromOtherSite()) {
            origins.check(head, sender, nowNanos);
        }
        if (resource == null) {
            throw new ProblemException(
                    ErrorCode.NO_SUCH_ROUTE,
                    "There is no route \"" + shown(head.path()) + "\".",
                    routes.remedy(head.path()));
        }
        if (head.method().equals(Endpoints.OPTIONS)) {
            return new Request(
                    null,
                    HttpConnection::options,
                    resource.allow(),
                    nowNanos,
                    nowNanos + timeoutNanosDefault,
                    head.keepAlive(),
                    head.http10(),
                    false,
                    null,
                    head,
                    sender,
                    null);
        }
        Endpoint endpoint = resource.byMethod().get(head.method());
        if (endpoint == null) {
            throw new ProblemException(
                    ErrorCode.METHOD_NOT_ALLOWED,
                    head.path() + " takes " + resource.allow() + " only.",
                    "Use one of these methods.");
        }
        String bodyChanger = head.bodyChanger();
        if (bodyChanger != null && endpoint.body().keeps() && (head.hasBody() || endpoint.body() != BodyRule.EMPTY)) {
            throw RequestHead.changedBody(bodyChanger);
        }
        QueryParameters query = head.query();
        UnknownParameters.checkQuery(endpoint, query);
        String timeout = query.optionalText(QueryParameters.TIMEOUT);
        long deadlineNanos = nowNanos
                + (timeout == null
                        ? timeoutNanosDefault
                        : ParameterText.timeout(QueryParameters.TIMEOUT, timeout)
                                .toNanos());
        Parameters parameters = new Parameters(head, query, resource, deadlineNanos, limits, reads);
        Endpoint.Handler handler = endpoint.parse(parameters);
        if (sender != null) {
            parameters.checkRights(sender, endpoint.permission());
        }
        return new Request(
                endpoint,
                handler,
                resource.allow(),
                nowNanos,
                deadlineNanos,
                head.keepAlive(),
                head.http10(),
                head.headOnly(),
                head.accept(),
                head,
                sender,
                parameters.firstKey());
    }

    /** True if the request is answered whoever sends it, such as the probe of a load balancer. */
    private static boolean isOpen(RequestHead head, Endpoints.@Nullable Resource resource) {
        Endpoint asked = resource == null ? null : resource.byMethod().get(head.method());
        return head.method().equals(Endpoints.OPTIONS) || (asked != null && asked.permission() == Permission.NONE);
    }

    /**
     * Creates the placeholder for a refused request. The connection stays open after it only if {@code keepAlive} is
     * true.
     */
    static Request refused(
            Endpoints routes, @Nullable RequestHead head, long nowNanos, boolean keepAlive, @Nullable Caller sender) {
        Endpoints.Resource resource = head == null ? null : routes.at(head.method(), head.path());
        return new Request(
                head == null || resource == null ? null : resource.refusing(head.method()),
                null,
                resource == null ? null : resource.allow(),
                nowNanos,
                Long.MAX_VALUE,
                keepAlive,
                head != null && head.http10(),
                head != null && head.headOnly(),
                null,
                head,
                sender,
                null);
    }

    /** Returns a copy whose deadline is at another time. */
    Request until(long nanos) {
        return new Request(
                endpoint, handler, allow, startNanos, nanos, keepAlive, http10, headOnly, accept, head, sender, key);
    }

    /** Who sends the request, which was dispatched to a handler that needs a store. */
    public Caller caller() {
        return Objects.requireNonNull(sender, "a request without a sender is not dispatched");
    }

    @Override
    public OperationKind kind() {
        return endpoint == null || looksForMoves() ? OperationKind.OTHER : endpoint.kind();
    }

    /** The console and {@code varve doctor} list this prefix as a check. Like other probes, that is no load. */
    boolean looksForMoves() {
        return endpoint != null
                && endpoint.kind() == OperationKind.RANGE
                && head != null
                && Arrays.equals(key, MOVES)
                && head.query().unlessEmpty(QueryParameters.PREFIX, QueryParameters.PREFIX64) != null;
    }

    @Override
    public long sizeBytes() {
        return key == null ? 0 : key.length;
    }

    /** How the body is read. */
    BodyRule body() {
        return endpoint == null || handler == null ? BodyRule.NONE : endpoint.body();
    }

    /** Returns whether this is a watch whose client takes server-sent events, and no lines. */
    boolean wantsEvents() {
        return head != null
                && head.path().equals(Routes.WATCH)
                && AcceptHeader.names(head.accept(), WatchJson.EVENTS)
                && !AcceptHeader.names(head.accept(), KeysJson.LINES);
    }

    boolean prefersJson() {
        return AcceptHeader.prefersJson(accept);
    }

    private static String shown(String path) {
        return path.length() <= SHOWN_CHARACTERS_MAX ? path : path.substring(0, SHOWN_CHARACTERS_MAX) + "...";
    }
}
