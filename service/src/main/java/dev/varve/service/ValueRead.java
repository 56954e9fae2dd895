package dev.varve.service;

import dev.varve.commands.collections.Head;
import dev.varve.commands.operations.WrongType;
import dev.varve.replication.node.Replica;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import org.jspecify.annotations.Nullable;

/**
 * A read of one key. Memory alone answers most. Others need the disk, memory for a large value, another replica, or the
 * log's decision whether the key has expired.
 */
public final class ValueRead {

    private final Reading reading;
    private final Store store;
    private final byte[] key;
    private final ValueReader reader;
    private final boolean lengthOnly;

    /** A revision of the key that the reader need not be told; 0 for none. */
    private final long known;

    /** The memory that the reader has reserved for the value. */
    private long reservedBytes;

    /** A revision of the key that has not expired, whatever the clock says; 0 for none. */
    private long live;

    private boolean isFromElsewhere;

    public ValueRead(Reading reading, byte[] key, ValueReader reader, boolean lengthOnly) {
        RevisionToken token = reading.terms.known();
        this.reading = reading;
        this.store = reading.store;
        this.key = key;
        this.known = token == null || token.incarnation() != store.incarnation() ? 0 : token.revision();
        this.reader = reader;
        this.lengthOnly = lengthOnly;
    }

    /** Answers at once if the value is in memory, or gets what is missing and reads again. */
    public void begin() {
        requireRight();
        reading.noteRead(key);
        reading.mark();
        Stored indexed = known > 0 || lengthOnly ? indexed(true) : null;
        if (indexed != null && suffices(indexed)) {
            tellIndexed(indexed);
            return;
        }
        Lookup lookup;
        try {
            lookup = store.lookup(key);
        } catch (StoreException e) {
            // The pool can ask another replica for a damaged value, and read a head.
            if (e.kind() != StoreException.Kind.CORRUPTION && !e.isWrongType()) {
                throw e;
            }
            readInPool();
            return;
        }
        if (lookup.state() != Lookup.State.COLD) {
            tell(lookup);
        } else if (!reading.triesAgain(this::begin)) {
            readInPool();
        }
    }

    private void readInPool() {
        reader.waitsFor(ReadRequest.Wait.DISK);
        reading.pool.run(reading.caller.tenant(), reading, this::read);
    }

    /** Returns whether the index has all that the reader needs. */
    private boolean suffices(Stored indexed) {
        return lengthOnly || isKnown(indexed);
    }

    private boolean isKnown(Stored indexed) {
        return known > 0 && indexed.revision() == known;
    }

    /** A read that has waited sees what was written meanwhile, so the right must still be there. */
    private void requireRight() {
        reading.caller.current().require(Permission.READ, key);
    }

    /** Returns false if a spanning write may have changed the key. The read then starts again after its finish. */
    private boolean holds(boolean hasExpired) {
        if (reading.holds(key, hasExpired)) {
            return true;
        }
        reading.afterPrepared(key, this::begin);
        return false;
    }

    private void tellIndexed(Stored indexed) {
        if (!holds(false)) {
            return;
        } else if (!isKnown(indexed)) {
            tellLength(indexed.length(), new KeyVersion(indexed.revision(), indexed.deadlineMicros()));
        } else if (isLive(known, indexed.deadlineMicros())) {
            reader.unchanged(known, expiresInMillis(reading.replica, indexed.deadlineMicros()));
        }
    }

    private void tellLength(int length, KeyVersion version) {
        if (isLive(version.revision(), version.deadlineMicros())) {
            reader.length(
                    length,
                    version.revision(),
                    expiresInMillis(reading.replica, version.deadlineMicros()),
                    reading.revision(key, version.revision()),
                    reading.lag());
        }
    }

    private void tell(Lookup lookup) {
        Entry entry = lookup.entry();
        if (!holds(false)) {
            return;
        } else if (entry == null) {
            reader.absent();
        } else if (lengthOnly) {
            tellLength(entry.value().length, new KeyVersion(entry.revision(), lookup.deadlineMicros()));
        } else if (isLive(entry.revision(), lookup.deadlineMicros()) && hasMemory(entry.value().length)) {
            reader.value(
                    entry.value(),
                    entry.revision(),
                    expiresInMillis(reading.replica, lookup.deadlineMicros()),
                    reading.revision(key, entry.revision()),
                    reading.lag());
        }
    }

    /** Returns false if the key may have expired. The read then starts again, when the log has decided that. */
    private boolean isLive(long revision, long deadlineMicros) {
        if (revision == live || !reading.mayBeOverdue(deadlineMicros)) {
            return true;
        }
        reading.whenTimeIsLogged(
                deadlineMicros,
                () -> reading.pool.run(reading.caller.tenant(), reading, () -> {
                    reading.requireTime();
                    reading.mark();
                    live = reading.replica.overdue().revision(store, key, reading.terms.consistency());
                    return () -> Reading.guarded(reading, live == 0 ? this::tellExpired : this::begin);
                }));
        return false;
    }

    private void tellExpired() {
        if (holds(true)) {
            reader.absent();
        }
    }

    /** Returns false if a value of this length needs more memory. It is then read again when there is some. */
    private boolean hasMemory(int length) {
        long needed = reader.memoryFor(length);
        if (needed <= reservedBytes) {
            return true;
        }
        reader.withMemory(needed, () -> {
            reservedBytes = needed;
            Reading.guarded(reading, this::begin);
        });
        return false;
    }

    /** Returns the time until a key expires, on the clock of this node; -1 if its deadline is 0. */
    public static long expiresInMillis(Replica replica, long deadlineMicros) {
        return deadlineMicros == 0 ? -1 : millisUntil(deadlineMicros, replica.timeMicros());
    }

    public static long millisUntil(long deadlineMicros, long nowMicros) {
        return Math.max(0, (deadlineMicros - nowMicros) / 1_000);
    }

    /** Reads on a thread that may wait for the disk; returns the next step. */
    private Runnable read() {
        reading.mark();
        Stored indexed = indexed(false);
        if (indexed != null && suffices(indexed)) {
            requireRight();
            return () -> Reading.guarded(reading, () -> tellIndexed(indexed));
        }
        if (indexed != null && reader.memoryFor(indexed.length()) > reservedBytes) {
            return () -> hasMemory(indexed.length());
        }
        Lookup found;
        try {
            found = wherever();
        } catch (StoreException e) {
            if (!e.isWrongType()) {
                throw e;
            }
            return readHead();
        }
        requireRight();
        Runnable tell = () -> tell(found);
        // The other replica may have trimmed the key. Then this one learns of the split.
        boolean mayBeTrimmed = isFromElsewhere && found.entry() == null && reading.isInShard();
        return () -> Reading.guarded(reading, mayBeTrimmed ? () -> reading.afterRound(tell) : tell);
    }

    /** Returns the step that tells the length of a chunked string, or refuses a collection. */
    private Runnable readHead() {
        Stored stored = store.reader().newest().key(key, -1, false);
        Head head = Head.of(stored);
        requireRight();
        return () -> Reading.guarded(reading, () -> {
            if (stored == null || head == null) {
                begin();
            } else if (head.isChunked()) {
                if (holds(false)) {
                    tellLength((int) head.size(), new KeyVersion(stored.revision(), stored.deadlineMicros()));
                }
            } else if (holds(false) && isLive(stored.revision(), stored.deadlineMicros())) {
                throw WrongType.of(key, head.type());
            }
        });
    }

    /** Returns what the index knows of a plain string. Null for other keys, and if a resident read needs the disk. */
    private @Nullable Stored indexed(boolean resident) {
        try {
            Stored found = store.reader().newest().find(key, resident);
            return found == null || found.isCold() || found.isHead() ? null : found;
        } catch (StoreException e) {
            return null; // Reading the value meets the same failure.
        }
    }

    /** Reads the key here, or from another replica if it is damaged here. */
    private Lookup wherever() {
        long revision = store.revision();
        try {
            return store.find(key);
        } catch (StoreException e) {
            if (e.kind() != StoreException.Kind.CORRUPTION) {
                throw e;
            }
            isFromElsewhere = true;
            return reading.replica.readElsewhere(key, revision, e);
        }
    }
}
