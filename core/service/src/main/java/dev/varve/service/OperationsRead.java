package dev.varve.service;

import dev.varve.sequencer.NamedReads;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.MomentKeys;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.io.DirectReads;
import dev.varve.storage.memory.Allocator;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Applies operations that only read, as of one revision. It reads values only when it has memory for them. */
public final class OperationsRead extends StagedRead {

    /** More operations, or more keys to measure, would keep the thread of the request from other requests. */
    private static final int AT_ONCE_MAX = 1000;

    /** A reply that has outgrown its memory is built again, with so many times the size that it had reached. */
    private static final int GROWTH = 4;

    private final List<Operation> operations;
    private final ResultsReader reader;

    /** Null until an attempt meets a large array. */
    private @Nullable ReadMemory memory;

    /** Null as long as one replica can answer. */
    private SpanningKeys.@Nullable Steps spanning;

    /** Whether the index has told how much memory the named values need. */
    private boolean isMeasured;

    /** Whether an attempt has stopped for memory. */
    private boolean lackedMemory;

    /** All attempts get the same random numbers. */
    private long seed;

    // The result of the last attempt.
    private List<Result> results = List.of();
    private int hits;
    private int misses;

    public OperationsRead(Reading reading, List<Operation> operations, ResultsReader reader) {
        super(reading);
        this.operations = operations;
        this.reader = reader;
    }

    @Override
    void attemptInCache() {
        // The view checks each key too, but a command may fail before it reaches its later keys.
        List<byte[]> keys = requireRights();
        if (operations.size() > AT_ONCE_MAX) {
            throw new ReadStop(ReadStop.Need.THREAD);
        }
        try (MomentKeys moment = isOneKey() ? null : reading.store.reader().moment()) {
            if (moment != null && keys.size() > 1) {
                moment.expect(keys);
            }
            ReadView view = ReadView.resident(reading, moment, this::fits);
            try {
                results = apply(view, false);
            } catch (ReadStop stop) {
                throw stop.need == ReadStop.Need.MEMORY ? forMemoryInCache(view, keys.size()) : stop;
            }
        }
    }

    /** Only the read pool charges large arrays, so it builds the large replies. */
    private ReadStop forMemoryInCache(ReadView stopped, int keyCount) {
        if (lackedMemory || keyCount > AT_ONCE_MAX) {
            return new ReadStop(ReadStop.Need.THREAD);
        }
        long bytes = Math.max(valueBytes(keys(null), true), Math.max(stopped.bytes(), directBytes()));
        if (bytes >= Allocator.LARGE_BYTES) {
            return new ReadStop(ReadStop.Need.THREAD);
        }
        lackedMemory = true;
        return ReadStop.forMemory(memoryFor(Math.min(bytesToTry(reader, bytes, true), Allocator.LARGE_BYTES - 1)));
    }

    @Override
    void attemptOnDisk(@Nullable Snapshot snapshot) {
        StoredKeys keys = spanning == null ? keys(snapshot) : spanning.keys();
        if (!isOneKey()) {
            keys.reportMisses(this);
        }
        if (!isMeasured) {
            long bytes = valueBytes(keys, false);
            isMeasured = true;
            requireMemory(memoryFor(bytes));
        }
        ReadView view =
                ReadView.waiting(reading, snapshot, spanning == null && snapshot == null ? null : keys, this::fits);
        view.charges = true;
        view.memory = memory;
        try {
            if (memory != null && !memory.begin()) {
                reading.requireTime();
                throw new ReadStop(ReadStop.Need.WORK_MEMORY);
            }
            results = apply(view, true);
            requireRights(); // The read may have waited, and has seen what was written meanwhile.
        } catch (ReadStop stop) {
            throw stop.need != ReadStop.Need.MEMORY
                    ? stop
                    : ReadStop.forMemory(memoryFor(Math.max(valueBytes(keys, false), bytesToTry(view))));
        } finally {
            memory = view.memory;
            if (memory != null) {
                memory.end();
            }
        }
    }

    @Override
    void answer() {
        List<Result> found = results;
        results = List.of(); // They belong to the reader.
        reader.lookedUp(hits, misses);
        reader.results(found);
    }

    /** Rows and several keys must be of one revision. A spanning read has the snapshots of its shards. */
    @Override
    boolean needsSnapshot() {
        return spanning == null && (super.needsSnapshot() || !isOneKey());
    }

    @Override
    List<Operation> operations() {
        return operations;
    }

    @Override
    void runInPool(ReadPool.Step step) {
        ThreadShare share = Operation.shareOf(operations);
        if (spanning != null) {
            spanning.run(step);
        } else if (share == null) {
            super.runInPool(step);
        } else { // Scripts run in the pool also if their keys are in memory.
            reading.pool.within(share).run(reading.caller.tenant(), reading, step);
        }
    }

    @Override
    void afterWorkMemory() {
        Executor suspended = reading.suspend();
        Objects.requireNonNull(memory).await(() -> suspended.execute(this::diskStage));
    }

    /** Reads the keys in their shards. {@code met} is the key at which an attempt has stopped, or null. */
    public void beginAcrossShards(boolean needsLocks, byte @Nullable [] met) {
        spanning = reading.span(operations, requireRights(), needsLocks, met);
        isMeasured = false;
        diskStage();
    }

    /** A read of one key needs no lock to pass a prepared row. */
    @Override
    void afterLockedKey(byte @Nullable [] met) {
        List<byte[]> keys = requireRights();
        byte[] first = keys.isEmpty() ? null : keys.getFirst();
        if (first != null) {
            reading.requireOwn(first);
        }
        if (first != null && reading.mayAwait(first) && keys.stream().allMatch(key -> Arrays.equals(key, first))) {
            super.afterLockedKey(first);
        } else {
            beginAcrossShards(true, met);
        }
    }

    @Override
    boolean notesMisses(DirectReads reads) {
        if (isOneKey() && reads.waits() < 2) {
            return reads.hasMisses();
        }
        return requireRights().stream().allMatch(reading.descriptor()::has)
                && new NamedReads(List.of(), operations).noteMisses(keys(null), reads);
    }

    @Override
    boolean isOneKey() {
        return operations.size() == 1 && operations.getFirst() instanceof Operation.OnKey;
    }

    private List<Result> apply(ReadView view, boolean mayBeLong) {
        List<Result> found = new ArrayList<>(operations.size());
        view.seed = seed;
        try {
            for (Operation operation : operations) {
                if (mayBeLong) {
                    reading.requireTime();
                }
                view.nextOperation();
                found.add(operation.apply(view));
            }
        } finally {
            seed = view.seed;
        }
        if (spanning == null) {
            reading.requireUsers(view.caller());
        }
        hits = view.hits();
        misses = view.misses();
        return found;
    }

    /** Finds out from the index how much memory the named values need. */
    private long valueBytes(StoredKeys keys, boolean resident) {
        long bytes = 0;
        for (Operation operation : operations) {
            reading.requireTime();
            for (byte[] key : operation.keysWithValue()) {
                Stored found = keys.find(key, resident);
                bytes +=
                        ReadView.VALUE_BYTES + (found == null || found.isCold() || found.isHead() ? 0 : found.length());
            }
        }
        return bytes;
    }

    private long bytesToTry(ReadView stopped) {
        boolean grows = stopped.holdsReply() || lackedMemory; // A script finds its values one by one.
        lackedMemory = true;
        return bytesToTry(reader, stopped.bytes(), grows);
    }

    /** Returns the size for the next attempt. It never grows so much that the reader refuses it. */
    public static long bytesToTry(ReadRequest reader, long neededBytes, boolean grows) {
        long allowed = neededBytes;
        long refused = (grows ? GROWTH * allowed : allowed) + 1;
        for (long bytes = refused - 1; bytes > allowed; bytes = (allowed + refused) / 2) {
            try {
                reader.memoryFor((int) Math.min(bytes, Integer.MAX_VALUE));
                allowed = bytes;
            } catch (ServiceException tooLarge) {
                refused = bytes;
            }
        }
        return allowed;
    }

    private boolean fits(long bytes) {
        return hasMemory(memoryFor(bytes));
    }

    private long memoryFor(long bytes) {
        return reader.memoryFor((int) Math.min(bytes, Integer.MAX_VALUE));
    }

    private List<byte[]> requireRights() {
        return requireRights(reading.caller, operations);
    }

    /** Returns the keys that the operations name. */
    public static List<byte[]> requireRights(Caller caller, List<Operation> operations) {
        Caller now = caller.current();
        List<byte[]> keys = new ArrayList<>(operations.size());
        for (int i = 0; i < operations.size(); i++) {
            List<byte[]> named = operations.get(i).keys();
            for (int j = 0; j < named.size(); j++) {
                byte[] key = named.get(j);
                now.require(Permission.READ, key);
                keys.add(key);
            }
        }
        return keys;
    }
}
