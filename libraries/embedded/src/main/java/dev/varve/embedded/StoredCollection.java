package dev.varve.embedded;

/**
 * A key that holds a collection, which a Redis client of a server has created. The array is not copied.
 *
 * @param type {@code hash}, {@code set}, {@code list}, {@code zset} or {@code stream}
 * @param size the number of fields, members or elements, or of a stream's entries
 * @param revision the revision of the write that has changed it last
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record StoredCollection(byte[] key, String type, long size, long revision) {}
