package dev.varve.service;

import dev.varve.replication.node.ServedStore;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;

/**
 * A read of one key that memory alone cannot answer: it needs the disk, memory for a large value, or another replica.
 */
final class ValueRead {

    /** The read was answered. */
    static final long DONE = 0;

    /** The read may need the disk. */
    private static final long COLD = -1;

    private final Caller caller;
    private final ServedStore served;
    private final ReadPool pool;
    private final Store store;
    private final byte[] key;
    private final long known;
    private final ValueReader reader;
    private final boolean lengthOnly;
    private final long lag;

    /** The memory that the reader has reserved for the value. */
    private long reservedBytes;

    /** @param known a revision of the key that the reader need not be told; 0 for none */
    ValueRead(
            Caller caller,
            ServedStore served,
            ReadPool pool,
            Store store,
            byte[] key,
            long known,
            ValueReader reader,
            boolean lengthOnly,
            long lag) {
        this.caller = caller;
        this.served = served;
        this.pool = pool;
        this.store = store;
        this.key = key;
        this.known = known;
        this.reader = reader;
        this.lengthOnly = lengthOnly;
        this.lag = lag;
    }

    /**
     * Answers a read if the value is in memory.
     *
     * @return {@link #DONE}, or what is missing: {@link #COLD}, or the memory to reserve for a large value
     */
    static long fromMemory(
            ServedStore served,
            Store store,
            byte[] key,
            long known,
            ValueReader reader,
            boolean lengthOnly,
            long lag,
            long reservedBytes) {
        long revision = store.revision(); // Before the lookup, which then sees at least this revision.
        Lookup lookup;
        try {
            if (known > 0) {
                KeyVersion version = store.lookupKeyVersion(key).orElse(KeyVersion.ABSENT);
                if (version.revision() == known) {
                    reader.unchanged(known, expiresInMillis(served, version.deadlineMicros()));
                    return DONE;
                }
            }
            lookup = store.lookup(key);
        } catch (StoreException e) {
            if (e.kind() == StoreException.Kind.CORRUPTION) {
                return COLD; // Another replica may have the value.
            }
            throw e;
        }
        return lookup.state() == Lookup.State.COLD
                ? COLD
                : tell(served, lookup, reader, lengthOnly, revision, lag, reservedBytes);
    }

    private static long tell(
            ServedStore served,
            Lookup lookup,
            ValueReader reader,
            boolean lengthOnly,
            long revision,
            long lag,
            long reservedBytes) {
        Entry entry = lookup.entry();
        if (entry == null) {
            reader.absent();
            return DONE;
        }
        byte[] value = entry.value();
        long expiresInMillis = expiresInMillis(served, lookup.deadlineMicros());
        if (lengthOnly) {
            reader.length(value.length, entry.revision(), expiresInMillis, revision, lag);
            return DONE;
        }
        long needed = reader.memoryFor(value.length);
        if (needed > reservedBytes) {
            return needed; // The value is dropped, and read again when there is memory for it.
        }
        reader.value(value, entry.revision(), expiresInMillis, revision, lag);
        return DONE;
    }

    /**
     * The time until a key ends, on the clock of this node.
     *
     * @param deadlineMicros 0 if it does not end
     * @return -1 if it does not end
     */
    static long expiresInMillis(ServedStore served, long deadlineMicros) {
        return deadlineMicros == 0 ? -1 : Math.max(0, (deadlineMicros - served.timeMicros()) / 1_000);
    }

    /** Gets what is missing, and reads again. */
    void goOn(long missing) {
        if (missing == COLD) {
            readCold();
        } else if (missing != DONE) {
            reader.withMemory(missing, () -> {
                reservedBytes = missing;
                readAgain();
            });
        }
    }

    private void readAgain() {
        try {
            requireRight();
            goOn(fromMemory(served, store, key, known, reader, lengthOnly, lag, reservedBytes));
        } catch (StoreException e) { // Such as a store that another one has replaced.
            reader.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            reader.failed(e);
        }
    }

    /** A read that has waited sees what was written meanwhile, so the right must still be there. */
    private void requireRight() {
        caller.current().require(Permission.READ, key);
    }

    private void readCold() {
        pool.run(reader, this::read);
    }

    /** Reads on a thread that may wait for the disk; returns the next step. */
    private Runnable read() {
        long revision = store.revision();
        KeyVersion version = lengthOnly || known > 0 ? version() : KeyVersion.ABSENT;
        long expiresInMillis = expiresInMillis(served, version.deadlineMicros());
        if (known > 0 && version.revision() == known) {
            return () -> reader.unchanged(known, expiresInMillis);
        }
        int length = length();
        if (lengthOnly && length > 0) {
            return version().equals(version)
                    ? () -> reader.length(length, version.revision(), expiresInMillis, revision, lag)
                    : read(); // A write between the calls may have changed the length.
        }
        long needed = reader.memoryFor(length);
        if (!lengthOnly && needed > reservedBytes) {
            return () -> goOn(needed);
        }
        Lookup found = wherever(revision);
        requireRight();
        return () -> goOn(tell(served, found, reader, lengthOnly, revision, lag, reservedBytes));
    }

    private int length() {
        try {
            return store.valueLength(key);
        } catch (StoreException e) {
            return 0; // Reading the value meets the same failure.
        }
    }

    private KeyVersion version() {
        try {
            return store.keyVersion(key);
        } catch (StoreException e) {
            return KeyVersion.ABSENT; // As above.
        }
    }

    /** Reads the key here, or from another replica if it is damaged here. */
    private Lookup wherever(long revision) {
        try {
            return store.find(key);
        } catch (StoreException e) {
            if (e.kind() != StoreException.Kind.CORRUPTION) {
                throw e;
            }
            return served.readElsewhere(key, revision, e);
        }
    }
}
