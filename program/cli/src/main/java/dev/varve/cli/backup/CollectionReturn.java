package dev.varve.cli.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.client.CollectionPart;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.redis.ItemReader;
import dev.varve.redis.MergeReader;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.PartReader;
import dev.varve.sequencer.operations.Rows;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads one restored collection, to compare it or to put it back. Each instance is used for one of these, once. A long
 * string is compared in the same way.
 */
final class CollectionReturn {

    private static final int TOO_LARGE = 413;

    private final byte[] key;
    private final String type;
    private final PartReader items;

    /** The number of parts that the cluster has taken. */
    private long parts;

    /** The revision that the key must have for the next part; null if it must be absent. */
    private @Nullable String revision;

    /** The items of the current part that {@link #nextItem} has not returned. */
    private final Deque<List<byte[]>> ahead = new ArrayDeque<>();

    CollectionReturn(LostKeys lost, RestoredKey key) {
        Rows rows = lost.rows(key);
        this.key = key.key();
        this.type = rows.type().text();
        this.items = ItemReader.whole(key.key(), rows);
    }

    /** See {@link ItemsDigest#text}. */
    String digest() throws IOException {
        ItemsDigest digest = new ItemsDigest(type);
        while (items.hasNext()) {
            Pause.checkInterrupt();
            digest.add(items.next());
        }
        return digest.text();
    }

    /**
     * Passes over the items that the live key has. Returns false unless these are the first items of this collection,
     * as an interrupted {@link #send} leaves them. The next {@code send} then adds the others.
     */
    boolean skipPresent(LiveKeys live) throws IOException {
        boolean[] begins = {true};
        LiveKeys.Present present = live.read(key, part -> {
            begins[0] &= part.type().equals(type);
            for (List<byte[]> item : part.items()) {
                if (begins[0] && !(type.equals(KeyType.STREAM.text()) && MergeReader.endsStream(item))) {
                    begins[0] = Arrays.deepEquals(item.toArray(), nextItem().toArray());
                }
            }
        });
        parts = 1;
        return begins[0] && present != null && present.digest() != null && (!ahead.isEmpty() || items.hasNext());
    }

    /** Returns an empty item after the last one. */
    private List<byte[]> nextItem() {
        if (ahead.isEmpty() && items.hasNext()) {
            ahead.addAll(items.next());
        }
        return ahead.isEmpty() ? List.of() : ahead.remove();
    }

    /** Returns a small collection as one part. */
    CollectionPart whole(@Nullable Duration ttl) {
        List<List<byte[]>> all = new ArrayList<>();
        while (items.hasNext()) {
            all.addAll(items.next());
        }
        return new CollectionPart(key, type, 0, all, ttl);
    }

    /**
     * Writes the collection part by part. Each part has the condition that no client has written the key since the part
     * before.
     *
     * @param present the revision that the key must have at first; null if it must be absent
     */
    void send(VarveClient client, @Nullable String present, Supplier<@Nullable Duration> ttl) throws IOException {
        revision = present;
        if (!ahead.isEmpty()) {
            send(client, List.copyOf(ahead), ttl);
        }
        while (items.hasNext()) {
            Pause.checkInterrupt();
            send(client, items.next(), ttl);
        }
    }

    /** Halves a part that exceeds the cluster's limit for a write. */
    private void send(VarveClient client, List<List<byte[]>> part, Supplier<@Nullable Duration> ttl) {
        WriteBatch batch =
                revision == null ? new WriteBatch().ifAbsent(key) : new WriteBatch().ifRevision(key, revision);
        try {
            revision = client.write(batch.put(new CollectionPart(key, type, parts, part, ttl.get())))
                    .revision();
            parts++;
        } catch (RefusedException e) {
            if (e.status() != TOO_LARGE || part.size() < 2) {
                throw e;
            }
            send(client, part.subList(0, part.size() / 2), ttl);
            send(client, part.subList(part.size() / 2, part.size()), ttl);
        }
    }

    /** Returns whether the cluster has taken a part. */
    boolean hasBegun() {
        return parts > 0;
    }
}
