package dev.varve.embedded;

import dev.varve.commands.Consistency;
import dev.varve.commands.OverdueKeys;
import dev.varve.storage.Cursor;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import org.jspecify.annotations.Nullable;

/** A snapshot without the keys that had expired when it was taken. */
record LiveSnapshot(Snapshot all, OverdueKeys overdue) implements Snapshot {

    @Override
    public long revision() {
        return all.revision();
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        Entry entry = getEntry(key);
        return entry == null ? null : entry.value();
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        Entry entry = all.getEntry(key);
        return entry == null || overdue.hasExpired(all, key) ? null : entry;
    }

    @Override
    public Cursor range(KeyRange range, Order order) {
        return overdue.live(all.range(range, order), Consistency.LINEARIZABLE);
    }

    @Override
    public Cursor keys(KeyRange range, Order order) {
        return overdue.live(all.keys(range, order), Consistency.LINEARIZABLE);
    }

    @Override
    public void close() {
        all.close();
    }
}
