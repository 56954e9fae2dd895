package dev.varve.sequencer;

import dev.varve.storage.Entry;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Reads rows of the system keyspace of a store, and the indexed deadlines that stand for rows. Thread-safe. */
final class NoteReader {

    private final StateMachine state;

    NoteReader(Store store) {
        this.state = store.state();
    }

    /**
     * Looks up a row.
     *
     * @param revision a registered revision, or the largest number for the current state
     * @param resident true to answer {@link Lookup#COLD} instead of waiting for the disk
     */
    Lookup lookup(byte[] key, long revision, boolean resident) {
        try {
            StateMachine.Found found = state.get(Frames.SYSTEM, key, revision, resident);
            if (found == null) {
                return Lookup.ABSENT;
            }
            return found.isCold() ? Lookup.COLD : Lookup.found(new Entry(key, found.value(), found.revision()));
        } catch (IOException e) {
            throw failure(e);
        }
    }

    void forEach(byte[] from, byte[] to, Consumer<Entry> rows) {
        long revision = state.openSnapshot();
        try (RangeReader range =
                state.range(IndexKey.of(Frames.SYSTEM, from), IndexKey.of(Frames.SYSTEM, to), true, revision)) {
            for (RangeItem row = range.next(); row != null; row = range.next()) {
                rows.accept(new Entry(row.key(), row.value(), row.revision()));
            }
        } catch (IOException e) {
            throw failure(e);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    List<byte[]> keys(byte[] from, byte[] to, int limit) {
        List<byte[]> keys = new ArrayList<>();
        long revision = state.openSnapshot();
        try (RangeReader range =
                state.index(IndexKey.of(Frames.SYSTEM, from), IndexKey.of(Frames.SYSTEM, to), true, revision)) {
            for (RangeItem row = range.next(); row != null; row = keys.size() < limit ? range.next() : null) {
                keys.add(row.key());
            }
            return keys;
        } catch (IOException e) {
            throw failure(e);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    /** See {@link StateReader#indexedKeys}. */
    DeadlineIndex.Page indexedKeys(byte[] fromRow, long toMicros, int limit, boolean onlyLive) {
        long sweptMicros =
                ExpiryTime.of(lookup(SweptTime.KEY, Long.MAX_VALUE, false).entry());
        byte[] from = DeadlineRow.deadlineMicros(fromRow) < sweptMicros ? DeadlineRow.of(sweptMicros) : fromRow;
        return state.deadlineIndex().read(from, toMicros, limit, onlyLive);
    }

    private static StoreException failure(IOException e) {
        return new StoreException(StoreException.Kind.IO, "cannot read a row of the system: " + e, e);
    }
}
