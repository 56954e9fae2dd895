package dev.varve.server.resp;

import dev.varve.commands.operations.Expiry;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.StringCommands;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The scripts by which libraries release and renew their locks. Until the cluster has the level for Lua, a node
 * recognises these scripts and submits the same operations. So locks work during an upgrade, and raise no level.
 * Libraries differ in spaces, quotes, comments and names, so a script is compared in {@linkplain #normal a form}
 * without them.
 */
final class LockScripts {

    private static final Pattern COMMENT = Pattern.compile("--[^\n]*");
    private static final Pattern VARIABLE = Pattern.compile("^\\s*local\\s+(\\w+)\\s*=");
    private static final Pattern NUMBER = Pattern.compile("tonumber\\((argv\\[\\d])\\)");

    private static final String GET = "redis.call(\"get\",keys[1])";
    private static final int TEXT_BYTES_MAX = 4 << 10;

    /** What a script does with a lock whose value is the first argument. */
    @FunctionalInterface
    interface Script {

        /**
         * Translates a call of the script.
         *
         * @throws CommandException if an argument is missing or wrong
         */
        Plan plan(byte[] key, Arguments arguments);
    }

    /** The known scripts in their normal form. */
    private static final Map<String, Script> SCRIPTS = new HashMap<>();

    static {
        Step delete = (key, arguments) -> new Operation.Delete(key, arguments.bytes(0));
        add("redis.call(\"del\",keys[1])", delete);
        add("redis.call(\"unlink\",keys[1])", delete);
        add("redis.call(\"pexpire\",keys[1],argv[2])", (key, arguments) -> renew(key, arguments, false));
        add("redis.call(\"expire\",keys[1],argv[2])", (key, arguments) -> renew(key, arguments, true));
        SCRIPTS.put(
                "localv=" + GET + "ifv==argv[1]thenredis.call(\"pexpire\",keys[1],argv[2])returntrueelseifnotvthen"
                        + "redis.call(\"set\",keys[1],argv[1],\"px\",argv[2])returntrueendreturnfalse",
                LockScripts::obtain);
        SCRIPTS.put(
                "localv=" + GET + "ifnotvorv~=argv[1]thenreturn0endlocalexpiration=redis.call(\"pttl\",keys[1])"
                        + "ifnotexpirationthenexpiration=0endifexpiration<0thenreturn0endlocalnewttl=argv[2]"
                        + "ifargv[3]==\"0\"thennewttl=argv[2]+expirationend"
                        + "redis.call(\"pexpire\",keys[1],newttl)return1",
                LockScripts::extend);
    }

    private LockScripts() {}

    /** An operation that takes effect only if the key has the value that is the first argument. */
    private interface Step {
        Operation of(byte[] key, Arguments arguments);
    }

    /** Adds the forms in which libraries do something with a lock that they hold. */
    private static void add(String call, Step step) {
        Script number =
                (key, arguments) -> Plan.of(step.of(key, arguments), (result, out) -> out.integer(result.number()));
        for (String form : List.of(
                "if" + GET + "==argv[1]thenreturn" + call + "elsereturn0end",
                "if" + GET + "==argv[1]thenreturn" + call + "endreturn0",
                "if" + GET + "~=argv[1]thenreturn0endreturn" + call,
                "localv=" + GET + "ifnotvorv~=argv[1]thenreturn0end" + call + "return1")) {
            SCRIPTS.put(form, number);
        }
        Script yes = (key, arguments) -> Plan.of(step.of(key, arguments), LockScripts::yesOrNil);
        SCRIPTS.put("if(" + GET + "==argv[1])then" + call + "returntrueendreturnfalse", yes);
        SCRIPTS.put("if" + GET + "==argv[1]then" + call + "returntrueendreturnfalse", yes);
        SCRIPTS.put(
                "localv=" + GET + "ifv==argv[1]thenreturn" + call + "elseifv==falsethenreturn-1elsereturn0end",
                (key, arguments) -> new Plan(
                        List.of(Operation.Get.withoutValue(key), step.of(key, arguments)),
                        (results, times, out) -> out.integer(
                                results.getFirst().value() == null
                                        ? -1
                                        : results.getLast().number())));
    }

    /** Lua's {@code true} becomes 1, and {@code false} becomes nil. */
    private static void yesOrNil(Result result, ReplyWriter out) {
        if (result.number() == 1) {
            out.integer(1);
        } else {
            out.nil();
        }
    }

    private static Operation renew(byte[] key, Arguments arguments, boolean seconds) {
        return new Operation.Expire(
                key, lifetime(arguments, seconds), Operation.Expire.Deadlines.ALWAYS, arguments.bytes(0));
    }

    private static Expiry lifetime(Arguments arguments, boolean seconds) {
        if (arguments.size() < 2) {
            throw new CommandException("ERR the script needs a second argument, the time to live");
        }
        return Expiry.in(StringCommands.micros(arguments.number(1), seconds));
    }

    /** Adds to the time of a lock that has one, or replaces it. */
    private static Plan extend(byte[] key, Arguments arguments) {
        Expiry lifetime = lifetime(arguments, false);
        boolean adds = arguments.size() > 2 && arguments.is(2, "0");
        return Plan.of(
                new Operation.Expire(
                        key,
                        adds ? Expiry.later(lifetime.micros()) : lifetime,
                        Operation.Expire.Deadlines.PRESENT,
                        arguments.bytes(0)),
                (result, out) -> out.integer(result.number()));
    }

    /** Takes a lock that is free, or renews one that the client holds. */
    private static Plan obtain(byte[] key, Arguments arguments) {
        Operation renew = renew(key, arguments, false);
        Operation take = new Operation.Set(
                key, arguments.bytes(0), lifetime(arguments, false), Operation.Set.Only.ABSENT, null, false);
        return new Plan(
                List.of(renew, take),
                (results, times, out) ->
                        yesOrNil(results.getFirst().number() == 1 ? results.getFirst() : results.getLast(), out));
    }

    /** Returns what a script does, or null if it is not known. */
    static @Nullable Script find(byte[] text) {
        return text.length > TEXT_BYTES_MAX ? null : SCRIPTS.get(normal(text));
    }

    /** Returns a script without spaces, comments and capitals. Its first variable is called {@code v}. */
    private static String normal(byte[] text) {
        String script = COMMENT.matcher(new String(text, StandardCharsets.ISO_8859_1))
                .replaceAll("")
                .toLowerCase(Locale.ROOT)
                .replace('\'', '"');
        Matcher variable = VARIABLE.matcher(script);
        if (variable.find()) {
            script = script.replaceAll("\\b" + variable.group(1) + "\\b", "v");
        }
        return NUMBER.matcher(script.replaceAll("[\\s;]+", "")).replaceAll("$1");
    }
}
