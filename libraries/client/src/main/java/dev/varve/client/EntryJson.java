package dev.varve.client;

import static dev.varve.protocol.EntriesJson.KEY;
import static dev.varve.protocol.EntriesJson.KEY64;
import static dev.varve.protocol.EntriesJson.VALUE;
import static dev.varve.protocol.EntriesJson.VALUE64;

import dev.varve.protocol.ItemsJson;
import dev.varve.protocol.JsonText;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.Utf8;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.json.JsonFactory;

/**
 * Reads and writes entries as JSON objects: {@code {"key":"a","value":"b"}}. Bytes that are not valid UTF-8 are encoded
 * in base64, under {@code key64} or {@code value64} instead. If the key ends, {@code ttl} is the time left, such as
 * {@code "30s"}. A collection has {@code type} and {@code size}, or {@code type}, {@code part} and {@code items}, in
 * place of a value.
 */
public final class EntryJson {

    /**
     * The factory for every parser and generator of the client. It allows long strings: a value of 64 MiB has 90
     * million characters in base64.
     */
    public static final JsonFactory FACTORY = JsonFactory.builder()
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxStringLength(128 << 20)
                    .maxNameLength(64 << 20)
                    .build())
            .rootValueSeparator("")
            .build();

    static final String TTL = "ttl";

    /** The time to live of a put that keeps the expiry of its key. */
    static final String KEEP = "keep";

    private EntryJson() {}

    /** The text is not a valid entry. The message explains why. */
    public static final class MalformedEntryException extends Exception {
        private static final long serialVersionUID = 1L;

        MalformedEntryException(String message) {
            super(message);
        }
    }

    /** Writes one entry as an object. */
    public static void write(JsonGenerator generator, KeyValue entry) {
        write(generator, new Entry(entry.key(), entry.value()));
    }

    /** Writes one entry as an object, with the time that its key has left. */
    public static void write(JsonGenerator generator, Entry entry) {
        writeListed(generator, entry);
    }

    /** Writes an entry, a collection or a part of one as an object. */
    public static void writeListed(JsonGenerator generator, Listed listed) {
        generator.writeStartObject();
        writeContents(generator, listed);
        writeTtl(generator, listed.ttl());
        generator.writeEndObject();
    }

    /** Writes the members of {@link #writeListed} without the time to live, into an object that is open. */
    public static void writeContents(JsonGenerator generator, Listed listed) {
        writeBytes(generator, KEY, KEY64, listed.key());
        switch (listed) {
            case Entry entry -> writeBytes(generator, VALUE, VALUE64, entry.value());
            case CollectionPart part -> writeItems(generator, part, JsonText::isBinary);
            case CollectionInfo collection -> {
                generator.writeStringProperty(ItemsJson.TYPE, collection.type());
                generator.writeNumberProperty(ItemsJson.SIZE, collection.size());
            }
        }
    }

    /** Writes the members of a part that follow its key, for a request. */
    static void writePart(JsonGenerator generator, CollectionPart part) {
        writeItems(generator, part, JsonText::isShorterInBase64);
        writeTtl(generator, part.ttl());
    }

    private static void writeItems(JsonGenerator generator, CollectionPart part, Predicate<byte[]> inBase64) {
        generator.writeStringProperty(ItemsJson.TYPE, part.type());
        generator.writeNumberProperty(ItemsJson.PART, part.part());
        generator.writeArrayPropertyStart(ItemsJson.ITEMS);
        part.items().forEach(item -> writeItem(generator, item, inBase64));
        generator.writeEndArray();
    }

    /** Writes an item of a collection: one string, or an array of several. */
    public static void writeItem(JsonGenerator generator, List<byte[]> item) {
        writeItem(generator, item, JsonText::isBinary);
    }

    private static void writeItem(JsonGenerator generator, List<byte[]> item, Predicate<byte[]> inBase64) {
        if (item.size() != 1) {
            generator.writeStartArray();
        }
        for (byte[] string : item) {
            String text = inBase64.test(string) ? null : utf8(string);
            if (text != null) {
                generator.writeString(text);
            } else {
                generator.writeStartObject();
                generator.writeBinaryProperty(ItemsJson.BASE64, string);
                generator.writeEndObject();
            }
        }
        if (item.size() != 1) {
            generator.writeEndArray();
        }
    }

    /** Writes the member for the time that a key has left, or nothing for null. */
    public static void writeTtl(JsonGenerator generator, @Nullable Duration ttl) {
        if (ttl != null) {
            generator.writeStringProperty(TTL, ttlText(ttl));
        }
    }

    /** Returns a time to live as the server takes it: in milliseconds, and at least one if it is positive. */
    static String ttlText(Duration ttl) {
        long millis = TimeUnit.MILLISECONDS.convert(ttl);
        return (ttl.isPositive() ? Math.max(millis, 1) : millis) + "ms";
    }

    /** Writes an object that contains only the key. */
    public static void writeKey(JsonGenerator generator, byte[] key) {
        generator.writeStartObject();
        writeBytes(generator, KEY, KEY64, key);
        generator.writeEndObject();
    }

    /** Writes a member of a request: in base64 if it is no text or if that is shorter. Its name then ends in 64. */
    static void writeShort(JsonGenerator generator, String name, byte[] bytes) {
        String text = JsonText.isShorterInBase64(bytes) ? null : utf8(bytes);
        generator.writeStringProperty(
                text == null ? name + "64" : name,
                text == null ? Base64.getEncoder().encodeToString(bytes) : text);
    }

    private static void writeBytes(JsonGenerator generator, String name, String name64, byte[] bytes) {
        String text = utf8(bytes);
        if (text != null) {
            generator.writeStringProperty(name, text);
        } else {
            generator.writeBinaryProperty(name64, bytes);
        }
    }

    /**
     * Reads one entry. The parser must be at the opening brace of the object. Afterwards it is at the closing brace.
     *
     * @throws tools.jackson.core.JacksonException if the text is not valid JSON or ends early
     */
    public static KeyValue read(JsonParser parser) throws MalformedEntryException {
        Entry entry = readEntry(parser);
        return new KeyValue(entry.key(), entry.value());
    }

    /** Like {@link #read}, with the time that the key has left. */
    public static Entry readEntry(JsonParser parser) throws MalformedEntryException {
        if (readListed(parser) instanceof Entry entry) {
            return entry;
        }
        throw new MalformedEntryException("the key holds a collection, not a value");
    }

    /** Like {@link #readEntry}, but the object may also be a collection, or a part of one. */
    public static Listed readListed(JsonParser parser) throws MalformedEntryException {
        return readListed(parser, false, name -> false);
    }

    /**
     * Like {@link #readListed(JsonParser)}, for objects with further members.
     *
     * @param readsOther gets the name of each such member, with the parser at its value. Returns whether it has read it
     */
    public static Listed readListed(JsonParser parser, Predicate<String> readsOther) throws MalformedEntryException {
        return readListed(parser, false, readsOther);
    }

    /** @param keysOnly whether the value may be missing; it is then empty */
    static Listed readListed(JsonParser parser, boolean keysOnly, Predicate<String> readsOther)
            throws MalformedEntryException {
        if (parser.currentToken() != JsonToken.START_OBJECT) {
            throw new MalformedEntryException("expected an object with \"key\" and \"value\"");
        }
        Members members = new Members();
        try {
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                members.read(parser.currentName(), parser, readsOther);
            }
        } catch (ItemsJson.MalformedException e) {
            throw new MalformedEntryException(String.valueOf(e.getMessage()));
        }
        return members.listed(keysOnly);
    }

    /** The members of an object that were read so far. */
    private static final class Members {
        private byte @Nullable [] key;
        private byte @Nullable [] value;
        private @Nullable Duration ttl;
        private @Nullable String type;
        private @Nullable Long size;
        private @Nullable Long part;
        private @Nullable List<List<byte[]>> items;

        void read(String name, JsonParser parser, Predicate<String> readsOther) throws MalformedEntryException {
            parser.nextToken();
            switch (name) {
                case KEY, KEY64 -> key = once(name, key, string(name, parser));
                case VALUE, VALUE64 -> value = once(name, value, string(name, parser));
                case TTL -> ttl = once(name, ttl, ttl(parser));
                case ItemsJson.TYPE -> type = once(name, type, ItemsJson.type(parser));
                case ItemsJson.SIZE -> size = once(name, size, ItemsJson.count(parser, name));
                case ItemsJson.PART -> part = once(name, part, ItemsJson.count(parser, name));
                case ItemsJson.ITEMS -> items = once(name, items, ItemsJson.items(parser));
                default -> {
                    if (!readsOther.test(name)) {
                        throw new MalformedEntryException("unknown property \"" + name + "\"");
                    }
                }
            }
        }

        Listed listed(boolean keysOnly) throws MalformedEntryException {
            if (key == null || key.length == 0) {
                throw new MalformedEntryException(key == null ? "the key is missing" : "the key is empty");
            }
            if (type == null && size == null && part == null && items == null) {
                if (value == null && !keysOnly) {
                    throw new MalformedEntryException("the value is missing");
                }
                return new Entry(key, value == null ? new byte[0] : value, ttl);
            }
            if (type != null && value == null && size == null && items != null) {
                return new CollectionPart(key, type, part == null ? 0 : part, items, ttl);
            }
            if (type != null && value == null && size != null && items == null && part == null) {
                return new CollectionInfo(key, type, size, ttl);
            }
            throw new MalformedEntryException("a collection has \"type\" and \"items\", and no \"value\" or \"size\"");
        }

        private static <T> T once(String name, @Nullable T earlier, T read) throws MalformedEntryException {
            if (earlier != null) {
                throw new MalformedEntryException("\"" + name + "\" is given twice");
            }
            return read;
        }
    }

    private static byte[] string(String name, JsonParser parser) throws MalformedEntryException {
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw new MalformedEntryException("\"" + name + "\" is not a string");
        }
        byte[] text = ItemsJson.utf8(parser);
        if (text == null) {
            throw new MalformedEntryException("\"" + name + "\" contains half of a surrogate pair");
        }
        return name.endsWith("64") ? base64(name, text) : text;
    }

    private static Duration ttl(JsonParser parser) throws MalformedEntryException {
        Duration ttl =
                parser.currentToken() == JsonToken.VALUE_STRING ? ParameterText.timeToLive(parser.getString()) : null;
        if (ttl == null) {
            throw new MalformedEntryException("\"ttl\" is not a time to live with a unit, such as \"30s\"");
        }
        return ttl;
    }

    private static byte[] base64(String name, byte[] text) throws MalformedEntryException {
        try {
            return Base64.getDecoder().decode(text);
        } catch (IllegalArgumentException e) {
            throw new MalformedEntryException("\"" + name + "\" is not valid base64: " + e.getMessage());
        }
    }

    /** Decodes UTF-8. Returns null if the bytes are not valid UTF-8. */
    public static @Nullable String utf8(byte[] bytes) {
        return Utf8.decode(bytes);
    }
}
