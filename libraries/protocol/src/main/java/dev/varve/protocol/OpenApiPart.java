package dev.varve.protocol;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/** Cuts the operations with one tag out of an OpenAPI description, with the components that they use. */
public final class OpenApiPart {

    private static final JsonFactory FACTORY = new JsonFactory();
    private static final String COMPONENTS = "#/components/";

    /** A number, a flag or null, as its JSON. */
    private record Literal(String json) {}

    private OpenApiPart() {}

    /** Returns the part as a description of its own. */
    public static byte[] of(byte[] description, String tag) {
        Map<?, ?> all;
        try (JsonParser parser = FACTORY.createParser(ObjectReadContext.empty(), description)) {
            parser.nextToken();
            all = (Map<?, ?>) read(parser);
        }
        ((List<?>) member(all, "tags")).removeIf(each -> !tag.equals(member(each, "name")));
        Map<?, ?> paths = (Map<?, ?>) member(all, "paths");
        for (Object methods : paths.values()) {
            ((Map<?, ?>) methods).values().removeIf(operation -> !((List<?>) member(operation, "tags")).contains(tag));
        }
        paths.values().removeIf(Map.of()::equals);

        Map<?, ?> components = (Map<?, ?>) member(all, "components");
        Set<String> used = new HashSet<>();
        noteReferences(paths, components, used);
        components.forEach((kind, named) -> ((Map<?, ?>) named)
                .keySet()
                .removeIf(name -> !kind.equals("securitySchemes") && !used.contains(COMPONENTS + kind + "/" + name)));

        ByteArrayOutputStream part = new ByteArrayOutputStream();
        try (JsonGenerator out = FACTORY.createGenerator(ObjectWriteContext.empty(), part)) {
            write(all, out);
            out.writeRaw('\n');
        }
        return part.toByteArray();
    }

    private static Object member(Object object, String name) {
        return Objects.requireNonNull(((Map<?, ?>) object).get(name), name);
    }

    private static void noteReferences(Object value, Map<?, ?> components, Set<String> used) {
        if (value instanceof Map<?, ?> members) {
            members.values().forEach(each -> noteReferences(each, components, used));
        } else if (value instanceof List<?> elements) {
            elements.forEach(each -> noteReferences(each, components, used));
        } else if (value instanceof String text && text.startsWith(COMPONENTS) && used.add(text)) {
            String[] names = text.substring(COMPONENTS.length()).split("/", 2);
            noteReferences(member(member(components, names[0]), names[1]), components, used);
        }
    }

    private static Object read(JsonParser parser) {
        if (parser.currentToken() == JsonToken.START_OBJECT) {
            Map<String, Object> members = new LinkedHashMap<>();
            while (parser.nextToken() != JsonToken.END_OBJECT) {
                String name = parser.currentName();
                parser.nextToken();
                members.put(name, read(parser));
            }
            return members;
        } else if (parser.currentToken() == JsonToken.START_ARRAY) {
            List<Object> elements = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                elements.add(read(parser));
            }
            return elements;
        }
        return parser.currentToken() == JsonToken.VALUE_STRING ? parser.getString() : new Literal(parser.getString());
    }

    private static void write(Object value, JsonGenerator out) {
        switch (value) {
            case Map<?, ?> members -> {
                out.writeStartObject();
                members.forEach((name, each) -> write(each, out.writeName((String) name)));
                out.writeEndObject();
            }
            case List<?> elements -> {
                out.writeStartArray();
                elements.forEach(each -> write(each, out));
                out.writeEndArray();
            }
            case Literal literal -> out.writeRawValue(literal.json());
            default -> out.writeString((String) value);
        }
    }
}
