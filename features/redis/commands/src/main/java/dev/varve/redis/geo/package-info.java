/**
 * The geometry of the {@code GEO} commands. A {@link dev.varve.redis.geo.Point} is stored as the score of a member of a
 * sorted set. That score is a geohash, so each {@link dev.varve.redis.geo.Cell} of the map is one range of scores. An
 * {@link dev.varve.redis.geo.Area} names the cells that a search must read. All types are immutable.
 */
@NullMarked
package dev.varve.redis.geo;

import org.jspecify.annotations.NullMarked;
