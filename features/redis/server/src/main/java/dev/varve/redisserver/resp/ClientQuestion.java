package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * What {@code CLIENT LIST}, {@code KILL} or {@code UNBLOCK} asks of each node.
 *
 * @param asker the id of the connection that asks
 * @param filters the values that each property of a connection may have, as {@link Clients#property} names them.
 *     {@link #AGE} is the exception
 */
record ClientQuestion(Action action, long asker, Map<String, Set<String>> filters) {

    /** More ids than these make no sense in one command, and the question goes to all nodes. */
    private static final int ARGUMENTS_MAX = 10_000;

    /** A filter whose value is the least age in seconds. A node that does not know a filter affects no connection. */
    static final String AGE = "maxage";

    enum Action {
        LIST,
        KILL,
        /** Kills, but spares the connection that asks. */
        KILL_OTHERS,
        /** Ends a blocking command as its timeout would. */
        UNBLOCK,
        /** Ends a blocking command with an error. */
        FAIL
    }

    /**
     * Reads a command. A user without the right {@code admin} reaches only the connections of that same user. Without a
     * login that is only the asker's own: other connections may be about to log in.
     */
    static ClientQuestion of(Arguments arguments, long asker, Caller caller) {
        if (arguments.size() > ARGUMENTS_MAX) {
            throw new CommandException("ERR the command has " + arguments.size() + " arguments, the limit is "
                    + ARGUMENTS_MAX + ". Send it in parts");
        }
        Map<String, Set<String>> filters = new HashMap<>();
        Action action = arguments.is(1, "LIST")
                ? list(arguments, filters)
                : arguments.is(1, "KILL") ? kill(arguments, filters) : unblock(arguments, filters);
        if (!caller.has(Permission.ADMIN)) {
            only(
                    filters,
                    caller.isAnonymous() ? "id" : "login",
                    caller.isAnonymous() ? Long.toString(asker) : caller.name());
        }
        return new ClientQuestion(action, asker, filters);
    }

    private static Action list(Arguments arguments, Map<String, Set<String>> filters) {
        if (arguments.size() == 4 && arguments.is(2, "TYPE")) {
            only(filters, "type", type(arguments, 3));
        } else if (arguments.size() > 3 && arguments.is(2, "ID")) {
            for (int i = 3; i < arguments.size(); i++) {
                filters.computeIfAbsent("id", id -> new HashSet<>()).add(id(arguments, i, "Invalid client ID"));
            }
        } else if (arguments.size() != 2) {
            throw CommandException.syntax();
        }
        return Action.LIST;
    }

    private static Action kill(Arguments arguments, Map<String, Set<String>> filters) {
        if (arguments.size() == 3) {
            only(filters, "addr", arguments.kept(2));
            return Action.KILL;
        }
        boolean sparesAsker = true;
        for (int i = 2; i < arguments.size(); i += 2) {
            String property =
                    i + 1 == arguments.size() ? "" : arguments.shown(i).toLowerCase(Locale.ROOT);
            switch (property) {
                case "id" -> only(filters, property, id(arguments, i + 1, "client-id should be greater than 0"));
                case "type" -> only(filters, property, type(arguments, i + 1));
                case "addr", "laddr", "user" -> only(filters, property, arguments.kept(i + 1));
                case AGE -> filters.put(AGE, Set.of(age(arguments, i + 1)));
                case "skipme" -> {
                    sparesAsker = arguments.is(i + 1, "YES");
                    if (!sparesAsker && !arguments.is(i + 1, "NO")) {
                        throw CommandException.syntax();
                    }
                }
                default -> throw CommandException.syntax();
            }
        }
        return sparesAsker ? Action.KILL_OTHERS : Action.KILL;
    }

    private static Action unblock(Arguments arguments, Map<String, Set<String>> filters) {
        if (arguments.size() > 4) {
            throw CommandException.arity("client|unblock");
        }
        boolean fails = arguments.size() == 4 && arguments.is(3, "ERROR");
        if (arguments.size() == 4 && !fails && !arguments.is(3, "TIMEOUT")) {
            throw new CommandException("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
        }
        only(filters, "id", Long.toString(arguments.number(2)));
        return fails ? Action.FAIL : Action.UNBLOCK;
    }

    private static String id(Arguments arguments, int index, String error) {
        Long id = Numbers.parse(arguments.bytes(index));
        if (id == null || id < 1) {
            throw new CommandException("ERR " + error);
        }
        return id.toString();
    }

    private static String age(Arguments arguments, int index) {
        Long seconds = Numbers.parse(arguments.bytes(index));
        if (seconds == null) {
            throw new CommandException("ERR maxage is not an integer or out of range");
        } else if (seconds < 1) {
            throw new CommandException("ERR maxage should be greater than 0");
        }
        return seconds.toString();
    }

    private static String type(Arguments arguments, int index) {
        String type = arguments.shown(index).toLowerCase(Locale.ROOT);
        if (!Set.of("normal", "pubsub", "master", "replica", "slave").contains(type)) {
            throw new CommandException("ERR Unknown client type '" + arguments.shown(index) + "'");
        }
        return type;
    }

    /** Narrows a filter to one value. No property has white space, so a value with some matches nothing. */
    private static void only(Map<String, Set<String>> filters, String property, String value) {
        boolean possible = value.matches("[!-~]+")
                && filters.getOrDefault(property, Set.of(value)).contains(value);
        filters.put(property, possible ? Set.of(value) : Set.of());
    }

    /** Returns one line with the action and the asker, and one for each property with its values. */
    byte[] encode() {
        StringBuilder text = new StringBuilder(action + " " + asker);
        filters.forEach((property, values) ->
                text.append('\n').append(property).append(' ').append(String.join(" ", values)));
        return text.toString().getBytes(StandardCharsets.ISO_8859_1);
    }

    static ClientQuestion decode(byte[] bytes) {
        List<List<String>> lines = new String(bytes, StandardCharsets.ISO_8859_1)
                .lines()
                .map(line -> List.of(line.split(" ", -1)))
                .toList();
        // Set.copyOf would take quadratic time for ids with similar hashes.
        Map<String, Set<String>> filters = new HashMap<>();
        lines.stream()
                .skip(1)
                .forEach(words -> filters.put(words.getFirst(), new HashSet<>(words.subList(1, words.size()))));
        return new ClientQuestion(
                Action.valueOf(lines.getFirst().getFirst()),
                Long.parseLong(lines.getFirst().getLast()),
                filters);
    }
}
