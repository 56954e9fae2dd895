package dev.varve.redis.types;

/** An end of a list or of a sorted set. */
public enum End {
    /** The left end of a list, or the lowest score. */
    FIRST,
    /** The right end of a list, or the highest score. */
    LAST;

    public End opposite() {
        return this == FIRST ? LAST : FIRST;
    }

    /** Returns the direction from this end towards the other one: 1 or -1. */
    int inwards() {
        return this == FIRST ? 1 : -1;
    }
}
