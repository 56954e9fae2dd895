package dev.varve.replication.repair;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.format.Frames;
import dev.varve.storage.versions.RangeReader;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * A cursor of {@link FallbackKeys}. It walks this node's files up to a damaged entry, takes the next entries from
 * another replica, and then returns to the files. Not thread-safe.
 */
final class FallbackCursor implements StoredCursor {

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Entry(byte[] key, Stored stored) {}

    private final FallbackKeys keys;
    private final int keyspace;
    private final Order order;
    private final boolean readAhead;

    /** The entries that take the place of a damaged stretch, and that the cursor has yet to pass. */
    private final Deque<Entry> ahead = new ArrayDeque<>(0);

    /** The range after those entries, or after the last chunk of the local cursor; null at the end. */
    private @Nullable KeyRange rest;

    /** After damage it is closed, but still has its current entry. */
    private StoredCursor local;

    private boolean isOpen = true;
    private boolean hasMoved;
    private boolean pauses;

    /** Null if the local cursor has the current entry. */
    private @Nullable Entry current;

    FallbackCursor(FallbackKeys keys, int keyspace, KeyRange range, Order order, boolean readAhead) {
        this.keys = keys;
        this.keyspace = keyspace;
        this.order = order;
        this.readAhead = readAhead;
        this.rest = range;
        this.local = open(range, readAhead);
    }

    private StoredCursor open(KeyRange range, boolean withValues) {
        return keyspace == Frames.USER
                ? keys.local().keys(range, order, withValues)
                : keys.local().rows(requireNonNull(range.start()), requireNonNull(range.end()), order, withValues);
    }

    @Override
    public boolean next() {
        while (ahead.isEmpty() && rest != null) {
            try {
                hasMoved = beforeMove().next();
                current = null;
                return hasMoved;
            } catch (StoreException e) {
                bypass(e);
            }
        }
        current = ahead.poll();
        return current != null;
    }

    @Override
    public int longValueAhead() {
        while (ahead.isEmpty() && rest != null) {
            try {
                return beforeMove().longValueAhead();
            } catch (StoreException e) {
                bypass(e);
            }
        }
        int length = ahead.isEmpty() ? 0 : ahead.element().stored.length();
        return length > RangeReader.CHUNK_BYTES ? length : 0;
    }

    /** Returns the local cursor. It can only fail between two chunks, so only there its position is noted. */
    private StoredCursor beforeMove() {
        if (!isOpen) {
            local = open(requireNonNull(rest), readAhead);
            local = pauses ? local.pausing() : local;
            isOpen = true;
        } else if (hasMoved && !local.hasBuffered()) {
            pass(local.key());
            hasMoved = false;
        }
        return local;
    }

    private void pass(byte[] key) {
        KeyRange range = requireNonNull(rest);
        rest = order == Order.ASCENDING ? range.after(key) : range.before(key);
    }

    /** Finds the next entries. If only a value is damaged, the index still has its entry. */
    private void bypass(StoreException damage) {
        FallbackKeys.requireDamage(damage);
        local.close();
        isOpen = false;
        KeyRange range = requireNonNull(rest);
        try (StoredCursor index = open(range, false)) {
            if (index.next()) {
                Stored stored =
                        new Stored(index.revision(), index.deadlineMicros(), index.isHead(), index.valueLength(), null);
                ahead.add(new Entry(index.key(), stored));
                pass(index.key());
            } else {
                rest = null;
            }
        } catch (StoreException e) {
            FallbackKeys.requireDamage(e);
            rest = keys.fetch(
                    keyspace,
                    range,
                    order,
                    RangeReader.CHUNK_BYTES,
                    e,
                    (key, stored) -> ahead.add(new Entry(key, stored)));
        }
    }

    @Override
    public byte[] value() {
        if (current == null) {
            try {
                return local.value();
            } catch (StoreException e) {
                FallbackKeys.requireDamage(e);
            }
        } else if (current.stored.value() != null) {
            return current.stored.value();
        }
        Stored whole = keyspace == Frames.USER
                ? keys.key(key(), Integer.MAX_VALUE, false)
                : keys.row(key(), Integer.MAX_VALUE, false);
        return requireNonNull(
                requireNonNull(whole, "a key of a snapshot is gone").value());
    }

    @Override
    public StoredCursor pausing() {
        pauses = true;
        local = local.pausing();
        return this;
    }

    @Override
    public boolean isPause() {
        return current == null && local.isPause();
    }

    @Override
    public boolean isSureToExpire() {
        return current == null && local.isSureToExpire();
    }

    @Override
    public byte[] key() {
        return current == null ? local.key() : current.key;
    }

    @Override
    public boolean isHead() {
        return current == null ? local.isHead() : current.stored.isHead();
    }

    @Override
    public int valueLength() {
        return current == null ? local.valueLength() : current.stored.length();
    }

    @Override
    public boolean hasValue() {
        return current == null ? local.hasValue() : current.stored.value() != null;
    }

    @Override
    public long revision() {
        return current == null ? local.revision() : current.stored.revision();
    }

    @Override
    public long deadlineMicros() {
        return current == null ? local.deadlineMicros() : current.stored.deadlineMicros();
    }

    @Override
    public long snapshotRevision() {
        return keys.revision();
    }

    @Override
    public boolean hasBuffered() {
        return !ahead.isEmpty() || (isOpen && local.hasBuffered());
    }

    @Override
    public void close() {
        local.close();
    }
}
