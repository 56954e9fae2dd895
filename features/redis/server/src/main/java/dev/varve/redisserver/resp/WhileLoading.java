package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * What happens to a command while the node opens its store, or does not know its users yet. A command that a loading
 * Redis answers never gets {@code LOADING}: clients send these when they connect, and take an error for fatal.
 */
enum WhileLoading {
    /** The command needs neither the store nor a user. */
    ANSWERED,
    /** The command waits for the store. If that takes the time of a request, the connection is closed. */
    WAITS,
    /** Like {@link #WAITS}, but for a shorter time, since the client may be looking for any node that answers. */
    WAITS_BRIEFLY,
    /** The command gets {@code LOADING}. */
    REFUSED;

    private static final long BRIEF_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The arguments must have passed {@link RespCommand#check}. */
    static WhileLoading of(RespCommand command, Arguments arguments) {
        String subcommand = command.subcommands().isEmpty() || arguments.size() == 1
                ? ""
                : arguments.text(1).toLowerCase(Locale.ROOT);
        if (subcommand.equals("help")) {
            return command.name().equals("sentinel") ? REFUSED : WAITS;
        }
        return switch (command.name()) {
            case "info", "select", "echo", "time", "role", "readonly", "readwrite", "command" -> ANSWERED;
            case "multi", "exec", "discard", "unwatch" -> ANSWERED;
            case "client" ->
                switch (subcommand) {
                    case "id", "getname", "setname", "setinfo", "reply", "capa", "no-evict", "no-touch" -> ANSWERED;
                    default -> WAITS;
                };
            case "auth", "hello", "cluster" -> WAITS_BRIEFLY;
            case "config", "acl", "slowlog", "latency", "pubsub", "publish", "spublish" -> WAITS;
            default -> command.flags().contains("loading") ? WAITS : REFUSED;
        };
    }

    /** Returns for how long the command waits; 0 if it does not. A single server has no other node to ask. */
    long waitNanos(long requestNanos, boolean isInCluster) {
        return switch (this) {
            case WAITS -> requestNanos;
            case WAITS_BRIEFLY -> isInCluster ? Math.min(BRIEF_NANOS, requestNanos) : requestNanos;
            case ANSWERED, REFUSED -> 0;
        };
    }
}
