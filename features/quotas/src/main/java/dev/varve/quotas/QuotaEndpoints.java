package dev.varve.quotas;

import static dev.varve.protocol.QueryParameters.ALL;
import static dev.varve.protocol.QueryParameters.MAX_BYTES;
import static dev.varve.protocol.QueryParameters.PREFIX;
import static dev.varve.protocol.QueryParameters.PREFIX64;
import static dev.varve.protocol.QueryParameters.TIMEOUT;
import static dev.varve.protocol.QueryParameters.WHEN_FULL;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.routes.AnswerWriter;
import dev.varve.http.routes.Endpoint;
import dev.varve.http.routes.HttpConnection;
import dev.varve.http.routes.Parameters;
import dev.varve.http.routes.Problems;
import dev.varve.http.routes.ReportAnswer;
import dev.varve.http.routes.Request;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.Routes;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The routes of {@code varve quota}. */
public final class QuotaEndpoints {

    private static final String SEE_QUOTAS =
            "See the current state in /v1/quotas. It is safe to request the change again.";

    /** The memory for a quota in a list: its records, and a few copies of its JSON. */
    private static final long QUOTA_BYTES = 3 << 10;

    private final Supplier<QuotaAdmin> admin;

    /** @param admin is called for each request, when the store is open */
    public QuotaEndpoints(Supplier<QuotaAdmin> admin) {
        this.admin = admin;
    }

    /** Returns the entries for the table of routes. */
    public List<Endpoint> all() {
        return List.of(
                Endpoint.read(Routes.QUOTAS, Permission.MONITOR, OperationKind.OTHER, parameters -> this::list)
                        .only(TIMEOUT),
                Endpoint.task(Routes.QUOTAS, "PUT", this::set)
                        .only(PREFIX, PREFIX64, ALL, MAX_BYTES, WHEN_FULL, TIMEOUT),
                Endpoint.task(Routes.QUOTAS, "DELETE", this::remove).only(PREFIX, PREFIX64, ALL, TIMEOUT));
    }

    private void list(HttpConnection connection, Request request, byte[] body) {
        QuotaAdmin quotas = admin.get();
        ReportAnswer.send(
                connection,
                request,
                QUOTA_BYTES * (quotas.count() + 1),
                () -> CompletableFuture.completedFuture(
                        AnswerWriter.utf8(quotas.list(request.caller()).toJson())));
    }

    private Endpoint.Handler set(Parameters parameters) {
        byte[] prefix = prefix(parameters);
        PrefixMistakes.requireSafe(prefix);
        long maxBytes = ParameterText.count(MAX_BYTES, parameters.text(MAX_BYTES));
        String whenFull = whenFull(parameters);
        return (connection, request, body) -> admin.get()
                .set(
                        request.caller(),
                        prefix,
                        maxBytes,
                        whenFull,
                        request.deadlineNanos(),
                        answer(connection, request));
    }

    private static String whenFull(Parameters parameters) {
        String named = Objects.requireNonNullElse(parameters.optionalText(WHEN_FULL), QuotaList.REFUSE);
        if (!List.of(QuotaList.REFUSE, QuotaList.EVICT, QuotaList.EVICT_EXPIRING)
                .contains(named)) {
            throw Parameters.unknownValue(
                    WHEN_FULL, "Give refuse, evict or evict-expiring, or leave it out for refuse.");
        }
        return named;
    }

    private Endpoint.Handler remove(Parameters parameters) {
        byte[] prefix = prefix(parameters);
        return (connection, request, body) ->
                admin.get().remove(request.caller(), prefix, request.deadlineNanos(), answer(connection, request));
    }

    /** A prefix that a script has left empty by mistake must not turn the whole store into a cache. */
    private static byte[] prefix(Parameters parameters) {
        byte[] prefix = parameters.boundary(PREFIX, PREFIX64);
        if (parameters.flag(ALL) == (prefix != null)) {
            throw new ProblemException(
                    prefix == null ? ErrorCode.MISSING_PARAMETER : ErrorCode.MALFORMED_PARAMETER,
                    "The request needs either \"prefix\" or \"all=true\".",
                    "Give the first bytes of the keys, or all=true for a quota on all keys.");
        }
        return prefix == null ? new byte[0] : prefix;
    }

    private static Consumer<@Nullable ServiceException> answer(HttpConnection connection, Request request) {
        Executor suspended = connection.suspend(Problems.changeUnknown(SEE_QUOTAS));
        return failure -> suspended.execute(() -> {
            if (failure == null) {
                connection.noContent(request);
            } else {
                connection.fail(request, problem(failure));
            }
        });
    }

    private static Problem problem(ServiceException failure) {
        boolean mayPass = failure.kind() == ServiceException.Kind.UNSUPPORTED_VERSION
                || failure.kind() == ServiceException.Kind.BLOCKED;
        return mayPass ? Problems.of(failure) : Problems.ofChange(failure, SEE_QUOTAS);
    }
}
