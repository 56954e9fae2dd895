package dev.varve.storage;

import dev.varve.storage.format.Frames;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A cursor over plain and chunked strings. It passes over the heads of collections. */
final class AssemblingCursor extends StoreCursor {

    private final RangeReader entries;
    private final StoreReader store;
    private final ChunkedStrings strings;
    private final boolean withValues;

    /** The current value if the string is chunked, and values are wanted. */
    private byte @Nullable [] assembled;

    AssemblingCursor(RangeReader entries, StoreReader store, ChunkedStrings strings, boolean withValues) {
        super(entries.withoutHeadsAbove(strings.headBytesMax()), RangeItem::value, store::requireOpen, store::failure);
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
        while (item != null && item.entry().attributes() && strings.length(head(item)) < 0) {
            var _ = entries.next();
            item = entries.peek();
        }
        assembled = withValues && item != null && item.entry().attributes()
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
            int length = strings.length(head(item));
            if (length > RangeReader.CHUNK_BYTES) {
                assembled = null;
                return length;
            } else if (length >= 0) {
                return 0;
            }
            var _ = entries.next();
        }
    }

    private byte[] head(RangeItem item) {
        return item.isFetched() ? item.value() : store.value(Frames.USER, item.key(), entries.revision());
    }

    @Override
    public byte[] value() {
        if (!isHead()) {
            return super.value();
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
