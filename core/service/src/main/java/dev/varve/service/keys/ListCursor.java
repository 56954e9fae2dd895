package dev.varve.service.keys;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.service.Folders;
import dev.varve.service.RangeQuery;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the keys of a query within some parts of its range. It stops once in each folder, and then seeks past
 * the folder. Each call may wait for the disk. Not thread-safe.
 */
public final class ListCursor implements AutoCloseable {

    /** What a move has reached. */
    public enum Found {
        KEY,
        FOLDER,
        /** The end of a part, after which another part follows. */
        NOTHING,
        /** A {@linkplain StoredCursor#pausing pause} behind many absent keys. */
        PAUSE,
        END
    }

    private final StoredKeys stored;
    private final RangeQuery query;
    private final List<KeyRange> parts;
    private int part;

    /** The range without the folders that were passed. */
    private KeyRange rest;

    /** Null if the next move has to seek. */
    private @Nullable StoredCursor cursor;

    private byte @Nullable [] folder;

    /** The head of the present key, once it was decoded. */
    private @Nullable Head head;

    /** @param parts ranges in ascending order, without overlaps */
    public ListCursor(StoredKeys stored, RangeQuery query, List<KeyRange> parts) {
        this.stored = stored;
        this.query = query;
        this.rest = query.keys();
        List<KeyRange> own = overlapping(parts, rest);
        this.parts = query.order() == Order.ASCENDING ? own : own.reversed();
    }

    /** Like the other constructor. If the only entry of the query was read already, {@code read} has it. */
    ListCursor(StoredKeys stored, RangeQuery query, List<KeyRange> parts, @Nullable StoredCursor read) {
        this(stored, query, parts);
        this.cursor = read;
    }

    /** Thousands of queries may share as many parts. */
    private static List<KeyRange> overlapping(List<KeyRange> parts, KeyRange keys) {
        if (parts.size() < 2) {
            return parts;
        }
        int found =
                Collections.binarySearch(parts, keys, Comparator.comparing(Descriptor::start, Arrays::compareUnsigned));
        int from = found >= 0 ? found : -found - 1;
        from -= from > 0 && parts.get(from - 1).overlaps(keys) ? 1 : 0;
        int to = from;
        while (to < parts.size() && parts.get(to).overlaps(keys)) {
            to++;
        }
        return parts.subList(from, to);
    }

    /** See {@link StoredCursor#longValueAhead}. */
    int longValueAhead() {
        return part < parts.size() ? open().longValueAhead() : 0;
    }

    public Found next() {
        folder = null;
        head = null;
        if (part == parts.size()) {
            return Found.END;
        }
        if (!open().next()) {
            close();
            return ++part == parts.size() ? Found.END : Found.NOTHING;
        } else if (entry().isPause()) {
            return Found.PAUSE;
        }
        Folders folders = query.folders();
        folder = folders == null ? null : folders.of(entry().key());
        if (folder == null) {
            return Found.KEY;
        }
        rest = Folders.after(rest, folder, query.order() == Order.ASCENDING);
        close();
        return Found.FOLDER;
    }

    /** The present key or folder. */
    byte[] key() {
        return folder != null ? folder : entry().key();
    }

    /** The cursor at the present key. */
    StoredCursor entry() {
        return requireNonNull(cursor, "the cursor stands at a key");
    }

    /** The head of the present key, which must have one. */
    Head head() {
        if (head == null) {
            head = Head.decode(entry().value());
        }
        return head;
    }

    /** Returns whether the present key holds a string, plain or chunked. Long heads stay unread. */
    public boolean isString() {
        return !entry().isHead() || (entry().valueLength() <= Head.CHUNKED_BYTES_MAX && head().isChunked());
    }

    private StoredCursor open() {
        if (cursor == null) {
            // Values in a folder are never shown, so none is read ahead.
            boolean readAhead = query.withValues() && query.folders() == null;
            cursor = stored.keys(ReadableRanges.intersection(rest, parts.get(part)), query.order(), readAhead)
                    .pausing();
        }
        return cursor;
    }

    @Override
    public void close() {
        if (cursor != null) {
            cursor.close();
            cursor = null;
        }
    }
}
