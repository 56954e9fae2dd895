package dev.varve.database;

import dev.varve.database.Backend.Event;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reports the writes to a table: each once, in their order. It waits through an outage of the servers. For one thread
 * at a time, but any thread may close it.
 *
 * @param <V> the type of the values
 */
public final class TableWatch<V> implements AutoCloseable {

    private final Table<V> table;
    private final byte[] start;
    private final byte[] end;
    private final Backend.Feed feed;

    /** A write that could not be decoded. The watch stays before it, so that none of its changes is skipped. */
    private @Nullable List<Event> undecoded;

    private String revisionBefore = "";

    TableWatch(Table<V> table, Range range, Backend.Feed feed) {
        this.table = table;
        this.start = table.storedKey(range.start());
        this.end = table.storedKey(range.end());
        this.feed = feed;
    }

    /**
     * Waits for the next write, and returns its changes. A transaction is one write.
     *
     * @return at least one change; null after the watch was closed
     * @throws DatabaseException with the kind {@code POSITION_LOST} if the store no longer has the next write
     */
    public @Nullable List<RowChange<V>> next() {
        while (true) {
            if (undecoded == null) {
                revisionBefore = feed.revision();
                undecoded = feed.next();
            }
            if (undecoded == null) {
                return null;
            }
            List<RowChange<V>> changes = decode(undecoded);
            undecoded = null;
            if (!changes.isEmpty()) {
                return changes;
            }
        }
    }

    private List<RowChange<V>> decode(List<Event> events) {
        List<RowChange<V>> changes = new ArrayList<>();
        for (Event event : events) {
            switch (event) {
                case Event.Put put ->
                    changes.add(new RowChange.Put<>(table.key(put.key()), table.value(put.key(), put.value())));
                case Event.Delete delete ->
                    changes.add(new RowChange.Delete<>(table.key(delete.key()), delete.expired()));
                case Event.DeleteRange delete -> {
                    byte[] from = Range.max(start, delete.start());
                    byte[] to = delete.end() == null ? end : Range.min(end, delete.end());
                    if (Arrays.compareUnsigned(from, to) < 0) {
                        changes.add(new RowChange.DeleteRange<>(
                                new Range(table.encodedKey(from), table.encodedKey(to), false, null)));
                    }
                }
            }
        }
        return changes;
    }

    /** Returns the revision up to which all writes were reported. Another watch can continue after it. */
    public String revision() {
        return undecoded == null ? feed.revision() : revisionBefore;
    }

    /** Ends the watch. A thread that waits in {@link #next} returns from it. */
    @Override
    public void close() {
        feed.close();
    }
}
