package dev.varve.backup.format;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/** The fields of a JSON object: strings, whole numbers, and arrays of strings. Other fields are ignored. */
final class JsonFields {

    private static final JsonFactory JSON = new JsonFactory();

    /** Enough for the description of about 100,000 files, and small enough for the heap of a command. */
    private static final int MIB_MAX = 32;

    private static final int BYTES_MAX = MIB_MAX << 20;

    private final String object;
    private final Map<String, String> texts = new HashMap<>();
    private final Map<String, Long> numbers = new HashMap<>();
    private final Map<String, List<String>> arrays = new HashMap<>();

    private JsonFields(String object) {
        this.object = object;
    }

    /** Returns a JSON object with the fields that the argument writes. */
    static byte[] encode(Consumer<JsonGenerator> fields) throws BackupException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (JsonGenerator json = JSON.createGenerator(ObjectWriteContext.empty(), bytes)) {
            json.writeStartObject();
            fields.accept(json);
            json.writeEndObject();
        }
        if (bytes.size() > BYTES_MAX) {
            throw new BackupException("The store has too many files for a backup: their description is larger than "
                    + MIB_MAX + " MiB. Compact the store, and repeat the backup.");
        }
        return bytes.toByteArray();
    }

    /**
     * Reads a stream to its end.
     *
     * @param object name of the object, for errors
     */
    static JsonFields read(String object, InputStream in) throws IOException {
        byte[] bytes = in.readNBytes(BYTES_MAX + 1);
        if (bytes.length > BYTES_MAX) {
            throw new DamagedObjectException(object, "it is larger than " + MIB_MAX + " MiB");
        }
        JsonFields fields = new JsonFields(object);
        try (JsonParser json = JSON.createParser(ObjectReadContext.empty(), bytes)) {
            if (json.nextToken() != JsonToken.START_OBJECT) {
                throw new DamagedObjectException(object, "it is not a JSON object");
            }
            for (String name = json.nextName(); name != null; name = json.nextName()) {
                switch (json.nextToken()) {
                    case VALUE_STRING -> fields.texts.put(name, json.getString());
                    case VALUE_NUMBER_INT -> fields.numbers.put(name, json.getLongValue());
                    case START_ARRAY -> fields.arrays.put(name, strings(json));
                    default -> json.skipChildren();
                }
            }
        } catch (JacksonException e) {
            throw new DamagedObjectException(object, "it is not valid JSON");
        }
        return fields;
    }

    private static List<String> strings(JsonParser json) {
        List<String> strings = new ArrayList<>();
        while (json.nextToken() != JsonToken.END_ARRAY) {
            strings.add(json.getString());
            json.skipChildren();
        }
        return strings;
    }

    String text(String name) throws DamagedObjectException {
        return required(texts, name);
    }

    long number(String name) throws DamagedObjectException {
        return required(numbers, name);
    }

    long number(String name, long ifAbsent) {
        return numbers.getOrDefault(name, ifAbsent);
    }

    List<String> texts(String name) throws DamagedObjectException {
        return required(arrays, name);
    }

    private <T> T required(Map<String, T> fields, String name) throws DamagedObjectException {
        T value = fields.get(name);
        if (value == null) {
            throw new DamagedObjectException(object, "it lacks the field '" + name + "'");
        }
        return value;
    }
}
