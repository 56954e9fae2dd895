package dev.varve.service;

import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.StoredValue;
import dev.varve.commands.operations.Times;
import dev.varve.commands.operations.ValueLimits;
import dev.varve.storage.Cursor;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/** The view of operations that only read: over a snapshot, or over the newest state. Not thread-safe. */
final class ReadView implements KeyView {

    /** What an answer takes for a value besides its bytes. */
    static final int VALUE_BYTES = 16;

    /** Ends the operations, because they need what this view may not use. */
    static final class Stop extends Error {
        private static final long serialVersionUID = 1L;

        /** Whether a key may have expired, which the log must decide. Otherwise the disk or memory is needed. */
        final boolean needsTime;

        private Stop(boolean needsTime) {
            super("the read has to wait", null, false, false);
            this.needsTime = needsTime;
        }
    }

    private record Found(long revision, long deadlineMicros, byte @Nullable [] value) {}

    private final Reading reading;
    private final Caller caller;
    private final @Nullable Snapshot snapshot;
    private final boolean resident;
    private final LongPredicate fits;
    private long bytes;

    /**
     * @param snapshot null to read the newest state
     * @param resident whether the view must not wait for the disk
     * @param fits tells whether there is memory for values of this size
     */
    ReadView(Reading reading, @Nullable Snapshot snapshot, boolean resident, LongPredicate fits) {
        this.reading = reading;
        this.caller = reading.caller.current();
        this.snapshot = snapshot;
        this.resident = resident;
        this.fits = fits;
    }

    /** Returns the memory that the values need which were read so far. */
    long bytes() {
        return bytes;
    }

    @Override
    public @Nullable StoredValue get(byte[] key, int lengthMax) {
        Found found = read(key, lengthMax >= 0);
        if (found == null) {
            return null;
        }
        if (found.value == null || found.value.length > lengthMax) {
            return StoredValue.withoutBytes(found.deadlineMicros);
        }
        bytes += VALUE_BYTES + found.value.length;
        if (!fits.test(bytes)) {
            throw new Stop(false);
        }
        return new StoredValue(found.value, found.deadlineMicros);
    }

    @Override
    public long revision(byte[] key) {
        Found found = read(key, false);
        return found == null ? 0 : found.revision;
    }

    private @Nullable Found read(byte[] key, boolean withValue) {
        caller.require(Permission.READ, key);
        Found found = snapshot == null ? newest(key, withValue) : inSnapshot(snapshot, key, withValue);
        if (found != null && (snapshot == null || !reading.hasTime()) && reading.mayBeOverdue(found.deadlineMicros)) {
            throw new Stop(true);
        }
        return found;
    }

    private @Nullable Found newest(byte[] key, boolean withValue) {
        Store store = reading.store;
        if (!withValue) {
            KeyVersion version =
                    resident ? store.lookupKeyVersion(key).orElseThrow(() -> new Stop(false)) : store.keyVersion(key);
            return version.revision() == 0 ? null : new Found(version.revision(), version.deadlineMicros(), null);
        }
        Lookup lookup = resident ? store.lookup(key) : store.find(key);
        if (lookup.state() == Lookup.State.COLD) {
            throw new Stop(false);
        }
        Entry entry = lookup.entry();
        return entry == null ? null : new Found(entry.revision(), lookup.deadlineMicros(), entry.value());
    }

    private @Nullable Found inSnapshot(Snapshot of, byte[] key, boolean withValue) {
        KeyRange one = KeyRange.closed(key, key);
        try (Cursor cursor = withValue ? of.range(one, Order.ASCENDING) : of.keys(one, Order.ASCENDING)) {
            return cursor.next()
                    ? new Found(cursor.revision(), cursor.deadlineMicros(), withValue ? cursor.value() : null)
                    : null;
        }
    }

    @Override
    public Times times() {
        return reading.served.times();
    }

    @Override
    public ValueLimits limits() {
        return ValueLimits.of(reading.store.options());
    }

    @Override
    public void put(byte[] key, byte[] value, long deadlineMicros) {
        throw onlyReads();
    }

    @Override
    public void delete(byte[] key) {
        throw onlyReads();
    }

    @Override
    public void deleteAll() {
        throw onlyReads();
    }

    @Override
    public byte[] copy(byte[] value, int length) {
        throw onlyReads();
    }

    private static IllegalStateException onlyReads() {
        return new IllegalStateException("an operation changes a key, and has announced that it only reads");
    }
}
