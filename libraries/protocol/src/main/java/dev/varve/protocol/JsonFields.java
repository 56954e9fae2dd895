package dev.varve.protocol;

import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * The fields of a small JSON object that a server has sent. The server may be newer or older than the reader: unknown
 * fields are ignored, and a missing field is the same as {@code null}. The getters throw an
 * {@link UnexpectedAnswerException} if a field has another type, or if a required field is missing.
 */
final class JsonFields {

    private static final JsonFactory FACTORY = new JsonFactory();

    /** Stands for null in an array. JSON itself has no NaN. */
    private static final Double NULL = Double.NaN;

    /** The values that are not null: each is a String, a Boolean, a Number, a List or a JsonFields. */
    private final Map<String, Object> values = new LinkedHashMap<>();

    private JsonFields(JsonParser parser) {
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            if (parser.nextToken() != JsonToken.VALUE_NULL) {
                values.put(name, value(parser));
            }
        }
    }

    /** @throws tools.jackson.core.JacksonException if the text is not valid JSON */
    static JsonFields parse(String json) {
        try (JsonParser parser = FACTORY.createParser(ObjectReadContext.empty(), json)) {
            if (parser.nextToken() != JsonToken.START_OBJECT) {
                throw new UnexpectedAnswerException("it is not a JSON object");
            }
            return new JsonFields(parser);
        }
    }

    private static Object value(JsonParser parser) {
        return switch (parser.currentToken()) {
            case START_OBJECT -> new JsonFields(parser);
            case START_ARRAY -> {
                List<Object> elements = new ArrayList<>();
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    elements.add(parser.currentToken() == JsonToken.VALUE_NULL ? NULL : value(parser));
                }
                yield elements;
            }
            case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
            case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> parser.getNumberValue();
            default -> parser.getString();
        };
    }

    /** The fields that are not null, in their order. */
    Map<String, Object> all() {
        return values;
    }

    boolean has(String name) {
        return values.containsKey(name);
    }

    String text(String name) {
        return cast(name, required(name), String.class, "a string");
    }

    @Nullable
    String optionalText(String name) {
        return has(name) ? text(name) : null;
    }

    long number(String name) {
        Object value = required(name);
        return value instanceof Integer small ? small : cast(name, value, Long.class, "a whole number");
    }

    @Nullable
    Long optionalNumber(String name) {
        return has(name) ? Long.valueOf(number(name)) : null;
    }

    @Nullable
    Integer optionalInt(String name) {
        return has(name) ? cast(name, required(name), Integer.class, "a small whole number") : null;
    }

    /** A boolean; false if it is missing. */
    boolean flag(String name) {
        return has(name) && cast(name, required(name), Boolean.class, "true or false");
    }

    Instant time(String name) {
        try {
            return Instant.parse(text(name));
        } catch (DateTimeParseException e) {
            throw new UnexpectedAnswerException("\"" + name + "\" is not a time");
        }
    }

    @Nullable
    Instant optionalTime(String name) {
        return has(name) ? time(name) : null;
    }

    <T> @Nullable T optionalObject(String name, Function<JsonFields, T> reader) {
        return has(name) ? reader.apply(cast(name, required(name), JsonFields.class, "an object")) : null;
    }

    /** An array of strings; empty if it is missing. */
    List<String> texts(String name) {
        return array(name).stream()
                .map(element -> cast(name, element, String.class, "an array of strings"))
                .toList();
    }

    /** An array of objects; empty if it is missing. */
    <T> List<T> objects(String name, Function<JsonFields, T> reader) {
        return array(name).stream()
                .map(element -> reader.apply(cast(name, element, JsonFields.class, "an array of objects")))
                .toList();
    }

    /** An array of numbers, with NaN for null; empty if it is missing. */
    double[] decimals(String name) {
        return arrayWithNulls(name).stream()
                .mapToDouble(element ->
                        cast(name, element, Number.class, "an array of numbers").doubleValue())
                .toArray();
    }

    private List<?> array(String name) {
        return arrayWithNulls(name).stream()
                .filter(element -> !NULL.equals(element))
                .toList();
    }

    private List<?> arrayWithNulls(String name) {
        return cast(name, Objects.requireNonNullElse(values.get(name), List.of()), List.class, "an array");
    }

    private Object required(String name) {
        Object value = values.get(name);
        if (value == null) {
            throw new UnexpectedAnswerException("\"" + name + "\" is missing");
        }
        return value;
    }

    private static <T> T cast(String name, Object value, Class<T> type, String expected) {
        if (!type.isInstance(value)) {
            throw new UnexpectedAnswerException("\"" + name + "\" is not " + expected);
        }
        return type.cast(value);
    }
}
