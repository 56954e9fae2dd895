package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QueryParameters;
import dev.varve.service.Permission;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One entry of the {@linkplain Endpoints table of routes}.
 *
 * @param path the path, which may have variable parts, written as <code>{id}</code>. A path that ends with a slash
 *     is a {@linkplain #isDirectory directory}
 * @param methods the methods. {@code HEAD} is answered like {@code GET}, without the body
 * @param permission the right that the sender needs. If it is {@code NONE}, a wrong secret is no error
 * @param kind the kind of operation, for the metrics
 * @param body how the body is read
 * @param order when a request is handled
 * @param needsStore true if requests are refused until the store is open
 * @param needsLeader true if the right {@code admin} is checked by the users that the leader knows, not only by those
 *     that this node knows; false to do without while there is no leader
 * @param evaluatesConditions true if the parser and its handler obey or refuse all {@link Conditions} themselves;
 *     otherwise {@link #parse} does
 * @param query the names of its query parameters; null to ignore unknown ones, which only a read may do
 * @param parser parses the parameters
 */
public record Endpoint(
        String path,
        List<String> methods,
        Permission permission,
        OperationKind kind,
        BodyRule body,
        Order order,
        boolean needsStore,
        boolean needsLeader,
        boolean evaluatesConditions,
        @Nullable List<String> query,
        Parser parser) {

    /** When the requests of one connection are handled. */
    enum Order {
        /** Immediately. The handler submits a write, and the next request is read. */
        PIPELINED,
        /** After all earlier requests are answered, so that a read sees the writes before it. */
        IN_TURN
    }

    /** Parses the parameters of a request, and returns the handler that acts on them. */
    @FunctionalInterface
    public interface Parser {
        /**
         * Parses the parameters.
         *
         * @throws ProblemException if a parameter is missing or wrong
         */
        Handler parse(Parameters parameters);
    }

    /** Handles one request whose parameters are parsed. It must produce exactly one answer. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Handles the request.
         *
         * @param body the whole body, or an empty array if the {@link BodyRule} does not keep it
         */
        void handle(HttpConnection connection, Request request, byte[] body);
    }

    public Endpoint {
        methods = List.copyOf(methods);
        query = query == null ? null : List.copyOf(query);
    }

    /** An endpoint that writes keys. */
    static Endpoint write(String path, String method, OperationKind kind, BodyRule body, Parser parser) {
        return new Endpoint(
                path,
                List.of(method),
                Permission.WRITE,
                kind,
                body,
                Order.PIPELINED,
                true,
                true,
                false,
                List.of(QueryParameters.DURABILITY, QueryParameters.TIMEOUT),
                parser);
    }

    /** An endpoint for {@code GET} and {@code HEAD}, which reads something. */
    public static Endpoint read(String path, Permission permission, OperationKind kind, Parser parser) {
        return new Endpoint(
                path,
                List.of("GET", "HEAD"),
                permission,
                kind,
                BodyRule.NONE,
                Order.IN_TURN,
                true,
                true,
                false,
                null,
                parser);
    }

    /** An endpoint that reads the keys which the body of a {@code POST} names. */
    static Endpoint readByBody(String path, BodyRule body, Parser parser) {
        return new Endpoint(
                path,
                List.of("POST"),
                Permission.READ,
                OperationKind.READ,
                body,
                Order.IN_TURN,
                true,
                true,
                false,
                List.of(QueryParameters.CONSISTENCY, QueryParameters.TIMEOUT),
                parser);
    }

    /** An endpoint for a task of an administrator. */
    public static Endpoint task(String path, String method, Parser parser) {
        return task(path, method, BodyRule.EMPTY, parser);
    }

    /** Does the task of an administrator, which the body describes. */
    public static Endpoint task(String path, String method, BodyRule body, Parser parser) {
        return task(path, method, Permission.ADMIN, body, parser);
    }

    /** An endpoint for a task that writes no keys. */
    public static Endpoint task(String path, String method, Permission permission, BodyRule body, Parser parser) {
        return new Endpoint(
                path,
                List.of(method),
                permission,
                OperationKind.OTHER,
                body,
                Order.IN_TURN,
                true,
                true,
                false,
                List.of(QueryParameters.TIMEOUT),
                parser);
    }

    /**
     * Returns whether the endpoint serves files. It then takes all paths that begin with its own, and that one without
     * its slash. Files are not part of the API, so the list of routes lacks them.
     */
    boolean isDirectory() {
        return path.length() > 1 && path.endsWith("/");
    }

    /** Returns a copy of this endpoint that also answers while the store is not open yet. */
    public Endpoint withoutStore() {
        return new Endpoint(
                path, methods, permission, kind, body, order, false, needsLeader, evaluatesConditions, query, parser);
    }

    /** Returns a copy of this endpoint that administrators can also use while the cluster has no leader. */
    public Endpoint withoutLeader() {
        return new Endpoint(
                path, methods, permission, kind, body, order, needsStore, false, evaluatesConditions, query, parser);
    }

    /** Returns a copy of this endpoint that admits users with another right. Its service checks the rest. */
    Endpoint admitting(Permission least) {
        return new Endpoint(
                path, methods, least, kind, body, order, needsStore, needsLeader, evaluatesConditions, query, parser);
    }

    /** Returns a copy of this endpoint that refuses all query parameters but these. */
    public Endpoint only(String... parameters) {
        return new Endpoint(
                path,
                methods,
                permission,
                kind,
                body,
                order,
                needsStore,
                needsLeader,
                evaluatesConditions,
                List.of(parameters),
                parser);
    }

    /** Returns a copy of this endpoint whose parser and handler evaluate the {@link Conditions}. */
    public Endpoint conditional() {
        return new Endpoint(path, methods, permission, kind, body, order, needsStore, needsLeader, true, query, parser);
    }

    /**
     * Parses a request. A condition or an {@code Idempotency-Key} is never ignored: a route that does not obey it
     * refuses it. Reads need no such key, since they change nothing.
     *
     * @throws ProblemException if a parameter is missing or wrong, or the route does not support a header
     */
    Handler parse(Parameters parameters) {
        Handler handler = parser.parse(parameters);
        RequestHead head = parameters.head();
        if (head.method().equals("GET") || head.headOnly()) {
            return evaluatesConditions || !head.conditions().namesTags() ? handler : ConditionalRead.untagged(handler);
        }
        if (!evaluatesConditions) {
            head.conditions().refuseAll();
        }
        if (head.idempotencyKey() != null && order != Order.PIPELINED) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_REQUEST,
                    "This route takes no Idempotency-Key; only writes of keys do.",
                    "Send the request without the header. If its answer is lost, read the state before you repeat it."
                            + " Nothing was changed.");
        }
        return handler;
    }
}
