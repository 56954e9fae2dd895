/**
 * Redis's format for values, as {@code DUMP} and RDB files have it. The package knows no commands.
 *
 * <ul>
 *   <li>{@link dev.varve.redis.rdb.Payload} adds and checks the version and the checksum of a dump.
 *   <li>{@link dev.varve.redis.rdb.RdbFile} reads the keys of a whole file.
 *   <li>{@link dev.varve.redis.rdb.RdbVersions} says which versions are known completely.
 *   <li>{@link dev.varve.redis.rdb.ValueReader} reads a value item by item, in every encoding of Redis 2.8 to 8.8 and
 *       of Valkey 9. Its memory does not grow with the value, except for the pending entries of one consumer group.
 *   <li>{@link dev.varve.redis.rdb.ValueWriter} writes the oldest encoding that can hold the value.
 * </ul>
 *
 * <p>No input is trusted. A length is checked against the rest of the input, and reported to the caller's count of
 * memory, before an array is allocated. Any flaw ends in an {@link dev.varve.redis.rdb.RdbException}. No class is
 * thread-safe.
 */
@NullMarked
package dev.varve.redis.rdb;

import org.jspecify.annotations.NullMarked;
