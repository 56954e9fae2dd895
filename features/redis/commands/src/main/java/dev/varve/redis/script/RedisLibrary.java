package dev.varve.redis.script;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Meter;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;
import dev.varve.redis.CommandException;
import dev.varve.redis.Doubles;
import dev.varve.redis.GeneralCommands;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The library {@code redis}. Its errors are tables with the field {@code err}. */
final class RedisLibrary {

    private static final List<String> LOG_LEVELS = List.of("DEBUG", "VERBOSE", "NOTICE", "WARNING");
    private static final int LOG_NOTICE = 2;
    private static final int LOG_CHARACTERS_MAX = 1 << 10;

    /** An argument of a command, without its bytes. */
    private static final int ARGUMENT_BYTES = 24;

    private RedisLibrary() {}

    static LuaTable create() {
        LuaTable redis = createForLoad();
        redis.put("call", Builtin.of(frame -> call(frame, true)));
        redis.put("pcall", Builtin.of(frame -> call(frame, false)));
        redis.put("error_reply", Builtin.of(RedisLibrary::errorReply));
        redis.put("status_reply", Builtin.of(RedisLibrary::statusReply));
        redis.put("sha1hex", Builtin.of(RedisLibrary::sha1));
        redis.put("setresp", Builtin.many(RedisLibrary::setProtocol));
        redis.put("set_repl", Builtin.many(RedisLibrary::setReplication));
        redis.put("replicate_commands", Builtin.of(_ -> true));
        redis.put("breakpoint", Builtin.of(_ -> false));
        redis.put("debug", Builtin.many(_ -> {}));
        redis.put("REPL_NONE", 0.0);
        redis.put("REPL_AOF", 1.0);
        redis.put("REPL_SLAVE", 2.0);
        redis.put("REPL_REPLICA", 2.0);
        redis.put("REPL_ALL", 3.0);
        return redis;
    }

    /** Returns the part that the code of a library has outside its functions. */
    static LuaTable createForLoad() {
        LuaTable redis = new LuaTable();
        redis.put("log", Builtin.many(RedisLibrary::log));
        LOG_LEVELS.forEach(level -> redis.put("LOG_" + level, (double) LOG_LEVELS.indexOf(level)));
        redis.put("REDIS_VERSION", GeneralCommands.REDIS_VERSION);
        redis.put("REDIS_VERSION_NUM", (double) Arrays.stream(GeneralCommands.REDIS_VERSION.split("\\.", -1))
                .mapToInt(Integer::parseInt)
                .reduce(0, (number, part) -> number << Byte.SIZE | part));
        return redis;
    }

    private static @Nullable Object call(Frame frame, boolean raises) {
        LuaTable error;
        try {
            LuaReply reply = ScriptRun.of(frame).call(arguments(frame), frame.dropsResults());
            if (!reply.isError() || !raises) {
                return reply.value();
            }
            throw frame.raise(reply.value());
        } catch (CommandException e) {
            error = LuaReply.error(frame.meter(), LuaReply.bytesOf(e.reply()));
        }
        if (raises) {
            throw frame.raise(error);
        }
        return error;
    }

    private static byte[][] arguments(Frame frame) {
        if (frame.count() == 0) {
            throw new CommandException("ERR Please specify at least one argument for this redis lib call");
        }
        byte[][] arguments = new byte[frame.count()][];
        for (int i = 0; i < arguments.length; i++) {
            Object value = frame.get(i + 1);
            if (value instanceof String text) {
                frame.meter().allocate(ARGUMENT_BYTES + (long) text.length());
                arguments[i] = text.getBytes(StandardCharsets.ISO_8859_1);
            } else if (value instanceof Double number) {
                frame.meter().allocate(2 * ARGUMENT_BYTES);
                arguments[i] = Doubles.bytes(number == 0 ? 0 : number);
            } else {
                throw new CommandException("ERR Lua redis lib command arguments must be strings or integers");
            }
        }
        return arguments;
    }

    private static LuaTable errorReply(Frame frame) {
        Meter meter = frame.meter();
        if (frame.count() != 1 || !(frame.get(1) instanceof String given)) {
            return LuaReply.error(meter, "ERR wrong number or type of arguments");
        }
        String text = Values.beforeZero(given, meter);
        meter.allocateString(3L * text.length());
        int first = text.startsWith("-") ? 1 : 0;
        int space = text.indexOf(' ');
        String code = space < 0 ? "ERR" : text.substring(first, space);
        return LuaReply.error(meter, code + " " + ReplyConversion.trim(text.substring(space < 0 ? first : space + 1)));
    }

    private static LuaTable statusReply(Frame frame) {
        return frame.count() == 1 && frame.get(1) instanceof String text
                ? LuaReply.field(frame.meter(), "ok", text)
                : LuaReply.error(frame.meter(), "ERR wrong number or type of arguments");
    }

    private static String sha1(Frame frame) {
        if (frame.count() != 1) {
            throw refusal(frame, "wrong number of arguments");
        }
        String text = Values.string(frame.get(1), frame.meter());
        text = text == null ? "" : text;
        frame.meter().allocateString(Script.NAME_LENGTH + (long) text.length());
        frame.meter().scan(text.length() / 4);
        return Script.nameOf(text.getBytes(StandardCharsets.ISO_8859_1));
    }

    private static void log(Frame frame) {
        Double level = Values.number(frame.get(1), frame.meter());
        if (frame.count() < 2) {
            throw refusal(frame, "redis.log() requires two arguments or more.");
        } else if (level == null) {
            throw refusal(frame, "First argument must be a number (log level).");
        } else if (level.intValue() < 0 || level.intValue() >= LOG_LEVELS.size()) {
            throw refusal(frame, "Invalid log level.");
        } else if (level.intValue() < LOG_NOTICE) {
            return;
        }
        TextBuilder line = new TextBuilder(frame.meter());
        for (int i = 2; i <= frame.count() && line.length() < LOG_CHARACTERS_MAX; i++) {
            String part = Values.string(frame.get(i), frame.meter());
            if (part != null) {
                line.append(i > 2 ? " " : "");
                line.append(part, 0, Math.min(part.length(), LOG_CHARACTERS_MAX - line.length()));
            }
        }
        ScriptRun.of(frame).log(line.build());
    }

    private static void setProtocol(Frame frame) {
        int version = onlyNumber(frame, "setresp");
        if (version != 2 && version != 3) {
            throw refusal(frame, "RESP version must be 2 or 3.");
        }
        ScriptRun.of(frame).setVersion3(version == 3);
    }

    /** Only checks its argument: all effects of a script are replicated. */
    private static void setReplication(Frame frame) {
        if ((onlyNumber(frame, "set_repl") & ~3) != 0) {
            throw refusal(frame, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
        }
    }

    private static int onlyNumber(Frame frame, String function) {
        if (frame.count() != 1) {
            throw refusal(frame, "redis." + function + "() requires one argument.");
        }
        Double number = Values.number(frame.get(1), frame.meter());
        return number == null ? 0 : number.intValue();
    }

    static LuaError refusal(Frame frame, String reason) {
        return frame.raise(LuaReply.error(frame.meter(), "ERR " + reason));
    }
}
