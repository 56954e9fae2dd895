package dev.varve.sequencer.collections;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.WriteBatch;
import java.util.List;

/** The stored rows of the collections that one write deletes or replaces. Their heads tell which they are. */
public final class DeadRows {

    /** Single deletes of one collection may take so many bytes. Beyond that, a range tombstone is cheaper. */
    private static final int SINGLE_DELETES_BYTES_MAX = 8 << 10;

    private final RowChanges changes = new RowChanges();

    /** Deletes the rows of a stored or pending head, without reading any. */
    public void add(byte[] key, Head head) {
        List<Head.Entry> listed = head.entries();
        List<Head.Entry> outside = listed == null
                ? List.of()
                : listed.stream().filter(entry -> entry.value() == null).toList();
        if (head.patch() != 0) {
            add(new Generation(key, head.patch()));
        }
        if (head.count() == 0 || (listed != null && outside.isEmpty())) {
            return;
        }
        Generation generation = new Generation(key, head.generation());
        if (listed == null || (long) outside.size() * generation.start().length > SINGLE_DELETES_BYTES_MAX) {
            add(generation);
        } else {
            outside.forEach(entry -> changes.delete(generation.rowKey(entry.suffix())));
        }
    }

    /** Takes over the deletes by which a command has emptied a collection. */
    public void add(KeyRows emptied) {
        changes.addDeletes(emptied.finishChanges());
    }

    /** Deletes all rows of a generation by a range tombstone. */
    public void add(Generation generation) {
        changes.deleteRange(generation.start(), generation.end());
    }

    /** Returns the bytes that the deletes take in the write. */
    public long sizeBytes() {
        return changes.sizeBytes();
    }

    /** Returns the number of deletes. */
    public int count() {
        return changes.count();
    }

    public void addTo(WriteBatch batch) {
        if (!changes.isEmpty()) {
            changes.addTo(CollectionChanges.of(batch));
        }
    }
}
