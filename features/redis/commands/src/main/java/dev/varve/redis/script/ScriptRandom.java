package dev.varve.redis.script;

import dev.varve.lua.Frame;

/** {@code math.random} of one run. It is POSIX's {@code lrand48}, so a seed gives the numbers that Redis gives. */
final class ScriptRandom {

    private long state;

    ScriptRandom(long state) {
        this.state = state;
    }

    void seed(int seed) {
        state = (long) seed << 16 | 0x330E;
    }

    double next(Frame frame) {
        state = (state * 0x5DEECE66DL + 0xB) & 0xFFFF_FFFF_FFFFL;
        double fraction = (double) ((state >>> 17) % Integer.MAX_VALUE) / Integer.MAX_VALUE;
        if (frame.count() == 0) {
            return fraction;
        } else if (frame.count() > 2) {
            throw frame.error("wrong number of arguments");
        }
        int low = frame.count() == 1 ? 1 : (int) frame.integer(1);
        int high = (int) frame.integer(frame.count());
        if (low > high) {
            throw frame.badArgument(frame.count(), "interval is empty");
        }
        return Math.floor(fraction * (high - (double) low + 1)) + low;
    }
}
