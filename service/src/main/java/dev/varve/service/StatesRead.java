package dev.varve.service;

import dev.varve.commands.operations.Operation;
import dev.varve.replication.node.ServedStore;
import dev.varve.storage.Cursor;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A read of several keys as of one revision. It reads only the values that are asked for, and only with memory. */
final class StatesRead {

    /** More keys would keep the thread of the request from other requests. */
    private static final int KEYS_AT_ONCE_MAX = 1000;

    /** What an answer takes for a value besides its bytes. */
    private static final int VALUE_BYTES = 16;

    private static final byte[] NOT_READ = {};

    private final ServedStore served;
    private final Store store;
    private final ReadPool pool;
    private final List<Operation.Get> reads;
    private final ReadTerms terms;
    private final StatesReader reader;
    private final Caller caller;

    /** The memory that the reader has reserved for the values. */
    private long reservedBytes;

    StatesRead(
            Caller caller,
            ServedStore served,
            Store store,
            ReadPool pool,
            List<Operation.Get> reads,
            ReadTerms terms,
            StatesReader reader) {
        this.served = served;
        this.store = store;
        this.pool = pool;
        this.reads = reads;
        this.terms = terms;
        this.reader = reader;
        this.caller = caller;
    }

    /** Answers at once if memory has all values and they need no further memory, otherwise from the read pool. */
    void begin() {
        requireRights();
        List<@Nullable KeyState> found = reads.size() > KEYS_AT_ONCE_MAX ? null : fromMemory();
        if (found == null) {
            pool.run(reader, this::reserve);
        } else {
            reader.states(found);
        }
    }

    /** Returns null if a value needs the disk or much memory, or if a write came in between. */
    private @Nullable List<@Nullable KeyState> fromMemory() {
        long revision = store.revision();
        List<@Nullable KeyState> states = new ArrayList<>(reads.size());
        long bytes = 0;
        try {
            for (Operation.Get read : reads) {
                KeyState state;
                if (read.returnsValue()) {
                    Lookup lookup = store.lookup(read.key());
                    state = state(lookup);
                    bytes += bytes(read, state);
                    if (lookup.state() == Lookup.State.COLD || memoryFor(bytes) > 0) {
                        return null;
                    }
                } else {
                    KeyVersion version = store.lookupKeyVersion(read.key()).orElse(null);
                    if (version == null) {
                        return null;
                    }
                    state = state(version);
                }
                states.add(state);
            }
        } catch (StoreException e) {
            if (e.kind() == StoreException.Kind.CORRUPTION) {
                return null; // The other way reports it.
            }
            throw e;
        }
        return reads.size() == 1 || store.revision() == revision ? states : null;
    }

    /** Finds out from the index how much memory the values need; returns the next step. */
    private Runnable reserve() {
        long bytes = 0;
        for (Operation.Get read : reads) {
            requireTime();
            bytes += read.returnsValue() ? VALUE_BYTES + store.valueLength(read.key()) : 0;
        }
        return memoryFor(bytes) <= reservedBytes ? read() : withMemory(bytes);
    }

    private Runnable withMemory(long bytes) {
        long memory = memoryFor(bytes);
        return () -> reader.withMemory(memory, () -> {
            reservedBytes = memory;
            pool.run(reader, this::read);
        });
    }

    /** Reads all keys from one snapshot; returns the next step. */
    private Runnable read() {
        List<@Nullable KeyState> states = new ArrayList<>(reads.size());
        long bytes = 0;
        try (Snapshot snapshot = reads.size() == 1 ? null : store.snapshot()) {
            for (Operation.Get read : reads) {
                requireTime();
                KeyState state = snapshot == null ? newest(read) : state(snapshot, read);
                bytes += bytes(read, state);
                if (memoryFor(bytes) > reservedBytes) { // A value has grown meanwhile.
                    return () -> pool.run(reader, this::reserve);
                }
                states.add(state);
            }
        }
        requireRights(); // The read may have waited, and has seen what was written meanwhile.
        return () -> reader.states(states);
    }

    private @Nullable KeyState newest(Operation.Get read) {
        return read.returnsValue() ? state(store.find(read.key())) : state(store.keyVersion(read.key()));
    }

    private static @Nullable KeyState state(Snapshot snapshot, Operation.Get read) {
        KeyRange key = KeyRange.closed(read.key(), read.key());
        try (Cursor cursor =
                read.returnsValue() ? snapshot.range(key, Order.ASCENDING) : snapshot.keys(key, Order.ASCENDING)) {
            return cursor.next()
                    ? new KeyState(
                            read.returnsValue() ? cursor.value() : NOT_READ, cursor.revision(), cursor.deadlineMicros())
                    : null;
        }
    }

    private static @Nullable KeyState state(Lookup lookup) {
        Entry entry = lookup.entry();
        return entry == null ? null : new KeyState(entry.value(), entry.revision(), lookup.deadlineMicros());
    }

    private static @Nullable KeyState state(KeyVersion version) {
        return version.revision() == 0 ? null : new KeyState(NOT_READ, version.revision(), version.deadlineMicros());
    }

    private static long bytes(Operation.Get read, @Nullable KeyState state) {
        return read.returnsValue() ? VALUE_BYTES + (state == null ? 0 : state.value().length) : 0;
    }

    private long memoryFor(long bytes) {
        return reader.memoryFor((int) Math.min(bytes, Integer.MAX_VALUE));
    }

    private void requireRights() {
        Caller now = caller.current();
        reads.forEach(read -> now.require(Permission.READ, read.key()));
    }

    private void requireTime() {
        terms.requireTime(served.nanos());
    }
}
