package dev.varve.server.http;

import static dev.varve.protocol.QueryParameters.ALL;
import static dev.varve.protocol.QueryParameters.MAX_BYTES;
import static dev.varve.protocol.QueryParameters.PREFIX;
import static dev.varve.protocol.QueryParameters.PREFIX64;
import static dev.varve.protocol.QueryParameters.TIMEOUT;
import static dev.varve.protocol.QueryParameters.WHEN_FULL;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.Routes;
import dev.varve.server.metrics.OperationKind;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.QuotaAdmin;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The routes of {@code varve quota}. */
final class QuotaEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read(Routes.QUOTAS, Permission.MONITOR, OperationKind.OTHER, parameters -> QuotaEndpoints::list)
                    .only(TIMEOUT),
            Endpoint.task(Routes.QUOTAS, "PUT", QuotaEndpoints::set)
                    .only(PREFIX, PREFIX64, ALL, MAX_BYTES, WHEN_FULL, TIMEOUT),
            Endpoint.task(Routes.QUOTAS, "DELETE", QuotaEndpoints::remove).only(PREFIX, PREFIX64, ALL, TIMEOUT));

    /** The memory for a quota in a list: its records, and a few copies of its JSON. */
    private static final long QUOTA_BYTES = 3 << 10;

    private QuotaEndpoints() {}

    private static void list(HttpConnection connection, Request request, byte[] body) {
        QuotaAdmin quotas = connection.server().admin().quotas();
        ReportAnswer.send(
                connection,
                request,
                QUOTA_BYTES * (quotas.count() + 1),
                () -> CompletableFuture.completedFuture(
                        AnswerWriter.utf8(quotas.list(request.caller()).toJson())));
    }

    private static Endpoint.Handler set(Parameters parameters) {
        byte[] prefix = prefix(parameters);
        PrefixMistakes.requireSafe(prefix);
        long maxBytes = ParameterText.count(MAX_BYTES, parameters.text(MAX_BYTES));
        String whenFull = whenFull(parameters);
        return (connection, request, body) -> connection
                .server()
                .admin()
                .quotas()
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
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query parameter \"" + WHEN_FULL + "\" has an unknown value.",
                    "Give refuse, evict or evict-expiring, or leave it out for refuse.");
        }
        return named;
    }

    private static Endpoint.Handler remove(Parameters parameters) {
        byte[] prefix = prefix(parameters);
        return (connection, request, body) -> connection
                .server()
                .admin()
                .quotas()
                .remove(request.caller(), prefix, request.deadlineNanos(), answer(connection, request));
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
        Executor suspended = connection.suspend(Problems.quotaUnknown());
        return failure -> suspended.execute(() -> {
            if (failure == null) {
                connection.noContent(request);
            } else {
                connection.fail(request, Problems.ofQuotaChange(failure));
            }
        });
    }
}
