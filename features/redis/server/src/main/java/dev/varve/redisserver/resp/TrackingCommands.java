package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.sequencer.Consistency;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** The subcommands of {@code CLIENT} for client-side caching. */
final class TrackingCommands {

    private TrackingCommands() {}

    static boolean turnsOn(Arguments arguments) {
        return arguments.is(1, "TRACKING") && arguments.is(2, "ON");
    }

    /** {@code CLIENT TRACKING ON ...}. It is answered once this node follows the log. */
    static void turnOn(RespConnection connection, Request request, Arguments arguments) {
        TrackingClient present = connection.tracking();
        TrackingOptions options = TrackingOptions.parse(arguments, present == null ? null : present.options());
        String user = Clients.property(connection, "login");
        new PendingRead(connection, request) {
            @Override
            void begin(ReadTerms terms) {
                if (options.redirect() == 0) {
                    follow(null);
                    return;
                }
                var _ = connection
                        .server()
                        .connection(options.redirect(), user)
                        .thenAcceptAsync(
                                target -> {
                                    if (target.isPresent()) {
                                        follow(target.get());
                                    } else {
                                        reply(
                                                0,
                                                out -> out.error(
                                                        "ERR The client ID you want redirect to does not exist"));
                                    }
                                },
                                suspend());
            }

            private void follow(@Nullable RespConnection target) {
                try {
                    TrackingClient client = present != null ? present : new TrackingClient(connection, options);
                    connection.setTracking(client);
                    Executor suspended = suspend();
                    client.start(failure -> {
                        if (failure != null) { // Also if the command has had its timeout.
                            connection.later(client::closeUnlessConfigured);
                        }
                        suspended.execute(() -> followed(client, target, failure));
                    });
                } catch (ServiceException e) {
                    failed(e);
                }
            }

            private void followed(
                    TrackingClient client, @Nullable RespConnection target, @Nullable ServiceException failure) {
                try {
                    if (failure != null) {
                        throw failure;
                    }
                    client.configure(options, target);
                    reply(0, ReplyWriter::ok);
                } catch (ServiceException e) {
                    client.closeUnlessConfigured();
                    failed(e);
                }
            }
        }.start(Consistency.STALE);
    }

    /** {@code CLIENT TRACKING OFF}, {@code CACHING}, {@code GETREDIR} or {@code TRACKINGINFO}. */
    static Plan plan(RespConnection connection, Arguments arguments) {
        TrackingClient client = connection.tracking();
        long redirect = redirect(connection);
        if (arguments.is(1, "GETREDIR")) {
            return Plan.reply(out -> out.integer(redirect));
        } else if (arguments.is(1, "TRACKINGINFO")) {
            List<String> flags = client == null ? List.of("off") : client.flags();
            List<String> prefixes = client == null
                    ? List.of()
                    : client.options().prefixes().stream().sorted().toList();
            connection.awaitAnswers(); // Otherwise many long replies could queue up behind a slow write.
            return Plan.reply(out -> {
                out.map(3);
                out.bulk("flags");
                out.set(flags.size());
                flags.forEach(out::bulk);
                out.bulk("redirect");
                out.integer(redirect);
                out.bulk("prefixes");
                out.array(prefixes.size());
                prefixes.forEach(prefix -> out.bulk(prefix.getBytes(ISO_8859_1)));
            });
        } else if (arguments.is(1, "CACHING")) {
            caching(client, arguments);
        } else if (turnsOn(arguments)) {
            throw new CommandException("ERR CLIENT TRACKING ON cannot be part of a transaction. Send it before MULTI");
        } else if (!arguments.is(2, "OFF")) {
            throw CommandException.syntax();
        } else if (client != null) {
            client.close();
        }
        return Plan.reply(ReplyWriter::ok);
    }

    /** Returns the id of the connection that gets a client's invalidations: 0 for its own, and -1 for none. */
    static long redirect(RespConnection connection) {
        TrackingClient client = connection.tracking();
        return client == null ? -1 : client.options().redirect();
    }

    private static void caching(@Nullable TrackingClient client, Arguments arguments) {
        if (client == null) {
            throw new CommandException("ERR CLIENT CACHING can be called only when the client is in tracking mode with"
                    + " OPTIN or OPTOUT mode enabled");
        } else if (!arguments.is(2, "YES") && !arguments.is(2, "NO")) {
            throw CommandException.syntax();
        }
        TrackingOptions.Mode needed = arguments.is(2, "YES") ? TrackingOptions.Mode.OPTIN : TrackingOptions.Mode.OPTOUT;
        if (client.options().mode() != needed) {
            throw new CommandException("ERR CLIENT CACHING " + arguments.text(2).toUpperCase(Locale.ROOT)
                    + " is only valid when tracking is enabled in " + needed + " mode.");
        }
        client.makeException();
    }
}
