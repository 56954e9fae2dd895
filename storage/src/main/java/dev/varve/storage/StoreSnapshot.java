package dev.varve.storage;

import dev.varve.storage.StoreException.Kind;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A registered revision of a store. */
final class StoreSnapshot implements Snapshot {

    private final StoreReader reader;
    private final long revision;
    private final StoreReader.Expired expired;
    private final LongConsumer release;
    private volatile boolean released;

    /** @param release ends the registration of the revision */
    StoreSnapshot(StoreReader reader, long revision, StoreReader.Expired expired, LongConsumer release) {
        this.expired = expired;
        this.reader = reader;
        this.revision = revision;
        this.release = release;
    }

    private void check() {
        if (released) {
            throw new StoreException(Kind.CLOSED, "the snapshot of revision " + revision + " has been closed");
        }
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        Entry entry = getEntry(key);
        return entry == null ? null : entry.value();
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        Entry entry = reader.entry(key, revision, expired);
        check(); // After the read: its versions may be dropped as soon as the snapshot is closed.
        return entry;
    }

    @Override
    public synchronized Cursor range(KeyRange range, Order order) {
        check();
        return reader.range(range, order, revision, true, expired);
    }

    @Override
    public synchronized Cursor keys(KeyRange range, Order order) {
        check();
        return reader.range(range, order, revision, false, expired);
    }

    @Override
    public synchronized void close() {
        if (!released) {
            released = true;
            release.accept(revision);
        }
    }
}
