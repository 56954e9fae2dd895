package dev.varve.protocol;

import java.time.Instant;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Writes the fields of a small JSON object, without white space. A null value is written as {@code null}. */
final class JsonWriter {

    private final StringBuilder json;
    private String separator = "";

    private JsonWriter(StringBuilder json) {
        this.json = json;
    }

    /** Returns an object with the given fields. */
    static String object(Consumer<JsonWriter> fields) {
        StringBuilder json = new StringBuilder(256);
        object(json, fields);
        return json.toString();
    }

    private static void object(StringBuilder json, Consumer<JsonWriter> fields) {
        fields.accept(new JsonWriter(json.append('{')));
        json.append('}');
    }

    /** Returns an object with a line end, as the server sends it. */
    static String line(Consumer<JsonWriter> fields) {
        return object(fields) + "\n";
    }

    void text(String name, @Nullable String value) {
        name(name);
        if (value == null) {
            json.append("null");
        } else {
            JsonText.quote(json, value);
        }
    }

    void number(String name, @Nullable Number value) {
        name(name).append(value);
    }

    void flag(String name, @Nullable Boolean value) {
        name(name).append(value);
    }

    /** Writes a time in ISO 8601, or omits the field if the time is null. */
    void time(String name, @Nullable Instant value) {
        if (value != null) {
            text(name, value.toString());
        }
    }

    /** @param fields writes the fields of the value, unless it is null */
    <T> void object(String name, @Nullable T value, BiConsumer<T, JsonWriter> fields) {
        name(name);
        if (value == null) {
            json.append("null");
        } else {
            object(json, inner -> fields.accept(value, inner));
        }
    }

    void texts(String name, List<String> values) {
        array(name, values, value -> JsonText.quote(json, value));
    }

    /** Writes an array of numbers, which the function gives as JSON. */
    void literals(String name, int count, IntFunction<String> literal) {
        name(name).append('[');
        for (int i = 0; i < count; i++) {
            json.append(i == 0 ? "" : ",").append(literal.apply(i));
        }
        json.append(']');
    }

    /** @param fields writes the fields of one element */
    <T> void objects(String name, List<T> values, BiConsumer<T, JsonWriter> fields) {
        array(name, values, value -> object(json, element -> fields.accept(value, element)));
    }

    private <T> void array(String name, List<T> values, Consumer<T> element) {
        name(name).append('[');
        String comma = "";
        for (T value : values) {
            json.append(comma);
            element.accept(value);
            comma = ",";
        }
        json.append(']');
    }

    private StringBuilder name(String name) {
        JsonText.quote(json.append(separator), name);
        separator = ",";
        return json.append(':');
    }
}
