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

    StoreReader.Expired expired() {
        return expired;
    }

    StoredKeys stored() {
        return new StoredKeyReader(reader, this, null);
    }

    /** Judges the deadline of a key that was just read as of this revision. */
    @Nullable
    Stored unlessExpired(byte[] key, @Nullable Stored read, boolean resident) {
        Stored found = read;
        long deadlineMicros = found == null ? 0 : found.deadlineMicros();
        if (resident) {
            found = deadlineMicros == 0 || expired.isSurelyAhead(deadlineMicros) ? found : Stored.COLD;
        } else if (reader.hasExpired(key, deadlineMicros, revision, expired)) {
            found = null;
        }
        check();
        return found;
    }

    /** See {@link StoredKeys}. */
    synchronized StoredCursor walk(int keyspace, KeyRange range, Order order, boolean readAhead) {
        check();
        return reader.walk(keyspace, range, order, revision, readAhead, expired);
    }

    @Override
    public synchronized void close() {
        if (!released) {
            released = true;
            release.accept(revision);
        }
    }
}
