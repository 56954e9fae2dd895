package dev.varve.http.routes;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Headers;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QueryParameters;
import dev.varve.sequencer.Consistency;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.RevisionToken;
import dev.varve.service.SizeLimits;
import dev.varve.service.WriteTerms;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The parameters and headers of one request, for the parser of its {@link Endpoint}. Every method throws a
 * {@link ProblemException} if a required parameter is missing or a value is invalid. Remembers the keys that the
 * request names, for {@link #checkRights}. Not thread-safe.
 */
public final class Parameters {

    private static final int IDEMPOTENCY_KEY_CHARACTERS_MAX = 128;

    private final RequestHead head;
    private final QueryParameters query;
    private final Endpoints.Resource resource;
    private final long deadlineNanos;
    private final SizeLimits limits;
    private final Consistency usual;
    private byte @Nullable [] key;
    private @Nullable RangeQuery range;

    /**
     * @param resource what the path of the request names
     * @param deadlineNanos when the request must be answered
     * @param limits the largest keys and values
     * @param usual the consistency of a read that names none
     */
    Parameters(
            RequestHead head,
            QueryParameters query,
            Endpoints.Resource resource,
            long deadlineNanos,
            SizeLimits limits,
            Consistency usual) {
        this.usual = usual;
        this.head = head;
        this.query = query;
        this.resource = resource;
        this.deadlineNanos = deadlineNanos;
        this.limits = limits;
    }

    public RequestHead head() {
        return head;
    }

    /** Returns whether the request has {@code nodes=all}. */
    public boolean allNodes() {
        String nodes = optionalText(QueryParameters.NODES);
        if (nodes != null && !nodes.equals("all")) {
            throw unknownValue(QueryParameters.NODES, "Give nodes=all, or leave it out for this node alone.");
        }
        return nodes != null;
    }

    /** Returns the refusal of a query parameter that has none of its few possible values. */
    public static ProblemException unknownValue(String name, String remedy) {
        return new ProblemException(
                ErrorCode.MALFORMED_PARAMETER, "The query parameter \"" + name + "\" has an unknown value.", remedy);
    }

    public QueryParameters query() {
        return query;
    }

    /**
     * Checks that the caller has a right for the keys that were parsed. If there are none, the body names them, and the
     * caller needs the right for any keys at all.
     *
     * @throws dev.varve.service.ServiceException if not
     */
    void checkRights(Caller caller, Permission permission) {
        if (key != null) {
            caller.require(permission, key);
        } else if (range != null) {
            caller.require(permission, range);
        } else {
            caller.require(permission);
        }
    }

    /** The key that was parsed, or else the prefix or the start of the range; null if there is none. */
    byte @Nullable [] firstKey() {
        return key != null || range == null ? key : range.asked().start();
    }

    /** A variable part of the path. */
    public String variable(int index) {
        return Objects.requireNonNull(resource.variables(head.path()), "the path is one of the resource")
                .get(index);
    }

    /** The {@code key}. */
    byte[] key() {
        return key(query.required(QueryParameters.KEY));
    }

    /** The {@code key}, or {@code key64}, which is the key in base64. */
    byte[] keyOrKey64() {
        byte[] parsed = query.optional(QueryParameters.KEY, QueryParameters.KEY64);
        return key(parsed == null ? query.required(QueryParameters.KEY) : parsed);
    }

    /** An optional key or prefix that is neither read nor written, so that it needs no right. */
    public byte @Nullable [] boundary(String name, String name64) {
        byte[] parsed = query.optional(name, name64);
        if (parsed != null && parsed.length > limits.keyBytesMax()) {
            throw Limits.keyTooLarge(parsed.length, limits);
        }
        return parsed;
    }

    private byte[] key(byte[] parsed) {
        Limits.checkKey(parsed, limits);
        key = parsed;
        return parsed;
    }

    /** The range from {@code start} to {@code end}, both inclusive. */
    RangeQuery closedRange() {
        RangeQuery parsed = RangeQuery.closed(
                        query.required(QueryParameters.START), query.required(QueryParameters.END))
                .after(query.optional(QueryParameters.AFTER))
                .limit(count(QueryParameters.LIMIT));
        range = parsed;
        return parsed;
    }

    /**
     * The keys that begin with {@code prefix}, or those from {@code start}, inclusive, to {@code end}, exclusive. Each
     * bound may be missing, and each may be in base64. The prefix may also be empty.
     */
    RangeQuery range() {
        return range(query::optional);
    }

    /** Like {@link #range()}, but with {@code readable_only=true} the caller needs no right for the whole range. */
    RangeQuery rangeToList() {
        RangeQuery parsed = flag(QueryParameters.READABLE_ONLY) ? range().readableOnly() : range();
        range = parsed;
        return parsed;
    }

    /**
     * Like {@link #range()}, but for keys to delete. Bounds may only be missing, or empty because a variable of a
     * script is not set, if the request has {@code all=true}.
     */
    RangeQuery rangeToDelete() {
        RangeQuery parsed = range(query::unlessEmpty);
        requireBounds(parsed, flag(QueryParameters.ALL));
        byte[] prefix = query.unlessEmpty(QueryParameters.PREFIX, QueryParameters.PREFIX64);
        if (prefix != null) {
            PrefixMistakes.requireSafe(prefix);
        }
        return parsed;
    }

    /**
     * Checks the bounds of a range to delete.
     *
     * @param all true if it may lack some
     */
    static void requireBounds(RangeQuery range, boolean all) {
        if (!all && !range.isBounded()) {
            throw new ProblemException(
                    ErrorCode.UNBOUNDED,
                    "The range to delete has neither a prefix, nor both a start and an end.",
                    "Give the bounds. If you mean it, add all=true (in a batch, \"all\":true). Nothing was deleted.");
        }
    }

    private RangeQuery range(BiFunction<String, String, byte @Nullable []> bounds) {
        byte[] prefix = query.unlessEmpty(QueryParameters.PREFIX, QueryParameters.PREFIX64);
        byte[] start = bounds.apply(QueryParameters.START, QueryParameters.START64);
        byte[] end = bounds.apply(QueryParameters.END, QueryParameters.END64);
        if (prefix != null && (start != null || end != null)) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query has \"prefix\" and also \"start\" or \"end\".",
                    "Give either the prefix, or start and end.");
        }
        RangeQuery parsed = prefix == null ? RangeQuery.between(start, end) : RangeQuery.prefix(prefix);
        range = parsed;
        return parsed;
    }

    /** The optional {@code prefix}; empty for all keys. */
    byte[] prefix() {
        byte[] parsed = query.unlessEmpty(QueryParameters.PREFIX, QueryParameters.PREFIX64);
        byte[] prefix = parsed == null ? new byte[0] : parsed;
        range = RangeQuery.prefix(prefix);
        return prefix;
    }

    /** The {@code key} of a watch, or else the keys with its {@link #prefix}. */
    KeyRange keysToWatch() {
        byte[] one = query.optional(QueryParameters.KEY, QueryParameters.KEY64);
        byte[] prefix = prefix();
        if (one != null && prefix.length > 0) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER, "The query has \"key\" and also \"prefix\".", "Give one of them.");
        }
        return one == null ? KeyRange.prefix(prefix) : KeyRange.closed(key(one), one);
    }

    /** The optional position of a watch. A client of events repeats its first address, so its last event counts. */
    @Nullable
    RevisionToken after() {
        String lastEvent = head.lastEventId();
        String text = lastEvent != null ? lastEvent : query.optionalText(QueryParameters.AFTER);
        RevisionToken token = text == null ? null : RevisionToken.parse(text);
        if (text != null && token == null) {
            throw new ProblemException(
                    lastEvent == null ? ErrorCode.MALFORMED_PARAMETER : ErrorCode.MALFORMED_REQUEST,
                    (lastEvent == null ? "The query parameter \"after\"" : "The header " + Headers.LAST_EVENT_ID)
                            + " is not a valid revision.",
                    "Give the revision of a line of a watch, or the header Varve-Revision of an answer.");
        }
        return token;
    }

    long deadlineNanos() {
        return deadlineNanos;
    }

    /** A required parameter, as text. */
    public String text(String name) {
        return new String(query.required(name), StandardCharsets.UTF_8);
    }

    /** An optional parameter, as text; null if it is missing. */
    public @Nullable String optionalText(String name) {
        byte[] text = query.optional(name);
        return text == null ? null : new String(text, StandardCharsets.UTF_8);
    }

    /** An optional parameter that is {@code true} or {@code false}; false if it is missing. */
    public boolean flag(String name) {
        String flag = query.optionalText(name);
        return flag != null && ParameterText.flag(name, flag);
    }

    /** Returns whether a flag is given as false. */
    boolean isOff(String name) {
        return query.optionalText(name) != null && !flag(name);
    }

    /** An optional number of entries; {@link Long#MAX_VALUE} if it is missing. */
    public long count(String name) {
        String count = query.optionalText(name);
        return count == null ? Long.MAX_VALUE : ParameterText.count(name, count);
    }

    /**
     * The terms of a read. A request with {@code Varve-Min-Revision} and without {@code consistency} does not contact
     * the leader.
     */
    ReadTerms reads() {
        return reads(null);
    }

    /** The terms of a read, whose client may have a value already; see {@link ReadTerms#known}. */
    ReadTerms reads(@Nullable RevisionToken known) {
        String revision = head.minRevision();
        RevisionToken least = revision == null ? null : revision(revision);
        String text = query.optionalText(QueryParameters.CONSISTENCY);
        Consistency consistency = switch (text) {
            case null -> least == null ? usual : Consistency.STALE;
            case "linearizable" -> Consistency.LINEARIZABLE;
            case "lease" -> Consistency.LEASE;
            case "stale" -> Consistency.STALE;
            default ->
                throw new ProblemException(
                        ErrorCode.MALFORMED_PARAMETER,
                        "The query parameter \"consistency\" has an unknown value.",
                        "Give linearizable, lease or stale, or leave it out for the server's default.");
        };
        return new ReadTerms(consistency, least, known, deadlineNanos);
    }

    private static RevisionToken revision(String text) {
        RevisionToken token = RevisionToken.parse(text);
        if (token == null) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_REQUEST,
                    "The header Varve-Min-Revision is not a valid revision.",
                    "Send the value of the header Varve-Revision from an earlier answer of this store.");
        }
        return token;
    }

    /** The terms of a write. */
    WriteTerms writes() {
        String name = head.idempotencyKey();
        return new WriteTerms(durability(), name == null ? null : idempotencyKey(name), deadlineNanos);
    }

    /** Returns the name of a durability in parameters and headers. */
    static String name(Durability durability) {
        return switch (durability) {
            case MAJORITY -> "majority";
            case LEADER -> "leader";
            case ACCEPTED -> "accepted";
        };
    }

    private @Nullable Durability durability() {
        String text = query.optionalText(QueryParameters.DURABILITY);
        if (text == null) {
            return null;
        }
        for (Durability each : Durability.values()) {
            if (name(each).equals(text)) {
                return each;
            }
        }
        throw new ProblemException(
                ErrorCode.MALFORMED_PARAMETER,
                "The query parameter \"durability\" has an unknown value.",
                "Give majority, leader or accepted, or leave it out for majority.");
    }

    private static byte[] idempotencyKey(String text) {
        boolean fits = !text.isEmpty()
                && text.length() <= IDEMPOTENCY_KEY_CHARACTERS_MAX
                && text.chars().allMatch(c -> c > ' ' && c < 0x7f);
        if (!fits) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_REQUEST,
                    "The header Idempotency-Key must appear once and have 1 to " + IDEMPOTENCY_KEY_CHARACTERS_MAX
                            + " visible ASCII characters.",
                    "Send one key, and a new one for each request, for example a UUID.");
        }
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
