package dev.varve.redis.script;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.Globals;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Values;
import dev.varve.lua.library.StandardLibrary;
import java.util.Objects;

/** The global variables of scripts: Lua's standard library with the changes of Redis, and Redis's libraries. */
final class ScriptGlobals {

    static final Globals ALL = new Globals(create(false));

    /** They differ between the load of a library and the call of a function. */
    static final Globals OF_LIBRARIES = ofLibraries();

    private ScriptGlobals() {}

    /** As in Valkey. Redis can load each library too, unless it uses the name {@code server} while it is loaded. */
    private static Globals ofLibraries() {
        LuaTable redis = strict(RedisLibrary.createForLoad(), true);
        redis.put(
                "register_function",
                Builtin.many(frame -> ScriptRun.of(frame).registry(frame).add(frame)));
        LuaTable loading = strict(new LuaTable(), true);
        putByBothNames(loading, redis);
        loading.freeze();
        LuaTable calling = create(true);
        calling.freeze();
        LuaTable globals = withIndex(new LuaTable(), Builtin.of(frame -> {
            Object value = (ScriptRun.of(frame).isLoading() ? loading : calling).get(frame.get(2));
            return value != null ? value : variableOfRun(frame, true);
        }));
        return new Globals(globals, calling);
    }

    /** @param ofLibraries true to leave out {@code KEYS} and {@code ARGV} */
    private static LuaTable create(boolean ofLibraries) {
        LuaTable globals = StandardLibrary.create();
        globals.put("pcall", Builtin.many(ScriptGlobals::protectedCall));
        putByBothNames(globals, RedisLibrary.create());
        globals.put("cjson", JsonLibrary.create());
        globals.put("cmsgpack", messagePack());
        globals.put("struct", StructLibrary.create());
        globals.put("bit", BitLibrary.create());
        LuaTable os = new LuaTable();
        os.put("clock", Builtin.number(frame -> ScriptRun.of(frame).clockSeconds()));
        globals.put("os", os);
        LuaTable math = (LuaTable) Objects.requireNonNull(globals.get("math"));
        math.put("random", Builtin.number(frame -> ScriptRun.of(frame).random().next(frame)));
        math.put(
                "randomseed", Builtin.many(frame -> ScriptRun.of(frame).random().seed((int) frame.integer(1))));
        return strict(globals, ofLibraries);
    }

    /** Valkey calls the library {@code server}, and keeps the name of Redis. */
    private static void putByBothNames(LuaTable globals, LuaTable library) {
        globals.put("redis", library);
        globals.put("server", library);
    }

    /** Makes it an error to read a name that a table lacks. */
    private static LuaTable strict(LuaTable table, boolean inLibrary) {
        return withIndex(table, Builtin.of(frame -> variableOfRun(frame, inLibrary)));
    }

    private static LuaTable withIndex(LuaTable table, Builtin index) {
        LuaTable metatable = new LuaTable();
        metatable.put("__index", index);
        table.setMetatable(metatable);
        return table;
    }

    private static LuaTable messagePack() {
        LuaTable library = new LuaTable();
        library.put("pack", Builtin.of(MessagePackEncoder::pack));
        library.put("unpack", Builtin.many(frame -> MessagePackDecoder.unpack(frame, 0, 0)));
        library.put("unpack_one", Builtin.many(frame -> MessagePackDecoder.unpack(frame, 1, frame.integer(2, 0))));
        library.put(
                "unpack_limit",
                Builtin.many(frame -> MessagePackDecoder.unpack(frame, frame.integer(2), frame.integer(3, 0))));
        library.put("_NAME", "cmsgpack");
        library.put("_VERSION", "lua-cmsgpack 0.4.0");
        return library;
    }

    /** Returns {@code KEYS} or {@code ARGV}. Any other name is an error. */
    private static Object variableOfRun(Frame frame, boolean inLibrary) {
        String name = Values.string(frame.get(2), frame.meter());
        if (name == null) {
            throw frame.error("Second argument to luaProtectedTableError must be a string or number");
        }
        return switch (inLibrary ? "" : name) {
            case "KEYS" -> ScriptRun.of(frame).keys();
            case "ARGV" -> ScriptRun.of(frame).values();
            default -> throw frame.error("Script attempted to access nonexistent global variable '" + name + "'");
        };
    }

    /** Redis's {@code pcall} returns the text of a command's error, and not its table. */
    private static void protectedCall(Frame frame) {
        LuaError error = frame.tryCall(frame.any(1), 2);
        if (error != null) {
            Object text = error.value() instanceof LuaTable table ? table.get("err") : null;
            frame.add(false);
            frame.add(text instanceof String || text instanceof Double ? text : error.value());
        }
    }
}
