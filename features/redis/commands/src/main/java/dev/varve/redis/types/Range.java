package dev.varve.redis.types;

import java.util.Arrays;

/** Which members of a sorted set are meant: those between two scores, or those between two names. */
public sealed interface Range {

    /** All members. */
    Range ALL = new Scores(Double.NEGATIVE_INFINITY, false, Double.POSITIVE_INFINITY, false);

    /** The members between two scores. */
    record Scores(double min, boolean minExcluded, double max, boolean maxExcluded) implements Range {}

    /** The members between two names, which are compared by their unsigned bytes. */
    record Lexical(Border min, Border max) implements Range {

        boolean contains(byte[] name) {
            return min.isBelow(name) && !max.isBelow(name);
        }
    }

    /**
     * A border between names.
     *
     * @param side where the border lies
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Border(Side side, byte[] name) {

        public static final Border BELOW_ALL = new Border(Side.BELOW_NAME, new byte[0]);
        public static final Border ABOVE_ALL = new Border(Side.ABOVE_ALL, new byte[0]);

        boolean isBelow(byte[] other) {
            return switch (side) {
                case BELOW_NAME -> Arrays.compareUnsigned(name, other) <= 0;
                case ABOVE_NAME -> Arrays.compareUnsigned(name, other) < 0;
                case ABOVE_ALL -> false;
            };
        }
    }

    /** Where a {@link Border} lies. */
    enum Side {
        BELOW_NAME,
        ABOVE_NAME,
        ABOVE_ALL
    }
}
