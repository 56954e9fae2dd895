package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The query of a request. Values may be any bytes, not only UTF-8. Percent-escapes are decoded, {@code +} means a
 * space, and every other byte stands for itself. Immutable.
 */
public final class QueryParameters {

    public static final String KEY = "key";
    public static final String KEY64 = "key64";
    public static final String START = "start";
    public static final String START64 = "start64";
    public static final String END = "end";
    public static final String END64 = "end64";
    public static final String PREFIX = "prefix";
    public static final String PREFIX64 = "prefix64";
    public static final String AFTER = "after";
    public static final String AFTER64 = "after64";
    public static final String LIMIT = "limit";
    public static final String REVERSE = "reverse";
    public static final String KEYS_ONLY = "keys_only";
    public static final String COUNT_ONLY = "count_only";
    public static final String TYPES = "types";
    public static final String LARGE = "large";
    public static final String ITEMS = "items";
    public static final String DELIMITER = "delimiter";
    public static final String DELIMITER64 = "delimiter64";
    public static final String FOLDERS = "folders";
    public static final String GROUPS = "groups";
    public static final String SIZES = "sizes";
    public static final String REVISIONS = "revisions";
    public static final String READABLE_ONLY = "readable_only";
    public static final String ALL = "all";
    public static final String TTL = "ttl";
    public static final String BY = "by";
    public static final String CONSISTENCY = "consistency";
    public static final String DURABILITY = "durability";
    public static final String HEARTBEAT = "heartbeat";
    public static final String TIMEOUT = "timeout";
    public static final String ID = "id";
    public static final String LEARNER = "learner";
    public static final String TO = "to";

    // ---- Users ----

    /** True to make a change that leaves no administrator. */
    public static final String FORCE = "force";

    /** How long a new secret is valid. */
    public static final String EXPIRES = "expires";

    // ---- What servers do ----

    /** {@code all} to ask the other nodes, too. */
    public static final String NODES = "nodes";

    /** How far a history goes back: {@code 10m} or {@code 1d}. */
    public static final String PERIOD = "period";

    /** The kinds of events, separated by commas. */
    public static final String KIND = "kind";

    public static final String SEPARATOR = "separator";
    public static final String SEPARATOR64 = "separator64";

    // ---- Shards ----

    public static final String SHARD = "shard";
    public static final String WITH = "with";
    public static final String JOB = "job";
    public static final String REPLICAS = "replicas";
    public static final String PAUSED = "paused";
    public static final String MAX_SHARD_BYTES = "max_shard_bytes";
    public static final String REPLACE_AFTER = "replace_after";
    public static final String REST = "rest";
    public static final String EMPTY = "empty";
    public static final String CONFIRM = "confirm";

    // ---- Quotas ----

    public static final String MAX_BYTES = "max_bytes";

    /** {@code refuse} or {@code evict}. */
    public static final String WHEN_FULL = "when_full";

    // ---- Backups ----

    /** The name of a repository in the status of backups. */
    public static final String REPOSITORY = "repository";

    /** The index of the last log entry that an archive has, the time of the oldest event, or the source of a move. */
    public static final String FROM = "from";

    /** Where in a file its download begins. */
    public static final String OFFSET = "offset";

    /** True for a backup of what the node has, without asking the leader. */
    public static final String STALE = "stale";

    /** The highest rate for the files of a hold. */
    public static final String BYTES_PER_SECOND = "bytes_per_second";

    public static final String RAISE = "raise";

    private static final QueryParameters NONE = new QueryParameters(List.of());

    private record Parameter(byte[] name, byte[] value) {}

    private final List<Parameter> parameters;

    private QueryParameters(List<Parameter> parameters) {
        this.parameters = parameters;
    }

    /**
     * Parses the query between {@code from} (inclusive) and {@code to} (exclusive), without its question mark.
     *
     * @throws ProblemException if a percent sign is not followed by two hexadecimal digits
     */
    public static QueryParameters parse(byte[] source, int from, int to) {
        if (from >= to) {
            return NONE;
        }
        List<Parameter> parameters = new ArrayList<>(4);
        int at = from;
        while (at <= to) {
            int end = indexOf(source, at, to, '&');
            // An empty parameter is kept for firstUnknown, since its & may be the end of the value before it.
            if (end > at || !parameters.isEmpty()) {
                int equals = indexOf(source, at, end, '=');
                byte[] name = decode(source, at, equals);
                byte[] value = equals < end ? decode(source, equals + 1, end) : new byte[0];
                parameters.add(new Parameter(name, value));
            }
            at = end + 1;
        }
        return new QueryParameters(parameters);
    }

    /** Parses a query from a string in which each character is one byte (ISO 8859-1). */
    public static QueryParameters parse(String query) {
        byte[] bytes = query.getBytes(StandardCharsets.ISO_8859_1);
        return parse(bytes, 0, bytes.length);
    }

    /**
     * Returns the value of a required parameter.
     *
     * @throws ProblemException if it is missing, empty or repeated
     */
    public byte[] required(String name) {
        byte[] value = optional(name);
        if (value == null) {
            throw new ProblemException(
                    ErrorCode.MISSING_PARAMETER,
                    "The query parameter \"" + name + "\" is missing.",
                    "Give it in the query, percent-encoded: ?" + name + "=...");
        }
        return value;
    }

    /**
     * Returns the value of an optional parameter, or null if it is missing.
     *
     * @throws ProblemException if it is empty or repeated
     */
    public byte @Nullable [] optional(String name) {
        byte[] found = null;
        for (Parameter parameter : parameters) {
            if (isNamed(parameter, name)) {
                if (found != null) {
                    throw new ProblemException(
                            ErrorCode.REPEATED_PARAMETER,
                            "The query parameter \"" + name + "\" is given more than once.",
                            "Give it once; write a literal & in a value as %26.");
                }
                found = parameter.value();
            }
        }
        if (found != null && found.length == 0) {
            throw new ProblemException(
                    ErrorCode.EMPTY_PARAMETER,
                    "The query parameter \"" + name + "\" is empty.",
                    "Give at least one byte; write a literal & as %26 and = as it is.");
        }
        return found;
    }

    /**
     * Returns bytes that are given either percent-encoded, or in base64 under a second name; null if they are missing.
     * Base64 may use the URL-safe alphabet, and may lack its padding.
     *
     * @throws ProblemException if the value is empty, malformed, or given more than once
     */
    public byte @Nullable [] optional(String name, String name64) {
        byte[] plain = optional(name);
        byte[] encoded = optional(name64);
        if (encoded == null) {
            return plain;
        }
        if (plain != null) {
            throw new ProblemException(
                    ErrorCode.REPEATED_PARAMETER,
                    "The query has both \"" + name + "\" and \"" + name64 + "\".",
                    "Give one of them.");
        }
        byte[] decoded = Base64Text.decode(encoded);
        if (decoded == null) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query parameter \"" + name64 + "\" is not valid base64.",
                    "Use the URL-safe alphabet with - and _, because a plus sign means a space in a query.");
        }
        return decoded;
    }

    /** Like {@link #optional(String, String)}, but an empty value counts as missing. */
    public byte @Nullable [] unlessEmpty(String name, String name64) {
        int given = 0;
        int empty = 0;
        for (int i = 0; i < parameters.size(); i++) {
            Parameter parameter = parameters.get(i);
            if (isNamed(parameter, name) || isNamed(parameter, name64)) {
                given++;
                empty += parameter.value().length == 0 ? 1 : 0;
            }
        }
        return given == 1 && empty == 1 ? null : optional(name, name64);
    }

    /** Returns the name of the first parameter that is none of the given ones; null if there is no such parameter. */
    public @Nullable String firstUnknown(List<String> names) {
        for (int i = 0; i < parameters.size(); i++) {
            if (!isAnyOf(parameters.get(i), names)) {
                return new String(parameters.get(i).name(), StandardCharsets.UTF_8);
            }
        }
        return null;
    }

    private static boolean isAnyOf(Parameter parameter, List<String> names) {
        for (int i = 0; i < names.size(); i++) {
            if (isNamed(parameter, names.get(i))) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns the value of an optional parameter as text in which each character is one byte (ISO 8859-1). Otherwise
     * like {@link #optional}.
     */
    public @Nullable String optionalText(String name) {
        byte[] value = optional(name);
        return value == null ? null : new String(value, StandardCharsets.ISO_8859_1);
    }

    private static boolean isNamed(Parameter parameter, String name) {
        byte[] bytes = parameter.name();
        if (bytes.length != name.length()) {
            return false;
        }
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] != name.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    private static int indexOf(byte[] source, int from, int to, char wanted) {
        int at = from;
        while (at < to && source[at] != wanted) {
            at++;
        }
        return at;
    }

    private static byte[] decode(byte[] source, int from, int to) {
        byte[] decoded = new byte[to - from];
        int length = 0;
        for (int at = from; at < to; at++) {
            byte b = source[at];
            if (b == '+') {
                b = ' ';
            } else if (b == '%') {
                b = unescape(source, at, to);
                at += 2;
            }
            decoded[length++] = b;
        }
        return length == decoded.length ? decoded : Arrays.copyOf(decoded, length);
    }

    private static byte unescape(byte[] source, int at, int to) {
        int high = at + 1 < to ? Character.digit(source[at + 1], 16) : -1;
        int low = at + 2 < to ? Character.digit(source[at + 2], 16) : -1;
        if (high < 0 || low < 0) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query has a percent sign without two hexadecimal digits after it.",
                    "Write a literal percent sign as %25.");
        }
        return (byte) (high << 4 | low);
    }
}
