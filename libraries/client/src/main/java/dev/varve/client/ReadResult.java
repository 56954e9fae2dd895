package dev.varve.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/**
 * What {@link VarveClient#read} has found at one moment. Each entry has its revision, and the time that it has left.
 *
 * @param entries one for each key, in their order; null for a missing key
 * @param ranges a page for each range, in their order
 * @param revision the revision of that moment, for {@link WriteBatch#ifUnchanged} of what this read has covered
 */
public record ReadResult(List<@Nullable Entry> entries, List<EntryPage> ranges, String revision) {

    /** Parses the answer to a request. */
    static ReadResult parse(byte[] json, ReadRequest request) {
        Part whole;
        try (JsonParser parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), json)) {
            parser.nextToken();
            whole = new Part(parser);
        } catch (JacksonException | EntryJson.MalformedEntryException e) {
            throw malformed(e);
        }
        if (whole.revision.isEmpty()
                || whole.entries.size() != request.keyCount()
                || whole.ranges.size() != request.rangeCount()) {
            throw malformed(null);
        }
        return new ReadResult(
                Collections.unmodifiableList(whole.entries),
                whole.ranges.stream().map(range -> range.page(whole.revision)).toList(),
                whole.revision);
    }

    private static InterruptedAnswerException malformed(@Nullable Exception cause) {
        return new InterruptedAnswerException("The answer to a read is incomplete. Is this a Varve server?", cause);
    }

    /** The members of the answer, or of one of its ranges. */
    private static final class Part {
        final List<@Nullable Entry> entries = new ArrayList<>();
        final List<Part> ranges = new ArrayList<>();
        String revision = "";
        boolean more;

        Part(JsonParser parser) throws EntryJson.MalformedEntryException {
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                String name = parser.currentName();
                JsonToken value = parser.nextToken();
                switch (name) {
                    case "entries" -> {
                        while (parser.nextToken() != JsonToken.END_ARRAY) {
                            entries.add(parser.currentToken() == JsonToken.VALUE_NULL ? null : entry(parser));
                        }
                    }
                    case "ranges" -> {
                        while (parser.nextToken() == JsonToken.START_OBJECT) {
                            ranges.add(new Part(parser));
                        }
                    }
                    case "next", "next64" -> more = value == JsonToken.VALUE_STRING;
                    case "revision" -> revision = parser.getString();
                    default -> parser.skipChildren();
                }
            }
        }

        private static Entry entry(JsonParser parser) throws EntryJson.MalformedEntryException {
            List<String> revisions = new ArrayList<>();
            Listed listed = EntryJson.readListed(parser, true, name -> {
                if (name.equals("revision")) {
                    revisions.add(parser.getString());
                }
                parser.skipChildren();
                return true;
            });
            String written = revisions.isEmpty() ? null : revisions.getFirst();
            return switch (listed) {
                case Entry entry -> new Entry(entry.key(), entry.value(), entry.ttl(), written);
                case CollectionInfo info
                when !info.type().equals(Entry.STRING) ->
                    new Entry(info.key(), new byte[0], info.ttl(), written, info.type());
                default -> throw new EntryJson.MalformedEntryException("an entry lacks its value");
            };
        }

        EntryPage page(String read) {
            List<Entry> found = new ArrayList<>();
            for (Entry entry : entries) {
                if (entry == null) {
                    throw malformed(null);
                }
                found.add(entry);
            }
            if (more && found.isEmpty()) {
                throw malformed(null);
            }
            return new EntryPage(
                    Collections.unmodifiableList(found), more ? found.getLast().key() : null, read);
        }
    }
}
