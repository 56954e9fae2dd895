package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.script.Script;
import dev.varve.redis.script.Scripts;
import dev.varve.service.Permission;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The commands for scripts. In a cluster, {@link ScriptSharing} lets them act on the caches of all nodes. */
final class ScriptCommands {

    private static final List<String> HELP = List.of(
            "SCRIPT <subcommand> [<arg> ...]. Subcommands are:",
            "EXISTS <sha1> [<sha1> ...]",
            "    Tell for each SHA-1 whether the script is cached.",
            "FLUSH [ASYNC|SYNC]",
            "    Remove all scripts from the cache.",
            "KILL",
            "    End your running scripts on all nodes; with the right admin, those of all users.",
            "LOAD <script>",
            "    Compile a script, cache it, and return its SHA-1.",
            "HELP",
            "    Print this help.");

    private ScriptCommands() {}

    /**
     * Returns the planner of {@code EVAL script numkeys key ... argument ...}, or of a variant.
     *
     * @param bySha1 whether the command has the SHA-1 in place of the script
     * @param readOnly whether the script may only read
     */
    static RespCommand.Planner eval(boolean bySha1, boolean readOnly) {
        return eval(bySha1, readOnly, true);
    }

    private static RespCommand.Planner eval(boolean bySha1, boolean readOnly, boolean mayCompile) {
        return (connection, arguments) -> {
            RespServer server = connection.server();
            Script script = server.scripts().named(connection.tenant(), arguments, bySha1, mayCompile);
            ScriptLoads loads = connection.session().scripts();
            if (bySha1 && !loads.has(script)) {
                throw Scripts.unknown();
            }
            loads.add(script);
            return TrackingClient.script(
                    connection,
                    server.scripts()
                            .call(
                                    script,
                                    arguments,
                                    readOnly,
                                    connection.session().version3()));
        };
    }

    /** Returns the planner of any command, in a form that leaves compiling to the read pool. */
    static RespCommand.@Nullable Planner withoutCompiling(RespCommand command) {
        return switch (command.name()) {
            case "eval" -> eval(false, false, false);
            case "eval_ro" -> eval(false, true, false);
            case "script" -> (connection, arguments) -> script(connection, arguments, false);
            default -> command.planner();
        };
    }

    /** Returns the length of the script's text in a command, or 0. */
    static int textBytes(RespCommand command, Arguments arguments) {
        return switch (command.name()) {
            case "eval", "eval_ro" -> arguments.bytes(1).length;
            case "script" -> arguments.is(1, "LOAD") ? arguments.bytes(2).length : 0;
            default -> 0;
        };
    }

    /** {@code SCRIPT} with a subcommand. */
    static void script(RespConnection connection, Request request, Arguments arguments) {
        if (arguments.is(1, "KILL")) {
            new ScriptKill(connection, request).start();
        } else {
            Plan plan = script(connection, arguments, true);
            ScriptSharing.runAfterSpreading(connection, request, plan);
        }
    }

    static Plan scriptInTransaction(RespConnection connection, Arguments arguments) {
        return script(connection, arguments, true);
    }

    private static Plan script(RespConnection connection, Arguments arguments, boolean mayCompile) {
        Scripts scripts = connection.server().scripts();
        if (arguments.is(1, "LOAD")) {
            Script script = scripts.load(connection.tenant(), arguments.bytes(2), mayCompile);
            connection.session().scripts().add(script);
            connection.session().scripts().noteLoad(script);
            return scripts.planLoad(script);
        } else if (arguments.is(1, "EXISTS")) {
            return exists(scripts, connection.session().scripts(), arguments);
        } else if (arguments.is(1, "KILL")) {
            throw new CommandException("NOTBUSY SCRIPT KILL has no effect in a transaction. Send it alone");
        } else if (arguments.is(1, "HELP")) {
            return Plan.reply(out -> {
                out.array(HELP.size());
                HELP.forEach(out::simple);
            });
        }
        if (arguments.size() > 3 || (arguments.size() == 3 && !arguments.is(2, "SYNC") && !arguments.is(2, "ASYNC"))) {
            throw new CommandException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        }
        connection.login().caller().require(Permission.ADMIN);
        if (ScriptSharing.isActive(connection)) {
            scripts.shared().flush();
        } else {
            scripts.flush();
        }
        connection.session().scripts().noteFlush();
        return Plan.reply(ReplyWriter::ok);
    }

    private static Plan exists(Scripts scripts, ScriptLoads loads, Arguments arguments) {
        List<Boolean> known = new ArrayList<>();
        for (int i = 2; i < arguments.size(); i++) {
            known.add(loads.has(scripts.find(arguments.text(i))));
        }
        return Plan.reply(out -> {
            out.array(known.size());
            known.forEach(yes -> out.integer(yes ? 1 : 0));
        });
    }
}
