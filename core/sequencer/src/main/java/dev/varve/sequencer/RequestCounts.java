package dev.varve.sequencer;

import java.util.HashMap;
import java.util.Map;

/**
 * The number of remembered requests of each user, in the newest generation and the one before. Only users with such
 * requests take memory. Not thread-safe.
 */
final class RequestCounts {

    private long generation;
    private Map<String, Long> newest = new HashMap<>();
    private Map<String, Long> before = new HashMap<>();

    /** Returns the newest generation. */
    long generation() {
        return generation;
    }

    /** Moves on to a generation, if it is newer, and drops the counts of the generations that are forgotten. */
    void enter(long present) {
        if (present > generation) {
            before = present == generation + 1 ? newest : new HashMap<>();
            newest = new HashMap<>();
            generation = present;
        }
    }

    /** Returns the number of a user's requests in both generations. */
    long of(String user) {
        return newest.getOrDefault(user, 0L) + before.getOrDefault(user, 0L);
    }

    /** Changes a count, but not below 0. Does nothing if the generation is not one of the two. */
    void add(long to, String user, long rows) {
        if (to == generation || to == generation - 1) {
            (to == generation ? newest : before).compute(user, (_, known) -> {
                long sum = (known == null ? 0 : known) + rows;
                return sum > 0 ? Long.valueOf(sum) : null;
            });
        }
    }

    /** Returns a copy of the counts of a generation. */
    Map<String, Long> copy(long of) {
        return Map.copyOf(of == generation ? newest : of == generation - 1 ? before : Map.of());
    }
}
