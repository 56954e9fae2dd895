package dev.varve.redis;

import dev.varve.redis.types.End;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.function.Consumer;

/**
 * A pop from the first of several keys that exists.
 *
 * @param endOfKeys the index behind the last key
 * @param count how many elements to pop at most
 */
record MultiPop(int firstKey, int endOfKeys, End end, long count) {

    /** The keys of {@code BLPOP} and its like. */
    static final Keys KEYS_BEFORE_TIMEOUT = Keys.range(1, -2, 1);

    /** Parses {@code key... timeout}. */
    static MultiPop ofOne(Arguments arguments, End end) {
        Timeouts.millis(arguments, arguments.size() - 1);
        return new MultiPop(1, arguments.size() - 1, end, 1);
    }

    /**
     * Parses {@code [timeout] numkeys key... end [COUNT count]}.
     *
     * @param first the word for the first end
     * @param last the word for the last end
     */
    static MultiPop parse(Arguments arguments, boolean hasTimeout, String first, String last) {
        int firstKey = hasTimeout ? 3 : 2;
        long keys = Counts.ofKeys(arguments, firstKey - 1);
        if (keys >= arguments.size() - firstKey) {
            throw CommandException.syntax();
        }
        int endOfKeys = firstKey + (int) keys;
        End end = end(arguments, endOfKeys, first, last);
        long count = 1;
        int next = endOfKeys + 1;
        if (next + 1 < arguments.size() && arguments.is(next, "COUNT")) {
            count = Counts.atLeast(arguments, next + 1, 1, "count should be greater than 0");
            next += 2;
        }
        if (next < arguments.size()) {
            throw CommandException.syntax();
        } else if (hasTimeout) {
            Timeouts.millis(arguments, 1);
        }
        return new MultiPop(firstKey, endOfKeys, end, count);
    }

    /** Returns the end that an argument names by one of two words. */
    static End end(Arguments arguments, int index, String first, String last) {
        if (!arguments.is(index, first) && !arguments.is(index, last)) {
            throw CommandException.syntax();
        }
        return arguments.is(index, first) ? End.FIRST : End.LAST;
    }

    /**
     * Replies with an array that begins with the first key that exists, or with nil.
     *
     * @param length of that array
     * @param pop pops from the key, and writes the rest of the array
     */
    void reply(Call call, ReplyWriter out, KeyType type, KeyEvent event, int length, Consumer<Rows> pop) {
        for (int i = firstKey; i < endOfKeys; i++) {
            Rows rows = call.rows(i, type);
            if (rows != null) {
                out.array(length);
                out.bulk(call.bytes(i));
                pop.accept(rows);
                call.emit(event, i);
                return;
            }
        }
        out.nilArray();
    }
}
