package dev.varve.storage;

import dev.varve.storage.format.Attributes;
import dev.varve.storage.format.Frames;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A cursor over plain and chunked strings. It passes over the heads of collections. In a store that cannot assemble
 * chunks, it shows the key of such a string, and {@link #value} fails.
 */
final class AssemblingCursor extends StoreCursor {

    private final RangeReader entries;
    private final StoreReader store;
    private final @Nullable ChunkedStrings strings;
    private final boolean withValues;

    /** The current value if the string is chunked, and values are wanted. */
    private byte @Nullable [] assembled;

    AssemblingCursor(RangeReader entries, StoreReader store, @Nullable ChunkedStrings strings, boolean withValues) {
        super(
                entries.withoutHeadsAbove(strings == null ? Attributes.CHUNKED_BYTES_MAX : strings.headBytesMax()),
                RangeItem::value,
                store::requireOpen,
                store::failure);
        this.entries = entries;
        this.store = store;
        this.strings = strings;
        this.withValues = withValues;
    }

    /** Reads the chunks before it moves on, so that a failure skips no entry. */
    @Override
    @Nullable
    RangeItem advance() throws IOException {
        RangeItem item = entries.peek();
        while (item != null && item.entry().attributes() && length(item) < 0) {
            var _ = entries.next();
            item = entries.peek();
        }
        assembled =
                withValues && strings != null && item != null && item.entry().attributes()
                        ? strings.read(store.asOf(entries.revision()), item.key(), head(item))
                        : null;
        return entries.next();
    }

    @Override
    int lengthAhead() throws IOException {
        while (true) {
            int plain = entries.longValueAhead();
            RangeItem item = plain > 0 ? null : entries.peek();
            if (item == null || !item.entry().attributes()) {
                return plain;
            }
            int length = length(item);
            if (length > RangeReader.CHUNK_BYTES) {
                assembled = null;
                return length;
            } else if (length >= 0) {
                return 0;
            }
            var _ = entries.next();
        }
    }

    /** Returns the bytes that the value of a head takes here, or -1 for a collection. */
    private int length(RangeItem item) {
        byte[] head = head(item);
        return strings != null ? strings.length(head) : Attributes.isChunked(head) ? 0 : -1;
    }

    private byte[] head(RangeItem item) {
        return item.isFetched() ? item.value() : store.value(Frames.USER, item.key(), entries.revision());
    }

    @Override
    public byte[] value() {
        if (!isHead()) {
            return super.value();
        } else if (strings == null) {
            throw StoreReader.unreadableString();
        } else if (assembled == null) {
            throw new IllegalStateException("the value has not been fetched");
        }
        return assembled;
    }

    @Override
    public boolean hasBuffered() {
        RangeItem item = entries.buffered();
        return entries.hasBuffered() && (item == null || !item.entry().attributes());
    }
}
