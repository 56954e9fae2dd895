package dev.varve.redisserver.resp;

import dev.varve.protocol.UserRight;
import dev.varve.protocol.UserStatus;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.sequencer.users.User;
import dev.varve.service.Caller;
import dev.varve.service.admin.UserAdmin;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** {@code ACL}: describes Varve's users by the nearest rules of Redis. It changes none, and shows no hash. */
final class AclCommand {

    /** Redis's name for the user of connections without a login. */
    private static final String DEFAULT = "default";

    private static final List<String> CATEGORIES = List.of(("keyspace read write set sortedset list hash string bitmap"
                    + " hyperloglog geo stream pubsub admin fast slow blocking dangerous connection transaction scripting")
            .split(" ", -1));

    private AclCommand() {}

    static void acl(RespConnection connection, Request request, Arguments arguments) {
        LongReply.send(connection, request, reply(connection, arguments));
    }

    static Plan inTransaction(RespConnection connection, Arguments arguments) {
        return LongReply.inTransaction(reply(connection, arguments));
    }

    private static Consumer<ReplyWriter> reply(RespConnection connection, Arguments arguments) {
        Caller caller = connection.login().caller();
        String subcommand = arguments.text(1).toUpperCase(Locale.ROOT);
        return switch (subcommand) {
            case "WHOAMI" -> out -> out.bulk(caller.isAnonymous() ? DEFAULT : caller.name());
            case "CAT" -> ServerCommands.texts(category(arguments));
            case "USERS" -> ServerCommands.texts(users(connection).keySet());
            case "LIST" ->
                ServerCommands.texts(users(connection).entrySet().stream()
                        .map(user -> line(user.getKey(), user.getValue()))
                        .toList());
            case "GETUSER" -> {
                UserStatus user = users(connection).get(arguments.shown(2));
                yield user == null ? ReplyWriter::nil : out -> describe(out, user);
            }
            case "LOG" -> throw new CommandException("ERR Varve has no ACL LOG. The server's log has the refusals");
            default ->
                throw new CommandException("ERR Varve has no ACL " + subcommand
                        + ". Use 'varve user' to manage users, their rights and their secrets");
        };
    }

    private static List<String> category(Arguments arguments) {
        if (arguments.size() == 2) {
            return CATEGORIES;
        } else if (arguments.size() > 3) {
            throw CommandException.subcommandSyntax(arguments);
        } else if (!CATEGORIES.contains(arguments.shown(2).toLowerCase(Locale.ROOT))) {
            throw new CommandException("ERR Unknown category '" + arguments.shown(2) + "'");
        }
        return CommandDescriptions.inCategory(arguments.shown(2));
    }

    /** Returns the users by their names. {@code anonymous} is called {@code default}, unless another user is. */
    private static NavigableMap<String, UserStatus> users(RespConnection connection) {
        NavigableMap<String, UserStatus> users = new TreeMap<>();
        Caller caller = connection.login().caller();
        connection.server().services().users().users(caller).forEach(user -> users.put(user.name(), user));
        if (!users.containsKey(DEFAULT)) {
            users.put(DEFAULT, Objects.requireNonNull(users.remove(User.ANONYMOUS)));
        }
        return users;
    }

    private static String line(String name, UserStatus user) {
        return Stream.of("user", name, String.join(" ", flags(user)), keys(user), channels(user), commands(user))
                .filter(part -> !part.isEmpty())
                .collect(Collectors.joining(" "));
    }

    private static void describe(ReplyWriter out, UserStatus user) {
        List<String> flags = flags(user);
        out.map(6);
        out.bulk("flags");
        out.set(flags.size());
        flags.forEach(out::bulk);
        out.bulk("passwords");
        out.array(0);
        out.bulk("commands");
        out.bulk(commands(user));
        out.bulk("keys");
        out.bulk(keys(user));
        out.bulk("channels");
        out.bulk(channels(user));
        out.bulk("selectors");
        out.array(0);
    }

    private static List<String> flags(UserStatus user) {
        String state = user.disabled() ? "off" : "on";
        return UserAdmin.isAnonymous(user) ? List.of(state, "nopass") : List.of(state);
    }

    private static boolean has(UserStatus user, String right) {
        return user.rights().stream().anyMatch(each -> each.name().equals(right));
    }

    private static String commands(UserStatus user) {
        if (has(user, "admin")) {
            return "+@all";
        } else if (UserAdmin.isAnonymous(user) && user.rights().isEmpty()) {
            return "-@all";
        }
        return "+@all -@admin" + (has(user, "write") ? "" : " -@write")
                + (has(user, "monitor") ? " +lastsave +slowlog -slowlog|reset +latency -latency|reset" : "");
    }

    private static String keys(UserStatus user) {
        return has(user, "admin") ? "~*" : patterns(user, right -> right.name().equals("write") ? "~" : "%R~");
    }

    private static String channels(UserStatus user) {
        return has(user, "admin") ? "&*" : patterns(user, _ -> "&");
    }

    private static String patterns(UserStatus user, Function<UserRight, String> sign) {
        return user.rights().stream()
                .filter(UserRight::isForKeys)
                .map(right -> sign.apply(right) + escaped(right.prefix()) + "*")
                .distinct()
                .collect(Collectors.joining(" "));
    }

    /** Spaces separate the rules, so a prefix shows them in hexadecimal, as it does control characters. */
    private static String escaped(String prefix) {
        StringBuilder pattern = new StringBuilder();
        prefix.codePoints().forEach(character -> {
            if (character == ' ' || Character.isISOControl(character)) {
                pattern.append("\\x").append(HexFormat.of().toHexDigits((byte) character));
            } else {
                pattern.append("*?[]\\".indexOf(character) < 0 ? "" : "\\").appendCodePoint(character);
            }
        });
        return pattern.toString();
    }
}
