package dev.varve.http.routes;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import dev.varve.sequencer.Write;
import dev.varve.service.RevisionToken;
import dev.varve.service.keys.KeyValueService;
import io.netty.handler.codec.http.HttpHeaders;
import java.util.Comparator;
import java.util.Iterator;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The headers that make a request conditional: all whose names begin with {@code If-}. Values that a client sends in
 * several lines are joined by a line end, which no valid value contains.
 *
 * @param match {@code If-Match}, or null
 * @param noneMatch {@code If-None-Match}, or null
 * @param unmodifiedSince true if there is an {@code If-Unmodified-Since}
 * @param range {@code If-Range}, or null
 * @param others true if there is any other such header
 */
public record Conditions(
        @Nullable String match,
        @Nullable String noneMatch,
        boolean unmodifiedSince,
        @Nullable String range,
        boolean others) {

    private static final Conditions NONE = new Conditions(null, null, false, null, false);
    private static final String ANY = "*";

    /** An entry of a list of ETags: the mark of a weak tag, and the text in quotation marks. */
    private static final Pattern TAG = Pattern.compile("(W/)?\"([^\"]*)\"");

    /** What a write demands of its resource. */
    sealed interface Demand {

        /** It does not exist. */
        record Absent() implements Demand {}

        /** It exists. */
        record Exists() implements Demand {}

        /** It has this revision. */
        record Revision(RevisionToken token) implements Demand {}
    }

    /** A condition of a write on the key that it changes. */
    @FunctionalInterface
    interface OfWrite {
        /** Adds the condition to the write. */
        Write addTo(Write write, byte[] key, KeyValueService service);
    }

    /** The conditions among the headers. */
    static Conditions of(HttpHeaders headers) {
        Conditions found = NONE;
        Iterator<Map.Entry<CharSequence, CharSequence>> lines = headers.iteratorCharSequence();
        while (lines.hasNext()) {
            Map.Entry<CharSequence, CharSequence> line = lines.next();
            CharSequence name = line.getKey();
            if (name.length() > 3
                    && name.charAt(2) == '-'
                    && (name.charAt(0) | 0x20) == 'i'
                    && (name.charAt(1) | 0x20) == 'f') {
                found = found.with(name.toString(), line.getValue().toString());
            }
        }
        return found;
    }

    private Conditions with(String name, String value) {
        if (name.equalsIgnoreCase("If-Match")) {
            return new Conditions(joined(match, value), noneMatch, unmodifiedSince, range, others);
        }
        if (name.equalsIgnoreCase("If-None-Match")) {
            return new Conditions(match, joined(noneMatch, value), unmodifiedSince, range, others);
        }
        if (name.equalsIgnoreCase("If-Range")) {
            return new Conditions(match, noneMatch, unmodifiedSince, joined(range, value), others);
        }
        boolean unmodified = name.equalsIgnoreCase("If-Unmodified-Since");
        return new Conditions(match, noneMatch, unmodifiedSince || unmodified, range, others || !unmodified);
    }

    private static String joined(@Nullable String earlier, String value) {
        return earlier == null ? value : earlier + "\n" + value;
    }

    /** Returns whether there is an {@code If-Match} or an {@code If-None-Match}. */
    boolean namesTags() {
        return match != null || noneMatch != null;
    }

    /**
     * Evaluates {@code If-Match} of a read, with the strong comparison.
     *
     * @param tag the ETag of the resource, which exists, without quotation marks; null if it has none
     */
    public boolean holdsMatch(@Nullable String tag) {
        return match == null || lists(match, tag, false);
    }

    /** Like {@link #holdsMatch} for {@code If-None-Match}, with the weak comparison. */
    public boolean holdsNoneMatch(@Nullable String tag) {
        return noneMatch == null || !lists(noneMatch, tag, true);
    }

    /** Like {@link #holdsMatch} for {@code If-Range}. A date never holds, because nothing has a modification date. */
    boolean holdsRange(String tag) {
        return range == null || range.equals("\"" + tag + "\"");
    }

    private static boolean lists(String header, @Nullable String tag, boolean weak) {
        return header.equals(ANY)
                || TAG.matcher(header)
                        .results()
                        .anyMatch(each -> each.group(2).equals(tag) && (weak || each.group(1) == null));
    }

    /** The newest revision in {@code If-None-Match}, whose value a read need not fetch; null if there is none. */
    @Nullable
    RevisionToken known() {
        return noneMatch == null
                ? null
                : TAG.matcher(noneMatch)
                        .results()
                        .flatMap(each -> Stream.ofNullable(RevisionToken.parse(each.group(2)))
                                // "c-07" is another ETag than "c-7".
                                .filter(token -> token.toString().equals(each.group(2))))
                        .max(Comparator.comparingLong(RevisionToken::revision))
                        .orElse(null);
    }

    /**
     * The condition of a put, or of a delete of one key; null if there is none.
     *
     * @throws ProblemException if the condition is another than {@code If-Match} with {@code *} or one ETag, or
     *     {@code If-None-Match: *} of a put
     */
    @Nullable
    OfWrite ofWrite(boolean isPut) {
        return switch (demand(isPut, true)) {
            case null -> null;
            case Demand.Absent _ -> (write, key, service) -> write.ifAbsent(key);
            case Demand.Exists _ -> (write, key, service) -> write.ifExists(key);
            case Demand.Revision(RevisionToken token) ->
                (write, key, service) -> write.ifRevision(key, service.revisionOf(token));
        };
    }

    /**
     * What a write demands of its resource; null if there is no condition.
     *
     * @param takesAbsent true if the route supports {@code If-None-Match: *}
     * @param takesExists true if the route supports {@code If-Match: *}
     * @throws ProblemException if the condition is neither one of these nor {@code If-Match} with one ETag
     */
    @Nullable
    Demand demand(boolean takesAbsent, boolean takesExists) {
        if (equals(NONE)) {
            return null;
        }
        if (isSingle() && takesAbsent && ANY.equals(noneMatch)) {
            return new Demand.Absent();
        }
        if (isSingle() && takesExists && ANY.equals(match)) {
            return new Demand.Exists();
        }
        RevisionToken token = isSingle() && match != null ? revision(match) : null;
        if (token == null) {
            throw refusal("This route takes only If-Match with " + (takesExists ? "* or " : "")
                    + "one ETag, such as If-Match: \"c3b1c-812\"" + (takesAbsent ? ", or If-None-Match: *." : "."));
        }
        return new Demand.Revision(token);
    }

    /**
     * Checks that there is no condition.
     *
     * @throws ProblemException if there is one
     */
    void refuseAll() {
        if (!equals(NONE)) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_REQUEST,
                    "This route takes no header that begins with If-.",
                    "Send the request without the condition; nothing was changed.");
        }
    }

    private boolean isSingle() {
        return (match == null || noneMatch == null) && !unmodifiedSince && range == null && !others;
    }

    /** The revision that an ETag stands for. A proxy may have weakened the tag with {@code W/}. */
    private static @Nullable RevisionToken revision(String tag) {
        return tag.endsWith("\"") ? RevisionToken.parse(tag) : null;
    }

    private static ProblemException refusal(String detail) {
        return new ProblemException(
                ErrorCode.MALFORMED_REQUEST,
                detail,
                "Send the ETag of an earlier answer as it is, or no condition; nothing was changed.");
    }
}
