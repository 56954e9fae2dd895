package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.Routes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Refuses what a route would otherwise ignore: a query parameter that it does not know, or a body that it does not
 * read. A change that went ahead without them would not be the one that its sender meant.
 */
final class UnknownParameters {

    /** What HTTP libraries send in place of no body. */
    private static final Set<String> EMPTY_BODIES = Set.of("", "{}", "null", "\"\"");

    private UnknownParameters() {}

    /**
     * Checks the names in a query.
     *
     * @throws ProblemException if the endpoint does not know one
     */
    static void checkQuery(Endpoint endpoint, QueryParameters query) {
        List<String> known = endpoint.query();
        String name = known == null ? null : query.firstUnknown(known);
        if (known != null && name != null) {
            throw new ProblemException(
                    ErrorCode.UNKNOWN_PARAMETER,
                    name.isEmpty()
                            ? "The query has an & without a parameter name after it."
                            : "This route has no query parameter \"" + ParameterText.shown(name) + "\".",
                    list(known) + " " + hint(endpoint, known, name) + " Nothing was changed.");
        }
    }

    /** Returns the refusal of a body that the rule {@link BodyRule#EMPTY} has read; null if it is empty. */
    static @Nullable Problem ofBody(Endpoint endpoint, byte[] body) {
        if (body.length == 0 || EMPTY_BODIES.contains(new String(body, StandardCharsets.ISO_8859_1).strip())) {
            return null;
        }
        return new Problem(
                ErrorCode.MALFORMED_BODY,
                "This route takes no body, but the request has one of " + body.length + " bytes.",
                list(Objects.requireNonNull(endpoint.query())) + " Give them in the query. Nothing was changed.");
    }

    private static String list(List<String> known) {
        return "Its parameters are " + String.join(", ", known) + ".";
    }

    private static String hint(Endpoint endpoint, List<String> known, String name) {
        String hint = switch (name) {
            case "value", "value64" ->
                endpoint.body() == BodyRule.VALUE ? "Send the value as the body, as curl -d VALUE does." : null;
            case QueryParameters.TTL, QueryParameters.EXPIRES -> expiryHint(endpoint, known);
            case QueryParameters.KEY64 ->
                known.contains(QueryParameters.KEY) ? "Only the routes below /v1 take a key in base64." : null;
            case QueryParameters.PREFIX, QueryParameters.START, QueryParameters.END ->
                endpoint.kind() == OperationKind.DELETE
                        ? "DELETE " + Routes.KEYS + " deletes a prefix or a range."
                        : null;
            default -> null;
        };
        return hint != null ? hint : "Write a literal & in a key or another value as %26.";
    }

    private static @Nullable String expiryHint(Endpoint endpoint, List<String> known) {
        if (known.contains(QueryParameters.EXPIRES)) {
            return "A secret expires with expires=90d.";
        }
        return switch (endpoint.body()) {
            case VALUE -> "A key expires with PUT " + Routes.KEY + "?key=KEY&ttl=30s.";
            case BATCH, OPERATIONS -> "Each put in the body of POST " + Routes.BATCH + " can have a \"ttl\".";
            default -> null;
        };
    }
}
