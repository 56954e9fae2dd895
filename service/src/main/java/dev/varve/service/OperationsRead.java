package dev.varve.service;

import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.storage.MomentKeys;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Applies operations that only read, as of one revision. It reads values only when it has memory for them. */
public final class OperationsRead {

    /** More operations would keep the thread of the request from other requests. */
    private static final int AT_ONCE_MAX = 1000;

    /** A reply that has outgrown its memory is built again, with so many times the size that it had reached. */
    private static final int GROWTH = 4;

    private final Reading reading;
    private final List<Operation> operations;
    private final ResultsReader reader;

    /** The memory that the reader has reserved for the values. */
    private long reservedBytes;

    /** Null until an attempt meets a large array. */
    private @Nullable ReadMemory memory;

    /** Whether the operation on one key reads rows, which must be of the same revision as their head. */
    private boolean needsSnapshot;

    /** Whether the last attempt has missed something in memory. */
    private boolean cold;

    /** Whether the last attempt has met a foreign or prepared key. */
    private boolean needsShards;

    /** Null as long as one replica can answer. */
    private ReadRouter.@Nullable Spanning spanning;

    /** Whether an attempt has stopped for memory. */
    private boolean lackedMemory;

    /** All attempts get the same random numbers. */
    private long seed;

    /** The keys that the last attempt has found and missed. */
    private int hits;

    private int misses;

    public OperationsRead(Reading reading, List<Operation> operations, ResultsReader reader) {
        this.reading = reading;
        this.operations = operations;
        this.reader = reader;
    }

    /** Answers at once if memory has all values and they need no further memory, otherwise from the read pool. */
    public void begin() {
        // The view checks each key too, but a command may fail before it reaches its later keys.
        List<byte[]> keys = requireRights();
        List<Result> results = operations.size() > AT_ONCE_MAX ? null : fromMemory(keys);
        if (results != null) {
            answer(results);
        } else if (needsShards) {
            detour(null);
        } else if (!(cold && isOneKey() && reading.triesAgain(this::begin))) {
            inPool(() -> reserve(0));
        }
    }

    /** Reads the keys in their shards. {@code met} is the key at which an attempt has stopped, or null. */
    public void beginAcrossShards(boolean needsLocks, byte @Nullable [] met) {
        spanning = reading.router().span(reading, operations, requireRights(), needsLocks, met);
        inPool(() -> reserve(0));
    }

    /** Goes on after a foreign or prepared key. A read of one key needs no lock for that. */
    private void detour(byte @Nullable [] met) {
        needsShards = false;
        List<byte[]> keys = requireRights();
        byte[] first = keys.isEmpty() ? null : keys.getFirst();
        if (first != null) {
            reading.requireOwn(first);
        }
        if (first != null
                && reading.awaitedKey() == null
                && reading.meetsPrepared(first)
                && keys.stream().allMatch(key -> Arrays.equals(key, first))) {
            reading.afterPrepared(first, this::begin);
        } else {
            reading.router().shards().learn(reading.descriptor());
            beginAcrossShards(true, met);
        }
    }

    private void answer(List<Result> results) {
        reader.lookedUp(hits, misses);
        reader.results(results);
    }

    /** Returns null if the operations have to wait for something. */
    private @Nullable List<Result> fromMemory(List<byte[]> keys) {
        reading.mark();
        try (MomentKeys moment = isOneKey() ? null : reading.store.reader().moment()) {
            if (moment != null && keys.size() > 1) {
                moment.expect(keys);
            }
            return apply(ReadView.resident(reading, moment, this::fits), false);
        } catch (ReadView.Stop stop) {
            cold = stop.need == ReadView.Need.DISK;
            needsShards = stop.need == ReadView.Need.SHARDS;
            return null;
        } catch (StoreException e) {
            if (e.kind() == StoreException.Kind.CORRUPTION) {
                return null; // The other way reports it.
            }
            throw e;
        }
    }

    private void inPool(ReadPool.Step step) {
        if (spanning != null) {
            spanning.run(step);
            return;
        }
        ThreadShare share = Operation.shareOf(operations);
        if (share == null) { // Scripts run in the pool also if their keys are in memory.
            reader.waitsFor(ReadRequest.Wait.DISK);
        }
        reading.pool.within(share).run(reading.caller.tenant(), reading, step);
    }

    private boolean isOneKey() {
        return operations.size() == 1 && operations.getFirst() instanceof Operation.OnKey;
    }

    private List<Result> apply(ReadView view, boolean mayBeLong) {
        List<Result> results = new ArrayList<>(operations.size());
        view.seed = seed;
        try {
            for (Operation operation : operations) {
                if (mayBeLong) {
                    reading.requireTime();
                }
                view.nextOperation();
                results.add(operation.apply(view));
            }
        } finally {
            seed = view.seed;
        }
        if (spanning == null) {
            reading.requireUsers(view.caller());
        }
        hits = view.hits();
        misses = view.misses();
        return results;
    }

    /** Finds out from the index how much memory the values need; returns the next step. */
    private Runnable reserve(long leastBytes) {
        StoredKeys keys = spanning == null ? reading.store.reader().newest() : spanning.keys();
        long bytes = 0;
        for (Operation operation : operations) {
            reading.requireTime();
            for (byte[] key : operation.keysWithValue()) {
                Stored found = keys.find(key, false);
                bytes += ReadView.VALUE_BYTES + (found == null || found.isHead() ? 0 : found.length());
            }
        }
        long needed = memoryFor(Math.max(bytes, leastBytes));
        return needed <= reservedBytes
                ? read()
                : () -> reader.withMemory(needed, () -> {
                    reservedBytes = needed;
                    inPool(this::read);
                });
    }

    /** Applies the operations on a thread that may wait for the disk; returns the next step. */
    private Runnable read() {
        if (spanning != null) {
            return read(ReadView.spanning(reading, spanning.keys(), this::fits));
        }
        reading.mark();
        try (Snapshot snapshot = isOneKey() && !needsSnapshot && !reading.hasTime() ? null : reading.snapshot()) {
            return read(ReadView.waiting(reading, snapshot, this::fits));
        }
    }

    private Runnable read(ReadView view) {
        view.charges = true;
        view.memory = memory;
        try {
            if (memory != null && !memory.begin()) {
                reading.requireTime();
                return this::readWithMemory;
            }
            List<Result> results = apply(view, true);
            requireRights(); // The read may have waited, and has seen what was written meanwhile.
            return () -> answer(results);
        } catch (ReadView.Stop stop) {
            return switch (stop.need) {
                case MEMORY -> () -> inPool(() -> reserve(bytesToTry(view)));
                case WORK_MEMORY -> this::readWithMemory;
                case TIME -> () -> Reading.guarded(reading, () -> reading.whenTimeIsLogged(() -> inPool(this::read)));
                case PRESENT_TIME ->
                    () -> Reading.guarded(reading, () -> reading.whenPresentTimeIsLogged(() -> inPool(this::read)));
                case SHARDS -> () -> Reading.guarded(reading, () -> detour(stop.key));
                case DISK, THREAD, SNAPSHOT -> {
                    needsSnapshot = true;
                    yield () -> inPool(this::read);
                }
            };
        } finally {
            memory = view.memory;
            if (memory != null) {
                memory.end();
            }
        }
    }

    private void readWithMemory() {
        Executor suspended = reading.suspend();
        Objects.requireNonNull(memory).await(() -> suspended.execute(() -> inPool(this::read)));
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
        return memoryFor(bytes) <= reservedBytes;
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
