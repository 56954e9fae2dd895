package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redisserver.waits.ShardCopies;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.keys.KeyValueService;
import java.util.Collection;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntConsumer;

/** The commands that tell about the server, and those that clients send to find out what it can do. */
final class ServerCommands {

    /** Redis refuses a timeout that overflows when it is added to the time of day. */
    private static final long TIMEOUT_MILLIS_MAX = Long.MAX_VALUE - (1L << 41);

    private ServerCommands() {}

    static Plan role(RespConnection connection, Arguments arguments) {
        return Plan.reply(out -> {
            out.array(3);
            out.bulk("master");
            out.integer(0);
            out.array(0);
        });
    }

    /**
     * {@code WAIT replicas timeout} and {@code WAITAOF local replicas timeout}. Asks the other members whether they
     * have all writes that were answered.
     */
    static void waitFor(RespConnection connection, Request request, Arguments arguments) {
        int wanted = wantedReplicas(arguments);
        long longest = connection.requestNanos() / 2;
        long asked = TimeUnit.MILLISECONDS.toNanos(timeoutMillis(arguments));
        long until = request.startNanos() + (asked == 0 ? longest : Math.min(asked, longest));
        new PendingRead(connection, request) {
            @Override
            void begin(ReadTerms terms) {
                int certain = majorityOthers(connection); // All earlier commands are answered by now.
                IntConsumer counted = count -> {
                    connection.reader().countFrom(request, connection.loop().now()); // The client chose to wait.
                    reply(Long.BYTES, out -> waited(out, arguments, Math.max(count, certain)));
                };
                Caller caller = connection.login().caller();
                KeyValueService keys = connection.server().keys();
                if (!keys.homes().isSharded()) {
                    keys.replicas(caller, wanted <= certain ? 0 : wanted, until, terms, this, counted);
                } else if (wanted <= certain) {
                    counted.accept(certain);
                } else {
                    Executor suspended = suspend();
                    copies(connection)
                            .count(
                                    caller.tenant(),
                                    wanted,
                                    until,
                                    count -> suspended.execute(() -> counted.accept(count)));
                }
            }
        }.start(Consistency.LINEARIZABLE);
    }

    /** Returns how many other replicas certainly have each answered write. */
    private static int majorityOthers(RespConnection connection) {
        RespServer server = connection.server();
        return server.keys().homes().isSharded() ? copies(connection).certain() : server.majorityOthers();
    }

    private static ShardCopies copies(RespConnection connection) {
        return connection.server().redis().waits().copies();
    }

    /** A transaction never waits. */
    static Plan waitInTransaction(RespConnection connection, Arguments arguments) {
        wantedReplicas(arguments);
        timeoutMillis(arguments);
        int certain = majorityOthers(connection);
        return Plan.reply(out -> waited(out, arguments, certain));
    }

    private static int wantedReplicas(Arguments arguments) {
        if (arguments.is(0, "WAITAOF") && (arguments.number(1) < 0 || arguments.number(1) > 1)) {
            throw new CommandException("ERR value is out of range, value must between 0 and 1");
        }
        return Math.clamp(arguments.number(arguments.size() - 2), 0, Integer.MAX_VALUE);
    }

    private static void waited(ReplyWriter out, Arguments arguments, int replicas) {
        if (arguments.is(0, "WAITAOF")) {
            out.array(2);
            out.integer(1);
        }
        out.integer(replicas);
    }

    private static long timeoutMillis(Arguments arguments) {
        Long timeout = Numbers.parse(arguments.bytes(arguments.size() - 1));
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
        long seconds = connection.server().savedSeconds();
        return Plan.reply(out -> out.integer(seconds));
    }

    /** Returns the planner of a command that saves. Every answered write is on disk already. */
    static RespCommand.Planner save(String reply) {
        return (connection, arguments) -> {
            connection.login().caller().require(Permission.ADMIN);
            if (arguments.size() > 2 || (arguments.size() == 2 && !arguments.is(1, "SCHEDULE"))) {
                throw CommandException.syntax();
            }
            connection.server().saved();
            return Plan.reply(out -> out.simple(reply));
        };
    }

    static Plan module(RespConnection connection, Arguments arguments) {
        return Plan.reply(out -> out.array(0));
    }

    /** Returns the reply that lists some texts. */
    static Consumer<ReplyWriter> texts(Collection<String> texts) {
        return out -> {
            out.array(texts.size());
            texts.forEach(out::bulk);
        };
    }
}
