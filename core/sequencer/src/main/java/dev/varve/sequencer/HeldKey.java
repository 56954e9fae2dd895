package dev.varve.sequencer;

import dev.varve.storage.Mutation;
import java.util.ArrayDeque;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A key of the {@link Overlay}: its newest uncommitted write, and the commands that wait for the key. Equality depends
 * on the key alone, so a {@code HeldKey} is its own key in the map. Guarded by the sequencer's lock.
 */
class HeldKey implements Comparable<HeldKey> {

    final byte[] key;

    private final int hash;

    /** The newest pending write to this key, or null if the applied state includes all writes. */
    @Nullable
    PendingCommand writer;

    /**
     * The change by which {@link #writer} sets the value of the key, or null if the key does not exist afterwards.
     * Meaningless without a writer. It belongs to a command in flight, so it takes no further memory.
     */
    Mutation.@Nullable OfValue last;

    /** Whether {@link #last} sets the head of a collection. */
    boolean isHead;

    /** Whether the deadline of {@link #last} is indexed. */
    boolean isIndexed;

    /** The rows that pending writes have changed, or null if there are none. Only the overlay's own keys have them. */
    @Nullable
    PendingRows rows;

    /** The commands queued on this key, in order of arrival. Only the first may proceed. Invariant: never empty. */
    @Nullable
    ArrayDeque<PendingCommand> queue;

    HeldKey(byte[] key) {
        this.key = key;
        this.hash = Arrays.hashCode(key) + (isRow() ? 1 : 0);
    }

    /** A row in the system keyspace. */
    private static final class Row extends HeldKey {

        Row(byte[] key) {
            super(key);
        }

        @Override
        boolean isRow() {
            return true;
        }
    }

    /** Returns whether this is a row in the system keyspace rather than a user's key. */
    boolean isRow() {
        return false;
    }

    /** Returns the key of a row in the system keyspace. */
    static HeldKey row(byte[] key) {
        return new Row(key);
    }

    /** Returns the key of a request's row, or the key that stands for all rows of its slot. */
    static HeldKey of(RequestRecord note) {
        ClientSlot slot = note.slot();
        return new Row(slot == null ? note.key() : slot.bytes());
    }

    boolean isFree() {
        return writer == null && queue == null;
    }

    @Override
    public int hashCode() {
        return hash;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof HeldKey held
                && hash == held.hash
                && isRow() == held.isRow()
                && Arrays.equals(key, held.key);
    }

    /** Clients choose the keys and may force hash collisions. An order keeps lookups in a full bucket fast. */
    @Override
    public int compareTo(HeldKey other) {
        int order = Arrays.compareUnsigned(key, other.key);
        return order != 0 ? order : Boolean.compare(isRow(), other.isRow());
    }
}
