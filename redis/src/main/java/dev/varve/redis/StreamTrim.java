package dev.varve.redis;

import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import org.jspecify.annotations.Nullable;

/** The options of {@code XADD} and {@code XTRIM} that remove the oldest entries. */
final class StreamTrim {

    private static final long DEFAULT_LIMIT = 100L * Stream.BLOCK_ENTRIES;
    private static final long NOT_GIVEN = -1;

    private long lengthMax = NOT_GIVEN;
    private @Nullable StreamId idMin;
    private long limit = NOT_GIVEN;
    private boolean approximate;

    /** Reads an option. Returns the index of the next argument, or the same index if this is no option of trimming. */
    int read(Arguments arguments, int index) {
        if (index + 1 == arguments.size()) {
            return index;
        }
        if (arguments.is(index, "LIMIT")) {
            limit = notNegative(arguments, index + 1, "LIMIT");
            return index + 2;
        }
        boolean byLength = arguments.is(index, "MAXLEN");
        if (!byLength && !arguments.is(index, "MINID")) {
            return index;
        }
        if (isGiven()) {
            throw syntax("MAXLEN and MINID options at the same time are not compatible");
        }
        int value = index + 1;
        if (value + 1 < arguments.size() && (arguments.is(value, "~") || arguments.is(value, "="))) {
            approximate = arguments.is(value++, "~");
        }
        if (byLength) {
            lengthMax = notNegative(arguments, value, "MAXLEN");
        } else {
            idMin = StreamArguments.id(arguments, value);
        }
        return value + 1;
    }

    private static long notNegative(Arguments arguments, int index, String option) {
        long number = arguments.number(index);
        if (number < 0) {
            throw new CommandException("ERR The " + option + " argument must be >= 0.");
        }
        return number;
    }

    private boolean isGiven() {
        return lengthMax != NOT_GIVEN || idMin != null;
    }

    /** Checks that the options fit together. */
    void check(boolean required) {
        if (limit > 0 && !isGiven()) {
            throw syntax("LIMIT cannot be used without specifying a trimming strategy");
        } else if (required && !isGiven()) {
            throw syntax("XTRIM must be called with a trimming strategy");
        } else if (limit != NOT_GIVEN && !approximate) {
            throw syntax("LIMIT cannot be used without the special ~ option");
        }
    }

    private static CommandException syntax(String reason) {
        return new CommandException("ERR syntax error, " + reason);
    }

    /** Trims a stream, and returns the number of entries that it has removed. */
    long apply(Stream stream) {
        long removedMax = limit == NOT_GIVEN ? DEFAULT_LIMIT : limit == 0 ? Long.MAX_VALUE : limit;
        if (idMin != null) {
            return approximate ? stream.trimBlocksToId(idMin, removedMax) : stream.trimToId(idMin);
        } else if (lengthMax != NOT_GIVEN) {
            return approximate ? stream.trimBlocksToLength(lengthMax, removedMax) : stream.trimToLength(lengthMax);
        }
        return 0;
    }
}
