package dev.varve.redis;

import dev.varve.sequencer.operations.Numbers;

/** Arguments that count something, with the errors of Redis. */
final class Counts {

    private Counts() {}

    /** Returns a whole number that is not negative. */
    static long positive(Arguments arguments, int index) {
        return atLeast(arguments, index, 0, "value is out of range, must be positive");
    }

    /** Returns the number of keys that follow. */
    static long ofKeys(Arguments arguments, int index) {
        return atLeast(arguments, index, 1, "numkeys should be greater than 0");
    }

    /** Returns the limit of a counted intersection, for which 0 means none. */
    static long limit(Arguments arguments, int index) {
        long limit = atLeast(arguments, index, 0, "LIMIT can't be negative");
        return limit == 0 ? Long.MAX_VALUE : limit;
    }

    /** @param problem the error for a smaller number, and also for a text that is no number */
    static long atLeast(Arguments arguments, int index, long min, String problem) {
        Long number = Numbers.parse(arguments.bytes(index));
        if (number == null || number < min) {
            throw new CommandException("ERR " + problem);
        }
        return number;
    }

    /** Returns a whole number whose sign can be changed. */
    static long signed(Arguments arguments, int index) {
        long number = arguments.number(index);
        if (number == Long.MIN_VALUE) {
            throw new CommandException(
                    "ERR value is out of range, value must between " + -Long.MAX_VALUE + " and " + Long.MAX_VALUE);
        }
        return number;
    }
}
