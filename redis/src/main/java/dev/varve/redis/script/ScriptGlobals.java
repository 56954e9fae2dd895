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

    static final Globals ALL = create(false);

    /** They lack {@code KEYS} and {@code ARGV}, and have {@code redis.register_function}. */
    static final Globals OF_LIBRARIES = create(true);

    private ScriptGlobals() {}

    private static Globals create(boolean ofLibraries) {
        LuaTable globals = StandardLibrary.create();
        globals.put("pcall", Builtin.many(ScriptGlobals::protectedCall));
        LuaTable redis = RedisLibrary.create();
        if (ofLibraries) {
            redis.put(
                    "register_function",
                    Builtin.many(frame -> ScriptRun.of(frame).registry(frame).add(frame)));
        }
        globals.put("redis", redis);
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
        LuaTable metatable = new LuaTable();
        metatable.put("__index", Builtin.of(frame -> variableOfRun(frame, ofLibraries)));
        globals.setMetatable(metatable);
        return new Globals(globals);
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
