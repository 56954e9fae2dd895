package dev.varve.redis.geo;

/** A place on the earth, in degrees. The earth is a sphere, with the radius that Redis uses. */
public record Point(double longitude, double latitude) {

    static final double LONGITUDE_MAX = 180;

    /** The edge of a square Mercator map. */
    static final double LATITUDE_MAX = 85.05112878;

    static final double EARTH_RADIUS_METERS = 6372797.560856;
    static final double RADIANS_PER_DEGREE = Math.PI / 180;

    private static final String BASE_32 = "0123456789bcdefghjkmnpqrstuvwxyz";

    /** Returns the middle of the smallest cell that a score stands for. */
    public static Point ofScore(double score) {
        Cell cell = Cell.ofHash((long) score);
        return new Point(
                Math.clamp((cell.west() + cell.east()) / 2, -LONGITUDE_MAX, LONGITUDE_MAX),
                Math.clamp((cell.south() + cell.north()) / 2, -LATITUDE_MAX, LATITUDE_MAX));
    }

    /** Returns whether the point has a score. Those near the poles have none. */
    public boolean isOnMap() {
        return Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX;
    }

    public long score() {
        return Cell.around(this, Cell.DEPTH_MAX).hash();
    }

    /** Returns the standard geohash, whose map reaches the poles. 52 bits fill only ten of its eleven characters. */
    public String geohash() {
        long hash = Cell.around(this, Cell.DEPTH_MAX, 90).hash();
        StringBuilder text = new StringBuilder();
        for (int shift = 2 * Cell.DEPTH_MAX - 5; shift >= 0; shift -= 5) {
            text.append(BASE_32.charAt((int) (hash >>> shift) & 31));
        }
        return text.append('0').toString();
    }

    /** Returns the distance along a great circle, by the haversine formula. */
    public double metersTo(Point other) {
        double across = Math.sin((other.longitude * RADIANS_PER_DEGREE - longitude * RADIANS_PER_DEGREE) / 2);
        if (across == 0) {
            return metersToLatitude(other.latitude);
        }
        double from = latitude * RADIANS_PER_DEGREE;
        double to = other.latitude * RADIANS_PER_DEGREE;
        double along = Math.sin((to - from) / 2);
        double haversine = along * along + Math.cos(from) * Math.cos(to) * across * across;
        return 2 * EARTH_RADIUS_METERS * Math.asin(Math.sqrt(Math.min(1, haversine)));
    }

    double metersToLatitude(double other) {
        return EARTH_RADIUS_METERS * Math.abs(other * RADIANS_PER_DEGREE - latitude * RADIANS_PER_DEGREE);
    }
}
