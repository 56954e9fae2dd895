package dev.varve.redis;

import dev.varve.redis.types.Names;
import java.util.ArrayList;
import java.util.List;

/**
 * The function of a command that looks up the members or fields that it names, in its only key.
 *
 * @param after how many arguments follow the last name
 * @param step the distance between two names
 */
record MemberFunction(RedisCommand.Function function, int after, int step) implements RedisCommand.Function {

    /** For a command whose arguments behind the key are all names. */
    static MemberFunction ofNames(RedisCommand.Function function) {
        return new MemberFunction(function, 0, 1);
    }

    /** For a command with a value behind each name. */
    static MemberFunction ofFields(RedisCommand.Function function) {
        return new MemberFunction(function, 1, 2);
    }

    /** For a command with a score before each name. An option may be taken for a name, which does no harm. */
    static MemberFunction ofScores(RedisCommand.Function function) {
        return new MemberFunction(function, 0, 2);
    }

    /** Returns the suffixes of the rows of the last names, in their order. Leaves out long names, which take time. */
    List<byte[]> suffixes(Arguments arguments, int countMax) {
        List<byte[]> suffixes = new ArrayList<>(1);
        int last = arguments.size() - 1 - after;
        for (int i = last; i > 1 && i > last - (long) step * countMax; i -= step) {
            if (!Names.isLong(arguments.bytes(i))) {
                suffixes.add(Names.suffix(arguments.bytes(i)));
            }
        }
        return suffixes.reversed();
    }

    @Override
    public void run(Call call, ReplyWriter out) {
        function.run(call, out);
    }
}
