package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.NamedReads;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Miss;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.io.DirectReads;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Drives a read of named keys on a replica that is current. A subclass supplies the <em>attempt</em>, which either
 * finds the answer, or throws a {@link ReadStop} that names what it lacks. The read has three stages:
 *
 * <ol>
 *   <li>The <b>cache stage</b> makes an attempt on the thread of the request, and never waits. Most reads end there.
 *   <li>The <b>disk stage</b> makes an attempt on the {@link ReadPool}. With a snapshot it also sees which keys have
 *       expired, and gets damaged entries from another replica. At a miss it prefetches the next keys or rows
 *       ({@link NamedReads}).
 *   <li>The <b>wait stage</b> gets what an attempt has lacked, and then returns to one of the other two. It holds no
 *       snapshot and no thread. In a store beyond memory it also gets small values ({@link DirectReads}), so
 *       that most reads never need the disk stage.
 * </ol>
 *
 * <p>One thread at a time.
 */
public abstract sealed class StagedRead implements Miss.Listener permits ValueRead, OperationsRead, ItemsRead {

    final Reading reading;

    /** The memory that the request has reserved for the answer. */
    private long reservedBytes;

    private boolean needsSnapshot;

    /** Null until the present attempt on disk has missed. */
    private @Nullable NamedReads named;

    /** Null unless the event loop reads the device for this read. */
    private @Nullable DirectReads direct;

    StagedRead(Reading reading) {
        this.reading = reading;
    }

    /** Makes an attempt that never waits for the disk. */
    abstract void attemptInCache();

    /** Makes an attempt that may wait for the disk. Without a snapshot it reads the newest state. */
    abstract void attemptOnDisk(@Nullable Snapshot snapshot);

    /** Tells the reader what the last attempt has found, on the thread of the request. */
    abstract void answer();

    // ---- The stages ----

    /** Begins the read. It answers within the call if the cache has all that it needs. */
    public final void cacheStage() {
        reading.mark();
        try {
            attemptOnLoop();
        } catch (ReadStop stop) {
            waitStage(stop, true);
            return;
        } catch (StoreException e) {
            waitStage(stopFor(e, false), true);
            return;
        }
        answer();
    }

    private void attemptOnLoop() {
        direct = direct == null ? DirectReads.create() : direct;
        DirectReads.begin(direct);
        try {
            attemptInCache();
        } finally {
            DirectReads.end(direct);
        }
    }

    final void diskStage() {
        runInPool(() -> {
            reading.mark();
            try (Snapshot snapshot = needsSnapshot() ? reading.snapshot() : null) {
                attemptOnDisk(snapshot);
                return () -> Reading.guarded(reading, this::answer);
            } catch (ReadStop stop) {
                return () -> Reading.guarded(reading, () -> waitStage(stop, false));
            } catch (StoreException e) {
                ReadStop stop = stopFor(e, needsSnapshot);
                return () -> Reading.guarded(reading, () -> waitStage(stop, false));
            } finally {
                named = null;
            }
        });
    }

    private void waitStage(ReadStop stop, boolean wasInCache) {
        switch (stop.need) {
            case DISK -> {
                if (direct != null && notesMisses(direct)) {
                    reading.afterReads(direct, this::cacheStage);
                } else if (!isOneKey() || !reading.triesAgain(this::cacheStage)) {
                    diskStage();
                }
            }
            case THREAD -> diskStage();
            case SNAPSHOT -> {
                needsSnapshot = true;
                diskStage();
            }
            case MEMORY ->
                reading.withMemory(stop.amount, () -> {
                    reservedBytes = stop.amount;
                    Reading.guarded(reading, wasInCache ? this::cacheStage : this::diskStage);
                });
            case WORK_MEMORY -> afterWorkMemory();
            case TIME -> reading.whenTimeIsLogged(stop.amount, this::diskStage);
            case PRESENT_TIME -> reading.whenPresentTimeIsLogged(this::diskStage);
            case SHARDS -> afterLockedKey(stop.key);
        }
    }

    /** Returns a stop if a new snapshot may avoid a failure, and throws the failure otherwise. */
    private ReadStop stopFor(StoreException failure, boolean hadSnapshot) {
        if (failure.kind() == StoreException.Kind.SNAPSHOT_EXPIRED) { // A damaged key was overwritten meanwhile.
            reading.requireTime();
        } else if (failure.kind() != StoreException.Kind.CORRUPTION || hadSnapshot) {
            throw failure;
        }
        return new ReadStop(ReadStop.Need.SNAPSHOT);
    }

    // ---- What a kind of read may do in its own way ----

    /** Returns whether the disk stage reads a snapshot. One entry alone needs none. */
    boolean needsSnapshot() {
        return needsSnapshot || reading.hasTime();
    }

    /** Returns whether the read names only one key. */
    boolean isOneKey() {
        return true;
    }

    /** Notes what else an attempt in the cache will miss. Returns whether the event loop should read all that. */
    boolean notesMisses(DirectReads reads) {
        return reads.hasMisses();
    }

    void runInPool(ReadPool.Step step) {
        reading.waitsFor(ReadRequest.Wait.DISK);
        reading.pool.run(reading.caller.tenant(), reading, step);
    }

    /** Returns the operations whose keys and rows an attempt reads. */
    List<Operation> operations() {
        return List.of();
    }

    /** Goes on after a stop at a key that is prepared, or that belongs to another shard. */
    void afterLockedKey(byte @Nullable [] key) {
        reading.afterPrepared(requireNonNull(key), this::cacheStage);
    }

    /** Goes on when the memory is free that a {@link ReadView} has lacked. */
    void afterWorkMemory() {
        diskStage();
    }

    // ---- For attempts ----

    /** Returns the keys of an attempt on disk. */
    final StoredKeys keys(@Nullable Snapshot snapshot) {
        return snapshot == null ? reading.store.reader().newest() : reading.replica.keys(snapshot);
    }

    /** An attempt with several reads lets its keys {@linkplain StoredKeys#reportMisses report} here. */
    @Override
    public final boolean missed(Miss miss) {
        named = named == null ? new NamedReads(List.of(), operations()) : named;
        return named.missed(miss);
    }

    /** Returns the size of the values that the event loop has read for this read. */
    final long directBytes() {
        return direct == null ? 0 : direct.bytes();
    }

    final boolean hasMemory(long bytes) {
        return bytes <= reservedBytes;
    }

    /** Stops the attempt unless the request has reserved so many bytes. */
    final void requireMemory(long bytes) {
        if (!hasMemory(bytes)) {
            throw ReadStop.forMemory(bytes);
        }
    }
}
