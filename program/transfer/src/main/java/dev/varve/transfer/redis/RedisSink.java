package dev.varve.transfer.redis;

import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.redis.StringItem;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Parts;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.exporter.Sink;
import dev.varve.transfer.importer.Conflicts;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.Omissions.Reason;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisTarget.Feature;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes keys into Redis, by ordinary commands: one for each part of a collection. A collection gets its time to live
 * after its last part, so that it cannot expire between two parts and leave a rest that never does. The parts of a
 * long string are treated alike.
 *
 * <p>Unless the export overwrites, it replaces no key. A string is set with {@code NX}. A collection is built under a
 * {@link TemporaryName}, and gets its own name by {@code RENAMENX}.
 */
public final class RedisSink implements Sink {

    private final RedisTarget target;
    private final Map<String, byte[]> libraries;
    private final Meter keys;
    private final boolean overwrites;
    private final Omissions omissions = new Omissions();
    private final Conflicts conflicts = new Conflicts();

    /** The collection of which more parts may follow, or null. */
    private @Nullable Open open;

    private static final class Open {
        final byte[] stored;
        final RedisKey key;

        /** The name under which it is built. */
        final byte[] name;

        @Nullable
        Duration ttl;

        @Nullable
        StreamExport stream;

        boolean lacksDeadlines;
        boolean hasLastingItems;

        Open(byte[] stored, RedisKey key, byte[] name) {
            this.stored = stored;
            this.key = key;
            this.name = name;
        }
    }

    /**
     * Writes nothing yet.
     *
     * @param libraries the code of the functions by the names of their libraries; they are loaded last
     * @param overwrites whether the keys and libraries that Redis has are replaced
     * @param keys counts the keys
     */
    public RedisSink(RedisTarget target, Map<String, byte[]> libraries, boolean overwrites, Meter keys) {
        this.target = target;
        this.libraries = libraries;
        this.overwrites = overwrites;
        this.keys = keys;
    }

    /** Returns where a key of Varve goes, or null if it is left out. */
    private @Nullable RedisKey place(byte[] stored) {
        keys.step(1);
        RedisKey key = RedisKey.of(stored);
        int named = target.address().database();
        if (RedisKey.isState(stored)) {
            return null;
        } else if (named == 0) {
            return key;
        } else if (key.database() == 0) {
            return new RedisKey(named, stored);
        }
        omissions.add(Reason.OTHER_DATABASE, stored);
        return null;
    }

    @Override
    public @Nullable String write(Entry entry, @Nullable Instant expires) {
        endCollection();
        RedisKey key = place(entry.key());
        if (key != null) {
            List<Object> words = new ArrayList<>(List.of("SET", key.name(), entry.value()));
            Duration ttl = entry.ttl();
            words.addAll(ttl == null ? List.of() : List.of("PX", ttl.toMillis()));
            words.addAll(overwrites ? List.of() : List.of("NX"));
            byte[] stored = entry.key();
            target.send(key, RedisCollection.strings(words.toArray()), reply -> {
                if (reply == null) {
                    conflicts.add(stored);
                }
            });
        }
        return null;
    }

    @Override
    public void write(CollectionPart part, @Nullable Instant expires) {
        if (part.part() == 0) {
            begin(part.key());
        }
        Open collection = open;
        if (collection == null) {
            return;
        }
        collection.ttl = part.ttl();
        collection.hasLastingItems |=
                part.items().stream().anyMatch(item -> !part.type().equals("hash") || item.size() == 2);
        if (part.type().equals("stream")) {
            if (collection.stream == null) {
                collection.stream = new StreamExport(
                        target, collection.key, collection.name, () -> omissions.add(Reason.PENDING, part.key()));
            }
            collection.stream.add(part.items());
        } else if (Parts.isOfString(part)) {
            for (List<byte[]> strings : part.items()) {
                StringItem item = StringItem.of(strings);
                target.send(collection.key, "SETRANGE", collection.name, item.offset(), item.bytes());
            }
        } else if (!part.items().isEmpty()) {
            add(collection, part);
        }
    }

    private void begin(byte[] stored) {
        RedisKey key;
        if (open != null && Arrays.equals(open.stored, stored)) {
            key = open.key; // It comes again after an outage, so what is still held of it is dropped.
        } else {
            endCollection();
            key = place(stored);
        }
        if (key != null) {
            byte[] temporary = target.temporaryName(key);
            open = new Open(stored, key, overwrites ? key.name() : temporary);
            target.send(key, "DEL", open.name);
            if (overwrites) { // An interrupted export may have left it, if this user may write it at all.
                target.send(key, RedisCollection.strings("DEL", temporary), Refusal::isAboutKey, _ -> {});
            }
        }
    }

    private void add(Open collection, CollectionPart part) {
        RedisKey key = collection.key;
        String command = switch (part.type()) {
            case "hash" -> "HSET";
            case "set" -> "SADD";
            case "list" -> "RPUSH";
            case "zset" -> "ZADD";
            default ->
                throw new TransferException(
                        "The key " + key + " has the unknown type " + part.type() + ". Use a newer version of varve.");
        };
        List<Object> words = new ArrayList<>(List.of(command, collection.name));
        for (List<byte[]> item : part.items()) {
            words.addAll(command.equals("ZADD") ? item.reversed() : item.subList(0, Math.min(2, item.size())));
        }
        target.send(key, words.toArray());
        for (List<byte[]> item : part.items()) {
            if (item.size() > 2 && target.has(Feature.FIELD_DEADLINES)) {
                target.send(key, "HPEXPIREAT", collection.name, item.getLast(), "FIELDS", 1, item.getFirst());
            } else if (item.size() > 2) {
                collection.lacksDeadlines = true;
            }
        }
    }

    private void endCollection() {
        Open collection = open;
        open = null;
        if (collection == null) {
            return;
        }
        if (collection.stream != null) {
            collection.stream.end();
        }
        if (collection.ttl != null) {
            target.send(collection.key, "PEXPIRE", collection.name, collection.ttl.toMillis());
        }
        if (!overwrites) {
            rename(collection);
        }
        if (collection.lacksDeadlines) {
            omissions.add(Reason.OLD_TARGET, collection.stored);
        }
    }

    /** If a collection that cannot vanish by itself is missing, another export has renamed it. */
    private void rename(Open collection) {
        RedisKey key = collection.key;
        boolean mayVanish = !collection.hasLastingItems || collection.ttl != null;
        target.send(
                key,
                RedisCollection.strings("RENAMENX", collection.name, key.name()),
                refusal -> refusal.message().equals("ERR no such key"),
                reply -> {
                    if (reply instanceof Refusal ? !mayVanish : Objects.equals(reply, 0L)) {
                        conflicts.add(collection.stored);
                    }
                });
        target.send(key, "DEL", collection.name);
    }

    @Override
    public void finish() {
        endCollection();
        if (target.has(Feature.FUNCTIONS)) {
            target.load(libraries, overwrites);
        }
        target.finish();
    }

    /** Returns how many libraries {@link #finish} loads. */
    public int libraries() {
        return target.has(Feature.FUNCTIONS) ? libraries.size() : 0;
    }

    /** Returns the libraries that Redis is too old for. */
    public List<Loss> losses() {
        if (libraries.size() == libraries()) {
            return List.of();
        }
        String message = "This Redis is too old for functions, so it lacks "
                + Wording.count(libraries.size(), "library", "libraries") + ", such as "
                + RedisFunctions.show(libraries.keySet().iterator().next()) + ". Export to Redis 7.0 or later.";
        return List.of(new Loss(Loss.Kind.FUNCTIONS, message));
    }

    /** Returns the keys that other clients have created in Redis meanwhile. It is complete after {@link #finish}. */
    public Conflicts conflicts() {
        return conflicts;
    }

    /** Returns the keys that Redis has not got. It is complete after {@link #finish}. */
    public Omissions omissions() {
        return omissions;
    }

    @Override
    public boolean keepsCollections() {
        return true;
    }

    @Override
    public boolean keepsTtl() {
        return true;
    }

    @Override
    public boolean keepsParts() {
        return false;
    }

    @Override
    public void close() {
        target.close();
    }
}
