package dev.varve.service;

import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Applies operations that only read, as of one revision. It reads values only when it has memory for them. */
final class OperationsRead {

    /** More operations would keep the thread of the request from other requests. */
    private static final int AT_ONCE_MAX = 1000;

    private final Reading reading;
    private final List<Operation> operations;
    private final ResultsReader reader;

    /** The memory that the reader has reserved for the values. */
    private long reservedBytes;

    OperationsRead(Reading reading, List<Operation> operations, ResultsReader reader) {
        this.reading = reading;
        this.operations = operations;
        this.reader = reader;
    }

    /** Answers at once if memory has all values and they need no further memory, otherwise from the read pool. */
    void begin() {
        List<Result> results = operations.size() > AT_ONCE_MAX ? null : fromMemory();
        if (results == null) {
            requireRights();
            reading.pool.run(reader, () -> reserve(0));
        } else {
            reader.results(results);
        }
    }

    /** Returns null if the operations have to wait for something, or if a write came in between. */
    private @Nullable List<Result> fromMemory() {
        long revision = reading.store.revision();
        try {
            List<Result> results = apply(new ReadView(reading, null, true, this::fits), false);
            return isOneKey() || reading.store.revision() == revision ? results : null;
        } catch (ReadView.Stop stop) {
            return null;
        } catch (StoreException e) {
            if (e.kind() == StoreException.Kind.CORRUPTION) {
                return null; // The other way reports it.
            }
            throw e;
        }
    }

    private boolean isOneKey() {
        return operations.size() == 1 && operations.getFirst() instanceof Operation.OnKey;
    }

    private List<Result> apply(ReadView view, boolean mayBeLong) {
        List<Result> results = new ArrayList<>(operations.size());
        for (Operation operation : operations) {
            if (mayBeLong) {
                reading.requireTime();
            }
            results.add(operation.apply(view));
        }
        return results;
    }

    /** Finds out from the index how much memory the values need; returns the next step. */
    private Runnable reserve(long leastBytes) {
        long bytes = 0;
        for (Operation operation : operations) {
            reading.requireTime();
            for (byte[] key : operation.keysWithValue()) {
                bytes += ReadView.VALUE_BYTES + reading.store.valueLength(key);
            }
        }
        long memory = memoryFor(Math.max(bytes, leastBytes));
        return memory <= reservedBytes
                ? read()
                : () -> reader.withMemory(memory, () -> {
                    reservedBytes = memory;
                    reading.pool.run(reader, this::read);
                });
    }

    /** Applies the operations on a thread that may wait for the disk; returns the next step. */
    private Runnable read() {
        try (Snapshot snapshot = isOneKey() && !reading.hasTime() ? null : reading.snapshot()) {
            ReadView view = new ReadView(reading, snapshot, false, this::fits);
            try {
                List<Result> results = apply(view, true);
                requireRights(); // The read may have waited, and has seen what was written meanwhile.
                return () -> reader.results(results);
            } catch (ReadView.Stop stop) {
                return !stop.needsTime // Then a value has grown meanwhile.
                        ? () -> reading.pool.run(reader, () -> reserve(view.bytes()))
                        : () -> Reading.guarded(
                                reader, () -> reading.whenTimeIsLogged(() -> reading.pool.run(reader, this::read)));
            }
        }
    }

    private boolean fits(long bytes) {
        return memoryFor(bytes) <= reservedBytes;
    }

    private long memoryFor(long bytes) {
        return reader.memoryFor((int) Math.min(bytes, Integer.MAX_VALUE));
    }

    private void requireRights() {
        Caller now = reading.caller.current();
        operations.forEach(operation -> operation.keys().forEach(key -> now.require(Permission.READ, key)));
    }
}
