package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.WrongType;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import org.jspecify.annotations.Nullable;

/** A read of the value of one key, or of its length. */
public final class ValueRead extends StagedRead {

    private final byte[] key;
    private final ValueReader reader;
    private final ValueReader.@Nullable Partial partial;
    private final boolean lengthOnly;

    /** A revision of the key that the reader need not be told; 0 for none. */
    private final long known;

    /** The log has decided the deadlines up to this one, so a snapshot shows whether they have passed. */
    private long decidedMicros;

    // The result of the last attempt.
    private @Nullable Stored found;
    private long revision;

    public ValueRead(Reading reading, byte[] key, ValueReader reader, boolean lengthOnly) {
        super(reading);
        RevisionToken token = reading.terms.known();
        this.key = key;
        this.known = token == null || token.incarnation() != reading.store.incarnation() ? 0 : token.revision();
        this.reader = reader;
        this.partial = reader.partial();
        this.lengthOnly = lengthOnly;
    }

    @Override
    void attemptInCache() {
        requireRight();
        reading.noteRead(key);
        check(read(keys(null), true), false);
    }

    @Override
    void attemptOnDisk(@Nullable Snapshot snapshot) {
        Stored stored = read(keys(snapshot), false);
        requireRight(); // A read that has waited sees what was written meanwhile.
        check(stored, snapshot != null);
    }

    private void requireRight() {
        reading.caller.current().require(Permission.READ, key);
    }

    /** Asks the index first if that may suffice, or if the value may be large. The cache returns no large values. */
    private @Nullable Stored read(StoredKeys keys, boolean resident) {
        Stored stored = keys.key(key, resident && known == 0 && !lengthOnly ? firstBytesMax() : -1, resident);
        Stored part = stored == null || stored.isCold() || !wantsValue(stored) ? null : part(keys, stored, resident);
        if (part != null) {
            return part;
        }
        while (stored != null && !stored.isCold() && wantsValue(stored)) {
            requireMemory(reader.memoryFor(stored.length()));
            if (stored.value() != null) {
                break;
            }
            stored = keys.key(key, stored.length(), resident);
        }
        return stored;
    }

    private int firstBytesMax() {
        return partial == null ? Integer.MAX_VALUE : StoredKeys.WHOLE_BYTES_MAX;
    }

    /** Returns the part that the reader needs of an entry, or null if the whole value must be read. */
    private @Nullable Stored part(StoredKeys keys, Stored indexed, boolean resident) {
        if (partial == null || indexed.length() <= StoredKeys.WHOLE_BYTES_MAX) {
            return null;
        }
        int from = partial.from(indexed.length());
        int length = partial.length(indexed.length());
        requireMemory(reader.memoryFor(length));
        Stored part = keys.part(key, from, from + length, resident);
        return part == null || part.isCold() || part.length() == indexed.length() ? part : null;
    }

    private boolean wantsValue(Stored stored) {
        return !lengthOnly && !stored.isHead() && !isKnown(stored);
    }

    private boolean isKnown(Stored stored) {
        return known > 0 && stored.revision() == known && !stored.isHead();
    }

    /** Takes an entry as the result, unless a spanning write may have changed it, or it may have expired. */
    private void check(@Nullable Stored stored, boolean isOfSnapshot) {
        if (stored != null && stored.isCold()) {
            throw new ReadStop(ReadStop.Need.DISK);
        }
        reading.requireSettled(key, stored == null && isOfSnapshot);
        long deadlineMicros = stored == null ? 0 : stored.deadlineMicros();
        if (reading.mayBeOverdue(deadlineMicros) && !(isOfSnapshot && deadlineMicros <= decidedMicros)) {
            decidedMicros = deadlineMicros;
            throw ReadStop.forTime(deadlineMicros);
        }
        found = stored;
        revision = stored == null ? 0 : reading.revision(key, stored.revision());
    }

    @Override
    void answer() {
        Stored stored = found;
        found = null; // The value belongs to the reader.
        if (stored == null) {
            reader.absent();
            return;
        }
        Head head = Head.of(stored);
        long expiresInMillis = reading.expiresInMillis(stored.deadlineMicros());
        if (head != null && !head.isChunked()) {
            throw WrongType.of(key, head.type());
        } else if (isKnown(stored)) {
            reader.unchanged(known, expiresInMillis);
        } else if (wantsValue(stored)) {
            byte[] value = requireNonNull(stored.value());
            if (partial != null && value.length < stored.length()) {
                partial.part(value, stored.length(), stored.revision(), expiresInMillis, revision, reading.lag());
            } else {
                reader.value(value, stored.revision(), expiresInMillis, revision, reading.lag());
            }
        } else {
            int length = head == null ? stored.length() : (int) head.size();
            reader.length(length, stored.revision(), expiresInMillis, revision, reading.lag());
        }
    }
}
