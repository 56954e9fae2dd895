package dev.varve.systemtests.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/**
 * Gives each node a wall clock with its own offset, and a clock of elapsed time with its own rate, by a library that it
 * preloads. Cluster time follows both clocks. The JVM's timed waits use a third one, which stays true.
 */
final class SkewedClocks {

    /** The difference between the first and the last wall clock. */
    static final int SPREAD_MILLIS = 500;

    /** The fastest clock gains this many microseconds in a second, and the slowest loses them. */
    private static final int DRIFT_PPM = 100;

    private static final String SOURCE = """
            #define _GNU_SOURCE
            #include <dlfcn.h>
            #include <stdlib.h>
            #include <time.h>

            static int (*next)(clockid_t, struct timespec *);
            static long offset_nanos, drift_ppm;

            __attribute__((constructor)) static void init(void) {
                offset_nanos = atol(getenv("CLOCK_OFFSET_NANOS"));
                drift_ppm = atol(getenv("CLOCK_DRIFT_PPM"));
                next = dlsym(RTLD_NEXT, "clock_gettime");
            }

            int clock_gettime(clockid_t clock, struct timespec *time) {
                if (!next) init();
                int result = next(clock, time);
                if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME)) {
                    long nanos = time->tv_sec * 1000000000 + time->tv_nsec;
                    nanos += clock == CLOCK_REALTIME ? offset_nanos : (__int128) nanos * drift_ppm / 1000000;
                    time->tv_sec = nanos / 1000000000;
                    time->tv_nsec = nanos % 1000000000;
                }
                return result;
            }
            """;

    private final List<Path> library;
    private final List<String> byOffset;
    private final List<String> byRate;

    /** Builds the library, and draws the order of the clocks. */
    SkewedClocks(Tools tools, List<String> nodes, long seed) throws IOException, InterruptedException {
        this.library = tools.library("skewed-clocks", SOURCE);
        if (library.isEmpty()) {
            throw new IOException("skewed clocks need gcc and libc6-dev");
        }
        this.byOffset = new ArrayList<>(nodes);
        this.byRate = new ArrayList<>(nodes);
        Random random = new Random(seed);
        Collections.shuffle(byOffset, random);
        Collections.shuffle(byRate, random);
    }

    /** Returns the library that a node must preload, before any other that changes the time. */
    List<Path> library() {
        return library;
    }

    /** Returns the environment variables that the library needs in a node. */
    List<String> variables(String node) {
        return List.of(
                "CLOCK_OFFSET_NANOS=" + spread(byOffset, node, TimeUnit.MILLISECONDS.toNanos(SPREAD_MILLIS) / 2),
                "CLOCK_DRIFT_PPM=" + spread(byRate, node, DRIFT_PPM));
    }

    /** Spreads the nodes evenly from the negative limit to the positive one. */
    private static long spread(List<String> nodes, String node, long limit) {
        return 2 * limit * nodes.indexOf(node) / (nodes.size() - 1) - limit;
    }
}
