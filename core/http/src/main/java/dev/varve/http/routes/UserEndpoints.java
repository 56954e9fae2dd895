package dev.varve.http.routes;

import static dev.varve.protocol.QueryParameters.EXPIRES;
import static dev.varve.protocol.QueryParameters.FORCE;
import static dev.varve.protocol.QueryParameters.TIMEOUT;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.NewSecret;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.UserJson;
import dev.varve.protocol.UserRight;
import dev.varve.protocol.UserStatus;
import dev.varve.service.Permission;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.UserAdmin;
import dev.varve.service.admin.UserAdmin.Expected;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Shows and changes users. */
final class UserEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read("/v1/users", Permission.ADMIN, OperationKind.OTHER, parameters -> UserEndpoints::list),
            Endpoint.read("/v1/users/{id}", Permission.ADMIN, OperationKind.OTHER, UserEndpoints::get)
                    .conditional(),
            Endpoint.task("/v1/users/{id}", "PUT", BodyRule.USER, UserEndpoints::put)
                    .only(FORCE, TIMEOUT)
                    .conditional(),
            Endpoint.task("/v1/users/{id}", "DELETE", UserEndpoints::remove).only(FORCE, TIMEOUT),
            Endpoint.task("/v1/users/{id}/secrets", "POST", UserEndpoints::addSecret)
                    .only(EXPIRES, TIMEOUT),
            Endpoint.task("/v1/users/{id}/secrets/{id}", "DELETE", UserEndpoints::removeSecret)
                    .only(FORCE, TIMEOUT),
            Endpoint.read("/v1/whoami", Permission.ANY_USER, OperationKind.OTHER, parameters -> UserEndpoints::whoami));

    /** As a small request, the list does not wait for the memory of large ones. */
    private static final long LIST_BYTES = 16 << 10;

    private UserEndpoints() {}

    // ---- Showing ----

    /** Thousands of users with hundreds of rights each would take too long for the event loop. */
    private static void list(HttpConnection connection, Request request, byte[] body) {
        ServerContext server = connection.server();
        Supplier<byte[]> json =
                () -> AnswerWriter.utf8(UserStatus.toJson(server.users().users(request.caller())));
        ReportAnswer.send(
                connection,
                request,
                LIST_BYTES,
                () -> CompletableFuture.supplyAsync(json, work -> {
                    if (!server.readPool().goOn(request.caller().tenant(), work)) {
                        throw new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping");
                    }
                }));
    }

    private static Endpoint.Handler get(Parameters parameters) {
        String name = parameters.variable(0);
        return (connection, request, body) -> {
            UserStatus user = connection.server().users().user(request.caller(), name);
            if (ConditionalRead.answered(connection, request, user.revision(), -1)) {
                return;
            }
            if (user.secrets().isEmpty()) {
                show(connection, request, user);
                return;
            }
            Executor suspended = connection.suspend(Refusals.deadlineExceeded());
            connection
                    .server()
                    .users()
                    .usage(request.caller(), user, used -> suspended.execute(() -> show(connection, request, used)));
        };
    }

    private static void show(HttpConnection connection, Request request, UserStatus user) {
        UserStatus shown = UserAdmin.isAnonymous(user)
                ? user.withClients(
                        connection.loop().network().anonymousClients().latest())
                : user;
        connection.document(request, user.revision(), AnswerWriter.utf8(shown.toJson()));
    }

    private static void whoami(HttpConnection connection, Request request, byte[] body) {
        connection.json(
                request, AnswerWriter.utf8(UserAdmin.self(request.caller()).toWhoamiJson()));
    }

    // ---- Changing ----

    private static Endpoint.Handler put(Parameters parameters) {
        String name = parameters.variable(0);
        boolean force = parameters.flag(FORCE);
        Conditions.Demand demand = parameters.head().conditions().demand(true, false);
        return (connection, request, json) -> {
            UserJson user =
                    UserJson.parse(json, name, connection.server().users().secretIds(request.caller(), name));
            // Version 0.4.0 has stored such rights, and they must not prevent other changes of their user.
            for (UserRight added : connection.server().users().added(request.caller(), name, user.rights())) {
                PrefixMistakes.requireSafe(added.prefix().getBytes(StandardCharsets.UTF_8));
            }
            AtomicReference<@Nullable UserStatus> changed = new AtomicReference<>();
            change(
                    connection,
                    request,
                    callback -> connection
                            .server()
                            .users()
                            .put(
                                    request.caller(),
                                    name,
                                    user.disabled(),
                                    user.rights(),
                                    expected(connection, demand),
                                    remaining(connection, force),
                                    request.deadlineNanos(),
                                    (now, failure) -> {
                                        changed.set(now);
                                        callback.accept(failure);
                                    }),
                    () -> show(connection, request, Objects.requireNonNull(changed.get())));
        };
    }

    private static Expected expected(HttpConnection connection, Conditions.@Nullable Demand demand) {
        if (demand instanceof Conditions.Demand.Revision(RevisionToken token)) {
            boolean ofThisStore =
                    token.incarnation() == connection.server().keys().incarnation();
            return new Expected.Unchanged(ofThisStore ? token.revision() : Long.MAX_VALUE);
        }
        return demand == null ? new Expected.Anything() : new Expected.Absent();
    }

    private static Endpoint.Handler remove(Parameters parameters) {
        String name = parameters.variable(0);
        boolean force = parameters.flag(FORCE);
        return (connection, request, body) -> change(
                connection,
                request,
                callback -> connection
                        .server()
                        .users()
                        .remove(
                                request.caller(),
                                name,
                                remaining(connection, force),
                                request.deadlineNanos(),
                                callback),
                () -> connection.noContent(request));
    }

    private static Endpoint.Handler addSecret(Parameters parameters) {
        String name = parameters.variable(0);
        String expires = parameters.optionalText(EXPIRES);
        Duration lifetime = expires == null ? null : ParameterText.lifetime(EXPIRES, expires);
        return (connection, request, body) -> {
            NewSecret[] secret = new NewSecret[1];
            AtomicReference<@Nullable ServiceException> unconfirmed = new AtomicReference<>();
            change(
                    connection,
                    request,
                    callback -> secret[0] = connection
                            .server()
                            .users()
                            .addSecret(request.caller(), name, lifetime, request.deadlineNanos(), (saved, failure) -> {
                                unconfirmed.set(failure);
                                callback.accept(saved ? null : failure);
                            }),
                    () -> show(connection, request, secret[0], unconfirmed.get()));
        };
    }

    /** A saved secret is shown also if a shard lacks it, since it can never be read again. */
    private static void show(
            HttpConnection connection, Request request, NewSecret secret, @Nullable ServiceException unconfirmed) {
        if (unconfirmed == null) {
            connection.json(request, AnswerWriter.utf8(secret.toJson()));
        } else {
            String warning = Problems.ofUserChange(unconfirmed).detail();
            connection.accepted(request, AnswerWriter.utf8(secret.toJson(warning)));
        }
    }

    private static Endpoint.Handler removeSecret(Parameters parameters) {
        String name = parameters.variable(0);
        String id = parameters.variable(1);
        boolean force = parameters.flag(FORCE);
        return (connection, request, body) -> change(
                connection,
                request,
                callback -> connection
                        .server()
                        .users()
                        .removeSecret(
                                request.caller(),
                                name,
                                id,
                                remaining(connection, force),
                                request.deadlineNanos(),
                                callback),
                () -> connection.noContent(request));
    }

    private static UserAdmin.Remaining remaining(HttpConnection connection, boolean force) {
        return new UserAdmin.Remaining(force, connection.server().security().requiresSecret());
    }

    /** Makes a change, and answers then. */
    private static void change(
            HttpConnection connection,
            Request request,
            Consumer<Consumer<@Nullable ServiceException>> begin,
            Runnable then) {
        Executor suspended = connection.suspend(Problems.userUnknown());
        begin.accept(failure -> suspended.execute(() -> {
            if (failure == null) {
                connection.handle((same, changed, body) -> then.run(), request, new byte[0]);
            } else {
                connection.fail(request, Problems.ofUserChange(failure));
            }
        }));
    }
}
