package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.protocol.LockSet.Piece;
import dev.varve.sharding.protocol.ShardReply.Entries;
import dev.varve.sharding.protocol.ShardReply.Item;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Walks keys or rows of other shards, page by page. Pages grow, since most cursors end early. Not thread-safe. */
public final class RemoteCursor implements StoredCursor {

    /** The pages under the locks of a command. */
    static final PageSizes LOCKED = new PageSizes(16, 4, 4096);

    /** The numbers of items that a cursor asks for. */
    public record PageSizes(int first, int growth, int max) {

        /** Returns the size of the page that follows a full one. */
        int after(int items) {
            return Math.min(max, growth * items);
        }
    }

    /** Reads the first items of a range. */
    @FunctionalInterface
    interface Pages {
        Entries read(Piece piece, int itemsMax);
    }

    private final Deque<Piece> unread;
    private final boolean descending;
    private final Pages pages;
    private final Function<byte[], @Nullable Stored> values;
    private final PageSizes sizes;
    private final boolean readsAhead;
    private final Deque<Item> ahead = new ArrayDeque<>();
    private int itemsMax;
    private @Nullable Item current;
    private boolean pauses;

    /**
     * @param pieces in ascending order
     * @param values reads a value that its page lacks
     */
    RemoteCursor(List<Piece> pieces, boolean descending, Pages pages, Function<byte[], @Nullable Stored> values) {
        this(pieces, descending, LOCKED, false, pages, values);
    }

    /**
     * Creates a cursor over a range of one shard.
     *
     * @param readsAhead whether {@link #longValueAhead} reports the values that the pages lack
     */
    public RemoteCursor(
            KeyRange range,
            Order order,
            PageSizes sizes,
            boolean readsAhead,
            BiFunction<KeyRange, Integer, Entries> pages,
            Function<byte[], @Nullable Stored> values) {
        this(
                List.of(new Piece(Descriptor.NO_PARENT, range)),
                order == Order.DESCENDING,
                sizes,
                readsAhead,
                (piece, itemsMax) -> pages.apply(piece.range(), itemsMax),
                values);
    }

    private RemoteCursor(
            List<Piece> pieces,
            boolean descending,
            PageSizes sizes,
            boolean readsAhead,
            Pages pages,
            Function<byte[], @Nullable Stored> values) {
        this.unread = new ArrayDeque<>(descending ? pieces.reversed() : pieces);
        this.descending = descending;
        this.sizes = sizes;
        this.readsAhead = readsAhead;
        this.pages = pages;
        this.values = values;
        this.itemsMax = sizes.first;
    }

    @Override
    public StoredCursor pausing() {
        pauses = true;
        return this;
    }

    @Override
    public boolean isPause() {
        return stored().isPause();
    }

    @Override
    public boolean next() {
        current = peek() == null ? null : ahead.remove();
        return current != null;
    }

    private @Nullable Item peek() {
        while (!hasBuffered()) {
            Piece piece = unread.getFirst();
            Entries read = piece.range().isEmpty() ? new Entries(List.of(), false) : pages.read(piece, itemsMax);
            unread.removeFirst();
            if (read.more()) {
                byte[] last = read.items().getLast().key();
                KeyRange rest =
                        descending ? piece.range().before(last) : piece.range().after(last);
                unread.addFirst(new Piece(piece.shard(), rest));
                itemsMax = sizes.after(itemsMax);
            }
            read.items().stream()
                    .filter(item -> pauses || !item.stored().isPause())
                    .forEach(ahead::add);
        }
        return ahead.peek();
    }

    @Override
    public boolean hasBuffered() {
        return !ahead.isEmpty() || unread.isEmpty();
    }

    private Stored stored() {
        return Objects.requireNonNull(current).stored();
    }

    @Override
    public byte[] key() {
        return Objects.requireNonNull(current).key();
    }

    @Override
    public byte[] value() {
        Stored whole = stored().value() != null ? stored() : values.apply(key());
        if (whole == null) { // The key has expired, and its lock is not valid.
            throw new StoreException(StoreException.Kind.OVERLOADED, "a key was deleted during a scan; try again");
        }
        return Objects.requireNonNull(whole.value());
    }

    @Override
    public boolean isHead() {
        return stored().isHead();
    }

    @Override
    public int valueLength() {
        return stored().length();
    }

    @Override
    public long revision() {
        return stored().revision();
    }

    @Override
    public long deadlineMicros() {
        return stored().deadlineMicros();
    }

    @Override
    public int longValueAhead() {
        Item next = readsAhead ? peek() : null;
        return next == null || next.stored().value() != null ? 0 : next.stored().length();
    }

    /** Returns 0, since no one revision stands for several shards. */
    @Override
    public long snapshotRevision() {
        return 0;
    }

    @Override
    public void close() {}
}
