package dev.varve.protocol;

import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * The JSON of collections. A collection is sent in parts, each with an array of items. An item is one string, or an
 * array of strings. A string that is not text is an object, such as <code>{"base64":"/wA="}</code>.
 */
@SuppressWarnings("exports") // Only modules that require Jackson themselves call the parser.
public final class ItemsJson {

    /** The names of the members of a collection. */
    public static final String TYPE = "type";

    public static final String SIZE = "size";
    public static final String PART = "part";
    public static final String ITEMS = "items";
    public static final String BASE64 = "base64";

    /** The types of collections. */
    public static final List<String> TYPES = List.of("hash", "set", "list", "zset", "stream");

    private ItemsJson() {}

    /** The JSON has another form. The message explains why, and has no full stop. */
    public static final class MalformedException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private MalformedException(String message) {
            super(message, null, false, false);
        }
    }

    /** Reads the current token as the type of a collection, or of a long string. */
    public static String type(JsonParser parser) {
        String type = parser.currentToken() == JsonToken.VALUE_STRING ? JsonBody.shortText(parser) : "";
        if (!TYPES.contains(type) && !type.equals("string")) {
            throw new MalformedException("\"type\" is not one of " + String.join(", ", TYPES) + ", string");
        }
        return type;
    }

    /** Reads the current token as the number of a part, or as a size. */
    public static long count(JsonParser parser, String name) {
        Long count =
                parser.currentToken() == JsonToken.VALUE_NUMBER_INT ? ParameterText.number(parser.getString()) : null;
        if (count == null || count < 0) {
            throw new MalformedException("\"" + name + "\" is not a whole number of 0 or more");
        }
        return count;
    }

    /** Reads the array of items that begins at the current token. A number stands for its text. */
    public static List<List<byte[]>> items(JsonParser parser) {
        return items(parser, length -> {});
    }

    /** @param counter receives the length of each string before the next one is read, and may refuse it */
    static List<List<byte[]>> items(JsonParser parser, IntConsumer counter) {
        if (parser.currentToken() != JsonToken.START_ARRAY) {
            throw new MalformedException("\"items\" is not an array");
        }
        List<List<byte[]>> items = new ArrayList<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            List<byte[]> item = new ArrayList<>(2);
            boolean several = parser.currentToken() == JsonToken.START_ARRAY;
            if (several && parser.nextToken() == JsonToken.END_ARRAY) {
                throw malformed(items.size(), "is empty");
            }
            do {
                item.add(string(parser, items.size()));
                counter.accept(item.getLast().length);
            } while (several && parser.nextToken() != JsonToken.END_ARRAY);
            items.add(List.copyOf(item));
        }
        return items;
    }

    private static byte[] string(JsonParser parser, int index) {
        JsonToken token = parser.currentToken();
        if (token == JsonToken.VALUE_STRING) {
            return required(JsonBody.utf8(parser), index, "contains half of a surrogate pair");
        }
        if (token != null && token.isNumeric()) {
            return JsonPieces.ascii(parser.getString());
        }
        if (token == JsonToken.START_OBJECT
                && BASE64.equals(parser.nextName())
                && parser.nextToken() == JsonToken.VALUE_STRING) {
            byte[] text = JsonBody.utf8(parser);
            byte[] bytes = required(text == null ? null : Base64Text.decode(text), index, "is not valid base64");
            if (parser.nextToken() == JsonToken.END_OBJECT) {
                return bytes;
            }
        }
        throw malformed(index, "has something other than strings and objects such as {\"base64\":\"/wA=\"}");
    }

    /** Reads the current string with little memory. Returns null if it contains half of a surrogate pair. */
    public static byte @Nullable [] utf8(JsonParser parser) {
        return JsonBody.utf8(parser);
    }

    private static byte[] required(byte @Nullable [] bytes, int index, String otherwise) {
        if (bytes == null) {
            throw malformed(index, otherwise);
        }
        return bytes;
    }

    private static MalformedException malformed(int index, String what) {
        return new MalformedException("\"items\"[" + index + "] " + what);
    }

    /** Returns the members that follow the key of a collection, up to the value of the named one. */
    static String afterKey(String type, String name) {
        return "\",\"" + TYPE + "\":\"" + type + "\",\"" + name + "\":";
    }
}
