package dev.varve.protocol;

import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * Parses the body of {@code /batchput}: one JSON object whose values are all strings. Duplicate names, empty
 * names, lone surrogates and data after the object are rejected, because the stored result would not be what the client
 * intended.
 */
public final class BatchPutJson {

    /** Receives the members in the order of the object. May throw a {@link ProblemException} to reject one. */
    @FunctionalInterface
    public interface Sink {
        /** Receives a key and its value. The receiver owns the arrays. */
        void put(byte[] key, byte[] value);

        /** The largest value that the sink takes. */
        default int valueBytesMax() {
            return 64 << 20;
        }
    }

    private static final String REMEDY =
            "Send one JSON object whose names are keys and whose values are strings, such as "
                    + "{\"key\":\"value\"}; nothing was stored.";
    private final Sink sink;
    private final Set<String> names = new HashSet<>();

    private BatchPutJson(Sink sink) {
        this.sink = sink;
    }

    /**
     * Parses a body and passes each member to the sink. If this method throws, the sink may already have received some
     * members, none of which may be stored.
     *
     * @throws ProblemException if the body is not such an object
     */
    public static void parse(byte[] body, int length, Sink sink) {
        JsonBody.parse(body, length, sink.valueBytesMax(), REMEDY, new BatchPutJson(sink)::parse);
    }

    private void parse(JsonParser parser) {
        if (parser.nextToken() != JsonToken.START_OBJECT) {
            throw malformed("The body is not a JSON object.");
        }
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            String name = parser.currentName();
            if (parser.nextToken() != JsonToken.VALUE_STRING) {
                throw malformed("The value of \"" + shown(name) + "\" is not a string.");
            }
            if (name.isEmpty()) {
                throw malformed("A name is empty, but a key has at least one byte.");
            }
            if (!names.add(name)) {
                throw malformed("The name \"" + shown(name) + "\" appears more than once.");
            }
            sink.put(whole(Utf8.encode(name), name), whole(JsonBody.utf8(parser), name));
        }
        if (parser.nextToken() != null) {
            throw malformed("The body continues after the JSON object.");
        }
    }

    private static byte[] whole(byte @Nullable [] bytes, String name) {
        if (bytes == null) {
            throw malformed("The member \"" + shown(name) + "\" contains half of a surrogate pair.");
        }
        return bytes;
    }

    private static String shown(String name) {
        return name.length() <= 40 ? name : name.substring(0, 40) + "...";
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(ErrorCode.MALFORMED_BODY, detail, REMEDY);
    }
}
