package dev.varve.sequencer;

import static java.util.stream.Collectors.toCollection;

import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A cursor over a copy of some entries, which later writes do not change. */
public final class ListCursor implements StoredCursor {

    private final Iterator<Map.Entry<byte[], Stored>> entries;
    private final Set<byte[]> indexed;
    private final Runnable whileReading;
    private Map.@Nullable Entry<byte[], Stored> current;

    /**
     * @param isIndexed tells whether the deadline of a key is indexed
     * @param whileReading runs before each step
     */
    public ListCursor(List<Map.Entry<byte[], Stored>> entries, Predicate<byte[]> isIndexed, Runnable whileReading) {
        this.indexed = entries.stream()
                .map(Map.Entry::getKey)
                .filter(isIndexed)
                .collect(toCollection(() -> new TreeSet<>(Arrays::compareUnsigned)));
        this.entries = entries.iterator();
        this.whileReading = whileReading;
    }

    @Override
    public StoredCursor pausing() {
        return this;
    }

    @Override
    public boolean isPause() {
        return false;
    }

    @Override
    public boolean isSureToExpire() {
        return deadlineMicros() != 0 && (isHead() || indexed.contains(key()));
    }

    @Override
    public boolean next() {
        whileReading.run();
        current = entries.hasNext() ? entries.next() : null;
        return current != null;
    }

    private Stored stored() {
        return Objects.requireNonNull(current).getValue();
    }

    @Override
    public byte[] key() {
        return Objects.requireNonNull(current).getKey();
    }

    @Override
    public byte[] value() {
        return Objects.requireNonNull(stored().value());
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

    @Override
    public long snapshotRevision() {
        throw new UnsupportedOperationException();
    }

    @Override
    public boolean hasBuffered() {
        return false;
    }

    @Override
    public void close() {}
}
