package dev.varve.http.routes;

import static dev.varve.protocol.QueryParameters.AFTER;
import static dev.varve.protocol.QueryParameters.AFTER64;
import static dev.varve.protocol.QueryParameters.ALL;
import static dev.varve.protocol.QueryParameters.CONSISTENCY;
import static dev.varve.protocol.QueryParameters.COUNT_ONLY;
import static dev.varve.protocol.QueryParameters.DELIMITER;
import static dev.varve.protocol.QueryParameters.DELIMITER64;
import static dev.varve.protocol.QueryParameters.DURABILITY;
import static dev.varve.protocol.QueryParameters.END;
import static dev.varve.protocol.QueryParameters.END64;
import static dev.varve.protocol.QueryParameters.FOLDERS;
import static dev.varve.protocol.QueryParameters.ITEMS;
import static dev.varve.protocol.QueryParameters.KEYS_ONLY;
import static dev.varve.protocol.QueryParameters.LIMIT;
import static dev.varve.protocol.QueryParameters.PREFIX;
import static dev.varve.protocol.QueryParameters.PREFIX64;
import static dev.varve.protocol.QueryParameters.READABLE_ONLY;
import static dev.varve.protocol.QueryParameters.REVERSE;
import static dev.varve.protocol.QueryParameters.REVISIONS;
import static dev.varve.protocol.QueryParameters.SIZES;
import static dev.varve.protocol.QueryParameters.START;
import static dev.varve.protocol.QueryParameters.START64;
import static dev.varve.protocol.QueryParameters.TIMEOUT;
import static dev.varve.protocol.QueryParameters.TYPES;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.routes.RangeForm.Page.Content;
import dev.varve.protocol.AcceptHeader;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.KeysJson;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.Routes;
import dev.varve.sequencer.Write;
import dev.varve.service.Folders;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.WriteTerms;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The routes below {@code /v1} for the keys of a range. Its end is exclusive. */
final class RangeEndpoints {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.read(Routes.KEYS, Permission.READ, OperationKind.RANGE, RangeEndpoints::list)
                    .only(
                            PREFIX,
                            PREFIX64,
                            START,
                            START64,
                            END,
                            END64,
                            AFTER,
                            AFTER64,
                            LIMIT,
                            REVERSE,
                            KEYS_ONLY,
                            COUNT_ONLY,
                            TYPES,
                            ITEMS,
                            SIZES,
                            REVISIONS,
                            FOLDERS,
                            DELIMITER,
                            DELIMITER64,
                            READABLE_ONLY,
                            CONSISTENCY,
                            TIMEOUT),
            Endpoint.write(Routes.KEYS, "DELETE", OperationKind.DELETE_RANGE, BodyRule.EMPTY, RangeEndpoints::delete)
                    .only(PREFIX, PREFIX64, START, START64, END, END64, ALL, DURABILITY, TIMEOUT));

    private static final KeyHandler.RangeAnswer COUNT = new KeyHandler.RangeAnswer(AnswerWriter.JSON, CountSource::new);
    private static final WriteAnswer DELETED = new WriteAnswer(AnswerWriter::deleted, null, false);

    private static final byte[] NOTHING = {};

    private RangeEndpoints() {}

    private static Endpoint.Handler list(Parameters parameters) {
        RangeQuery page = selection(parameters);
        boolean countOnly = parameters.flag(COUNT_ONLY);
        boolean sizes = parameters.flag(SIZES);
        boolean keysOnly = parameters.flag(KEYS_ONLY) || countOnly || sizes;
        boolean items = parameters.flag(ITEMS);
        if (items && keysOnly) {
            throw new ProblemException(
                    ErrorCode.INVALID_ARGUMENT,
                    "The parameter items cannot be combined with keys_only, count_only or sizes.",
                    "Leave out items to list or count collections without their items.");
        }
        boolean types = parameters.flag(TYPES) || sizes;
        RangeQuery plain = parameters.isOff(TYPES) ? page : page.withCollections();
        RangeQuery shown = items ? page.withItems() : types ? page.withTypes() : plain;
        RangeQuery query = keysOnly ? shown.keysOnly() : shown;
        ReadTerms terms = parameters.reads();
        Content content = sizes ? Content.SIZE : keysOnly ? Content.NOTHING : Content.VALUE;
        KeyHandler.RangeAnswer form = countOnly
                ? COUNT
                : page(content, parameters.flag(REVISIONS), parameters.head().accept());
        KeyHandler.RangeAnswer answer =
                items ? new KeyHandler.RangeAnswer(form.mediaType(), form.body(), KeyHandler.ITEMS_BYTES) : form;
        return (connection, request, body) -> connection.keys().range(request, query, terms, answer);
    }

    /** Parses which keys and folders a list has, and their order. */
    private static RangeQuery selection(Parameters parameters) {
        RangeQuery range = parameters.rangeToList();
        byte[] delimiter = parameters.query().optional(DELIMITER, DELIMITER64);
        if (delimiter != null || parameters.flag(FOLDERS)) {
            byte[] prefix = parameters.query().unlessEmpty(PREFIX, PREFIX64);
            range = range.inFolders(
                    new Folders(prefix == null ? NOTHING : prefix, delimiter == null ? NOTHING : delimiter));
        }
        RangeQuery directed = parameters.flag(REVERSE) ? range.descending() : range;
        return directed.after(parameters.query().optional(AFTER, AFTER64)).limit(parameters.count(LIMIT));
    }

    private static KeyHandler.RangeAnswer page(Content content, boolean revisions, @Nullable String accept) {
        if (KeysJson.TTL_FROM_START.equals(accept)) {
            return new KeyHandler.RangeAnswer(
                    KeysJson.TTL_FROM_START,
                    entries -> new RangeSource(
                            entries,
                            new RangeForm.Page(new KeysJson(false), content, revisions, entries.timeMicros())));
        }
        boolean lines = AcceptHeader.names(accept, KeysJson.LINES);
        return new KeyHandler.RangeAnswer(
                lines ? KeysJson.LINES : AnswerWriter.JSON,
                entries -> new RangeSource(
                        entries, new RangeForm.Page(new KeysJson(lines), content, revisions, RangeForm.Page.NOW)));
    }

    private static Endpoint.Handler delete(Parameters parameters) {
        RangeQuery range = parameters.rangeToDelete();
        WriteTerms terms = parameters.writes();
        return (connection, request, body) ->
                connection.submit(request, new Write().deleteRange(range.asked()), terms, DELETED);
    }
}
