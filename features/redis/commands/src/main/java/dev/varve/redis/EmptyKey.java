package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import java.util.Set;

/** The store has no empty key. So that key counts as absent, and only a command that could create it is refused. */
public final class EmptyKey {

    /** These commands read their first key, and create only their second. */
    private static final Set<String> MOVES = Set.of(
            "rename",
            "renamenx",
            "copy",
            "smove",
            "lmove",
            "blmove",
            "rpoplpush",
            "brpoplpush",
            "sort",
            "georadius",
            "georadiusbymember");

    /** These commands can need memory, but only for a key that exists. */
    private static final Set<String> EDITS =
            Set.of("lpushx", "rpushx", "linsert", "lset", "xsetid", "hexpire", "hpexpire", "hexpireat", "hpexpireat");

    private static final String REFUSAL = "ERR the key is empty. Varve needs a key of at least one byte";

    private EmptyKey() {}

    /**
     * Checks a command whose arguments have the right number.
     *
     * @throws CommandException if it could create the empty key
     */
    public static void check(RedisCommand command, Arguments arguments) {
        if (!command.has(Flag.WRITE) || !hasEmptyArgument(arguments)) {
            return;
        }
        int[] indexes = command.keys().indexes(arguments);
        for (int i = 0; i < indexes.length; i++) {
            if (arguments.bytes(indexes[i]).length == 0 && mayCreate(command, i)) {
                throw new CommandException(REFUSAL);
            }
        }
    }

    private static boolean hasEmptyArgument(Arguments arguments) {
        for (int i = 1; i < arguments.size(); i++) {
            if (arguments.bytes(i).length == 0) {
                return true;
            }
        }
        return false;
    }

    /** @param position that of a key among the command's keys */
    private static boolean mayCreate(RedisCommand command, int position) {
        if (command.name().equals("xgroup")) { // MKSTREAM creates the key, and without it an absent key is an error.
            return true;
        }
        return MOVES.contains(command.name())
                ? position > 0
                : command.has(Flag.DENY_OOM)
                        && position < command.keys().changedMax()
                        && !EDITS.contains(command.name());
    }
}
