package dev.varve.commands;

import dev.varve.commands.operations.Transaction;

/**
 * A change that depends on the state or the time when the leader decides its command. The log holds the result, a plain
 * put. The arrays are not copied.
 */
public sealed interface ComputedChange {

    /** Returns the key that is changed. */
    byte[] key();

    /**
     * Adds a number to a counter, and keeps the key's deadline. A counter is a signed 64-bit number as decimal text. A
     * missing key counts as 0. The command fails with {@link dev.varve.storage.StoreException.Kind#NOT_A_NUMBER} if the
     * value is anything else, and with {@link dev.varve.storage.StoreException.Kind#OUT_OF_RANGE} if the result would
     * not fit.
     */
    record Increment(byte[] key, long by) implements ComputedChange {}

    /**
     * Sets the value of a key that ends after a time.
     *
     * @param lifetimeMicros microseconds from now until the deadline of the key, at least 1. Now is when the leader
     *     receives the command
     */
    record ExpiringPut(byte[] key, byte[] value, long lifetimeMicros) implements ComputedChange {}

    /**
     * Reads a key for the operations of a transaction, which may change it. A command that has such a change has one
     * for each key of the transaction, and no others.
     *
     * @param writes whether an operation can change the key
     * @param needsValue whether an operation needs its value
     */
    record Involved(byte[] key, boolean writes, boolean needsValue, Transaction transaction)
            implements ComputedChange {}

    /**
     * Ends a key if this is still its deadline, and forgets the deadline otherwise. Only the leader makes this change,
     * and in a command of its own.
     *
     * @param foundMicros the present deadline of the key, or 0. It was read while the sequencer observed the key
     */
    record Expire(byte[] key, long deadlineMicros, long foundMicros) implements ComputedChange {}
}
