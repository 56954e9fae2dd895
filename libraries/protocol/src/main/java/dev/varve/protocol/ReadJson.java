package dev.varve.protocol;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * Parses the body of {@code POST /v1/read}, such as <code>{"keys":["a"],"ranges":[{"prefix":"b/","limit":50}]}</code>.
 * Keys are text, or base64 if the name of the member ends in 64. A name that is unknown or repeated is an error.
 */
public final class ReadJson {

    /** The largest body. Its keys fit into one message between nodes. */
    public static final int BODY_BYTES_MAX = 1 << 20;

    public static final int KEYS_MAX = 10_000;
    public static final int RANGES_MAX = 1_000;

    private static final String REMEDY =
            "Send an object such as {\"keys\":[\"a\",\"b\"],\"ranges\":[{\"prefix\":\"c/\",\"limit\":50}]}.";

    /** What a body asks for: at least one key or range. */
    public record Read(List<byte[]> keys, List<Range> ranges) {}

    /**
     * A range with a prefix or with bounds. A key that is missing or empty in the body is null.
     *
     * @param limit {@link Long#MAX_VALUE} for none
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Range(
            byte @Nullable [] prefix,
            byte @Nullable [] start,
            byte @Nullable [] end,
            byte @Nullable [] after,
            long limit,
            boolean reverse,
            boolean keysOnly) {}

    private final JsonParser parser;
    private final List<byte[]> keys = new ArrayList<>();
    private final List<Range> ranges = new ArrayList<>(0);

    private ReadJson(JsonParser parser) {
        this.parser = parser;
    }

    /**
     * Parses a body.
     *
     * @throws ProblemException if it has another form, or too many keys or ranges
     */
    public static Read parse(byte[] body) {
        return JsonBody.read(body, body.length, REMEDY, parser -> new ReadJson(parser).parse());
    }

    private Read parse() {
        expect(parser.nextToken() == JsonToken.START_OBJECT, "The body is not a JSON object.");
        Set<String> seen = new HashSet<>();
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            switch (name) {
                case "keys", "keys64" -> array(name, seen, () -> key(name));
                case "ranges" -> array(name, seen, this::range);
                default -> throw unknown(name);
            }
        }
        expect(parser.nextToken() == null, "The body continues after the JSON object.");
        expect(!keys.isEmpty() || !ranges.isEmpty(), "There is neither a key nor a range.");
        return new Read(keys, ranges);
    }

    private void array(String name, Set<String> seen, Runnable element) {
        requireNew(name, seen);
        if (parser.nextToken() != JsonToken.START_ARRAY) {
            throw malformed("\"" + name + "\" is not an array.");
        }
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            element.run();
        }
    }

    private void key(String name) {
        requireRoom(keys, KEYS_MAX, "keys");
        keys.add(bytes(name));
        expect(keys.getLast().length > 0, "A key is empty, but has at least one byte.");
    }

    private void range() {
        requireRoom(ranges, RANGES_MAX, "ranges");
        expect(parser.currentToken() == JsonToken.START_OBJECT, "A range is not an object.");
        Set<String> seen = new HashSet<>();
        Map<String, byte[]> bounds = new HashMap<>();
        long limit = Long.MAX_VALUE;
        boolean reverse = false;
        boolean keysOnly = false;
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            requireNew(name, seen);
            JsonToken token = parser.nextToken();
            switch (name) {
                case "prefix", "prefix64", "start", "start64", "end", "end64", "after", "after64" -> {
                    // Null is taken, since "next" of the last page is that.
                    byte[] bound = token == JsonToken.VALUE_NULL ? new byte[0] : bytes(name);
                    if (bound.length > 0) {
                        bounds.put(plain(name), bound);
                    }
                }
                case "limit" -> limit = limit();
                case "reverse" -> reverse = flag(name);
                case "keysOnly" -> keysOnly = flag(name);
                default -> throw unknown(name);
            }
        }
        expect(
                !bounds.containsKey("prefix") || !(bounds.containsKey("start") || bounds.containsKey("end")),
                "A range has \"prefix\" and also \"start\" or \"end\".");
        ranges.add(new Range(
                bounds.get("prefix"),
                bounds.get("start"),
                bounds.get("end"),
                bounds.get("after"),
                limit,
                reverse,
                keysOnly));
    }

    private byte[] bytes(String name) {
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw malformed("\"" + name + "\" has something else than a string.");
        }
        return JsonBody.bytes(parser, name, REMEDY);
    }

    private long limit() {
        Long limit = parser.currentToken().isNumeric() ? ParameterText.number(parser.getString()) : null;
        if (limit == null || limit < 1) {
            throw malformed("\"limit\" is not a whole number above 0.");
        }
        return limit;
    }

    private boolean flag(String name) {
        expect(parser.currentToken().isBoolean(), "\"" + name + "\" is neither true nor false.");
        return parser.currentToken() == JsonToken.VALUE_TRUE;
    }

    private static String plain(String name) {
        return name.endsWith("64") ? name.substring(0, name.length() - 2) : name;
    }

    private static void requireNew(String name, Set<String> seen) {
        if (!seen.add(plain(name))) {
            throw malformed(
                    "\"" + ParameterText.shown(plain(name)) + "\" appears more than once, as text or in base64.");
        }
    }

    private static void requireRoom(List<?> list, int sizeMax, String what) {
        if (list.size() == sizeMax) {
            throw new ProblemException(
                    ErrorCode.TOO_LARGE, "The read has more than " + sizeMax + " " + what + ".", "Send several reads.");
        }
    }

    private static void expect(boolean holds, String otherwise) {
        if (!holds) {
            throw malformed(otherwise);
        }
    }

    private static ProblemException unknown(String name) {
        return malformed("The name \"" + ParameterText.shown(name) + "\" is unknown here.");
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(ErrorCode.MALFORMED_BODY, detail, REMEDY);
    }
}
