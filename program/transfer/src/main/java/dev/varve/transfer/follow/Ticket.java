package dev.varve.transfer.follow;

import dev.varve.transfer.Prefix;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.util.Arrays;
import java.util.List;

/**
 * Lets a step take effect once, although it cannot share a write with the position. A write across shards has a limit,
 * and one command can exceed that: a trim of a long list, for example. A ticket is a key right behind that of the step,
 * and so in its shard.
 *
 * <ol>
 *   <li>One write creates the ticket, and names it in the position.
 *   <li>One write within the shard applies the step, unless the ticket is used, and marks it as used.
 *   <li>One write deletes the ticket, and advances the position.
 * </ol>
 */
record Ticket(byte[] key) {

    private static final byte[] SUFFIX = Move.bytes("\0varve-move");

    /**
     * The last key is the ticket. The arguments are its value while it is unused, and the words of the step. The reply
     * is 0 for success, -1 for another ticket, or the error of the step.
     */
    private static final String SCRIPT = """
            local ticket = KEYS[#KEYS]
            local state = redis.call('GET', ticket)
            if state ~= ARGV[1] then return state == 'used' and 0 or -1 end
            local reply = redis.pcall(unpack(ARGV, 2))
            if type(reply) == 'table' and reply.err then return reply end
            redis.call('SET', ticket, 'used')
            return 0
            """;

    /** Redis has one code for all limits. If a step has exceeded another one, it is refused again with its ticket. */
    static boolean mayHelp(Step step, Refusal refusal) {
        return refusal.message().startsWith("ERR ") && !step.keys().isEmpty();
    }

    static Ticket of(Step step) {
        return new Ticket(Prefix.add(step.keys().getFirst(), SUFFIX));
    }

    static boolean isKey(byte[] key) {
        return key.length > SUFFIX.length
                && Arrays.equals(key, key.length - SUFFIX.length, key.length, SUFFIX, 0, SUFFIX.length);
    }

    /** The value is the position that names the ticket, so a late request cannot use a later ticket of the same key. */
    Step creation(Position naming) {
        return new Step(Rewriter.of("SET", key, naming.text()), List.of(key), false);
    }

    /** Returns the command that applies a step. */
    List<byte[]> use(Position naming, Step step) {
        List<byte[]> command = Rewriter.of("EVAL", SCRIPT, step.keys().size() + 1);
        command.addAll(step.keys());
        command.addAll(Rewriter.of(key, naming.text()));
        command.addAll(step.words());
        return command;
    }

    Step deletion() {
        return new Step(Rewriter.of("DEL", key), List.of(key), false);
    }
}
