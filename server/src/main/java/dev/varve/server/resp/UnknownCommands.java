package dev.varve.server.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/**
 * Refuses commands that Varve does not have. The error always begins as in Redis, because clients that probe for a
 * command look for those words. For a command of Redis that is left out on purpose, it also says what is missing.
 */
final class UnknownCommands {

    /** What Varve lacks, by the commands that need it. */
    private static final Map<String, String> LEFT_OUT = new HashMap<>();

    static {
        add("moving keys to another server. Use DUMP and RESTORE", "restore-asking migrate");
        add("swapping databases. Use MOVE or RENAME", "swapdb");
        add("Redis's diagnostics. Use the metrics of the HTTP port", "debug pfdebug pfselftest");
        add("Redis's replication. Use varve cluster", "replicaof slaveof sync psync replconf failover");
        add("stopping the server by a command. Send it SIGTERM", "shutdown");
    }

    private UnknownCommands() {}

    private static void add(String missing, String commands) {
        for (String command : commands.split(" ", -1)) {
            LEFT_OUT.put(command, missing);
        }
    }

    static CommandException refusal(Arguments arguments) {
        String name = arguments.shown(0);
        String missing = LEFT_OUT.get(name.toLowerCase(Locale.ROOT));
        if (missing != null) {
            return new CommandException("ERR unknown command '" + name + "', since Varve does not support " + missing);
        }
        StringBuilder first = new StringBuilder();
        for (int i = 1; i < arguments.size() && first.length() < Arguments.SHOWN_CHARACTERS_MAX; i++) {
            String text = arguments.shown(i);
            int room = Arguments.SHOWN_CHARACTERS_MAX - first.length();
            first.append('\'').append(text, 0, Math.min(room, text.length())).append("' ");
        }
        return new CommandException("ERR unknown command '" + name + "', with args beginning with: " + first);
    }
}
