package dev.varve.storage;

import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A cursor over a {@link RangeReader}. */
sealed class StoreCursor implements StoredCursor permits AssemblingCursor {

    private final RangeReader reader;
    private final Function<RangeItem, byte[]> values;
    private final Runnable openCheck;
    private final Function<IOException, StoreException> failure;
    private @Nullable RangeItem current;

    /** @param values returns the value of an item, also if the reader has not fetched it */
    StoreCursor(
            RangeReader reader,
            Function<RangeItem, byte[]> values,
            Runnable openCheck,
            Function<IOException, StoreException> failure) {
        this.reader = reader;
        this.values = values;
        this.openCheck = openCheck;
        this.failure = failure;
    }

    @Override
    public StoredCursor pausing() {
        var _ = reader.pausing();
        return this;
    }

    @Override
    public boolean isPause() {
        return current().entry().isTombstone();
    }

    @Override
    public boolean isSureToExpire() {
        return current().entry().isSureToExpire();
    }

    @Override
    public boolean next() {
        openCheck.run();
        try {
            current = advance();
            return current != null;
        } catch (IOException e) {
            throw failure.apply(e);
        }
    }

    @Override
    public int longValueAhead() {
        openCheck.run();
        try {
            int length = lengthAhead();
            if (length > 0) {
                current = null; // It may be a long one as well.
            }
            return length;
        } catch (IOException e) {
            throw failure.apply(e);
        }
    }

    /** Returns the next entry, or null at the end. */
    @Nullable
    RangeItem advance() throws IOException {
        return reader.next();
    }

    /** Returns the result of {@link #longValueAhead}. */
    int lengthAhead() throws IOException {
        return reader.longValueAhead();
    }

    final RangeItem current() {
        if (current == null) {
            throw new IllegalStateException("the cursor has no entry: next() has not returned true");
        }
        return current;
    }

    @Override
    public byte[] key() {
        return current().key();
    }

    @Override
    public byte[] value() {
        return values.apply(current());
    }

    @Override
    public int valueLength() {
        return current().entry().valueLength();
    }

    @Override
    public boolean hasValue() {
        return current().isFetched();
    }

    @Override
    public boolean isHead() {
        return current().entry().attributes();
    }

    @Override
    public long revision() {
        return current().entry().reportedRevision();
    }

    @Override
    public long deadlineMicros() {
        return current().entry().deadlineMicros();
    }

    @Override
    public long snapshotRevision() {
        return reader.revision();
    }

    @Override
    public boolean hasBuffered() {
        return reader.hasBuffered();
    }

    @Override
    public void close() {
        reader.close();
    }
}
