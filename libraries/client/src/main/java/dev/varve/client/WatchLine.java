package dev.varve.client;

import dev.varve.protocol.EntriesJson;
import dev.varve.protocol.ItemsJson;
import dev.varve.protocol.Utf8;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/**
 * A line of {@code GET /v1/watch}.
 *
 * @param revision everything up to this revision was reported; null if the line does not say that
 * @param changes the changes of a write; empty for any other line
 * @param collections the collections that this write has changed
 * @param end why the watch ends; null if it goes on
 */
record WatchLine(
        @Nullable String revision,
        List<Change> changes,
        List<CollectionInfo> collections,
        @Nullable String end) {

    /** Parses a line. An empty one is a heartbeat. */
    static WatchLine parse(String line) {
        String revision = null;
        String end = null;
        List<Change> changes = new ArrayList<>();
        List<CollectionInfo> collections = new ArrayList<>();
        try (JsonParser parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), line)) {
            parser.nextToken();
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                String name = parser.currentName();
                parser.nextToken();
                switch (name) {
                    case "revision" -> revision = parser.getString();
                    case "end" -> end = members(parser).get("code");
                    case "changes" -> {
                        while (parser.nextToken() == JsonToken.START_OBJECT) {
                            parser.nextToken();
                            String kind = parser.currentName();
                            parser.nextToken();
                            Map<String, String> members = members(parser);
                            String type = members.get(ItemsJson.TYPE);
                            if (type == null) {
                                changes.add(change(kind, members));
                            } else {
                                long size = Long.parseLong(members.getOrDefault(ItemsJson.SIZE, ""));
                                collections.add(
                                        new CollectionInfo(required(members, EntriesJson.KEY), type, size, null));
                            }
                            parser.nextToken();
                        }
                    }
                    default -> parser.skipChildren(); // A newer server may say more.
                }
            }
        } catch (JacksonException | IllegalArgumentException e) {
            throw new InterruptedAnswerException(
                    "The server sent a change that is not understood: " + e.getMessage(), e);
        }
        return new WatchLine(revision, List.copyOf(changes), List.copyOf(collections), end);
    }

    private static Change change(String kind, Map<String, String> members) {
        return switch (kind) {
            case "put" -> new Change.Put(required(members, EntriesJson.KEY), required(members, EntriesJson.VALUE));
            case "delete" -> new Change.Delete(required(members, EntriesJson.KEY), false);
            case "expire" -> new Change.Delete(required(members, EntriesJson.KEY), true);
            case "deleteRange" -> new Change.DeleteRange(required(members, "start"), bytes(members, "end"));
            default -> throw new IllegalArgumentException("'" + kind + "' is unknown");
        };
    }

    /** Reads an object whose values are text, whole numbers or null. Null is left out. */
    private static Map<String, String> members(JsonParser parser) {
        Map<String, String> members = new HashMap<>();
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            JsonToken token = parser.nextToken();
            if (token == JsonToken.VALUE_STRING || token == JsonToken.VALUE_NUMBER_INT) {
                members.put(name, parser.getString());
            } else {
                parser.skipChildren();
            }
        }
        return members;
    }

    private static byte @Nullable [] bytes(Map<String, String> members, String name) {
        String text = members.get(name);
        String base64 = members.get(name + "64");
        return text != null
                ? Utf8.encode(text)
                : base64 != null ? Base64.getDecoder().decode(base64) : null;
    }

    private static byte[] required(Map<String, String> members, String name) {
        byte[] bytes = bytes(members, name);
        if (bytes == null) {
            throw new IllegalArgumentException("\"" + name + "\" is missing");
        }
        return bytes;
    }
}
