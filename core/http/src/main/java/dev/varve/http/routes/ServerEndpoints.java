package dev.varve.http.routes;

import dev.varve.http.checks.RootOutage;
import dev.varve.http.metrics.MetricsPage;
import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.AcceptHeader;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.OpenApiPart;
import dev.varve.protocol.Problem;
import dev.varve.protocol.Routes;
import dev.varve.service.AccessControl;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The routes for the state of this server: a welcome page, probes, and metrics. */
final class ServerEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read("/", Permission.NONE, OperationKind.OTHER, parameters -> ServerEndpoints::welcome)
                    .withoutStore(),
            Endpoint.read(Routes.OPENAPI, Permission.NONE, OperationKind.OTHER, parameters -> ServerEndpoints::openApi)
                    .withoutStore(),
            Endpoint.read(
                            Routes.OPENAPI_KEYS,
                            Permission.NONE,
                            OperationKind.OTHER,
                            parameters -> ServerEndpoints::openApiOfKeys)
                    .withoutStore(),
            Endpoint.read(Routes.LIVEZ, Permission.NONE, OperationKind.OTHER, parameters -> ServerEndpoints::live)
                    .withoutStore(),
            Endpoint.read(Routes.READYZ, Permission.NONE, OperationKind.OTHER, parameters -> ServerEndpoints::ready)
                    .withoutStore()
                    .conditional(),
            Endpoint.read(
                    Routes.METRICS, Permission.MONITOR, OperationKind.OTHER, parameters -> ServerEndpoints::metrics));

    private static final Logger logger = LoggerFactory.getLogger(ServerEndpoints.class);

    /** Up to Java 18, {@code HttpURLConnection} asks for HTML by default. Only its {@code Accept} has this range. */
    private static final String OLD_JAVA = "*; q=.2";

    private static final byte[] WELCOME = AnswerWriter.utf8("""
        Varve: a durable, ordered key/value store.
          PUT    /v1/key?key=K         store the body under K
          GET    /v1/key?key=K         the stored bytes
          DELETE /v1/key?key=K         remove K
          POST   /v1/increment?key=K   add 1 to a counter
          GET    /v1/keys?prefix=P     the entries whose keys begin with P
          DELETE /v1/keys?prefix=P     remove all of them
          POST   /v1/read              several keys and ranges at one moment
          POST   /v1/batch             several changes at once, under conditions
          GET    /v1/watch?prefix=P    their changes as they are made
          PUT    /put?key=K            store the body under K
          GET    /read?key=K           the stored bytes
          GET    /range?start=A&end=B  entries from A to B as JSON, both inclusive
          POST   /batchput             store a JSON object of keys and values at once
          DELETE /delete?key=K         remove K
          GET    /v1/cluster           the nodes and their states
          GET    /livez /readyz /metrics /openapi.json /openapi/keys.json
        """);

    private ServerEndpoints() {}

    static boolean isHealthCheck(Endpoint endpoint) {
        return endpoint.path().equals(Routes.READYZ) || endpoint.path().equals(Routes.LIVEZ);
    }

    private static void welcome(HttpConnection connection, Request request, byte[] body) {
        String page = connection.server().browserPage();
        if (page != null && isFromBrowser(request)) {
            connection.redirect(request, page);
        } else {
            connection.page(request, AnswerWriter.TEXT, WELCOME);
        }
    }

    /** Returns whether a browser sent the request to show the answer as a page. */
    private static boolean isFromBrowser(Request request) {
        String accept = request.accept();
        return accept != null && AcceptHeader.names(accept, "text/html") && !accept.contains(OLD_JAVA);
    }

    private static void openApi(HttpConnection connection, Request request, byte[] body) {
        connection.json(request, Description.JSON);
    }

    private static void openApiOfKeys(HttpConnection connection, Request request, byte[] body) {
        connection.json(request, Description.KEYS);
    }

    /** The description, which is read on first use. */
    private static final class Description {

        private static final byte[] JSON = read();
        private static final byte[] KEYS = OpenApiPart.of(JSON, "keys");

        private static byte[] read() {
            try (InputStream file = ServerEndpoints.class.getResourceAsStream("openapi.json")) {
                return Objects.requireNonNull(file, "the description is part of the program")
                        .readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private static void live(HttpConnection connection, Request request, byte[] body) {
        connection.page(request, AnswerWriter.TEXT, AnswerWriter.utf8("ok\n"));
    }

    private static void ready(HttpConnection connection, Request request, byte[] body) {
        ServerContext server = connection.server();
        Problem unready = unready(server);
        boolean detailed = seesDetails(connection, request);
        if (unready != null) {
            connection.fail(request, detailed ? unready : new Problem(unready.code(), "", ""));
            return;
        }
        if (ConditionalRead.answered(connection, request)) {
            return;
        }
        if (!detailed) {
            connection.page(request, AnswerWriter.TEXT, AnswerWriter.utf8("ready\n"));
            return;
        }
        // A node with damaged files still serves reads and writes, so this is only a note.
        int places = server.admin().damage().places().size();
        String damage = places == 0 ? "" : places + " damaged places in its files: see /v1/admin/damage\n";
        connection.page(request, AnswerWriter.TEXT, AnswerWriter.utf8("ready\n" + damage));
    }

    /**
     * True if the sender may know more than whether the server is ready. While it is unknown who may, these are the
     * clients on this machine.
     */
    private static boolean seesDetails(HttpConnection connection, Request request) {
        Caller sender = request.sender();
        return sender == null
                ? connection.server().awaitsUsers()
                        && connection.authentication().client().sameMachine()
                : sender.has(Permission.MONITOR);
    }

    private static @Nullable Problem unready(ServerContext server) {
        if (server.draining()) {
            return Refusals.shuttingDown();
        }
        String awaited = server.awaited();
        if (awaited != null) {
            return Problems.notReady(awaited);
        }
        ServiceException reason = server.admin().unready();
        if (reason != null) {
            return reason.kind() == ServiceException.Kind.NOT_READY
                    ? notReady(String.valueOf(reason.getMessage()), server)
                    : Problems.unready(reason);
        }
        AccessControl access = server.access();
        String users = access == null ? null : access.awaited();
        if (users != null) { // Without all users, it refuses nearly every request.
            return notReady(users, server);
        }
        return server.warmingUp() ? Problems.notReady("the server is warming up") : null;
    }

    private static Problem notReady(String reason, ServerContext server) {
        return Problems.notReady(reason, remedyForLostMajority(server));
    }

    /** Returns what to do if too few voters work to elect a leader; otherwise null. */
    private static @Nullable String remedyForLostMajority(ServerContext server) {
        ClusterStatus status = server.admin().statusIfOpen();
        return status != null && RootOutage.lacksMajority(status) ? RootOutage.remedy(status) : null;
    }

    /**
     * Renders the metrics on the read pool, because the metrics about disk space wait while the manifest is being
     * written.
     */
    private static void metrics(HttpConnection connection, Request request, byte[] body) {
        ServerContext server = connection.server();
        Executor suspended = connection.suspend(Refusals.deadlineExceeded());
        boolean begun = server.readPool().goOn(connection.tenant(), () -> {
            Runnable next;
            try {
                MetricsPage.Text text = server.metrics().text(request.accept());
                next = () -> connection.page(request, text.mediaType(), text.bytes());
            } catch (RuntimeException e) {
                logger.warn("Cannot collect the metrics", e);
                Problem problem = Problems.of(
                        new ServiceException(ServiceException.Kind.READ_FAILED, "the metrics cannot be collected"));
                next = () -> connection.fail(request, problem);
            }
            suspended.execute(next);
        });
        if (!begun) {
            suspended.execute(() -> connection.fail(request, Refusals.shuttingDown()));
        }
    }
}
