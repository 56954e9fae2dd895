package dev.varve.client;

import static java.util.Objects.requireNonNull;

import dev.varve.protocol.EntriesJson;
import dev.varve.protocol.KeysJson;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/**
 * Changes that {@link VarveClient#write} makes atomically: all of them if every condition holds, otherwise none. They
 * apply in their order. A batch without changes only checks its conditions. The arrays are not copied. For one thread
 * at a time.
 *
 * {@snippet class=dev.varve.client.ManualExamples region=move :
 * WriteBatch move = new WriteBatch().ifRevision(from, entry.revision());
 * client.write(move.delete(from).put(to, entry.value()));
 * }
 */
public final class WriteBatch {

    /** The server remembers no more new values, and without them it could not answer a repetition. */
    private static final int INCREMENTS_REPEATABLE = 16;

    private final List<Consumer<JsonGenerator>> conditions = new ArrayList<>();
    private final List<Consumer<JsonGenerator>> changes = new ArrayList<>();
    private int increments;

    /** Requires that the key still has this revision, such as that of an {@link Entry}. */
    public WriteBatch ifRevision(byte[] key, String revision) {
        requireNonNull(revision, "revision");
        return require(key, json -> json.writeStringProperty("revision", revision));
    }

    /** Requires that the key exists. */
    public WriteBatch ifPresent(byte[] key) {
        return require(key, json -> json.writeBooleanProperty("exists", true));
    }

    /** Requires that the key does not exist. */
    public WriteBatch ifAbsent(byte[] key) {
        return require(key, json -> json.writeBooleanProperty("exists", false));
    }

    /** Requires that the key has this value. */
    public WriteBatch ifValue(byte[] key, byte[] value) {
        requireNonNull(value, "value");
        return require(key, json -> EntryJson.writeShort(json, EntriesJson.VALUE, value));
    }

    /**
     * Requires that the key was not put or deleted after a read, and has not expired. It need not exist. The condition
     * may also fail if the revision is too old to tell.
     *
     * @param revision that of a read of the key, such as {@link ReadResult#revision}
     */
    public WriteBatch ifUnchanged(byte[] key, String revision) {
        return require(key, unchangedSince(revision));
    }

    /** Like {@link #ifUnchanged}, for all keys with a prefix. An empty prefix means all keys. */
    public WriteBatch ifPrefixUnchanged(byte[] prefix, String revision) {
        requireNonNull(prefix, "prefix");
        conditions.add(unchangedSince(revision).andThen(json -> EntryJson.writeShort(json, "prefix", prefix)));
        return this;
    }

    /** Like {@link #ifUnchanged}, for all keys from {@code start}, inclusive, to {@code end}, exclusive. */
    public WriteBatch ifRangeUnchanged(byte[] start, byte[] end, String revision) {
        conditions.add(bounds(start, end).andThen(unchangedSince(revision)));
        return this;
    }

    private static Consumer<JsonGenerator> unchangedSince(String revision) {
        requireNonNull(revision, "revision");
        return json -> json.writeStringProperty("unchangedSince", revision);
    }

    /** Stores a value. The key does not expire afterwards. */
    public WriteBatch put(byte[] key, byte[] value) {
        return put(key, value, null);
    }

    /** Stores a value. The key expires after the given time; null if it does not expire. */
    public WriteBatch put(byte[] key, byte[] value, @Nullable Duration ttl) {
        requireNonNull(value, "value");
        return change("put", key, json -> {
            EntryJson.writeShort(json, EntriesJson.VALUE, value);
            EntryJson.writeTtl(json, ttl);
        });
    }

    /** Stores a value, and keeps the expiry of the key. */
    public WriteBatch putKeepingTtl(byte[] key, byte[] value) {
        requireNonNull(value, "value");
        return change("put", key, json -> {
            EntryJson.writeShort(json, EntriesJson.VALUE, value);
            json.writeStringProperty(EntryJson.TTL, EntryJson.KEEP);
        });
    }

    /** Lets a key expire after a time, or never for null. Does nothing if the key does not exist. */
    public WriteBatch expire(byte[] key, @Nullable Duration ttl) {
        return change(
                "expire",
                key,
                json -> json.writeStringProperty(EntryJson.TTL, ttl == null ? null : EntryJson.ttlText(ttl)));
    }

    /**
     * Stores a part of a collection. Part 0 replaces the key. A later part adds to it, and fails with the code
     * {@code wrong-type} if the key holds another type. Send the parts of one key in order, each in a batch of its own.
     */
    public WriteBatch put(CollectionPart part) {
        return change("put", part.key(), json -> EntryJson.writePart(json, part));
    }

    /**
     * Adds those items of a part that a collection lacks, and puts elements before those of a list. The part's time to
     * live is set only if the key does not exist. Part 0 of a hash fails with the code {@code invalid-argument} if a
     * field has another value.
     */
    public WriteBatch merge(CollectionPart part) {
        return change("merge", part.key(), json -> EntryJson.writePart(json, part));
    }

    /**
     * Stores a value whose key expires at a point in time. A server of 0.6.0, or a cluster with one, fails with the
     * code {@code malformed-body}.
     */
    public WriteBatch putUntil(byte[] key, byte[] value, Instant expires) {
        requireNonNull(value, "value");
        return until("put", key, expires, json -> EntryJson.writeShort(json, EntriesJson.VALUE, value));
    }

    /** Like {@link #put(CollectionPart)}, with a point in time in place of the part's time to live. */
    public WriteBatch putUntil(CollectionPart part, Instant expires) {
        return until("put", part, expires);
    }

    /** Like {@link #merge}, with a point in time in place of the part's time to live. */
    public WriteBatch mergeUntil(CollectionPart part, Instant expires) {
        return until("merge", part, expires);
    }

    private WriteBatch until(String name, CollectionPart part, Instant expires) {
        CollectionPart lasting = new CollectionPart(part.key(), part.type(), part.part(), part.items(), null);
        return until(name, part.key(), expires, json -> EntryJson.writePart(json, lasting));
    }

    private WriteBatch until(String name, byte[] key, Instant expires, Consumer<JsonGenerator> members) {
        String time = expires.toString();
        return change(name, key, members.andThen(json -> json.writeStringProperty(KeysJson.EXPIRES, time)));
    }

    /** Deletes a key. It need not exist. */
    public WriteBatch delete(byte[] key) {
        return change("delete", key, json -> {});
    }

    /** Adds to a counter. A missing key counts as 0. {@link BatchResult#counters} has the new value. */
    public WriteBatch increment(byte[] key, long by) {
        return increment(key, by, null);
    }

    /** Like {@link #increment(byte[], long)}. If this creates the key, it expires after a time, or never for null. */
    public WriteBatch increment(byte[] key, long by, @Nullable Duration ttl) {
        increments++;
        return change("increment", key, json -> {
            json.writeStringProperty("by", Long.toString(by));
            EntryJson.writeTtl(json, ttl);
        });
    }

    /** Deletes all keys that start with the prefix, as {@link VarveClient#deletePrefix} does. */
    public WriteBatch deletePrefix(byte[] prefix) {
        requireNonNull(prefix, "prefix");
        return change("deleteRange", json -> {
            if (prefix.length == 0) {
                json.writeBooleanProperty("all", true);
            } else {
                EntryJson.writeShort(json, "prefix", prefix);
            }
        });
    }

    /** Deletes all keys from {@code start}, inclusive, to {@code end}, exclusive. */
    public WriteBatch deleteRange(byte[] start, byte[] end) {
        return change("deleteRange", bounds(start, end));
    }

    private static Consumer<JsonGenerator> bounds(byte[] start, byte[] end) {
        Keys.require(start);
        Keys.require(end);
        return json -> {
            EntryJson.writeShort(json, "start", start);
            EntryJson.writeShort(json, "end", end);
        };
    }

    private WriteBatch require(byte[] key, Consumer<JsonGenerator> demand) {
        Keys.require(key);
        conditions.add(json -> {
            EntryJson.writeShort(json, EntriesJson.KEY, key);
            demand.accept(json);
        });
        return this;
    }

    private WriteBatch change(String name, byte[] key, Consumer<JsonGenerator> members) {
        Keys.require(key);
        return change(name, json -> {
            EntryJson.writeShort(json, EntriesJson.KEY, key);
            members.accept(json);
        });
    }

    private WriteBatch change(String name, Consumer<JsonGenerator> members) {
        changes.add(json -> {
            json.writeName(name);
            json.writeStartObject();
            members.accept(json);
            json.writeEndObject();
        });
        return this;
    }

    boolean hasChanges() {
        return !changes.isEmpty();
    }

    /** Returns whether the server can recognise a repetition. */
    boolean isRepeatable() {
        return increments <= INCREMENTS_REPEATABLE;
    }

    /** Returns the body of the request. */
    byte[] json() {
        if (changes.isEmpty() && conditions.isEmpty()) {
            throw new IllegalArgumentException("the batch has no changes and no conditions");
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            json.writeStartObject();
            if (!conditions.isEmpty()) {
                writeArray(json, "if", conditions);
            }
            writeArray(json, "do", changes);
            json.writeEndObject();
        }
        return out.toByteArray();
    }

    private static void writeArray(JsonGenerator json, String name, List<Consumer<JsonGenerator>> objects) {
        json.writeArrayPropertyStart(name);
        for (Consumer<JsonGenerator> members : objects) {
            json.writeStartObject();
            members.accept(json);
            json.writeEndObject();
        }
        json.writeEndArray();
    }
}
