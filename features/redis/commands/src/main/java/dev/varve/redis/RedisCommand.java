package dev.varve.redis;

import java.util.Set;

/**
 * A command that works on keys. Clients, transactions and scripts call the same function.
 *
 * @param name in small letters
 * @param arity the number of arguments, the name included; negative for a minimum
 * @param category of the command's {@link Family}
 */
public record RedisCommand(String name, int arity, Keys keys, Set<Flag> flags, String category, Function function) {

    /** A property of a command. */
    public enum Flag {
        /** May change keys. */
        WRITE,
        /** Changes nothing, so that any node can run it on a snapshot. */
        READ_ONLY,
        /** May add data. */
        DENY_OOM,
        /** Takes constant or logarithmic time in Redis. */
        FAST,
        /** May wait for data, outside transactions and scripts. Its function never waits. */
        BLOCKING,
        /** Removes what it returns, so that its reply must survive a change of the leader. */
        TAKES,
        /** Scripts may not call it. */
        NO_SCRIPT,
        /** Is in Redis's category of commands that can be slow or destructive. */
        DANGEROUS
    }

    /** Carries out a command. It knows nothing of threads, disks or replication. */
    @FunctionalInterface
    public interface Function {

        /**
         * Carries out the command, and writes one reply.
         *
         * @throws CommandException if the command is refused. It has then changed nothing, and written no reply
         */
        void run(Call call, ReplyWriter out);
    }

    public boolean has(Flag flag) {
        return flags.contains(flag);
    }

    /** Returns whether consumers of a queue use the command, so that a full quota must leave it some room. */
    public boolean takesItems() {
        return has(Flag.TAKES) && !name.equals("getset"); // It brings a new value.
    }

    /** Returns whether the command takes so many arguments. */
    public boolean accepts(int arguments) {
        return arity >= 0 ? arguments == arity : arguments >= -arity;
    }
}
