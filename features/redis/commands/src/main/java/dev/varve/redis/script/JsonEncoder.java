package dev.varve.redis.script;

import dev.varve.lua.Frame;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaTable;
import dev.varve.lua.NumberFormats;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** {@code cjson.encode}. A table is an array if all its keys are indexes; an empty table is an object. */
final class JsonEncoder {

    private final Frame frame;
    private final JsonLibrary settings;
    private final TextBuilder out;

    private JsonEncoder(Frame frame, JsonLibrary settings) {
        this.frame = frame;
        this.settings = settings;
        this.out = new TextBuilder(frame.meter());
    }

    static String encode(Frame frame, JsonLibrary settings) {
        JsonEncoder encoder = new JsonEncoder(frame, settings);
        encoder.value(frame.get(1), 0);
        return encoder.out.build();
    }

    private void value(@Nullable Object value, int depth) {
        frame.meter().spend(1);
        if (value instanceof String text) {
            string(text);
        } else if (value instanceof Double number) {
            number(number);
        } else if (value instanceof LuaTable table) {
            table(table, depth + 1);
        } else if (value instanceof Boolean truth) {
            out.append(truth.toString());
        } else if (value == null || value.equals(JsonLibrary.NULL)) {
            out.append("null");
        } else {
            throw refusal(value, "type not supported");
        }
    }

    private void table(LuaTable table, int depth) {
        if (depth > settings.encodeDepthMax) {
            throw JsonLibrary.tooDeep(frame, "Cannot serialise, excessive nesting (" + depth + ")");
        }
        frame.meter().nest(depth, JsonLibrary.DEPTH_MAX, "the arrays and objects of JSON");
        int length = arrayLength(table);
        if (length > 0) {
            for (int i = 0; i < length; i++) {
                out.appendByte(i == 0 ? '[' : ',');
                value(table.get(i + 1), depth);
            }
            out.appendByte(']');
            return;
        }
        String separator = "";
        out.appendByte('{');
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            out.append(separator);
            key(table.keyAt(at));
            value(table.valueAt(at), depth);
            separator = ",";
        }
        out.appendByte('}');
    }

    /** Returns 0 for a table that becomes an object. */
    private int arrayLength(LuaTable table) {
        TableShape shape = TableShape.of(table);
        double length = shape.hasOnlyIndexes() ? shape.largestIndex() : 0;
        boolean sparse = settings.sparseRatio > 0
                && length > (double) shape.entries() * settings.sparseRatio
                && length > settings.sparseSafe;
        if (sparse && settings.sparseConvert == JsonLibrary.OFF && length <= Integer.MAX_VALUE) {
            throw refusal(table, "excessively sparse array");
        }
        return sparse || length > Integer.MAX_VALUE ? 0 : (int) length;
    }

    private void key(Object key) {
        if (key instanceof String text) {
            string(text);
        } else if (key instanceof Double number) {
            out.appendByte('"');
            number(number);
            out.appendByte('"');
        } else {
            throw refusal(key, "table key must be a number or string");
        }
        out.appendByte(':');
    }

    private void number(double number) {
        if (Double.isFinite(number) || settings.encodeInvalidNumbers == JsonLibrary.ON) {
            out.append(Double.isNaN(number) ? "nan" : NumberFormats.general(number, settings.precision, frame.meter()));
        } else if (settings.encodeInvalidNumbers == JsonLibrary.AS_NULL) {
            out.append("null");
        } else {
            throw refusal(number, "must not be NaN or Inf");
        }
    }

    private void string(String text) {
        frame.meter().scan(text.length());
        out.appendByte('"');
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            int escape = c < ' ' ? JsonDecoder.ESCAPED.indexOf(c) : -1;
            if (c == '"' || c == '\\' || c == '/' || escape >= 0) {
                out.appendByte('\\').appendByte(escape < 0 ? c : JsonDecoder.ESCAPES.charAt(escape));
            } else if (c < ' ' || c == 127) {
                out.append("\\u").append(HexFormat.of().toHexDigits(c));
            } else {
                out.appendByte(c);
            }
        }
        out.appendByte('"');
    }

    private LuaError refusal(Object value, String reason) {
        return frame.error("Cannot serialise " + Values.type(value) + ": " + reason);
    }
}
