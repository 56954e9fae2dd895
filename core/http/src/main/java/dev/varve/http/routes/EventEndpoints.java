package dev.varve.http.routes;

import static dev.varve.protocol.QueryParameters.END;
import static dev.varve.protocol.QueryParameters.END64;
import static dev.varve.protocol.QueryParameters.FROM;
import static dev.varve.protocol.QueryParameters.KIND;
import static dev.varve.protocol.QueryParameters.LIMIT;
import static dev.varve.protocol.QueryParameters.PREFIX;
import static dev.varve.protocol.QueryParameters.PREFIX64;
import static dev.varve.protocol.QueryParameters.START;
import static dev.varve.protocol.QueryParameters.START64;
import static dev.varve.protocol.QueryParameters.TIMEOUT;
import static dev.varve.protocol.QueryParameters.TO;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.Routes;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.journal.Journal;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;

/** The routes of events. */
final class EventEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read(Routes.EVENTS, Permission.MONITOR, OperationKind.OTHER, EventEndpoints::list)
                    .only(FROM, TO, KIND, LIMIT, TIMEOUT),
            Endpoint.task(Routes.RESTORES, "POST", Permission.WRITE, BodyRule.EMPTY, EventEndpoints::restored)
                    .only(TO, PREFIX, PREFIX64, START, START64, END, END64, TIMEOUT));

    /** The memory for one event of an answer, in a few copies. */
    private static final long EVENT_BYTES = 2 << 10;

    private EventEndpoints() {}

    private static Endpoint.Handler list(Parameters parameters) {
        Instant from = parameters.optionalText(FROM) == null ? Instant.MIN : time(parameters, FROM);
        Instant to = parameters.optionalText(TO) == null ? Instant.MAX : time(parameters, TO);
        String named = parameters.optionalText(KIND);
        List<String> kinds = named == null ? Event.KINDS : List.of(named.split(",", -1));
        if (!Event.KINDS.containsAll(kinds)) {
            throw malformed(KIND, "has an unknown kind", "Give some of " + String.join(",", Event.KINDS) + ".");
        }
        long asked = parameters.count(LIMIT);
        int limit = asked == Long.MAX_VALUE ? EventList.LIMIT_DEFAULT : (int) Math.min(asked, EventList.LIMIT_MAX);
        return (connection, request, body) -> {
            Journal journal = connection.server().services().journal();
            ReportAnswer.send(
                    connection,
                    request,
                    EVENT_BYTES * limit,
                    () -> journal.fetch()
                            .thenApply(_ -> AnswerWriter.utf8(journal.events()
                                    .list(request.caller(), kinds, from, to, limit)
                                    .toJson())));
        };
    }

    private static Endpoint.Handler restored(Parameters parameters) {
        RangeQuery range = parameters.range();
        Instant moment = time(parameters, TO);
        return (connection, request, body) -> {
            connection.server().services().journal().events().restoredKeys(request.caller(), range, moment);
            connection.noContent(request);
        };
    }

    private static Instant time(Parameters parameters, String name) {
        try {
            return Instant.parse(parameters.text(name));
        } catch (DateTimeParseException e) {
            throw malformed(name, "is not a time", "Give a time in ISO 8601, such as 2026-12-30T03:00:00Z.");
        }
    }

    private static ProblemException malformed(String name, String fault, String remedy) {
        return new ProblemException(
                ErrorCode.MALFORMED_PARAMETER, "The query parameter \"" + name + "\" " + fault + ".", remedy);
    }
}
