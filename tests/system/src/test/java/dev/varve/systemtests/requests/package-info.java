/**
 * Tests of every route and every Redis command: with each kind of user, with large input, with clients that wait,
 * and in a flood. They share the table {@link dev.varve.systemtests.requests.Requests}, which must have a row for
 * each entry of the server's own tables.
 *
 * <p>With {@code -Dvarve.shards} they run on a cluster with shards, whose boundaries lie inside their keys.
 * {@code -Dvarve.rows.only=REGEX} takes the rows that begin with a match.
 *
 * <p>{@code -Dvarve.requests.split=N} divides the rows between a run with shards and one without: the first gets one in
 * N. Both runs need the same {@code -Dvarve.sample}, and both get the few rows that clean up.
 */
@NullMarked
package dev.varve.systemtests.requests;

import org.jspecify.annotations.NullMarked;
