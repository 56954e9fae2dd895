package dev.varve.server.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.service.Permission;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The commands for scripts. Only {@link LockScripts} are known. */
final class ScriptCommands {

    private static final String UNKNOWN =
            "ERR Varve does not run Lua. It knows only the scripts by which common libraries release and renew locks";

    private ScriptCommands() {}

    /** {@code EVAL script numkeys key [argument ...]}. */
    static Plan eval(RespConnection connection, Arguments arguments) {
        load(connection, arguments.bytes(1));
        return plan(LockScripts.find(arguments.bytes(1)), arguments);
    }

    /** {@code EVALSHA sha1 numkeys key [argument ...]}. */
    static Plan evalsha(RespConnection connection, Arguments arguments) {
        byte[] text = connection.server().scripts().get(arguments.text(1).toLowerCase(Locale.ROOT));
        if (text == null) {
            throw new CommandException("NOSCRIPT No matching script. Please use EVAL.");
        }
        return plan(LockScripts.find(text), arguments);
    }

    private static Plan plan(LockScripts.@Nullable Script script, Arguments arguments) {
        if (script == null) {
            throw new CommandException(UNKNOWN);
        }
        if (arguments.number(2) != 1 || arguments.size() < 5) {
            throw new CommandException("ERR the script needs one key, and the value of the lock as an argument");
        }
        return script.plan(arguments.key(3), arguments.from(4));
    }

    /** {@code SCRIPT LOAD script}, {@code SCRIPT EXISTS sha1 ...} or {@code SCRIPT FLUSH}. */
    static Plan script(RespConnection connection, Arguments arguments) {
        RespServer server = connection.server();
        if (arguments.is(1, "LOAD")) {
            String name = load(connection, arguments.bytes(2));
            return Plan.reply(out -> out.bulk(name));
        }
        if (arguments.is(1, "EXISTS")) {
            List<Boolean> known = new ArrayList<>();
            for (int i = 2; i < arguments.size(); i++) {
                known.add(server.scripts().containsKey(arguments.text(i).toLowerCase(Locale.ROOT)));
            }
            return Plan.reply(out -> {
                out.array(known.size());
                known.forEach(yes -> out.integer(yes ? 1 : 0));
            });
        }
        if (arguments.size() > 3 || (arguments.size() == 3 && !arguments.is(2, "SYNC") && !arguments.is(2, "ASYNC"))) {
            throw new CommandException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        }
        connection.login().caller().require(Permission.ADMIN);
        server.scripts().clear();
        return Plan.reply(ReplyWriter::ok);
    }

    /** Remembers a script, so that clients can name it. Returns its name. */
    private static String load(RespConnection connection, byte[] text) {
        if (LockScripts.find(text) == null) {
            throw new CommandException(UNKNOWN);
        }
        String name = sha1(text);
        if (connection.login().caller().has(Permission.WRITE)) { // Others cannot run it, and must push out no script.
            connection.server().scripts().put(name, text);
        }
        return name;
    }

    private static String sha1(byte[] text) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(text));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-1", e);
        }
    }
}
