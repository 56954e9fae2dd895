package dev.varve.transfer.importer;

import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ErrorCode;
import dev.varve.transfer.Outage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The parts of one collection that follow each other in a source. A later part of a list must take effect exactly once,
 * and two rules ensure that:
 *
 * <ul>
 *   <li>A later part requires the revision that the part before has given the key. So a repeated request adds nothing.
 *   <li>The journal gets all parts at once, after the last one. So the next run begins again with part 0.
 * </ul>
 *
 * <p>Thread safety: the thread of the source adds parts, and workers send them, one at a time and in order.
 */
final class PartSequence {

    private final byte[] key;

    // Guarded by this.
    private final List<Item> stored = new ArrayList<>();
    private int added;
    private boolean isClosed;
    private Delays.@Nullable Late late;

    /** The revision of the key; null if it does not exist, or if that is not known. */
    private volatile @Nullable String revision;

    /** Whether the key has expired between two parts, which makes the others needless. */
    private volatile boolean hasExpired;

    /** Whether a field with a deadline is stored. The server may delete it at any time, which changes the revision. */
    private volatile boolean datesFields;

    private volatile boolean isRefused;

    PartSequence(byte[] key) {
        this.key = key;
    }

    // ---- The journal ----

    /** Returns whether an item is a further part of this collection. */
    boolean continuesWith(Item item) {
        return item.part() != null && item.part().part() > 0 && Arrays.equals(item.key(), key);
    }

    /** Announces a part that will be sent. */
    synchronized void add() {
        added++;
    }

    /** No more parts follow. Returns the items that the journal gets now. */
    synchronized List<Item> close() {
        isClosed = true;
        return whole();
    }

    /** The server has acknowledged a part. Returns the items that the journal gets now. */
    synchronized List<Item> acknowledge(Item item) {
        stored.add(item.withoutContents());
        return whole();
    }

    /** Returns whether the server has acknowledged none of the parts yet. */
    synchronized boolean isNew() {
        return stored.isEmpty();
    }

    /**
     * Returns whether the collection is known to have one part. Only such a part may share a batch: in a sharded
     * cluster, the revision of a batch is not that of all its keys.
     */
    synchronized boolean isSingle() {
        return isClosed && added == 1;
    }

    private List<Item> whole() {
        return isClosed && stored.size() == added ? List.copyOf(stored) : List.of();
    }

    /** Notes whether the deadline is late. Each part sets it again. */
    synchronized void noteLate(Delays.@Nullable Late ofLastPart) {
        late = ofLastPart;
    }

    /** Returns a late deadline once, when all parts are stored. An earlier correction would change the revision. */
    synchronized Delays.@Nullable Late takeLate() {
        if (!isClosed || stored.size() < added) {
            return null;
        }
        Delays.Late taken = late;
        late = null;
        return taken;
    }

    /** A part was not stored, so the following ones must not be sent. */
    void refuse() {
        isRefused = true;
    }

    boolean isRefused() {
        return isRefused;
    }

    // ---- The server ----

    /** Notes the revision of the write that has stored a part. */
    private void written(CollectionPart part, @Nullable String writeRevision) {
        boolean exists = !part.items().isEmpty() || (part.part() > 0 && revision != null);
        revision = exists ? writeRevision : null;
        if (part.type().equals("hash") && part.items().stream().anyMatch(item -> item.size() > 2)) {
            datesFields = true;
        }
    }

    /**
     * Stores a part, in several requests if it is too large for one.
     *
     * @throws RefusedException if the server refuses it. A {@link ConditionFailedException} means that another client
     *     has changed the key since the part before
     */
    void send(Item item, CollectionPart part, VarveClient client, Outage outage) {
        boolean mayBeStored = false;
        while (!hasExpired) {
            String expected = revision;
            try {
                written(part, client.write(batch(item.current(part), expected)).revision());
                outage.answered();
                return;
            } catch (ConditionFailedException e) {
                if (mayBeStored && e.revision() != null) {
                    written(part, e.revision());
                    return;
                } else if (expected == null) {
                    revision = e.revision();
                } else if (e.revision() == null && part.ttl() != null) {
                    hasExpired = true;
                } else {
                    throw e;
                }
            } catch (RefusedException e) {
                if (isTooLarge(e) && part.items().size() > 1) {
                    sendHalves(item, part, client, outage);
                    return;
                }
                outage.pauseOrThrow(e);
            } catch (VarveException e) {
                mayBeStored |= e instanceof OutcomeUnknownException;
                outage.pauseOrThrow(e);
            }
        }
    }

    /** Sets the deadline of a stored part again, by a later part without items. */
    void sendDeadline(Item item, CollectionPart part, VarveClient client, Outage outage) {
        if (revision != null) {
            send(item, new CollectionPart(key, part.type(), 1, List.of(), part.ttl()), client, outage);
        }
    }

    private WriteBatch batch(CollectionPart part, @Nullable String expected) {
        WriteBatch batch = new WriteBatch().put(part);
        if (part.part() == 0 || datesFields) { // These do no harm twice.
            return batch;
        }
        return expected == null ? batch.ifAbsent(key) : batch.ifRevision(key, expected);
    }

    private static boolean isTooLarge(RefusedException refusal) {
        return refusal.code().equals(ErrorCode.BATCH_TOO_LARGE.code())
                || refusal.code().equals(ErrorCode.TOO_LARGE.code());
    }

    private void sendHalves(Item item, CollectionPart part, VarveClient client, Outage outage) {
        List<List<byte[]>> items = part.items();
        int half = items.size() / 2;
        send(
                item,
                new CollectionPart(key, part.type(), part.part(), items.subList(0, half), part.ttl()),
                client,
                outage);
        send(
                item,
                new CollectionPart(key, part.type(), 1, items.subList(half, items.size()), part.ttl()),
                client,
                outage);
    }
}
