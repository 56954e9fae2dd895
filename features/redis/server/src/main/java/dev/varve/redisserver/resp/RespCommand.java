package dev.varve.redisserver.resp;

import dev.varve.http.metrics.OperationKind;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Keys;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommand.Flag;
import dev.varve.redis.Task;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A command that clients can send. The properties are those that {@code COMMAND INFO} shows.
 *
 * @param name in small letters
 * @param arity the number of arguments, the name included; negative for a minimum
 * @param categories for access control lists
 * @param planner null if no transaction can carry out the command
 * @param subcommands the number of arguments for each subcommand, as in {@code arity}; empty if there are none
 * @param kind the kind of operation, for the metrics
 * @param isOpen whether clients may send the command before they log in
 */
record RespCommand(
        String name,
        int arity,
        Keys keys,
        List<String> categories,
        List<String> flags,
        Handler handler,
        @Nullable Planner planner,
        Map<String, Integer> subcommands,
        OperationKind kind,
        boolean isOpen) {

    private RespCommand(
            String name,
            int arity,
            Keys keys,
            List<String> categories,
            List<String> flags,
            Handler handler,
            @Nullable Planner planner,
            Map<String, Integer> subcommands) {
        this(
                name,
                arity,
                keys,
                categories,
                flags,
                handler,
                planner,
                subcommands,
                kind(name, keys, flags),
                flags.contains("no_auth"));
    }

    /**
     * Creates a command.
     *
     * @param properties all but the handlers, in their order and separated by spaces. Lists are separated by commas,
     *     and {@code -} stands for an empty one. Each subcommand has its arity behind a colon
     */
    static RespCommand of(String properties, Handler handler, @Nullable Planner planner) {
        String[] parts = properties.split(" ", -1);
        return new RespCommand(
                parts[0],
                Integer.parseInt(parts[1]),
                keys(parts),
                list(parts[5]),
                list(parts[6]),
                handler,
                planner,
                parts.length == 7 ? Map.of() : subcommands(parts[7]));
    }

    private static Keys keys(String[] parts) {
        Keys keys = Keys.range(Integer.parseInt(parts[2]), Integer.parseInt(parts[3]), Integer.parseInt(parts[4]));
        return parts[6].contains("movablekeys") ? keys.andCounted(2) : keys; // As in EVAL.
    }

    /** Creates the command that calls a function. */
    static RespCommand of(RedisCommand command) {
        boolean writes = command.has(Flag.WRITE);
        List<String> flags = new ArrayList<>(List.of(writes ? "write" : "readonly"));
        List<String> categories = new ArrayList<>(List.of(writes ? "write" : "read"));
        categories.add(command.category().equals("keyspace") ? 0 : 1, command.category());
        categories.add(command.has(Flag.FAST) ? "fast" : "slow");
        addIf(command.has(Flag.BLOCKING), categories, "blocking");
        addIf(command.has(Flag.DANGEROUS), categories, "dangerous");
        addIf(command.has(Flag.DENY_OOM), flags, "denyoom");
        addIf(command.has(Flag.NO_SCRIPT), flags, "noscript");
        addIf(command.has(Flag.BLOCKING), flags, "blocking");
        addIf(command.has(Flag.FAST), flags, "fast");
        addIf(command.keys().finder() != null, flags, "movablekeys");
        Planner planner = (connection, arguments) -> connection.call(command, arguments);
        return new RespCommand(
                command.name(),
                command.arity(),
                command.keys(),
                categories,
                flags,
                running(planner),
                planner,
                Map.of());
    }

    private static void addIf(boolean applies, List<String> words, String word) {
        if (applies) {
            words.add(word);
        }
    }

    /** Returns this command with subcommands, which are checked before a transaction queues it. */
    RespCommand withSubcommands(String list) {
        return new RespCommand(name, arity, keys, categories, flags, handler, planner, subcommands(list));
    }

    /** Returns this command with further subcommands, which have a planner of their own. */
    RespCommand withSubcommands(String list, Planner own) {
        Map<String, Integer> added = subcommands(list);
        Map<String, Integer> all = new HashMap<>(subcommands);
        all.putAll(added);
        List<String> words = added.keySet().stream()
                .map(word -> word.toUpperCase(Locale.ROOT))
                .toList();
        Planner others = Objects.requireNonNull(planner, name);
        Planner planning =
                (connection, arguments) -> (names(arguments, words) ? own : others).plan(connection, arguments);
        Handler planned = running(own);
        Handler handling = (connection, request, arguments) ->
                (names(arguments, words) ? planned : handler).handle(connection, request, arguments);
        return new RespCommand(name, arity, keys, categories, flags, handling, planning, all);
    }

    private static boolean names(Arguments arguments, List<String> subcommands) {
        for (int i = 0; i < subcommands.size() && arguments.size() > 1; i++) {
            if (arguments.is(1, subcommands.get(i))) {
                return true;
            }
        }
        return false;
    }

    /** Returns this command with another handler. Transactions still use its planner. */
    RespCommand handledBy(Handler other) {
        return new RespCommand(name, arity, keys, categories, flags, other, planner, subcommands);
    }

    private static Map<String, Integer> subcommands(String list) {
        Map<String, Integer> subcommands = new HashMap<>();
        for (String subcommand : list(list)) {
            int colon = subcommand.indexOf(':');
            subcommands.put(subcommand.substring(0, colon), Integer.valueOf(subcommand.substring(colon + 1)));
        }
        return subcommands;
    }

    private static List<String> list(String words) {
        return words.equals("-") ? List.of() : List.of(words.split(",", -1));
    }

    /** Handles a command whose arguments have the right number. */
    @FunctionalInterface
    interface Handler {

        /**
         * Handles the command and replies.
         *
         * @throws CommandException if the command is refused
         */
        void handle(RespConnection connection, Request request, Arguments arguments);
    }

    /** Translates a command into operations on the store. */
    @FunctionalInterface
    interface Planner {

        /**
         * Translates the command.
         *
         * @throws CommandException if the command is refused
         */
        Task plan(RespConnection connection, Arguments arguments);
    }

    /** Creates a command that a transaction can carry out. */
    static RespCommand of(String properties, Planner planner) {
        return of(properties, running(planner), planner);
    }

    private static Handler running(Planner planner) {
        return (connection, request, arguments) -> connection.plans().run(request, planner.plan(connection, arguments));
    }

    /** Creates a command that no transaction can carry out. */
    static RespCommand of(String properties, Handler handler) {
        return of(properties, handler, null);
    }

    /** Checks the number of arguments, and the subcommand if there must be one. */
    void check(Arguments arguments) {
        check(arguments, arity, name);
        if (!subcommands.isEmpty() && arguments.size() > 1) {
            String subcommand = arguments.text(1).toLowerCase(Locale.ROOT);
            Integer needed = subcommands.get(subcommand);
            if (needed == null) {
                throw CommandException.unknownSubcommand(arguments, name);
            }
            check(arguments, needed, name + "|" + subcommand);
        }
    }

    private static void check(Arguments arguments, int arity, String name) {
        if (arity >= 0 ? arguments.size() != arity : arguments.size() < -arity) {
            throw CommandException.arity(name);
        }
    }

    /** Returns whether the command is carried out at once in an open transaction. */
    boolean endsQueue() {
        return switch (name) {
            case "exec", "discard", "multi", "watch", "quit", "reset" -> true;
            default -> false;
        };
    }

    /** Returns whether the reply is far longer than the command, although it has nothing of the store. */
    boolean describesServer() {
        return switch (name) {
            case "command", "info", "config", "client", "acl", "latency", "cluster", "function" -> true;
            default -> false;
        };
    }

    /** Returns whether the event loop itself may work for up to a millisecond on the reply. */
    boolean surveysServer() {
        return switch (name) {
            case "command",
                    "info",
                    "config",
                    "slowlog",
                    "sentinel",
                    "wait",
                    "waitaof",
                    "acl",
                    "latency",
                    "cluster",
                    "function" -> true;
            default -> false;
        };
    }

    /**
     * Returns whether this is the first word of an HTTP request. A web page can make a browser send one to this port,
     * with commands in its body.
     */
    boolean isForeign() {
        return name.equals("post") || name.equals("host:");
    }

    /** Returns the key of a command that has exactly one; otherwise null. */
    byte @Nullable [] onlyKey(Arguments arguments) {
        int first = keys.first();
        return first > 0 && first == keys.last() && first < arguments.size() ? arguments.bytes(first) : null;
    }

    private static OperationKind kind(String name, Keys keys, List<String> flags) {
        if (keys.first() == 0 && keys.finder() == null) {
            return name.equals("keys") || name.equals("scan") ? OperationKind.RANGE : OperationKind.OTHER;
        }
        return flags.contains("readonly")
                ? OperationKind.READ
                : name.equals("del") || name.equals("unlink") ? OperationKind.DELETE : OperationKind.PUT;
    }
}
