package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.json.JsonWriteFeature;

/** Writes the fields of a small JSON object, without white space. A null value is written as {@code null}. */
final class JsonWriter {

    /** Escapes all surrogates, since a lone one has no form in UTF-8. */
    private static final JsonFactory FACTORY = JsonFactory.builder()
            .disable(JsonWriteFeature.COMBINE_UNICODE_SURROGATES_IN_UTF8, JsonWriteFeature.WRITE_HEX_UPPER_CASE)
            .build();

    private final JsonGenerator json;

    private JsonWriter(JsonGenerator json) {
        this.json = json;
    }

    /** Returns an object with the given fields. */
    static String object(Consumer<JsonWriter> fields) {
        ByteArrayOutputStream out = new ByteArrayOutputStream(256);
        try (JsonGenerator json = FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            fields.accept(new JsonWriter(json.writeStartObject()));
            json.writeEndObject();
        }
        return out.toString(UTF_8);
    }

    /** Returns an object with a line end, as the server sends it. */
    static String line(Consumer<JsonWriter> fields) {
        return object(fields) + "\n";
    }

    void text(String name, @Nullable String value) {
        json.writeStringProperty(name, value);
    }

    void number(String name, @Nullable Number value) {
        json.writeName(name).writeRawValue(String.valueOf(value));
    }

    void flag(String name, @Nullable Boolean value) {
        json.writeName(name).writeRawValue(String.valueOf(value));
    }

    /** Writes a time in ISO 8601, or omits the field if the time is null. */
    void time(String name, @Nullable Instant value) {
        if (value != null) {
            text(name, value.toString());
        }
    }

    /** @param fields writes the fields of the value, unless it is null */
    <T> void object(String name, @Nullable T value, BiConsumer<T, JsonWriter> fields) {
        json.writeName(name);
        if (value == null) {
            json.writeNull();
        } else {
            object(value, fields);
        }
    }

    private <T> void object(T value, BiConsumer<T, JsonWriter> fields) {
        json.writeStartObject();
        fields.accept(value, this);
        json.writeEndObject();
    }

    void texts(String name, List<String> values) {
        json.writeName(name).writeArray(values.toArray(String[]::new), 0, values.size());
    }

    /** Writes an array of numbers, which the function gives as JSON. */
    void literals(String name, int count, IntFunction<String> literal) {
        json.writeArrayPropertyStart(name);
        for (int i = 0; i < count; i++) {
            json.writeRawValue(literal.apply(i));
        }
        json.writeEndArray();
    }

    /** @param fields writes the fields of one element */
    <T> void objects(String name, List<T> values, BiConsumer<T, JsonWriter> fields) {
        json.writeArrayPropertyStart(name);
        values.forEach(value -> object(value, fields));
        json.writeEndArray();
    }
}
