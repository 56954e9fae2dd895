package dev.varve.sharding.protocol;

/**
 * Names a lock within its shard. An attempt that loses a lock and takes it again gets another id, so it cannot rely on
 * what it has read before.
 *
 * @param term the term of the leader that has granted the lock
 */
public record LockId(long term, long number) {}
