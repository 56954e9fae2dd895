package dev.varve.storage;

/**
 * Metrics of the cache of hot keys, for the modules of the server.
 *
 * @param hits lookups that the cache answered
 * @param misses lookups that searched memtables and tables
 * @param bytes bytes of the cache that hold keys
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public record KeyCacheStats(long hits, long misses, long bytes) {}
