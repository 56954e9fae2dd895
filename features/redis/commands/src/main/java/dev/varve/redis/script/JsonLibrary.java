package dev.varve.redis.script;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaTable;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The library {@code cjson}. An object holds the settings of one instance of it. The settings of the global instance
 * last for one run.
 */
final class JsonLibrary {

    /** {@code cjson.null}. */
    static final Object NULL = new Object();

    static final int DEPTH_MAX = 1000;

    /** The values of a setting that is on or off. {@link #AS_NULL} is a third one for encoding invalid numbers. */
    static final int OFF = 0;

    static final int ON = 1;
    static final int AS_NULL = 2;

    private static final String[] SWITCH = {"off", "on"};
    private static final String[] SWITCH_OR_NULL = {"off", "on", "null"};

    /** The table and the functions of an instance. */
    private static final int INSTANCE_BYTES = 2048;

    /** One of these functions, with the settings that it refers to. */
    private static final int FUNCTION_BYTES = 160;

    int sparseConvert = OFF;
    int sparseRatio = 2;
    int sparseSafe = 10;
    int encodeDepthMax = DEPTH_MAX;
    int decodeDepthMax = DEPTH_MAX;
    int precision = 14;
    int encodeInvalidNumbers = OFF;
    int decodeInvalidNumbers = ON;
    private int keepBuffer = ON;

    static LuaTable create() {
        return fill(new LuaTable(), frame -> ScriptRun.of(frame).json());
    }

    private static LuaTable newInstance(Frame frame) {
        frame.meter().allocate(INSTANCE_BYTES);
        JsonLibrary settings = new JsonLibrary();
        LuaTable instance = fill(new LuaTable(frame.meter()), _ -> settings);
        for (int at = instance.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = instance.next(at)) {
            if (instance.valueAt(at) instanceof Builtin function) {
                instance.put(instance.keyAt(at), function.holding(FUNCTION_BYTES));
            }
        }
        return instance;
    }

    private static LuaTable fill(LuaTable cjson, Function<Frame, JsonLibrary> settings) {
        cjson.put("encode", Builtin.of(frame -> JsonEncoder.encode(one(frame), settings.apply(frame))));
        cjson.put("decode", Builtin.of(frame -> JsonDecoder.decode(one(frame), settings.apply(frame))));
        cjson.put("encode_sparse_array", setter(settings, 3, (json, frame) -> {
            json.sparseConvert = choice(frame, json.sparseConvert, SWITCH);
            json.sparseRatio = integer(frame, 2, json.sparseRatio, 0, Integer.MAX_VALUE);
            json.sparseSafe = integer(frame, 3, json.sparseSafe, 0, Integer.MAX_VALUE);
        }));
        cjson.put("encode_max_depth", setter(settings, 1, (json, frame) -> {
            json.encodeDepthMax = integer(frame, 1, json.encodeDepthMax, 1, Integer.MAX_VALUE);
        }));
        cjson.put("decode_max_depth", setter(settings, 1, (json, frame) -> {
            json.decodeDepthMax = integer(frame, 1, json.decodeDepthMax, 1, Integer.MAX_VALUE);
        }));
        cjson.put("encode_number_precision", setter(settings, 1, (json, frame) -> {
            json.precision = integer(frame, 1, json.precision, 1, 14);
        }));
        cjson.put("encode_keep_buffer", setter(settings, 1, (json, frame) -> {
            json.keepBuffer = choice(frame, json.keepBuffer, SWITCH);
        }));
        cjson.put("encode_invalid_numbers", setter(settings, 1, (json, frame) -> {
            json.encodeInvalidNumbers = choice(frame, json.encodeInvalidNumbers, SWITCH_OR_NULL);
        }));
        cjson.put("decode_invalid_numbers", setter(settings, 1, (json, frame) -> {
            json.decodeInvalidNumbers = choice(frame, json.decodeInvalidNumbers, SWITCH);
        }));
        cjson.put("new", Builtin.of(JsonLibrary::newInstance));
        cjson.put("null", NULL);
        cjson.put("_NAME", "cjson");
        cjson.put("_VERSION", "2.1.0");
        return cjson;
    }

    /** Returns the error for data that are nested too deeply. Unless the script catches it, nothing is written. */
    static LuaError tooDeep(Frame frame, String message) {
        return ScriptRun.of(frame).asLimit(frame.error(message));
    }

    private static Frame one(Frame frame) {
        if (frame.count() != 1) {
            throw frame.badArgument(1, "expected 1 argument");
        }
        return frame;
    }

    private static Builtin setter(
            Function<Frame, JsonLibrary> settings, int arguments, BiConsumer<JsonLibrary, Frame> body) {
        return Builtin.many(frame -> {
            if (frame.count() > arguments) {
                throw frame.badArgument(arguments + 1, "found too many arguments");
            }
            body.accept(settings.apply(frame), frame);
        });
    }

    /** Returns the new value of a setting, and adds it as a result. */
    private static int integer(Frame frame, int argument, int old, int min, int max) {
        int value = (int) frame.integer(argument, old);
        if (value < min || value > max) {
            throw frame.badArgument(1, "expected integer between " + min + " and " + max);
        }
        frame.add(value);
        return value;
    }

    private static int choice(Frame frame, int old, String[] words) {
        int value = switch (frame.get(1)) {
            case null -> old;
            case Boolean on -> on ? ON : OFF;
            default -> frame.option(1, words);
        };
        frame.add(value == AS_NULL ? words[value] : (Object) (value == ON));
        return value;
    }
}
