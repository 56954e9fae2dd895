package dev.varve.redis.geo;

import static dev.varve.redis.geo.Point.EARTH_RADIUS_METERS;
import static dev.varve.redis.geo.Point.RADIANS_PER_DEGREE;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * A circle or a box around a point.
 *
 * @param eastMeters how far it reaches to the east and to the west
 * @param northMeters how far it reaches to the north and to the south
 */
public record Area(Point centre, boolean isBox, double eastMeters, double northMeters) {

    /** Half the equator on a Mercator map. */
    private static final double HALF_MAP_METERS = 20037726.37;

    /** The steps to the east and to the north. Programs rely on this order of Redis in results that are not sorted. */
    private static final int[][] NEIGHBOURS = {
        {0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}
    };

    /** Returns the distance of a point from the centre, or -1 if it lies outside. */
    public double metersTo(Point point) {
        if (!isBox) {
            double meters = centre.metersTo(point);
            return meters <= eastMeters ? meters : -1;
        }
        boolean isInside = point.metersToLatitude(centre.latitude()) <= northMeters
                && point.metersTo(new Point(centre.longitude(), point.latitude())) <= eastMeters;
        return isInside ? centre.metersTo(point) : -1;
    }

    /** Returns the cell of the centre, and those of its eight neighbours that the area reaches. */
    public Set<Cell> cells() {
        double height = northMeters / EARTH_RADIUS_METERS / RADIANS_PER_DEGREE;
        double polarEdge = Math.abs(centre.latitude()) + height;
        double width = eastMeters / EARTH_RADIUS_METERS / Math.cos(polarEdge * RADIANS_PER_DEGREE) / RADIANS_PER_DEGREE;
        double west = centre.longitude() - width;
        double east = centre.longitude() + width;
        double south = centre.latitude() - height;
        double north = centre.latitude() + height;

        Cell middle = Cell.around(centre, depth());
        if (middle.depth() > 1
                && (middle.neighbour(-1, 0).west() > west
                        || middle.neighbour(1, 0).east() < east
                        || middle.neighbour(0, -1).south() > south
                        || middle.neighbour(0, 1).north() < north)) {
            middle = Cell.around(centre, middle.depth() - 1);
        }
        Set<Cell> cells = new LinkedHashSet<>();
        for (int[] step : NEIGHBOURS) {
            boolean isBeyond = (step[0] < 0 && middle.west() < west)
                    || (step[0] > 0 && middle.east() > east)
                    || (step[1] < 0 && middle.south() < south)
                    || (step[1] > 0 && middle.north() > north);
            if (!isBeyond || middle.depth() == 1) {
                cells.add(middle.neighbour(step[0], step[1]));
            }
        }
        return cells;
    }

    /** Returns the depth of cells that are a few times as wide as the area. Cells get narrow towards the poles. */
    private int depth() {
        double meters = isBox ? Math.hypot(eastMeters, northMeters) : eastMeters;
        int depth = -1;
        for (; meters < HALF_MAP_METERS && depth < Cell.DEPTH_MAX + 2; meters *= 2) {
            depth++;
        }
        double latitude = Math.abs(centre.latitude());
        return Math.clamp(depth - (latitude > 80 ? 2 : latitude > 66 ? 1 : 0), 1, Cell.DEPTH_MAX);
    }
}
