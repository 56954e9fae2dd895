package dev.varve.http.routes;

import static dev.varve.protocol.QueryParameters.AFTER;
import static dev.varve.protocol.QueryParameters.BY;
import static dev.varve.protocol.QueryParameters.CONSISTENCY;
import static dev.varve.protocol.QueryParameters.DURABILITY;
import static dev.varve.protocol.QueryParameters.GROUPS;
import static dev.varve.protocol.QueryParameters.KEY;
import static dev.varve.protocol.QueryParameters.KEY64;
import static dev.varve.protocol.QueryParameters.LIMIT;
import static dev.varve.protocol.QueryParameters.REVERSE;
import static dev.varve.protocol.QueryParameters.TIMEOUT;
import static dev.varve.protocol.QueryParameters.TTL;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.Problem;
import dev.varve.protocol.Routes;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.service.ItemsQuery;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.WriteTerms;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The routes below {@code /v1} for one key. Its revision is the {@code ETag}, on which a request can depend. */
final class KeyEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read(Routes.KEY, Permission.READ, OperationKind.READ, KeyEndpoints::get)
                    .only(KEY, KEY64, CONSISTENCY, TIMEOUT)
                    .conditional(),
            Endpoint.write(Routes.KEY, "PUT", OperationKind.PUT, BodyRule.VALUE, KeyEndpoints::put)
                    .only(KEY, KEY64, TTL, DURABILITY, TIMEOUT)
                    .conditional(),
            Endpoint.write(Routes.KEY, "DELETE", OperationKind.DELETE, BodyRule.EMPTY, KeyEndpoints::delete)
                    .only(KEY, KEY64, DURABILITY, TIMEOUT)
                    .conditional(),
            Endpoint.write(Routes.INCREMENT, "POST", OperationKind.INCREMENT, BodyRule.EMPTY, KeyEndpoints::increment)
                    .only(KEY, KEY64, BY, TTL, DURABILITY, TIMEOUT),
            Endpoint.read(Routes.ITEMS, Permission.READ, OperationKind.RANGE, KeyEndpoints::items)
                    .only(KEY, KEY64, AFTER, LIMIT, REVERSE, GROUPS, CONSISTENCY, TIMEOUT)
                    .conditional());

    private static final int ITEMS_DEFAULT = 100;

    private static final Problem UNMET = new Problem(
            ErrorCode.PRECONDITION_FAILED,
            "The key does not have the revision that the request demands with If-Match or If-None-Match.",
            "The header ETag has the present revision of the key; without it, there is no such key. Nothing was"
                    + " changed.");

    private static final WriteAnswer STORED = new WriteAnswer(AnswerWriter::stored, UNMET, true);
    private static final WriteAnswer DELETED_IF = new WriteAnswer(AnswerWriter::deleted, UNMET, true);
    private static final WriteAnswer DELETED = new WriteAnswer(AnswerWriter::deleted, Problems.noSuchKey(), false);

    private static final WriteAnswer COUNTED = new WriteAnswer(AnswerWriter::counted, null, false);

    private KeyEndpoints() {}

    private static Endpoint.Handler get(Parameters parameters) {
        byte[] key = parameters.keyOrKey64();
        ReadTerms terms = parameters.reads(parameters.head().conditions().known());
        return (connection, request, body) -> connection.keys().get(request, key, terms, KeyHandler.ReadAnswer.TAGGED);
    }

    private static Endpoint.Handler items(Parameters parameters) {
        byte[] key = parameters.keyOrKey64();
        byte[] position = ItemsSource.position(parameters.query().optionalText(AFTER));
        long limit = parameters.query().optional(LIMIT) == null ? ITEMS_DEFAULT : parameters.count(LIMIT);
        ItemsQuery query = new ItemsQuery(key, position, limit, parameters.flag(REVERSE), parameters.flag(GROUPS));
        ReadTerms terms = parameters.reads();
        return (connection, request, body) -> connection.keys().items(request, query, terms);
    }

    private static Endpoint.Handler put(Parameters parameters) {
        byte[] key = parameters.keyOrKey64();
        String ttl = parameters.query().optionalText(TTL);
        Expiry expiry = ParameterText.KEEP.equals(ttl) ? Expiry.KEEP : expiry(ttl);
        WriteTerms terms = parameters.writes();
        Conditions.OfWrite condition = parameters.head().conditions().ofWrite(true);
        return new PutHandler(key, expiry, condition, terms, STORED);
    }

    private static Expiry expiry(@Nullable String ttl) {
        return ttl == null ? Expiry.NEVER : Expiry.in(ParameterText.timeToLive(TTL, ttl));
    }

    private static Endpoint.Handler delete(Parameters parameters) {
        byte[] key = parameters.keyOrKey64();
        WriteTerms terms = parameters.writes();
        Conditions.OfWrite condition = parameters.head().conditions().ofWrite(false);
        return (connection, request, body) -> {
            Write delete = new Write().delete(key);
            if (condition == null) {
                connection.submit(request, delete.ifExists(key), terms, DELETED);
            } else {
                connection.submit(
                        request,
                        condition.addTo(delete, key, connection.server().keys()),
                        terms,
                        DELETED_IF);
            }
        };
    }

    private static Endpoint.Handler increment(Parameters parameters) {
        byte[] key = parameters.keyOrKey64();
        WriteTerms terms = parameters.writes();
        String text = parameters.query().optionalText(BY);
        long by = text == null ? 1 : ParameterText.number(BY, text);
        Expiry ifNew = expiry(parameters.query().optionalText(TTL));
        return (connection, request, body) ->
                connection.submit(request, new Write().increment(key, by, ifNew), terms, COUNTED);
    }
}
