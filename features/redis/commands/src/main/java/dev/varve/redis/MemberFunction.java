package dev.varve.redis;

import dev.varve.redis.types.Names;
import dev.varve.sequencer.collections.HashRows;
import java.util.AbstractList;
import java.util.List;
import java.util.Objects;

/**
 * The function of a command that looks up the members or fields that it names, in its only key.
 *
 * @param after how many arguments follow the last name
 * @param step the distance between two names
 * @param rowsPerName 2 if the command also looks up the deadline of each field, and otherwise 1
 */
record MemberFunction(RedisCommand.Function function, int after, int step, int rowsPerName)
        implements RedisCommand.Function {

    /** For a command whose arguments behind the key are all names. */
    static MemberFunction ofNames(RedisCommand.Function function) {
        return new MemberFunction(function, 0, 1, 1);
    }

    /** For a command with a value behind each name. */
    static MemberFunction ofFields(RedisCommand.Function function) {
        return new MemberFunction(function, 1, 2, 1);
    }

    /** For a command with a score before each name. An option may be taken for a name, which does no harm. */
    static MemberFunction ofScores(RedisCommand.Function function) {
        return new MemberFunction(function, 0, 2, 1);
    }

    /** For a command on the deadlines of fields. The arguments before the fields are taken for names too. */
    MemberFunction withDeadlines() {
        return new MemberFunction(function, after, step, 2);
    }

    /**
     * Returns a view of the suffixes of the rows of the last names, in their order. The digest of a long name takes
     * time, so the suffix of no row stands for it.
     */
    List<byte[]> suffixes(Arguments arguments, int countMax) {
        int last = arguments.size() - 1 - after;
        int count = Math.clamp(Math.ceilDiv(last - 1, step), 0, countMax / rowsPerName);
        return new AbstractList<>() {
            @Override
            public byte[] get(int index) {
                int number = Objects.checkIndex(index, size()) / rowsPerName;
                byte[] name = arguments.bytes(last - step * (count - 1 - number));
                if (Names.isLong(name)) {
                    return new byte[0];
                }
                boolean isDeadline = rowsPerName == 2 && index % 2 == 0;
                return isDeadline ? HashRows.deadlineSuffix(Names.suffix(name)) : Names.suffix(name);
            }

            @Override
            public int size() {
                return count * rowsPerName;
            }
        };
    }

    @Override
    public void run(Call call, ReplyWriter out) {
        function.run(call, out);
    }
}
