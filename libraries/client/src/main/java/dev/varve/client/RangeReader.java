package dev.varve.client;

import dev.varve.protocol.KeysJson;
import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/**
 * Reads the entries of a range as they arrive. Memory holds one entry at a time. A response that ends before its
 * closing bracket is an error, never a short range. The response is an array, or the object of {@code GET /v1/keys}.
 * For one thread at a time. Close the reader, or its connection stays busy.
 */
public final class RangeReader implements AutoCloseable {

    private static final Waiter CLOCK = Waiter.system();

    private final InputStream body;
    private final String revision;
    private final JsonParser parser;
    private final boolean keysOnly;
    private final boolean countsFromStart;
    private final long startNanos = CLOCK.nanoTime();
    private byte @Nullable [] lastKey;

    /** The key of a collection of which more parts may follow, or null. */
    private byte @Nullable [] partsKey;

    private @Nullable Instant expires;

    /** The revision of the last key, if the range has revisions. */
    private @Nullable String keyRevision;

    private boolean begun;
    /** Whether the array is a member of an object. */
    private boolean inObject;

    private boolean ended;

    /** The key behind which the range continues, or null. */
    private byte @Nullable [] following;

    RangeReader(InputStream body, String revision) {
        this(body, revision, false, false);
    }

    /**
     * @param keysOnly whether entries may lack a value
     * @param countsFromStart whether each time to live in the body counts from the start of the response
     */
    RangeReader(InputStream body, String revision, boolean keysOnly, boolean countsFromStart) {
        this.countsFromStart = countsFromStart;
        this.keysOnly = keysOnly;
        this.body = body;
        this.revision = revision;
        try {
            this.parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), body); // Reads the first bytes.
        } catch (JacksonException e) {
            close();
            throw interrupted(e);
        }
    }

    /**
     * Returns the next string, or null after the last one. A pair has no type, so this method passes over collections.
     *
     * @throws InterruptedAnswerException if the response ends early or is not a JSON array of entries
     */
    public @Nullable KeyValue next() {
        Entry entry = nextEntry();
        while (entry != null && !entry.isString()) {
            entry = nextEntry();
        }
        return entry == null ? null : new KeyValue(entry.key(), entry.value());
    }

    /** Like {@link #next}, with the time that the key has left. Also returns each collection, with its type. */
    public @Nullable Entry nextEntry() {
        for (Listed listed = nextListed(); listed != null; listed = nextListed()) {
            if (listed instanceof Entry entry) {
                return entry;
            } else if (listed instanceof CollectionInfo info && !info.type().equals(Entry.STRING)) {
                return new Entry(info.key(), new byte[0], info.ttl(), keyRevision, info.type());
            }
        }
        return null;
    }

    /** Like {@link #nextEntry}, but returns a collection with its size, or in parts if the range has items. */
    public @Nullable Listed nextListed() {
        if (ended) {
            return null;
        }
        try {
            if (!begun) {
                begin();
            }
            if (parser.nextToken() == JsonToken.END_ARRAY) {
                endCollection();
                if (inObject) {
                    endObject();
                }
                // Read up to the end of the stream: the response is complete only if the connection also ended
                // properly.
                expect(parser.nextToken(), null);
                ended = true;
                return null;
            }
            expires = null;
            keyRevision = null;
            Listed listed = EntryJson.readListed(parser, keysOnly, this::readsOther);
            if (keyRevision != null && listed instanceof Entry entry) {
                listed = new Entry(entry.key(), entry.value(), entry.ttl(), keyRevision);
            }
            expect(parser.currentToken(), JsonToken.END_OBJECT);
            if (!(listed instanceof CollectionPart part)) {
                lastKey = listed.key();
                partsKey = null;
            } else if (part.part() == 0) {
                endCollection();
                partsKey = part.key();
            }
            return countsFromStart ? current(listed) : listed;
        } catch (JacksonException | EntryJson.MalformedEntryException | DateTimeParseException e) {
            throw interrupted(e);
        }
    }

    private boolean readsOther(String name) {
        switch (name) {
            case KeysJson.EXPIRES -> expires = Instant.parse(parser.getString());
            case "revision" -> keyRevision = parser.getString();
            default -> {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns the point in time at which the last returned key expires, as the server has stored it. The result is null
     * if the key does not expire. It is also null in a range without items, and from a server of 0.6.0.
     */
    public @Nullable Instant expires() {
        return expires;
    }

    /** Returns an entry with the time that its key has left now. The entry may have waited in buffers for long. */
    private Listed current(Listed listed) {
        Duration atStart = listed.ttl();
        if (atStart == null) {
            return listed;
        }
        long passedMillis = TimeUnit.NANOSECONDS.toMillis(CLOCK.nanoTime() - startNanos);
        Duration left = Duration.ofMillis(Math.max(1, atStart.toMillis() - passedMillis));
        return switch (listed) {
            case Entry entry -> new Entry(entry.key(), entry.value(), left);
            case CollectionPart part -> new CollectionPart(part.key(), part.type(), part.part(), part.items(), left);
            case CollectionInfo info -> new CollectionInfo(info.key(), info.type(), info.size(), left);
        };
    }

    private void endCollection() {
        lastKey = partsKey == null ? lastKey : partsKey;
        partsKey = null;
    }

    private void begin() {
        JsonToken first = parser.nextToken();
        inObject = first == JsonToken.START_OBJECT;
        if (inObject) {
            expect(parser.nextToken(), JsonToken.PROPERTY_NAME);
            first = parser.nextToken();
        }
        expect(first, JsonToken.START_ARRAY);
        begun = true;
    }

    /** Reads the members behind the entries, which a complete answer has. */
    private void endObject() {
        expect(parser.nextToken(), JsonToken.PROPERTY_NAME);
        if (parser.nextToken() == JsonToken.VALUE_STRING) { // Otherwise the range has no more entries.
            following = lastKey;
        }
        JsonToken token = parser.nextToken();
        while (token != null && token != JsonToken.END_OBJECT) {
            token = parser.nextToken();
        }
        expect(token, JsonToken.END_OBJECT);
    }

    /** Reads the rest of the range into memory. */
    EntryPage page() {
        List<Entry> entries = new ArrayList<>();
        for (Entry entry = nextEntry(); entry != null; entry = nextEntry()) {
            entries.add(entry);
        }
        return new EntryPage(Collections.unmodifiableList(entries), following, revision);
    }

    /**
     * Returns the last key that {@link #next} returned, or null before the first. After a failure, continue after this
     * key. A collection that comes in parts counts only when it is known to be complete.
     */
    public byte @Nullable [] lastKey() {
        return lastKey;
    }

    /** After the last entry, returns the key behind which the range continues beyond its limit, or else null. */
    public byte @Nullable [] following() {
        return following;
    }

    /** Returns the revision of the state that the range shows, after which a watch can begin. */
    public String revision() {
        return revision;
    }

    private void expect(@Nullable JsonToken actual, @Nullable JsonToken expected) {
        if (actual != expected) {
            throw interrupted(null);
        }
    }

    private InterruptedAnswerException interrupted(@Nullable Exception cause) {
        String where = lastKey == null ? "before the first entry" : "after the key " + Keys.show(lastKey);
        if (cause != null && Thread.currentThread().isInterrupted()) {
            return new CallInterruptedException("The range broke off " + where, cause);
        }
        String why = cause == null
                ? "it is not a complete list of entries"
                : cause instanceof JacksonException json ? json.getOriginalMessage() : cause.getMessage();
        for (Throwable t = cause; t != null; t = t.getCause()) {
            why = t instanceof HttpTimeoutException ? t.getMessage() : why;
        }
        return new InterruptedAnswerException("The range broke off " + where + ": " + why, cause);
    }

    @Override
    public void close() {
        try {
            body.close();
        } catch (IOException ignored) {
            // Ignored: the entries were read or are not wanted, and the connection is closed anyway.
        }
    }
}
