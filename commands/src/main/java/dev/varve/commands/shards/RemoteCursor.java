package dev.varve.commands.shards;

import dev.varve.commands.shards.LockSet.Piece;
import dev.varve.commands.shards.ShardReply.Entries;
import dev.varve.commands.shards.ShardReply.Item;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Walks keys or rows of other shards, page by page. Pages grow, since most cursors end early. Not thread-safe. */
final class RemoteCursor implements StoredCursor {

    private static final int FIRST_ITEMS = 16;
    private static final int ITEMS_MAX = 4096;
    private static final int GROWTH = 4;

    /** Reads the first items of a range. */
    @FunctionalInterface
    interface Pages {
        Entries read(Piece piece, int itemsMax);
    }

    private final Deque<Piece> unread;
    private final boolean descending;
    private final Pages pages;
    private final Function<byte[], @Nullable Stored> values;
    private int itemsMax = FIRST_ITEMS;
    private Iterator<Item> page = Collections.emptyIterator();
    private @Nullable Item current;
    private boolean pauses;

    /**
     * @param pieces in ascending order
     * @param values reads a value that its page lacks
     */
    RemoteCursor(List<Piece> pieces, boolean descending, Pages pages, Function<byte[], @Nullable Stored> values) {
        this.unread = new ArrayDeque<>(descending ? pieces.reversed() : pieces);
        this.descending = descending;
        this.pages = pages;
        this.values = values;
    }

    /** Returns the size of the page that follows a full one. */
    static int grown(int items) {
        return Math.min(ITEMS_MAX, GROWTH * items);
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
        while (!hasBuffered()) {
            Piece piece = unread.getFirst();
            Entries read = piece.range().isEmpty() ? new Entries(List.of(), false) : pages.read(piece, itemsMax);
            unread.removeFirst();
            if (read.more()) {
                byte[] last = read.items().getLast().key();
                KeyRange rest =
                        descending ? piece.range().before(last) : piece.range().after(last);
                unread.addFirst(new Piece(piece.shard(), rest));
                itemsMax = grown(itemsMax);
            }
            page = read.items().stream()
                    .filter(item -> pauses || !item.stored().isPause())
                    .iterator();
        }
        current = page.hasNext() ? page.next() : null;
        return current != null;
    }

    @Override
    public boolean hasBuffered() {
        return page.hasNext() || unread.isEmpty();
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
        return 0;
    }

    /** Returns 0, since no one revision stands for several shards. */
    @Override
    public long snapshotRevision() {
        return 0;
    }

    @Override
    public void close() {}
}
