package dev.varve.redis.script;

import dev.varve.lua.LuaTable;
import dev.varve.lua.Meter;
import dev.varve.lua.Values;
import dev.varve.redis.ReplyWriter;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Writes the result of a script as a reply, by the rules of Redis. It calls no metamethod. */
final class ReplyConversion {

    private static final int DEPTH_MAX = 1000;

    /** So many copies of a line exist while it is decoded, cleaned and encoded. */
    private static final int LINE_COPIES = 8;

    private final Meter meter;
    private final ReplyWriter out;
    private final boolean hasBooleans;

    /** @param hasBooleans whether the script has asked for RESP3, in which false is not nil */
    ReplyConversion(Meter meter, ReplyWriter out, boolean hasBooleans) {
        this.meter = meter;
        this.out = out;
        this.hasBooleans = hasBooleans;
    }

    void write(@Nullable Object value, int depth) {
        meter.spend(1);
        switch (value) {
            case String text -> out.bulk(bytes(text));
            case Double number -> out.integer(Double.isNaN(number) ? Long.MIN_VALUE : Values.truncate(number));
            case Boolean truth when hasBooleans -> out.bool(truth);
            case Boolean truth when truth -> out.integer(1);
            case LuaTable _ when depth == DEPTH_MAX -> out.error("ERR reached lua stack limit");
            case LuaTable table -> table(table, depth + 1);
            case null, default -> out.nil();
        }
    }

    private void table(LuaTable table, int depth) {
        meter.nest(depth, DEPTH_MAX, "the tables of a reply");
        if (table.get("err") instanceof String text) {
            out.error(trim(line(text, meter)));
        } else if (table.get("ok") instanceof String text) {
            out.status(oneLine(Values.beforeZero(text, meter)));
        } else if (table.get("double") instanceof Double number) {
            out.decimal(number);
        } else if (table.get("big_number") instanceof String digits) {
            out.bigNumber(oneLine(digits));
        } else if (table.get("verbatim_string") instanceof LuaTable parts
                && parts.get("format") instanceof String format
                && parts.get("string") instanceof String text) {
            out.verbatim(format.substring(0, Math.min(3, format.length())), bytes(text));
        } else if (table.get("map") instanceof LuaTable map) {
            out.map(TableShape.of(map).entries());
            entries(map, true, depth);
        } else if (table.get("set") instanceof LuaTable set) {
            out.set(TableShape.of(set).entries());
            entries(set, false, depth);
        } else {
            array(table, depth);
        }
    }

    private void entries(LuaTable table, boolean withValues, int depth) {
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            write(table.keyAt(at), depth);
            if (withValues) {
                write(table.valueAt(at), depth);
            }
        }
    }

    /** The array ends at the first nil. */
    private void array(LuaTable table, int depth) {
        int length = 0;
        while (table.get(length + 1) != null) {
            length++;
        }
        meter.scan(length);
        out.array(length);
        for (int i = 1; i <= length; i++) {
            write(table.get(i), depth);
        }
    }

    private byte[] bytes(String text) {
        meter.copy(text.length());
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    private byte[] oneLine(String text) {
        meter.allocateString(2L * text.length());
        return bytes(text.replace('\r', ' ').replace('\n', ' '));
    }

    /** Decodes a string of Lua for an error or the log. */
    static String line(String text, Meter meter) {
        String shown = Values.beforeZero(text, meter);
        meter.allocateString((long) LINE_COPIES * shown.length());
        return new String(shown.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    /** Removes line ends from both ends of a text. */
    static String trim(String text) {
        int from = 0;
        int to = text.length();
        while (from < to && (text.charAt(from) == '\r' || text.charAt(from) == '\n')) {
            from++;
        }
        while (from < to && (text.charAt(to - 1) == '\r' || text.charAt(to - 1) == '\n')) {
            to--;
        }
        return text.substring(from, to);
    }
}
