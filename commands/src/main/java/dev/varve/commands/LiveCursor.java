package dev.varve.commands;

import dev.varve.storage.Cursor;
import java.util.function.Predicate;

/**
 * A cursor that skips the keys that have expired.
 *
 * @param expired tells whether the current key has expired; asked only if it has a deadline
 */
record LiveCursor(Cursor all, Predicate<Cursor> expired) implements Cursor {

    @Override
    public boolean next() {
        while (all.next()) {
            if (all.deadlineMicros() == 0 || !expired.test(all)) {
                return true;
            }
        }
        return false;
    }

    @Override
    public int longValueAhead() {
        return all.longValueAhead();
    }

    @Override
    public byte[] key() {
        return all.key();
    }

    @Override
    public byte[] value() {
        return all.value();
    }

    @Override
    public long revision() {
        return all.revision();
    }

    @Override
    public long deadlineMicros() {
        return all.deadlineMicros();
    }

    @Override
    public long snapshotRevision() {
        return all.snapshotRevision();
    }

    @Override
    public boolean hasBuffered() {
        return all.hasBuffered();
    }

    @Override
    public void close() {
        all.close();
    }
}
