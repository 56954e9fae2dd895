package dev.varve.transfer.importer;

import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ErrorCode;
import dev.varve.transfer.Outage;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The parts of one collection that follow each other in a source. A later part of a list must take effect exactly once,
 * and no part may replace what another client has written. These rules ensure that:
 *
 * <ul>
 *   <li>The first part requires that the key is absent, or has a revision that an import has given it: see
 *       {@link Marker}. Otherwise no part is sent, and all are compared with the existing key.
 *   <li>A later part requires the revision that the part before has given the key. So a repeated request adds nothing.
 *   <li>The journal gets all parts at once, after the last one. So the next run begins again with part 0.
 * </ul>
 *
 * <p>Thread safety: the thread of the source adds parts, and workers send them, one at a time and in order.
 */
final class PartSequence {

    private final byte[] key;
    private final VarveClient client;
    private final Outage outage;
    private final Signer signer;
    private final PointsInTime points;

    /** Null if the import overwrites. */
    private final @Nullable ExistingKeys existing;

    // Guarded by this.
    private final List<Item> stored = new ArrayList<>();
    private int added;
    private boolean isClosed;
    private boolean beginsAgain;

    /** The revision of the key; null if it does not exist, or if that is not known. */
    private volatile @Nullable String revision;

    /** The items that the server has stored; -1 before the first write. */
    private volatile long storedItems = -1;

    /** Whether the key has expired between two parts, which makes the others needless. */
    private volatile boolean hasExpired;

    /** Whether a field with a deadline is stored. The server may delete it at any time, which changes the revision. */
    private volatile boolean datesFields;

    /** The parts so far, if the server has a key that must stay. */
    private volatile ExistingKeys.@Nullable Contents withheld;

    private volatile boolean isRefused;

    PartSequence(
            byte[] key,
            VarveClient client,
            Outage outage,
            Signer signer,
            PointsInTime points,
            @Nullable ExistingKeys existing) {
        this.points = points;
        this.signer = signer;
        this.key = key;
        this.client = client;
        this.outage = outage;
        this.existing = existing;
    }

    // ---- The journal ----

    /**
     * Announces a part that will be sent. Returns whether the sequence goes on.
     *
     * @param next the item behind the part; null at the end of the source
     */
    synchronized boolean add(@Nullable Item next) {
        added++;
        CollectionPart part = next != null && Arrays.equals(next.key(), key) ? next.part() : null;
        beginsAgain = part != null && part.part() == 0;
        isClosed = part == null || beginsAgain;
        return !isClosed;
    }

    /** A part is done with. Returns the items that the journal gets now. */
    synchronized List<Item> acknowledge(Item item) {
        stored.add(item.withoutContents());
        return isClosed && stored.size() == added ? List.copyOf(stored) : List.of();
    }

    /**
     * Returns whether the collection has one part. Only such a part may share a batch: with shards below level 10, the
     * revision of a batch is not that of all its keys.
     */
    synchronized boolean isSingle() {
        return isClosed && added == 1 && !beginsAgain;
    }

    /** Returns whether the part that is being sent is the last one. */
    synchronized boolean isAtLastPart() {
        return isClosed && stored.size() + 1 == added;
    }

    private synchronized boolean completesKey() {
        return isAtLastPart() && !beginsAgain;
    }

    /** A part was not stored, so the following ones must not be sent. */
    void refuse() {
        isRefused = true;
    }

    boolean isRefused() {
        return isRefused;
    }

    // ---- The server ----

    /** Returns the revision that the last part has given the key; null if the key does not exist. */
    @Nullable
    String revision() {
        return revision;
    }

    /** Returns the parts that were not sent, because the key exists; null if they were sent. */
    ExistingKeys.@Nullable Contents withheld() {
        return withheld;
    }

    /**
     * Stores a part, in several requests if it is too large for one.
     *
     * @throws RefusedException if the server refuses it. A {@link ConditionFailedException} means that another client
     *     has changed the key since the part before
     */
    void send(Item item, CollectionPart part) {
        send(item, part, completesKey());
    }

    private void send(Item item, CollectionPart part, boolean isLast) {
        boolean mayBeStored = false;
        while (!hasExpired) {
            ExistingKeys.Contents compared = withheld;
            if (compared != null) {
                compared.add(part);
                return;
            }
            String expected = revision;
            try {
                written(
                        part,
                        client.write(batch(item.current(part), points.of(item), expected, isLast))
                                .revision());
                outage.answered();
                return;
            } catch (ConditionFailedException e) {
                String found = e.revision();
                if (existing != null && storedItems < 0) {
                    replaceOrWithhold(existing, found);
                } else if (mayBeStored && found != null && isStored(part, found, isLast)) {
                    written(part, found);
                    return;
                } else if (expected == null && existing == null) {
                    revision = found;
                } else if (found == null && part.ttl() != null) {
                    hasExpired = true;
                } else {
                    if (existing != null) {
                        existing.deleteMarker(key, found);
                    }
                    throw e;
                }
            } catch (RefusedException e) {
                if (isTooLarge(e) && part.items().size() > 1) {
                    sendHalves(item, part, isLast);
                    return;
                }
                outage.pauseOrThrow(e);
            } catch (VarveException e) {
                mayBeStored |= e instanceof OutcomeUnknownException;
                outage.pauseOrThrow(e);
            }
        }
    }

    /** Decides about the key that the first part has found. */
    private void replaceOrWithhold(ExistingKeys keys, @Nullable String found) {
        if (found == null || keys.isOwn(key, found)) {
            revision = found;
        } else {
            keys.deleteMarker(key, found);
            withheld = new ExistingKeys.Contents();
        }
    }

    /** Returns whether a request without an answer has given the key its revision, and not another client. */
    private boolean isStored(CollectionPart part, String found, boolean isLast) {
        if (existing == null || Marker.of(key) == null) {
            return true;
        }
        Entry marker = existing.marker(key);
        return marker == null
                ? isLast
                : !isLast && found.equals(marker.revision()) && Arrays.equals(marker.value(), markerValue(part));
    }

    private byte[] markerValue(CollectionPart part) {
        return Marker.value(Math.max(0, storedItems) + part.items().size());
    }

    /** Notes the revision of the write that has stored a part. */
    private void written(CollectionPart part, String writeRevision) {
        boolean exists = !part.items().isEmpty() || (part.part() > 0 && revision != null);
        revision = exists ? writeRevision : null;
        storedItems = Math.max(0, storedItems) + part.items().size();
        if (part.type().equals("hash") && part.items().stream().anyMatch(item -> item.size() > 2)) {
            datesFields = true;
        }
    }

    /** Sets the deadline of the stored parts again, by a part without items, unless another client has written. */
    void sendDeadline(Item item, CollectionPart part) {
        String expected = revision;
        if (expected == null) {
            return;
        }
        while (true) {
            CollectionPart empty = new CollectionPart(key, part.type(), 1, List.of(), item.timeLeft());
            WriteBatch batch = new WriteBatch().ifRevision(key, expected).put(empty);
            try {
                revision = client.write(signer.sign(batch, List.of(key))).revision();
                outage.answered();
                return;
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }

    private WriteBatch batch(
            CollectionPart part, @Nullable Instant expires, @Nullable String expected, boolean isLast) {
        WriteBatch batch = new WriteBatch();
        // With dated fields a part does no harm twice, and a merge keeps the fields of other clients.
        if (!datesFields && (existing != null || part.part() > 0)) {
            batch = expected == null ? batch.ifAbsent(key) : batch.ifRevision(key, expected);
        }
        if (datesFields && existing != null) {
            batch = expires == null ? batch.merge(part) : batch.mergeUntil(part, expires);
        } else {
            batch = expires == null ? batch.put(part) : batch.putUntil(part, expires);
        }
        byte[] marker = Marker.of(key);
        if (marker != null && existing != null && !isLast) {
            batch.put(marker, markerValue(part), part.ttl());
        } else if (marker != null && isLast && (part.part() > 0 || expected != null)) {
            batch.delete(marker);
        }
        return signer.sign(batch, List.of(key));
    }

    private static boolean isTooLarge(RefusedException refusal) {
        return refusal.code().equals(ErrorCode.BATCH_TOO_LARGE.code())
                || refusal.code().equals(ErrorCode.TOO_LARGE.code());
    }

    private void sendHalves(Item item, CollectionPart part, boolean isLast) {
        List<List<byte[]>> items = part.items();
        int half = items.size() / 2;
        send(item, new CollectionPart(key, part.type(), part.part(), items.subList(0, half), part.ttl()), false);
        send(item, new CollectionPart(key, part.type(), 1, items.subList(half, items.size()), part.ttl()), isLast);
    }
}
