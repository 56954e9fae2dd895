package dev.varve.redis.script;

import dev.varve.lua.LuaTable;
import dev.varve.lua.Meter;
import dev.varve.redis.Doubles;
import dev.varve.redis.ReplyWriter;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Builds the value that {@code redis.call} returns from the reply of a command, and counts its memory. */
final class LuaReply implements ReplyWriter {

    private enum Kind {
        ARRAY,
        SET,
        MAP
    }

    /** An array, set or map that still lacks elements. */
    private static final class Open {
        final Kind kind;
        final LuaTable table;
        final long length;
        final @Nullable Open outer;
        int filled;

        @Nullable
        Object key;

        Open(Kind kind, LuaTable table, long length, @Nullable Open outer) {
            this.kind = kind;
            this.table = table;
            this.length = length;
            this.outer = outer;
        }
    }

    private final Meter meter;
    private final boolean version3;
    private @Nullable Open open;
    private @Nullable Object value;
    private boolean isError;

    LuaReply(Meter meter, boolean version3) {
        this.meter = meter;
        this.version3 = version3;
    }

    @Nullable
    Object value() {
        return value;
    }

    /** Returns whether the whole reply is an error. */
    boolean isError() {
        return isError;
    }

    /** Returns a table with one field. */
    static LuaTable field(Meter meter, String name, Object value) {
        LuaTable table = new LuaTable(meter, 0, 1);
        table.put(name, value);
        return table;
    }

    static LuaTable error(Meter meter, String text) {
        meter.allocateString(text.length());
        return field(meter, "err", text);
    }

    /** Returns a text in UTF-8, as a string of Lua. */
    static String bytesOf(String text) {
        return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    @Override
    public boolean isVersion3() {
        return version3;
    }

    @Override
    public void simple(String text) {
        status(text.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void status(byte[] line) {
        add(field(meter, "ok", string(line)));
    }

    @Override
    public void error(String text) {
        isError = open == null;
        add(error(meter, bytesOf(text)));
    }

    @Override
    public void integer(long number) {
        add((double) number);
    }

    @Override
    public void decimal(double number) {
        add(version3 ? field(meter, "double", number) : string(Doubles.bytes(number)));
    }

    @Override
    public void bool(boolean yes) {
        add(version3 ? (Object) yes : (Object) (yes ? 1.0 : 0.0));
    }

    @Override
    public void bigNumber(byte[] digits) {
        add(version3 ? field(meter, "big_number", string(digits)) : string(digits));
    }

    @Override
    public void bulk(byte[] bytes) {
        add(string(bytes));
    }

    @Override
    public void verbatim(String format, byte[] text) {
        if (version3) {
            LuaTable parts = field(meter, "string", string(text));
            parts.put("format", format);
            add(field(meter, "verbatim_string", parts));
        } else {
            bulk(text);
        }
    }

    @Override
    public void nil() {
        add(version3 ? null : Boolean.FALSE);
    }

    @Override
    public void nilArray() {
        nil();
    }

    @Override
    public void array(int length) {
        LuaTable table = new LuaTable(meter, length, 0);
        begin(Kind.ARRAY, table, table, length);
    }

    @Override
    public void set(int length) {
        if (version3) {
            LuaTable table = new LuaTable(meter, 0, length);
            begin(Kind.SET, table, field(meter, "set", table), length);
        } else {
            array(length);
        }
    }

    @Override
    public void map(int pairs) {
        if (version3) {
            LuaTable table = new LuaTable(meter, 0, pairs);
            begin(Kind.MAP, table, field(meter, "map", table), 2L * pairs);
        } else {
            array(Math.multiplyExact(2, pairs));
        }
    }

    private String string(byte[] bytes) {
        meter.allocateString(bytes.length);
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    /** Adds a value whose elements follow, and go into a table. */
    private void begin(Kind kind, LuaTable table, Object whole, long length) {
        add(whole);
        open = length == 0 ? open : new Open(kind, table, length, open);
    }

    private void add(@Nullable Object element) {
        Open parent = open;
        if (parent == null) {
            value = element;
            return;
        }
        parent.filled++;
        if (parent.kind == Kind.ARRAY) {
            parent.table.put(parent.filled, element);
        } else if (parent.kind == Kind.SET && element != null) {
            parent.table.put(element, true);
        } else if (parent.filled % 2 == 1) {
            parent.key = element;
        } else if (parent.key != null) {
            parent.table.put(parent.key, element);
        }
        open = parent.filled == parent.length ? parent.outer : parent;
    }
}
