package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.EntryJson;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/** Reads one level of the tree of keys as it arrives. For one thread. */
public final class FolderReader implements AutoCloseable {

    private final JsonParser parser;
    private boolean begun;

    /**
     * A folder or a key.
     *
     * @param name the whole key, or the prefix of the folder with its separator
     * @param fields the members of its JSON object, in their order: strings, and numbers as {@link Long}
     */
    public record Child(byte[] name, boolean folder, Map<String, Object> fields) {}

    /** Returns the request for the children of a prefix, which may be empty. */
    public static RequestTarget target(byte[] prefix, byte[] separator) {
        return new RequestTarget(Routes.KEYS)
                .with(QueryParameters.PREFIX, prefix.length == 0 ? null : prefix)
                .with(QueryParameters.DELIMITER, separator)
                .with(QueryParameters.SIZES, "true");
    }

    /** Sends the request. */
    public FolderReader(VarveClient client, RequestTarget target) {
        parser = EntryJson.FACTORY.createParser(
                ObjectReadContext.empty(), ToolClient.of(client).download(target.text()));
    }

    /** Returns the next child, or null after the last one. Do not call it again then. */
    public @Nullable Child next() {
        if (!begun) {
            expect(JsonToken.START_OBJECT);
            expect(JsonToken.PROPERTY_NAME);
            expect(JsonToken.START_ARRAY);
            begun = true;
        }
        if (parser.nextToken() == JsonToken.END_ARRAY) {
            expect(JsonToken.PROPERTY_NAME); // Only a complete answer has "next".
            while (parser.nextToken() != null) {
                parser.skipChildren();
            }
            return null;
        }
        Map<String, Object> fields = new LinkedHashMap<>();
        for (String name = parser.nextName(); name != null; name = parser.nextName()) {
            JsonToken value = parser.nextToken();
            if (value == JsonToken.VALUE_STRING) {
                fields.put(name, parser.getString());
            } else if (value == JsonToken.VALUE_NUMBER_INT) {
                fields.put(name, parser.getLongValue());
            }
            parser.skipChildren();
        }
        boolean folder = fields.containsKey("prefix") || fields.containsKey("prefix64");
        return new Child(bytes(fields, folder ? "prefix" : "key"), folder, fields);
    }

    private static byte[] bytes(Map<String, Object> fields, String name) {
        if (fields.get(name) instanceof String text) {
            return text.getBytes(UTF_8);
        }
        if (fields.get(name + "64") instanceof String base64) {
            return Base64.getDecoder().decode(base64);
        }
        throw malformed();
    }

    private void expect(JsonToken token) {
        if (parser.nextToken() != token) {
            throw malformed();
        }
    }

    private static Failure malformed() {
        return new Failure("The answer is not a complete list of keys. Is this a Varve server?");
    }

    @Override
    public void close() {
        parser.close();
    }
}
