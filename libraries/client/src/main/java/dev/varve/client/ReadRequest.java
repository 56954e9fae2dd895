package dev.varve.client;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** The body of {@code POST /v1/read}. For one thread. */
final class ReadRequest {

    private record Range(
            byte[] start,
            byte @Nullable [] end,
            byte @Nullable [] after,
            long limit,
            boolean reverse,
            boolean keysOnly) {}

    private final List<byte[]> keys;
    private final List<Range> ranges = new ArrayList<>();

    ReadRequest(List<byte[]> keys) {
        this.keys = keys.stream().map(Keys::require).toList();
    }

    /**
     * Adds a range.
     *
     * @param end exclusive; null for none
     * @param limit 0 for none
     */
    ReadRequest range(
            byte[] start,
            byte @Nullable [] end,
            byte @Nullable [] after,
            long limit,
            boolean reverse,
            boolean keysOnly) {
        ranges.add(new Range(start, end, after, limit, reverse, keysOnly));
        return this;
    }

    int keyCount() {
        return keys.size();
    }

    int rangeCount() {
        return ranges.size();
    }

    byte[] json() {
        if (keys.isEmpty() && ranges.isEmpty()) {
            throw new IllegalArgumentException("the read has neither a key nor a range");
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            json.writeStartObject();
            json.writeArrayPropertyStart("keys64");
            keys.forEach(json::writeBinary);
            json.writeEndArray();
            json.writeArrayPropertyStart("ranges");
            ranges.forEach(range -> write(json, range));
            json.writeEndArray();
            json.writeEndObject();
        }
        return out.toByteArray();
    }

    private static void write(JsonGenerator json, Range range) {
        json.writeStartObject();
        EntryJson.writeShort(json, "start", range.start);
        if (range.end != null) {
            EntryJson.writeShort(json, "end", range.end);
        }
        if (range.after != null) {
            EntryJson.writeShort(json, "after", range.after);
        }
        if (range.limit > 0) {
            json.writeNumberProperty("limit", range.limit);
        }
        json.writeBooleanProperty("reverse", range.reverse);
        json.writeBooleanProperty("keysOnly", range.keysOnly);
        json.writeEndObject();
    }
}
