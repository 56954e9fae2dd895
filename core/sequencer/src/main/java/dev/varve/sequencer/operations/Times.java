package dev.varve.sequencer.operations;

import java.util.function.ToLongFunction;

/**
 * The time at which the leader decides a write, by both of its clocks.
 *
 * @param clusterMicros cluster time, by which keys expire
 * @param wallMicros the leader's wall clock
 * @param offsetMicros turns a key's deadline into the point in time that clients give and get. Unlike the difference
 *     of the clocks, it is the same on all nodes while their clocks are right
 */
public record Times(long clusterMicros, long wallMicros, long offsetMicros) {

    /** A deadline is converted twice, and then rounded to milliseconds. Both errors must stay below a half. */
    private static final long GAP_MICROS_MAX = 200;

    private static final int READS_MAX = 4;

    /** Creates times whose offset is the difference of the clocks. */
    public Times(long clusterMicros, long wallMicros) {
        this(clusterMicros, wallMicros, wallMicros - clusterMicros);
    }

    /** Converts the deadline of a key into the point in time that clients get, in milliseconds since 1970. */
    public long wallMillisAt(long deadlineMicros) {
        long micros = offsetMicros > 0 && deadlineMicros > Long.MAX_VALUE - offsetMicros
                ? Long.MAX_VALUE
                : deadlineMicros + offsetMicros;
        return micros / 1000 + (micros % 1000 >= 500 ? 1 : 0);
    }

    /**
     * Reads both clocks of a node at one moment. If the thread has paused between them, it reads them again, since the
     * pause would shift each converted time.
     */
    public static <T> Times read(T node, ToLongFunction<T> clusterClock, ToLongFunction<T> wallClock) {
        long before = wallClock.applyAsLong(node);
        for (int reads = 1; ; reads++) {
            long cluster = clusterClock.applyAsLong(node);
            long wall = wallClock.applyAsLong(node);
            if (wall - before <= GAP_MICROS_MAX || reads == READS_MAX) {
                return new Times(cluster, wall);
            }
            before = wall;
        }
    }
}
