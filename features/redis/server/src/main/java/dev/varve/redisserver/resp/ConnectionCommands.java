package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.GeneralCommands;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.service.ServiceException;
import java.util.List;
import java.util.Locale;

/** The commands that concern the connection itself. */
final class ConnectionCommands {

    private static final String NOT_LOGGED_IN =
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user>"
                    + " <pass> option can be used to authenticate the client and select the RESP protocol version at the"
                    + " same time";
    private static final String WRONG_SECRET = "WRONGPASS invalid username-password pair or user is disabled.";

    private ConnectionCommands() {}

    // ---- Login ----

    /** {@code AUTH [name] secret}. The secret alone identifies the user. */
    static void auth(RespConnection connection, Request request, Arguments arguments) {
        if (arguments.size() > 3) {
            throw CommandException.syntax();
        }
        login(connection, arguments.text(arguments.size() - 1));
        connection.answer(request, ReplyWriter::ok);
    }

    private static void login(RespConnection connection, String secret) {
        String awaited = connection.server().awaited();
        if (awaited != null) {
            throw new CommandException(Errors.LOADING + awaited);
        }
        try {
            connection.login().login(secret);
        } catch (ServiceException e) {
            if (e.kind() == ServiceException.Kind.UNAUTHENTICATED) {
                throw CommandException.unauthenticated(WRONG_SECRET);
            } else if (e.kind() == ServiceException.Kind.OVERLOADED) {
                throw new CommandException("ERR " + e.getMessage());
            }
            throw e;
        }
    }

    /** {@code HELLO [version [AUTH name secret] [SETNAME name]]}. */
    static void hello(RespConnection connection, Request request, Arguments arguments) {
        Session session = connection.session();
        boolean version3 = session.version3();
        if (arguments.size() > 1) {
            version3 = version(arguments) == 3;
        }
        String secret = null;
        String name = null;
        for (int i = 2; i < arguments.size(); i++) {
            int more = arguments.size() - 1 - i;
            if (arguments.is(i, "AUTH") && more >= 2) {
                secret = arguments.text(i + 2);
                i += 2;
            } else if (arguments.is(i, "SETNAME") && more >= 1) {
                name = Session.checkedName(arguments.kept(++i));
            } else {
                throw new CommandException("ERR Syntax error in HELLO option '" + arguments.shown(i) + "'");
            }
        }
        if (secret != null) {
            login(connection, secret);
        }
        if (!connection.server().awaitsUsers() && connection.login().isStranger()) {
            throw CommandException.unauthenticated(NOT_LOGGED_IN);
        }
        if (name != null) {
            session.setName(name);
        }
        session.setVersion3(version3);
        boolean version = version3;
        connection.answer(new Request(request, version), out -> {
            out.map(7);
            out.bulk("server");
            out.bulk("redis");
            out.bulk("version");
            out.bulk(GeneralCommands.REDIS_VERSION);
            out.bulk("proto");
            out.integer(version ? 3 : 2);
            out.bulk("id");
            out.integer(session.id());
            out.bulk("mode");
            out.bulk(connection.server().mode());
            out.bulk("role");
            out.bulk("master");
            out.bulk("modules");
            out.array(0);
        });
    }

    private static long version(Arguments arguments) {
        long version;
        try {
            version = arguments.number(1);
        } catch (CommandException e) {
            throw new CommandException("ERR Protocol version is not an integer or out of range");
        }
        if (version != 2 && version != 3) {
            throw new CommandException("NOPROTO unsupported protocol version");
        }
        return version;
    }

    // ---- Others ----

    static Plan select(RespConnection connection, Arguments arguments) {
        connection.session().select(arguments.database(1));
        return Plan.reply(ReplyWriter::ok);
    }

    /** No redirect tells a client that its master has changed. So the command has no later effect either. */
    static Plan readonly(RespConnection connection, Arguments arguments) {
        connection.session().setReadsOwnCopy(!connection.server().isClusterMaster());
        return Plan.reply(ReplyWriter::ok);
    }

    static Plan readwrite(RespConnection connection, Arguments arguments) {
        connection.session().setReadsOwnCopy(false);
        return Plan.reply(ReplyWriter::ok);
    }

    static void quit(RespConnection connection, Request request, Arguments arguments) {
        connection.takeNoMore();
        connection.answer(request, ReplyWriter::ok);
    }

    static void reset(RespConnection connection, Request request, Arguments arguments) {
        connection.queue().end();
        connection.unsubscribe();
        connection.session().reset();
        connection.login().logout();
        connection.answer(new Request(request, false), out -> out.simple("RESET"));
    }

    /** {@code CLIENT subcommand ...}. */
    static void client(RespConnection connection, Request request, Arguments arguments) {
        if (Clients.concernsOthers(arguments)) {
            Clients.ask(connection, request, arguments);
        } else if (TrackingCommands.turnsOn(arguments)) {
            TrackingCommands.turnOn(connection, request, arguments);
        } else {
            connection.plans().run(request, thisClient(connection, arguments));
        }
    }

    /** A transaction cannot wait for other nodes, so its {@code CLIENT} concerns only its own connection. */
    static Plan thisClient(RespConnection connection, Arguments arguments) {
        Session session = connection.session();
        String subcommand = arguments.text(1).toUpperCase(Locale.ROOT);
        return switch (subcommand) {
            case "ID" -> Plan.reply(out -> out.integer(session.id()));
            case "GETNAME" -> {
                String name = session.name(); // A later command may change it before the reply is sent.
                yield Plan.reply(name.isEmpty() ? ReplyWriter::nil : out -> out.bulk(name));
            }
            case "SETNAME" -> {
                session.setName(arguments.kept(2));
                yield Plan.reply(ReplyWriter::ok);
            }
            case "SETINFO" -> {
                session.setLibrary(arguments.shown(2), arguments.kept(3));
                yield Plan.reply(ReplyWriter::ok);
            }
            case "INFO" -> {
                String line = Clients.line(connection);
                yield Plan.reply(out -> out.verbatim(line));
            }
            case "LIST", "KILL", "UNBLOCK" ->
                throw new CommandException("ERR CLIENT " + subcommand + " cannot be part of a transaction");
            case "TRACKING", "TRACKINGINFO", "CACHING", "GETREDIR" -> TrackingCommands.plan(connection, arguments);
            case "CAPA" -> Plan.reply(ReplyWriter::ok); // Any node takes every command, so none needs to redirect.
            case "REPLY" -> reply(session, arguments);
            default -> { // NO-EVICT and NO-TOUCH.
                if (!arguments.is(2, "ON") && !arguments.is(2, "OFF")) {
                    throw CommandException.syntax();
                }
                yield Plan.reply(ReplyWriter::ok);
            }
        };
    }

    /** Returns whether a command ends the time without replies. It gets one itself. */
    static boolean wantsReplies(Arguments arguments) {
        return arguments.size() == 3 && arguments.is(0, "CLIENT") && arguments.is(1, "REPLY") && arguments.is(2, "ON");
    }

    private static Plan reply(Session session, Arguments arguments) {
        if (arguments.is(2, "ON")) {
            session.setReplies(Session.Replies.ALL);
            return Plan.reply(ReplyWriter::ok);
        } else if (arguments.is(2, "OFF")) {
            session.setReplies(Session.Replies.NONE);
        } else if (arguments.is(2, "SKIP")) {
            if (session.replies() != Session.Replies.NONE) {
                session.setReplies(Session.Replies.SKIP_NEXT);
            }
        } else {
            throw CommandException.syntax();
        }
        return new Plan(List.of(), (results, times, out) -> {});
    }
}
