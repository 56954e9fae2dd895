package dev.varve.redis.geo;

import static dev.varve.redis.geo.Point.LATITUDE_MAX;
import static dev.varve.redis.geo.Point.LONGITUDE_MAX;

/**
 * A rectangle of the map, after the map was halved {@code depth} times in both directions. Its hash interleaves the
 * bits of column and row, so the scores of all its points begin with that hash.
 *
 * @param column counts from the west
 * @param row counts from the south
 */
public record Cell(int depth, long column, long row) {

    /** The depth of scores. Their 52 bits fit a double. */
    static final int DEPTH_MAX = 26;

    private static final long ROW_BITS = 0x5555_5555_5555_5555L;

    static Cell around(Point point, int depth) {
        return around(point, depth, LATITUDE_MAX);
    }

    static Cell around(Point point, int depth, double latitudeMax) {
        return new Cell(
                depth, index(point.longitude(), LONGITUDE_MAX, depth), index(point.latitude(), latitudeMax, depth));
    }

    private static long index(double degrees, double max, int depth) {
        return (long) ((degrees + max) / (2 * max) * (1L << depth));
    }

    static Cell ofHash(long hash) {
        return new Cell(DEPTH_MAX, Long.compress(hash, ~ROW_BITS), Long.compress(hash, ROW_BITS));
    }

    long hash() {
        return Long.expand(column, ~ROW_BITS) | Long.expand(row, ROW_BITS);
    }

    /** Returns the lowest score within the cell. */
    public long firstScore() {
        return hash() << (2 * (DEPTH_MAX - depth));
    }

    /** Returns the exclusive end of the scores within the cell. */
    public long endScore() {
        return (hash() + 1) << (2 * (DEPTH_MAX - depth));
    }

    /** Returns the cell so many steps to the east and to the north. The map wraps around at all edges. */
    Cell neighbour(int east, int north) {
        return new Cell(depth, moved(column, east), moved(row, north));
    }

    private long moved(long index, int by) {
        return by == 0 ? index : (index + by) & ((1L << depth) - 1);
    }

    double west() {
        return edge(column, LONGITUDE_MAX);
    }

    double east() {
        return edge(column + 1, LONGITUDE_MAX);
    }

    double south() {
        return edge(row, LATITUDE_MAX);
    }

    double north() {
        return edge(row + 1, LATITUDE_MAX);
    }

    private double edge(long index, double max) {
        return -max + (double) index / (1L << depth) * (2 * max);
    }
}
