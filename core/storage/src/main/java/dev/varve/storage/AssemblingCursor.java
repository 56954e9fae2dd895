package dev.varve.storage;

import dev.varve.storage.format.Attributes;
import dev.varve.storage.format.Frames;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The cursor of programs. It shows a chunked string like a plain one, and a collection with its type and without a
 * value. In a store that cannot assemble chunks, {@link #value} also fails for a chunked string.
 */
final class AssemblingCursor extends StoreCursor {

    private final RangeReader entries;
    private final StoreReader store;
    private final @Nullable ChunkedStrings strings;
    private final boolean withValues;

    /** The current value if the string is chunked, and values are wanted. */
    private byte @Nullable [] assembled;

    AssemblingCursor(RangeReader entries, StoreReader store, @Nullable ChunkedStrings strings, boolean withValues) {
        super(entries, RangeItem::value, store::requireOpen, store::failure);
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
        assembled = withValues && strings != null && item != null && isChunked(item)
                ? strings.read(store.asOf(entries.revision()), item.key(), head(item))
                : null;
        return entries.next();
    }

    @Override
    int lengthAhead() throws IOException {
        int plain = entries.longValueAhead();
        RangeItem item = plain > 0 ? null : entries.peek();
        int length = strings == null || item == null || !isChunked(item) ? 0 : strings.length(head(item));
        if (length > RangeReader.CHUNK_BYTES) {
            assembled = null;
            return length;
        }
        return plain;
    }

    private boolean isChunked(RangeItem item) {
        return item.entry().attributes()
                && item.entry().valueLength() <= Attributes.CHUNKED_BYTES_MAX
                && Attributes.isChunked(head(item));
    }

    @Override
    public String type() {
        return isHead() ? Attributes.typeName(head(current())) : Attributes.STRING;
    }

    private byte[] head(RangeItem item) {
        return item.isFetched() ? item.value() : store.value(Frames.USER, item.key(), entries.revision());
    }

    @Override
    public byte[] value() {
        if (!isHead()) {
            return super.value();
        } else if (!isChunked(current())) {
            throw StoreException.wrongType("the key holds a " + type() + ", which has no value; ask isString() first");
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
