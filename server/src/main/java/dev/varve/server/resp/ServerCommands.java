package dev.varve.server.resp;

import dev.varve.commands.Consistency;
import dev.varve.commands.operations.Numbers;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.service.Caller;
import dev.varve.service.Homes;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The commands that tell about the server, and those that clients send to find out what it can do. */
final class ServerCommands {

    /** Redis refuses a timeout that overflows when it is added to the time of day. */
    private static final long TIMEOUT_MILLIS_MAX = Long.MAX_VALUE - (1L << 41);

    /** More than there are commands. The reply for a name is many times as long as the name. */
    private static final int NAMES_MAX = 500;

    private ServerCommands() {}

    // ---- COMMAND ----

    static Plan command(RespConnection connection, Arguments arguments) {
        if (arguments.size() == 1) {
            return Plan.reply(out -> infos(out, CommandTable.all()));
        }
        if (arguments.is(1, "COUNT")) {
            return Plan.reply(out -> out.integer(CommandTable.all().size()));
        }
        if (arguments.is(1, "GETKEYS")) {
            return keysOf(arguments.from(2));
        }
        if (arguments.is(1, "DOCS")) {
            return Plan.reply(out -> out.map(0)); // redis-cli has its own descriptions.
        }
        if (arguments.size() - 2 > NAMES_MAX) {
            throw new CommandException("ERR the command has " + (arguments.size() - 2) + " names, the limit is "
                    + NAMES_MAX + ". Without names, it describes all commands");
        }
        List<@Nullable RespCommand> asked = arguments.size() == 2
                ? CommandTable.all()
                : IntStream.range(2, arguments.size())
                        .mapToObj(i -> CommandTable.find(arguments.bytes(i)))
                        .toList();
        return Plan.reply(out -> infos(out, asked));
    }

    private static Plan keysOf(Arguments arguments) {
        RespCommand command = CommandTable.find(arguments.bytes(0));
        if (command == null) {
            throw new CommandException("ERR Invalid command specified");
        } else if (command.keys().first() == 0 && command.keys().finder() == null) {
            throw new CommandException("ERR The command has no key arguments");
        } else if (command.arity() >= 0 ? arguments.size() != command.arity() : arguments.size() < -command.arity()) {
            throw new CommandException("ERR Invalid number of arguments specified for command");
        }
        int[] indexes = command.keys().indexes(arguments);
        return Plan.reply(out -> {
            out.array(indexes.length);
            IntStream.of(indexes).forEach(index -> out.bulk(arguments.bytes(index)));
        });
    }

    private static void infos(ReplyWriter out, List<? extends @Nullable RespCommand> commands) {
        out.array(commands.size());
        for (RespCommand command : commands) {
            if (command == null) {
                out.nil();
                continue;
            }
            out.array(10);
            out.bulk(command.name());
            out.integer(command.arity());
            words(out, command.flags(), "");
            out.integer(command.keys().first());
            out.integer(command.keys().last());
            out.integer(command.keys().step());
            words(out, command.categories(), "@");
            out.array(0); // Tips.
            out.array(0); // Key specifications, beside the three numbers above.
            out.array(0); // Subcommands.
        }
    }

    private static void words(ReplyWriter out, List<String> words, String before) {
        out.set(words.size());
        words.forEach(word -> out.simple(before + word));
    }

    // ---- Others ----

    static Plan role(RespConnection connection, Arguments arguments) {
        return Plan.reply(out -> {
            out.array(3);
            out.bulk("master");
            out.integer(0);
            out.array(0);
        });
    }

    /** {@code WAIT replicas timeout}. Asks the other members whether they have all writes that were answered. */
    static void waitFor(RespConnection connection, Request request, Arguments arguments) {
        int wanted = Math.clamp(arguments.number(1), 0, Integer.MAX_VALUE);
        long longest = connection.requestNanos() / 2;
        long asked = TimeUnit.MILLISECONDS.toNanos(timeoutMillis(arguments));
        long until = request.startNanos() + (asked == 0 ? longest : Math.min(asked, longest));
        new PendingRead(connection, request) {
            @Override
            void begin(ReadTerms terms) {
                int certain = majorityOthers(connection); // All earlier commands are answered by now.
                connection
                        .server()
                        .keys()
                        .replicas(
                                connection.login().caller(),
                                connection.plans().lastWrite(),
                                wanted <= certain ? 0 : wanted,
                                until,
                                terms,
                                this,
                                count -> {
                                    // The client chose to wait.
                                    connection
                                            .reader()
                                            .countFrom(
                                                    request, connection.loop().now());
                                    reply(Long.BYTES, out -> out.integer(Math.max(count, certain)));
                                });
            }
        }.start(Consistency.LINEARIZABLE);
    }

    /** Returns how many other replicas certainly have the last write of a connection. */
    private static int majorityOthers(RespConnection connection) {
        Homes homes = connection.server().keys().homes();
        return homes.isSharded()
                ? homes.majorityOthers(connection.plans().lastWrite())
                : connection.server().majorityOthers();
    }

    /** A transaction never waits. */
    static Plan waitInTransaction(RespConnection connection, Arguments arguments) {
        arguments.number(1);
        timeoutMillis(arguments);
        int certain = majorityOthers(connection);
        return Plan.reply(out -> out.integer(certain));
    }

    private static long timeoutMillis(Arguments arguments) {
        Long timeout = Numbers.parse(arguments.bytes(2));
        if (timeout == null) {
            throw new CommandException("ERR timeout is not an integer or out of range");
        } else if (timeout < 0) {
            throw new CommandException("ERR timeout is negative");
        } else if (timeout > TIMEOUT_MILLIS_MAX) {
            throw new CommandException("ERR timeout is out of range");
        }
        return timeout;
    }

    static Plan lastsave(RespConnection connection, Arguments arguments) {
        connection.login().caller().require(Permission.MONITOR);
        long seconds = connection.server().checkpointSeconds();
        return Plan.reply(out -> out.integer(seconds));
    }

    static Plan acl(RespConnection connection, Arguments arguments) {
        Caller caller = connection.login().caller();
        String name = caller.isAnonymous() ? "default" : caller.name();
        return Plan.reply(out -> out.bulk(name));
    }

    static Plan module(RespConnection connection, Arguments arguments) {
        return Plan.reply(out -> out.array(0));
    }
}
