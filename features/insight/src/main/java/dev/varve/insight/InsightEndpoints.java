package dev.varve.insight;

import static dev.varve.protocol.QueryParameters.AFTER;
import static dev.varve.protocol.QueryParameters.LIMIT;
import static dev.varve.protocol.QueryParameters.NODES;
import static dev.varve.protocol.QueryParameters.PERIOD;
import static dev.varve.protocol.QueryParameters.PREFIX;
import static dev.varve.protocol.QueryParameters.PREFIX64;
import static dev.varve.protocol.QueryParameters.SEPARATOR;
import static dev.varve.protocol.QueryParameters.SEPARATOR64;
import static dev.varve.protocol.QueryParameters.TIMEOUT;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.routes.AnswerWriter;
import dev.varve.http.routes.Endpoint;
import dev.varve.http.routes.Parameters;
import dev.varve.http.routes.ReportAnswer;
import dev.varve.http.routes.Request;
import dev.varve.insight.findings.Findings;
import dev.varve.insight.reports.Insight;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.Routes;
import dev.varve.service.Permission;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/** The routes that tell what the nodes do: history, slow requests, load, space and findings. */
public final class InsightEndpoints {

    private static final int SLOW_REQUESTS_MAX = 256;
    private static final int CHILDREN_DEFAULT = 100;
    private static final int CHILDREN_MAX = 1000;

    /** The memory for the report of one node: its records, and a few copies of its JSON. */
    private static final long REPORT_BYTES = 1 << 20;

    /** The same for the history of a day, and for usage. */
    private static final long LARGE_REPORT_BYTES = 2 << 20;

    /** Findings are short. As a small request, they do not wait for the memory of large ones. */
    private static final long FINDINGS_BYTES = 16 << 10;

    private final Supplier<Insight> reports;
    private final Supplier<Findings> findings;

    /** The suppliers are called for each request, when the store is open. */
    public InsightEndpoints(Supplier<Insight> reports, Supplier<Findings> findings) {
        this.reports = reports;
        this.findings = findings;
    }

    /** Returns the entries for the table of routes. */
    public List<Endpoint> all() {
        return List.of(
                endpoint(Routes.HISTORY, this::history).only(NODES, PERIOD, AFTER, TIMEOUT),
                endpoint(Routes.SLOW, this::slow).only(NODES, LIMIT, TIMEOUT),
                endpoint(Routes.TOP, this::top).only(NODES, TIMEOUT),
                endpoint(Routes.USAGE, this::usage)
                        .only(NODES, PREFIX, PREFIX64, SEPARATOR, SEPARATOR64, LIMIT, TIMEOUT),
                endpoint(Routes.FINDINGS, this::findings).only(NODES, TIMEOUT));
    }

    private static Endpoint endpoint(String path, Endpoint.Parser parser) {
        return Endpoint.read(path, Permission.MONITOR, OperationKind.OTHER, parser);
    }

    private Endpoint.Handler history(Parameters parameters) {
        boolean all = parameters.allNodes();
        boolean ofDay = switch (parameters.optionalText(PERIOD)) {
            case "1d" -> true;
            case "10m" -> false;
            case null -> false;
            default -> throw Parameters.unknownValue(PERIOD, "Give 10m or 1d, or leave it out for 10m.");
        };
        String after = parameters.optionalText(AFTER);
        long seconds = after == null ? Long.MIN_VALUE : ParameterText.number(AFTER, after);
        return handler(
                all,
                ofDay ? LARGE_REPORT_BYTES : REPORT_BYTES,
                (insight, request) -> insight.history(all, ofDay, seconds));
    }

    private Endpoint.Handler slow(Parameters parameters) {
        boolean all = parameters.allNodes();
        int limit = (int) Math.min(parameters.count(LIMIT), SLOW_REQUESTS_MAX);
        return handler(all, REPORT_BYTES, (insight, request) -> insight.slow(request.caller(), all, limit));
    }

    private Endpoint.Handler top(Parameters parameters) {
        boolean all = parameters.allNodes();
        return handler(all, REPORT_BYTES, (insight, request) -> insight.top(request.caller(), all));
    }

    private Endpoint.Handler usage(Parameters parameters) {
        boolean all = parameters.allNodes();
        byte[] prefix = Objects.requireNonNullElse(parameters.query().unlessEmpty(PREFIX, PREFIX64), new byte[0]);
        byte[] separator = Objects.requireNonNullElse(parameters.query().optional(SEPARATOR, SEPARATOR64), new byte[0]);
        long asked = parameters.count(LIMIT);
        int limit = asked == Long.MAX_VALUE ? CHILDREN_DEFAULT : (int) Math.min(asked, CHILDREN_MAX);
        return (connection, request, body) -> {
            Insight insight = reports.get();
            ReportAnswer.send(
                    connection,
                    request,
                    LARGE_REPORT_BYTES * (all ? insight.nodes() : 1),
                    () -> insight.usage(
                            request.caller(),
                            all,
                            prefix,
                            separator,
                            limit,
                            request.deadlineNanos(),
                            connection::clientLeft));
        };
    }

    private Endpoint.Handler findings(Parameters parameters) {
        boolean all = parameters.allNodes();
        return (connection, request, body) -> ReportAnswer.send(
                connection,
                request,
                FINDINGS_BYTES,
                () -> findings.get()
                        .find(request.caller(), all)
                        .thenApply(report -> AnswerWriter.utf8(report.toJson())));
    }

    /** @param nodeBytes the memory for each node that is asked */
    private Endpoint.Handler handler(
            boolean allNodes, long nodeBytes, BiFunction<Insight, Request, CompletionStage<byte[]>> work) {
        return (connection, request, body) -> {
            Insight insight = reports.get();
            long bytes = nodeBytes * (allNodes ? insight.nodes() : 1);
            ReportAnswer.send(connection, request, bytes, () -> work.apply(insight, request));
        };
    }
}
