package dev.varve.storage;

/**
 * The part of {@link StoreStats} that is known without waiting for background work.
 *
 * @param writes client writes committed since the store was opened
 * @param pendingBytes bytes of log in writes that wait for their commit
 * @param logBytes bytes of records in the log
 */
public record LogStats(long writes, long pendingBytes, long logBytes) {}
