package dev.varve.redis.script;

import dev.varve.lua.Frame;
import dev.varve.lua.LuaFunction;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Values;
import dev.varve.redis.CommandException;
import dev.varve.sequencer.functions.Library;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The functions that one run of a library has passed to {@code redis.register_function}. Not thread-safe. */
final class Registry {

    /** The limit for the names of libraries and functions. */
    static final int NAME_LENGTH_MAX = 128;

    private static final Pattern NAME = Pattern.compile("\\w+");

    private record Entry(Library.Function function, LuaFunction callback) {}

    /** By their names in small letters. */
    private final Map<String, Entry> entries = new LinkedHashMap<>();

    /** Returns why a library or a function cannot have a name, or null. Redis has the same words for both. */
    static @Nullable String refusalOf(String name) {
        if (name.length() > NAME_LENGTH_MAX) {
            return "the name has " + name.length() + " bytes, the limit is " + NAME_LENGTH_MAX;
        }
        return NAME.matcher(name).matches()
                ? null
                : "Library names can only contain letters, numbers, or underscores(_) and must be at least one"
                        + " character long";
    }

    /** {@code redis.register_function(name, callback)}, or the same with a table of named arguments. */
    void add(Frame frame) {
        frame.meter().allocate(Library.OBJECT_BYTES);
        Entry entry = switch (frame.count()) {
            case 1 -> named(frame);
            case 2 -> {
                String name = text(frame, frame.get(1), "first argument to");
                yield new Entry(
                        new Library.Function(name, null, 0), callback(frame, frame.get(2), "second argument to"));
            }
            default -> throw RedisLibrary.refusal(frame, "wrong number of arguments to redis.register_function");
        };
        String refusal = refusalOf(entry.function.name());
        if (refusal != null) {
            throw RedisLibrary.refusal(frame, refusal);
        } else if (entries.putIfAbsent(entry.function.name().toLowerCase(Locale.ROOT), entry) != null) {
            throw RedisLibrary.refusal(frame, "Function already exists in the library");
        }
        frame.meter().keep(entry.callback);
        frame.meter().keep(Objects.requireNonNullElse(entry.function.description(), ""));
        frame.meter()
                .keepBytes(Library.OBJECT_BYTES + 2L * entry.function.name().length());
    }

    private static Entry named(Frame frame) {
        if (!(frame.get(1) instanceof LuaTable table)) {
            throw RedisLibrary.refusal(
                    frame,
                    "calling redis.register_function with a single argument is only applicable to Lua table"
                            + " (representing named arguments).");
        }
        String name = null;
        String description = null;
        LuaFunction callback = null;
        int flags = 0;
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            Object value = table.valueAt(at);
            switch (word(frame, table.keyAt(at))) {
                case "function_name" -> name = text(frame, value, "function_name argument given to");
                case "description" -> description = text(frame, value, "description argument given to");
                case "callback" -> callback = callback(frame, value, "callback argument given to");
                case "flags" -> flags = flags(frame, value);
                default -> throw RedisLibrary.refusal(frame, "unknown argument given to redis.register_function");
            }
        }
        if (name == null || callback == null) {
            String missing = name == null ? "function name" : "callback";
            throw RedisLibrary.refusal(frame, "redis.register_function must get a " + missing + " argument");
        }
        return new Entry(new Library.Function(name, description, flags), callback);
    }

    private static String word(Frame frame, @Nullable Object value) {
        frame.meter().spend(1);
        return value instanceof String text && text.length() <= NAME_LENGTH_MAX ? text.toLowerCase(Locale.ROOT) : "";
    }

    private static String text(Frame frame, @Nullable Object value, String which) {
        String text = Values.string(value, frame.meter());
        if (text == null) {
            throw RedisLibrary.refusal(frame, which + " redis.register_function must be a string");
        }
        return text;
    }

    private static LuaFunction callback(Frame frame, @Nullable Object value, String which) {
        if (value instanceof LuaFunction function) {
            return function;
        }
        throw RedisLibrary.refusal(frame, which + " redis.register_function must be a function");
    }

    private static int flags(Frame frame, @Nullable Object value) {
        if (!(value instanceof LuaTable table)) {
            throw RedisLibrary.refusal(
                    frame, "flags argument to redis.register_function must be a table representing function flags");
        }
        int flags = 0;
        for (int i = 1; table.get(i) != null; i++) {
            int index = Script.FLAGS.indexOf(word(frame, table.get(i)));
            if (index < 0) {
                throw RedisLibrary.refusal(frame, "unknown flag given");
            }
            flags |= 1 << index;
        }
        return flags;
    }

    List<Library.Function> functions() {
        return entries.values().stream().map(Entry::function).toList();
    }

    /** @throws CommandException if the function was not registered */
    LuaFunction callback(String name) {
        Entry entry = entries.get(name.toLowerCase(Locale.ROOT));
        if (entry == null) {
            throw new CommandException("ERR the library has not registered '" + name
                    + "' this time. Its code runs before each call, and must always register the same functions");
        }
        return entry.callback;
    }
}
