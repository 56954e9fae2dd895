package dev.varve.service;

import org.jspecify.annotations.Nullable;

/** Ends an attempt of a {@link StagedRead}, and says what it lacks. It is an error, so that no script catches it. */
final class ReadStop extends Error {

    private static final long serialVersionUID = 1L;

    enum Need {
        /** An entry that is not in memory. */
        DISK,
        /** A thread of the read pool: for a scan, or much work. */
        THREAD,
        /** A snapshot, since a write has come between the reads, or an entry is damaged. */
        SNAPSHOT,
        /** More memory for the answer. */
        MEMORY,
        /** More {@link ReadMemory}. */
        WORK_MEMORY,
        /** The decision of the log whether a key has expired. */
        TIME,
        /** The same for a field of a hash. */
        PRESENT_TIME,
        /** Another shard, or the finish of a spanning write. */
        SHARDS
    }

    final Need need;

    /** The bytes of {@link Need#MEMORY}, or the latest deadline that {@link Need#TIME} must decide. */
    final long amount;

    /** The key that needs {@link Need#SHARDS}, if there is one. */
    final byte @Nullable [] key;

    ReadStop(Need need) {
        this(need, Long.MAX_VALUE, null);
    }

    private ReadStop(Need need, long amount, byte @Nullable [] key) {
        super("the read has to wait", null, false, false);
        this.need = need;
        this.amount = amount;
        this.key = key;
    }

    static ReadStop forMemory(long bytes) {
        return new ReadStop(Need.MEMORY, bytes, null);
    }

    static ReadStop forTime(long deadlineMicros) {
        return new ReadStop(Need.TIME, deadlineMicros, null);
    }

    static ReadStop atKey(byte[] key) {
        return new ReadStop(Need.SHARDS, 0, key);
    }
}
