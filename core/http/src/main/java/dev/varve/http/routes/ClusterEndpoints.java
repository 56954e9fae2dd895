package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.Problem;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.Routes;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The routes for operators: the state of the cluster, its members, and damage to the node's files. */
final class ClusterEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read(
                    Routes.CLUSTER, Permission.MONITOR, OperationKind.OTHER, parameters -> ClusterEndpoints::cluster),
            Endpoint.task(Routes.MEMBERS, "POST", ClusterEndpoints::add)
                    .only(QueryParameters.ID, QueryParameters.LEARNER, QueryParameters.TIMEOUT),
            Endpoint.task(Routes.MEMBERS, "DELETE", ClusterEndpoints::remove)
                    .only(QueryParameters.ID, QueryParameters.TIMEOUT),
            Endpoint.task(Routes.PROMOTE, "POST", ClusterEndpoints::promote),
            Endpoint.task(Routes.TRANSFER_LEADERSHIP, "POST", ClusterEndpoints::transfer)
                    .only(QueryParameters.TO, QueryParameters.TIMEOUT),
            Endpoint.task(Routes.COMPARE, "POST", parameters -> ClusterEndpoints::compare),
            Endpoint.read(
                    Routes.DIGESTS, Permission.MONITOR, OperationKind.OTHER, parameters -> ClusterEndpoints::digests),
            Endpoint.read(
                    Routes.DAMAGE, Permission.MONITOR, OperationKind.OTHER, parameters -> ClusterEndpoints::damage),
            Endpoint.task(Routes.SCRUB, "POST", parameters -> ClusterEndpoints::scrub)
                    .withoutLeader());

    private ClusterEndpoints() {}

    // ---- Members ----

    private static Endpoint.Handler add(Parameters parameters) {
        String node = parameters.text(QueryParameters.ID);
        boolean votes = !parameters.flag(QueryParameters.LEARNER);
        return (connection, request, body) -> change(
                connection,
                request,
                callback -> connection
                        .server()
                        .admin()
                        .addMember(request.caller(), node, votes, request.deadlineNanos(), callback));
    }

    private static Endpoint.Handler remove(Parameters parameters) {
        String node = parameters.text(QueryParameters.ID);
        return (connection, request, body) -> change(
                connection,
                request,
                callback -> connection
                        .server()
                        .admin()
                        .removeMember(request.caller(), node, request.deadlineNanos(), callback));
    }

    private static Endpoint.Handler promote(Parameters parameters) {
        String node = parameters.variable(0);
        return (connection, request, body) -> change(
                connection,
                request,
                callback ->
                        connection.server().admin().promote(request.caller(), node, request.deadlineNanos(), callback));
    }

    private static Endpoint.Handler transfer(Parameters parameters) {
        String node = parameters.optionalText(QueryParameters.TO);
        return (connection, request, body) -> change(
                connection,
                request,
                callback -> connection
                        .server()
                        .admin()
                        .transferLeadership(request.caller(), node, request.deadlineNanos(), callback));
    }

    /** Changes the cluster, and answers with its new state. */
    private static void change(
            HttpConnection connection, Request request, Consumer<Consumer<@Nullable ServiceException>> begin) {
        Executor suspended = connection.suspend(Problems.changeUnknown());
        begin.accept(whenDone(connection, request, suspended, Problems::ofChange, ClusterEndpoints::cluster));
    }

    private static void cluster(HttpConnection connection, Request request, byte[] body) {
        connection.json(
                request, AnswerWriter.utf8(connection.server().admin().status().toJson()));
    }

    // ---- Damage ----

    private static void compare(HttpConnection connection, Request request, byte[] body) {
        Executor suspended = connection.suspend(Refusals.deadlineExceeded());
        connection
                .server()
                .admin()
                .compare(
                        request.caller(),
                        request.deadlineNanos(),
                        whenDone(connection, request, suspended, Problems::of, ClusterEndpoints::digests));
    }

    private static void digests(HttpConnection connection, Request request, byte[] body) {
        ReplicaComparison last = connection.server().admin().lastComparison();
        ReplicaComparison shown = request.caller().has(Permission.ADMIN) ? last : last.withoutKeys();
        connection.json(request, AnswerWriter.utf8(shown.toJson()));
    }

    private static void damage(HttpConnection connection, Request request, byte[] body) {
        connection.json(
                request, AnswerWriter.utf8(connection.server().admin().damage().toJson()));
    }

    private static void scrub(HttpConnection connection, Request request, byte[] body) {
        connection.server().admin().startScrub(request.caller());
        damage(connection, request, body);
    }

    private static Consumer<@Nullable ServiceException> whenDone(
            HttpConnection connection,
            Request request,
            Executor suspended,
            Function<ServiceException, Problem> problems,
            Endpoint.Handler next) {
        return failure -> suspended.execute(() -> {
            if (failure == null) {
                connection.handle(next, request, new byte[0]);
            } else {
                connection.fail(request, problems.apply(failure));
            }
        });
    }
}
