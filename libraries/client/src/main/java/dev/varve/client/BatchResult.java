package dev.varve.client;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/**
 * The result of a {@link WriteBatch}.
 *
 * @param revision the revision of the write, which all its keys now have; empty if nothing was written
 * @param counters the new values of the incremented counters, in the order of the batch
 */
public record BatchResult(String revision, List<Long> counters) {

    /** Parses an answer such as {@code {"revision":"677b0bfd6bec8399-843","results":[{},{"value":"8"}]}}. */
    static BatchResult parse(byte[] json) {
        String revision = "";
        List<Long> counters = new ArrayList<>();
        try (JsonParser parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), json)) {
            for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
                if (token == JsonToken.VALUE_STRING && "revision".equals(parser.currentName())) {
                    revision = parser.getString();
                } else if (token == JsonToken.VALUE_STRING && "value".equals(parser.currentName())) {
                    counters.add(Long.valueOf(parser.getString()));
                }
            }
        } catch (JacksonException | NumberFormatException e) {
            throw new OutcomeUnknownException("The answer to a batch is not a result. Is this a Varve server?", e);
        }
        return new BatchResult(revision, List.copyOf(counters));
    }
}
