package dev.varve.http.routes;

import static dev.varve.protocol.QueryParameters.DURABILITY;
import static dev.varve.protocol.QueryParameters.KEY;
import static dev.varve.protocol.QueryParameters.TIMEOUT;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.BatchPutJson;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.Routes;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.WriteTerms;
import java.util.List;

/**
 * The first five routes. Their contract is fixed, and differs from later routes:
 *
 * <ul>
 *   <li>a delete of a missing key returns 500, not 404;
 *   <li>a delete discards its body;
 *   <li>the end of a range is inclusive;
 *   <li>a batch is a JSON object of keys and values, so it can only put;
 *   <li>the only supported condition of a write is {@code If-None-Match: *} with {@code /put}.
 * </ul>
 */
final class OriginalContract {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.write(Routes.PUT, "PUT", OperationKind.PUT, BodyRule.VALUE, OriginalContract::put)
                    .only(KEY, DURABILITY, TIMEOUT)
                    .conditional(),
            Endpoint.read(Routes.READ, Permission.READ, OperationKind.READ, OriginalContract::read)
                    .conditional(),
            Endpoint.read(Routes.RANGE, Permission.READ, OperationKind.RANGE, OriginalContract::range),
            Endpoint.write(
                            Routes.BATCH_PUT,
                            "POST",
                            OperationKind.BATCH_PUT,
                            BodyRule.BATCH,
                            OriginalContract::batchPut)
                    .conditional(),
            Endpoint.write(Routes.DELETE, "DELETE", OperationKind.DELETE, BodyRule.NONE, OriginalContract::delete)
                    .only(KEY, DURABILITY, TIMEOUT)
                    .conditional());

    private static final WriteAnswer PUT = WriteAnswer.okUnless(new Problem(
            ErrorCode.PRECONDITION_FAILED,
            "The key exists already, and the request requires that it does not (If-None-Match: *).",
            "Read the key, or store it without If-None-Match; nothing was changed."));

    private static final WriteAnswer DELETE = WriteAnswer.okUnless(new Problem(
            ErrorCode.DELETE_OF_MISSING_KEY,
            "The key cannot be deleted because it does not exist.",
            "Check the key; nothing was changed."));

    private OriginalContract() {}

    private static Endpoint.Handler put(Parameters parameters) {
        byte[] key = parameters.key();
        WriteTerms terms = parameters.writes();
        Conditions.OfWrite condition = onlyIfAbsent(parameters.head(), true) ? (put, _, _) -> put.ifAbsent(key) : null;
        return new PutHandler(key, Expiry.NEVER, condition, terms, PUT);
    }

    private static Endpoint.Handler read(Parameters parameters) {
        byte[] key = parameters.key();
        ReadTerms terms = parameters.reads();
        return (connection, request, body) -> connection.keys().get(request, key, terms, KeyHandler.ReadAnswer.VALUE);
    }

    private static Endpoint.Handler range(Parameters parameters) {
        RangeQuery range = parameters.closedRange();
        ReadTerms terms = parameters.reads();
        return (connection, request, body) -> connection.keys().range(request, range, terms, KeyHandler.ARRAY);
    }

    private static Endpoint.Handler batchPut(Parameters parameters) {
        WriteTerms terms = parameters.writes();
        onlyIfAbsent(parameters.head(), false);
        return (connection, request, json) -> connection.batches().begin(request, terms, json, OriginalContract::parse);
    }

    private static WriteAnswer parse(byte[] json, BatchBuilder batch) {
        BatchPutJson.parse(json, json.length, batch);
        return WriteAnswer.OK;
    }

    private static Endpoint.Handler delete(Parameters parameters) {
        byte[] key = parameters.key();
        WriteTerms terms = parameters.writes();
        onlyIfAbsent(parameters.head(), false);
        return (connection, request, body) ->
                connection.submit(request, new Write().delete(key).ifExists(key), terms, DELETE);
    }

    /**
     * Returns whether the request requires that its key does not exist.
     *
     * @param understood false if the route supports no condition
     */
    private static boolean onlyIfAbsent(RequestHead head, boolean understood) {
        String condition = head.conditions().noneMatch();
        boolean other = head.conditions().match() != null || head.conditions().unmodifiedSince();
        if (condition == null && !other) {
            return false;
        }
        if (!understood || other || !"*".equals(condition)) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_REQUEST,
                    "The only supported condition of a write is \"If-None-Match: *\" with /put.",
                    "Send the request without the condition; nothing was changed.");
        }
        return true;
    }
}
