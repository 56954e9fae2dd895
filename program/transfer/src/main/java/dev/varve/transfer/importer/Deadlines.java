package dev.varve.transfer.importer;

import java.util.List;

/** Sets the deadlines of stored keys as points in time, which no slow write postpones. Thread-safe. */
public interface Deadlines {

    /**
     * A deadline in milliseconds since 1970, by the clock of this machine.
     *
     * @param lateMillis by how much the stored one may be late. A key with any other deadline is from another client
     */
    record Deadline(byte[] key, long millis, long lateMillis) {}

    /** Throws a {@link dev.varve.transfer.TransferException} if the target cannot set them. */
    void set(List<Deadline> deadlines);
}
