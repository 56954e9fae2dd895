package dev.varve.replication.repair;

import dev.varve.replication.repair.PeerRows.Fetched;
import dev.varve.replication.repair.PeerRows.Page;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Miss;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyStretch;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a snapshot. What is damaged on this node comes from another replica. Thread-safe, except for its cursors.
 *
 * <p>That replica has often passed the snapshot's revision. Its entries still count if they are not newer than the
 * snapshot, and the gaps between them count if nothing was deleted there since. Otherwise the read fails as {@code
 * SNAPSHOT_EXPIRED}, once this node has applied the newer write. So the caller can repeat it with a new snapshot.
 */
public final class FallbackKeys implements StoredKeys {

    /** What a shard knows beyond its store. The defaults describe a group that has all keys. */
    public interface Ownership {

        /** Returns whether a key still belongs to the group. */
        default boolean owns(byte[] key) {
            return true;
        }

        /** Returns whether a range belongs to the group, and no write across shards may change it up to a revision. */
        default boolean isSettled(KeyRange range, long revision) {
            return true;
        }
    }

    private final Store store;
    private final Snapshot snapshot;
    private final StoredKeys local;
    private final PeerRows peers;
    private final Ownership shard;
    private final RevisionWaits revisions;

    public FallbackKeys(Store store, Snapshot snapshot, PeerRows peers, Ownership shard, RevisionWaits revisions) {
        this.store = store;
        this.snapshot = snapshot;
        this.local = StoredKeys.of(snapshot);
        this.peers = peers;
        this.shard = shard;
        this.revisions = revisions;
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        try {
            return local.key(key, lengthMax, resident);
        } catch (StoreException e) {
            requireDamage(e);
            return resident ? Stored.COLD : fetch(Frames.USER, key, lengthMax, e);
        }
    }

    @Override
    public List<@Nullable Stored> several(List<byte[]> keys, int lengthMax) {
        try {
            return local.several(keys, lengthMax);
        } catch (StoreException e) {
            requireDamage(e);
            return StoredKeys.super.several(keys, lengthMax);
        }
    }

    @Override
    public @Nullable Stored part(byte[] key, int from, int to, boolean resident) {
        try {
            return local.part(key, from, to, resident);
        } catch (StoreException e) {
            requireDamage(e);
            return null; // The read of the whole key then asks another replica.
        }
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        try {
            return local.find(key, resident);
        } catch (StoreException e) {
            requireDamage(e);
            return resident ? Stored.COLD : fetch(Frames.USER, key, -1, e);
        }
    }

    @Override
    public void reportMisses(Miss.Listener listener) {
        local.reportMisses(listener);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        try {
            return local.row(rowKey, lengthMax, resident);
        } catch (StoreException e) {
            requireDamage(e);
            return resident ? Stored.COLD : fetch(Frames.ROWS, rowKey, lengthMax, e);
        }
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return new FallbackCursor(this, Frames.USER, range, order, readAhead);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return new FallbackCursor(this, Frames.ROWS, new KeyRange(from, to), order, readAhead);
    }

    StoredKeys local() {
        return local;
    }

    long revision() {
        return snapshot.revision();
    }

    /** Throws any other failure. */
    static void requireDamage(StoreException failure) {
        if (failure.kind() != StoreException.Kind.CORRUPTION) {
            throw failure;
        }
    }

    private @Nullable Stored fetch(int keyspace, byte[] key, int lengthMax, StoreException damage) {
        KeyRange only = KeyRange.closed(key, key);
        Page page = page(keyspace, only, Order.ASCENDING, revision(), damage);
        Fetched found = page.entries().isEmpty() ? null : page.entries().getFirst();
        if (found == null ? !lacksDeletes(keyspace, only, page, damage).test(only) : isNewer(found)) {
            throw overtaken(page, damage);
        }
        return found == null ? null : shown(found, lengthMax);
    }

    /**
     * Passes the first entries of a range to a visitor, without those that have expired.
     *
     * @return the rest of the range, which is smaller; null at its end
     */
    @Nullable
    KeyRange fetch(
            int keyspace,
            KeyRange range,
            Order order,
            int lengthMax,
            StoreException damage,
            BiConsumer<byte[], Stored> visitor) {
        Page page = page(keyspace, range, order, revision(), damage);
        Predicate<KeyRange> lacksDeletes = lacksDeletes(keyspace, range, page, damage);
        if (page.entries().isEmpty() && lacksDeletes.test(range)) {
            return null;
        }
        KeyRange rest = null;
        for (Fetched next : page.entries()) {
            KeyRange passed = order == Order.ASCENDING ? range.before(next.key()) : range.after(next.key());
            if (isNewer(next) || !lacksDeletes.test(passed)) {
                break;
            }
            rest = order == Order.ASCENDING ? range.after(next.key()) : range.before(next.key());
            Stored stored = shown(next, lengthMax);
            if (stored != null) {
                visitor.accept(next.key(), stored);
            }
        }
        if (rest == null) {
            throw overtaken(page, damage);
        }
        return rest;
    }

    private Page page(int keyspace, KeyRange range, Order order, long revision, StoreException damage) {
        byte[] end = range.end() == null ? IndexKey.endOf(keyspace) : IndexKey.of(keyspace, range.end());
        try {
            return peers.read(new KeyStretch(IndexKey.of(keyspace, Descriptor.start(range)), end), order, revision);
        } catch (IOException e) {
            damage.addSuppressed(e);
            throw damage;
        }
    }

    private boolean isNewer(Fetched fetched) {
        return fetched.entry().revision() > revision();
    }

    private @Nullable Stored shown(Fetched fetched, int lengthMax) {
        IndexEntry entry = fetched.entry();
        if (store.reader().hides(snapshot, fetched.key(), entry)) {
            return null;
        }
        byte[] value = entry.attributes() || entry.valueLength() <= lengthMax ? entry.value() : null;
        return new Stored(
                entry.reportedRevision(), entry.deadlineMicros(), entry.attributes(), entry.valueLength(), value);
    }

    /** Returns the test whether a part of a range has lost no entry between the snapshot and a page. */
    private Predicate<KeyRange> lacksDeletes(int keyspace, KeyRange range, Page page, StoreException damage) {
        if (page.revision() == revision()) {
            return _ -> true;
        }
        awaitApplied(page, damage);
        if (keyspace == Frames.USER) {
            // A write across shards deletes under its commit revision, which can lie before the snapshot.
            return part -> part.isEmpty()
                    || (shard.isSettled(part, revision())
                            && !store.state().recentDeletes().mayHave(part.start(), part.end(), revision(), () -> {}));
        }
        // Each change of a row writes the head. Only the rows of a key that has left the shard may go before it.
        byte[] key = RowKeys.key(Descriptor.start(range));
        List<Fetched> head = page(Frames.USER, KeyRange.closed(key, key), Order.ASCENDING, page.revision(), damage)
                .entries();
        boolean isUnchanged = !head.isEmpty() && !isNewer(head.getFirst()) && shard.owns(key);
        return part -> isUnchanged || part.isEmpty();
    }

    private void awaitApplied(Page page, StoreException damage) {
        long nowNanos = store.state().environment().ticker().nanos();
        CompletableFuture<@Nullable StoreException> applied = new CompletableFuture<>();
        revisions.await(
                page.revision(), nowNanos + TimeUnit.MILLISECONDS.toNanos(PeerRows.PATIENCE_MILLIS), applied::complete);
        if (applied.join() != null) {
            throw damage;
        }
    }

    private StoreException overtaken(Page page, StoreException damage) {
        awaitApplied(page, damage);
        return new StoreException(
                StoreException.Kind.SNAPSHOT_EXPIRED,
                "some keys are damaged on this node, and have changed since the read began; read them again",
                damage);
    }
}
