package dev.varve.transfer.redis;

import static dev.varve.transfer.redis.RedisCollection.strings;

import dev.varve.client.CollectionPart;
import dev.varve.redis.StringItem;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the collections that a scan of Redis has found, and passes on their parts. Most collections are small, so the
 * first pieces of many are requested together. The others are then read one by one, with a request for each piece.
 * A long string is read like a large collection.
 *
 * <p>If {@link #read} fails with the connection, it can go on with another one. For one thread.
 */
public final class RedisCollections {

    private static final int GROUP_KEYS_MAX = 200;

    /** The commands of a group must fit into the socket, since the server may wait until its replies are read. */
    private static final int GROUP_KEY_BYTES_MAX = 16 << 10;

    /** The rest of a group is dropped and read one by one, if so much of it is in memory. */
    private static final int GROUP_BYTES_MAX = 8 << 20;

    private static final long NO_DEADLINE = -1;

    private final Omissions omissions;
    private final Consumer<CollectionPart> parts;

    /** The collections that may be small. */
    private final Deque<RedisCollection> untried = new ArrayDeque<>();

    /** The collections that are read one by one. The following fields are about the first one. */
    private final Deque<RedisCollection> large = new ArrayDeque<>();

    private long part;

    /** Whether a part was passed on, also if the collection is being read again. */
    private boolean isBegun;

    /** The connection that watches the list or string for changes, or null. */
    private @Nullable RedisConnection watching;

    /** The parts of hashes that wait for the deadlines of their fields, also while the connection is replaced. */
    private final Deque<CollectionPart> undated = new ArrayDeque<>();

    /** @param parts receives parts with the keys that Redis has */
    public RedisCollections(Omissions omissions, Consumer<CollectionPart> parts) {
        this.omissions = omissions;
        this.parts = parts;
    }

    public void add(byte[] key, String type) {
        (type.equals("stream") || type.equals(StringItem.TYPE) ? large : untried).add(RedisCollection.of(key, type));
    }

    public boolean isEmpty() {
        return untried.isEmpty() && large.isEmpty() && undated.isEmpty();
    }

    /**
     * Reads some small collections, or a piece of a large one.
     *
     * @param hasTransactions whether the user may send {@code MULTI}
     * @param fieldsMayExpire whether the server may have hashes whose fields expire
     */
    public void read(RedisConnection redis, boolean hasTransactions, boolean fieldsMayExpire) throws IOException {
        if (undated.isEmpty() && large.isEmpty()) {
            readGroup(redis, fieldsMayExpire);
        } else if (undated.isEmpty()) {
            readPiece(redis, hasTransactions, fieldsMayExpire);
        }
        while (!undated.isEmpty()) { // At once, since their times to live count from now.
            readDeadlines(redis);
        }
    }

    // ---- Small collections ----

    private void readGroup(RedisConnection redis, boolean fieldsMayExpire) throws IOException {
        int keys = 0;
        long keyBytes = 0;
        for (RedisCollection collection : untried) {
            ask(redis, collection);
            keyBytes += collection.key.length;
            if (++keys == GROUP_KEYS_MAX || keyBytes > GROUP_KEY_BYTES_MAX) {
                break;
            }
        }
        redis.flush();
        long bytes = 0;
        for (; keys > 0; keys--) {
            Object reply = redis.receive();
            Object millisLeft = redis.receive();
            RedisCollection collection = untried.removeFirst();
            if (!isReadable(collection, reply, millisLeft)) {
                continue;
            }
            CollectionPart whole = part(collection, 0, collection.take(reply), millisLeft);
            if (!collection.isComplete || bytes > GROUP_BYTES_MAX) {
                large.add(RedisCollection.of(collection.key, collection.type));
            } else if (!whole.items().isEmpty()) {
                bytes += whole.sizeBytes();
                passOn(whole, fieldsMayExpire);
            }
        }
    }

    private static void ask(RedisConnection redis, RedisCollection collection) throws IOException {
        redis.send(collection.command());
        redis.send(strings("PTTL", collection.key));
    }

    /** Returns false if the key has ended or cannot be read. The latter is counted. */
    private boolean isReadable(RedisCollection collection, @Nullable Object reply, @Nullable Object millisLeft) {
        if (millisLeft instanceof Long millis && millis == RedisSource.NO_KEY) {
            return false;
        }
        if (!(reply instanceof Refusal refusal)) {
            return true;
        }
        String message = refusal.message();
        if (message.startsWith("NOPERM")) {
            omissions.add(Omissions.Reason.FORBIDDEN, collection.key);
        } else if (message.startsWith("WRONGTYPE")
                || message.startsWith("NOGROUP")
                || message.contains("no such key")) {
            omissions.add(Omissions.Reason.CHANGED, collection.key);
        } else {
            throw RedisConnection.refused(refusal);
        }
        return false;
    }

    private static CollectionPart part(
            RedisCollection collection, long number, List<List<byte[]>> items, @Nullable Object millisLeft) {
        Duration ttl = RedisSource.timeToLive(millisLeft);
        return new CollectionPart(collection.key, collection.type, number, items, ttl);
    }

    // ---- Large collections ----

    @SuppressWarnings("ReferenceEquality") // A new connection is a new object.
    private void readPiece(RedisConnection redis, boolean hasTransactions, boolean fieldsMayExpire) throws IOException {
        RedisCollection collection = large.getFirst();
        if (collection.needsWatch() && hasTransactions && watching != redis) {
            // The first piece, or the watch was lost with its connection.
            redis.send(strings("WATCH", collection.key));
            redis.flush();
            redis.receive(); // A user who may not send it gets no warning of changes.
            watching = redis;
            collection = RedisCollection.of(large.removeFirst().key, collection.type);
            large.addFirst(collection);
            part = 0;
        }
        if (collection.isComplete) {
            finish(redis, collection);
            return;
        }
        ask(redis, collection);
        redis.flush();
        Object reply = redis.receive();
        Object millisLeft = redis.receive();
        if (!isReadable(collection, reply, millisLeft)) {
            abandon(redis, collection, hasTransactions);
            return;
        }
        List<List<byte[]>> items = collection.take(reply);
        if (collection.hasChanged) {
            omissions.add(Omissions.Reason.CHANGED, collection.key);
            abandon(redis, collection, hasTransactions);
        } else if (!items.isEmpty()) {
            passOn(part(collection, part++, items, millisLeft), fieldsMayExpire);
            isBegun = true;
        }
    }

    private void abandon(RedisConnection redis, RedisCollection collection, boolean hasTransactions)
            throws IOException {
        if (isBegun) { // An empty first part deletes what was imported of it.
            parts.accept(new CollectionPart(collection.key, "set", 0, List.of(), null));
        }
        next();
        if (hasTransactions) {
            redis.ask("UNWATCH");
        }
    }

    private void finish(RedisConnection redis, RedisCollection collection) throws IOException {
        if (watching != null) {
            redis.call("MULTI");
            if (redis.call("EXEC") == null) {
                omissions.add(Omissions.Reason.CHANGED, collection.key);
            }
        }
        next();
    }

    private void next() {
        large.removeFirst();
        part = 0;
        isBegun = false;
        watching = null;
    }

    // ---- Deadlines of fields ----

    private void passOn(CollectionPart piece, boolean fieldsMayExpire) {
        if (fieldsMayExpire && piece.type().equals("hash")) {
            undated.add(piece);
        } else {
            parts.accept(piece);
        }
    }

    private void readDeadlines(RedisConnection redis) throws IOException {
        int asked = 0;
        long bytes = 0;
        for (Iterator<CollectionPart> pieces = undated.iterator(); pieces.hasNext() && bytes <= GROUP_KEY_BYTES_MAX; ) {
            CollectionPart piece = pieces.next();
            List<Object> words = new ArrayList<>(
                    List.of("HPEXPIRETIME", piece.key(), "FIELDS", piece.items().size()));
            piece.items().forEach(item -> words.add(item.getFirst()));
            byte[][] command = strings(words.toArray());
            redis.send(command);
            bytes += Stream.of(command).mapToLong(word -> word.length).sum();
            asked++;
        }
        redis.flush();
        for (; asked > 0; asked--) {
            Object reply = redis.receive();
            parts.accept(withDeadlines(undated.removeFirst(), reply));
        }
    }

    private CollectionPart withDeadlines(CollectionPart piece, @Nullable Object reply) {
        List<List<byte[]>> items = piece.items();
        if (!(reply instanceof List<?> times) || times.size() != items.size()) {
            if (piece.part() == 0) {
                omissions.add(Omissions.Reason.FIELD_EXPIRY, piece.key());
            }
            return piece;
        }
        List<List<byte[]>> dated = new ArrayList<>();
        for (int i = 0; i < items.size(); i++) {
            List<byte[]> item = items.get(i);
            if (!(times.get(i) instanceof Long millis) || millis == NO_DEADLINE) {
                dated.add(item);
            } else { // A field that has expired meanwhile gets a deadline that has passed.
                dated.add(List.of(strings(item.getFirst(), item.getLast(), Math.max(0, millis))));
            }
        }
        return new CollectionPart(piece.key(), piece.type(), piece.part(), dated, piece.ttl());
    }
}
