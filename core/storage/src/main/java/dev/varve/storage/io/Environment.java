package dev.varve.storage.io;

import dev.varve.storage.memory.Allocator;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.random.RandomGenerator;

/**
 * The outside world of a store: files, clocks, randomness and memory.
 *
 * @param files the file system of the store
 * @param ticker measures durations
 * @param wallClock the time of day; used only for the creation time of a store, for messages, and when a node starts to
 *     lead cluster time
 * @param random the source of identities, which must differ between stores
 * @param heapBytes the memory budget: the part of the heap from which the store and its replica derive their limits
 * @param witness lets tests see the decisions of a replica
 * @param allocator counts the large buffers of the node. Only a server's allocator has a limit
 * @param fileCache bounds the open tables and segments. The real environments of a process share one
 */
public record Environment(
        FileSystem files,
        Ticker ticker,
        InstantSource wallClock,
        RandomGenerator random,
        long heapBytes,
        Witness witness,
        Allocator allocator,
        FileCache fileCache) {

    /** Creates an environment whose allocator refuses nothing. */
    public Environment(
            FileSystem files,
            Ticker ticker,
            InstantSource wallClock,
            RandomGenerator random,
            long heapBytes,
            Witness witness) {
        this(files, ticker, wallClock, random, heapBytes, witness, Allocator.unlimited(), new FileCache());
    }

    /** Creates an environment without a witness. */
    public Environment(
            FileSystem files, Ticker ticker, InstantSource wallClock, RandomGenerator random, long heapBytes) {
        this(files, ticker, wallClock, random, heapBytes, Witness.NONE);
    }

    /** Creates the environment of the only store of this process, whose budget is the whole heap. */
    public Environment(FileSystem files, Ticker ticker, InstantSource wallClock, RandomGenerator random) {
        this(files, ticker, wallClock, random, Runtime.getRuntime().maxMemory());
    }

    public Environment witnessedBy(Witness other) {
        return new Environment(files, ticker, wallClock, random, heapBytes, other, allocator, fileCache);
    }

    /** Returns this environment with another allocator. */
    public Environment with(Allocator other) {
        return new Environment(files, ticker, wallClock, random, heapBytes, witness, other, fileCache);
    }

    /** Returns this environment with another file system. */
    public Environment with(FileSystem other) {
        return new Environment(other, ticker, wallClock, random, heapBytes, witness, allocator, fileCache);
    }

    /** Returns this environment with another cache of open files. */
    public Environment with(FileCache other) {
        return new Environment(files, ticker, wallClock, random, heapBytes, witness, allocator, other);
    }

    /** Returns the time of day in microseconds since 1970. */
    public long wallMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, wallClock.instant());
    }

    /** Returns the real environment. */
    public static Environment system() {
        RandomGenerator random =
                () -> new SecureRandom().nextLong(); // Created per draw, since few processes create a store.
        return new Environment(DiskFileSystem.instance(), Ticker.system(), InstantSource.system(), random)
                .with(FileCache.ofProcess());
    }
}
