package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.Plan;
import dev.varve.redis.Task;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Commands that change the connection or the node do so when they are planned. A transaction with watched keys may not
 * run at all, so it plans them only when it writes its reply.
 */
final class DeferredCommands {

    /** None of them has an operation on keys. Their readers are deferred too, so that they see the changes in order. */
    private static final Set<String> NAMES = Set.of(
            "bgrewriteaof",
            "bgsave",
            "client",
            "config",
            "lastsave",
            "latency",
            "readonly",
            "readwrite",
            "save",
            "slowlog");

    private DeferredCommands() {}

    /** Plans a command of a transaction with watched keys. */
    static Task plan(RespConnection connection, CommandQueue.Queued queued, Supplier<Task> planner) {
        String name = queued.command().name();
        Arguments arguments = queued.arguments();
        if (name.equals("script") && arguments.is(1, "FLUSH")) { // It would also remove the scripts of later commands.
            return Plan.reply(out -> out.error("ERR SCRIPT FLUSH cannot be part of a transaction with watched keys"));
        } else if (!NAMES.contains(name) || (name.equals("client") && arguments.is(1, "CACHING"))) {
            return planner.get(); // CLIENT CACHING concerns only the reads of this transaction.
        }
        connection.awaitAnswers();
        return new Plan(
                List.of(),
                (results, times, out) ->
                        planner.get().plan(Task.Form.CALL).reply().write(results, times, out));
    }
}
