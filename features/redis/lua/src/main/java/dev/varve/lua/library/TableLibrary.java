package dev.varve.lua.library;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaFunction;
import dev.varve.lua.LuaTable;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;

/** The library {@code table}. */
final class TableLibrary {

    private TableLibrary() {}

    static LuaTable create() {
        LuaTable library = new LuaTable();
        library.put("concat", Builtin.of(TableLibrary::concat));
        library.put("foreach", Builtin.many(TableLibrary::forEachEntry));
        library.put("foreachi", Builtin.many(TableLibrary::forEachElement));
        library.put("getn", Builtin.number(frame -> frame.table(1).length()));
        library.put("insert", Builtin.many(TableLibrary::insert));
        library.put("maxn", Builtin.number(TableLibrary::largestKey));
        library.put("remove", Builtin.many(TableLibrary::remove));
        library.put("setn", Builtin.many(frame -> {
            frame.table(1);
            throw frame.error("'setn' is obsolete");
        }));
        library.put("sort", Builtin.many(frame -> new TableSort(frame).sort()));
        return library;
    }

    private static String concat(Frame frame) {
        String separator = frame.get(2) == null ? "" : frame.string(2);
        LuaTable table = frame.table(1);
        long first = (int) frame.integer(3, 1);
        long last = (int) frame.integer(4, table.length());
        TextBuilder text = new TextBuilder(frame.meter());
        for (long i = first; i <= last; i++) {
            frame.meter().spend(1);
            Object value = table.get((int) i);
            String part = Values.string(value, frame.meter());
            if (part == null) {
                throw frame.error(
                        "invalid value (" + Values.type(value) + ") at index " + i + " in table for 'concat'");
            }
            text.append(part).append(i < last ? separator : "");
            frame.needsOnly(text.bytes());
        }
        return text.build();
    }

    private static void insert(Frame frame) {
        LuaTable table = frame.table(1);
        int end = table.length() + 1;
        if (frame.count() != 2 && frame.count() != 3) {
            throw frame.error("wrong number of arguments to 'insert'");
        }
        int position = frame.count() == 2 ? end : (int) frame.integer(2);
        frame.requireWritable(table);
        for (int i = end; i > position; i--) {
            move(frame, table, i - 1, i);
        }
        table.put(position, frame.get(frame.count()));
    }

    private static void remove(Frame frame) {
        LuaTable table = frame.table(1);
        int last = table.length();
        int position = (int) frame.integer(2, last);
        if (position >= 1 && position <= last) {
            frame.requireWritable(table);
            frame.add(table.get(position));
            for (int i = position; i < last; i++) {
                move(frame, table, i + 1, i);
            }
            table.put(last, null);
        }
    }

    private static void move(Frame frame, LuaTable table, int from, int to) {
        frame.meter().spend(from % 8 == 0 ? 1 : 0);
        table.put(to, table.get(from));
    }

    private static double largestKey(Frame frame) {
        LuaTable table = frame.table(1);
        double largest = 0;
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            largest = table.keyAt(at) instanceof Double key ? Math.max(largest, key) : largest;
        }
        return largest;
    }

    private static void forEachEntry(Frame frame) {
        LuaTable table = frame.table(1);
        LuaFunction function = frame.function(2);
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            Object result = frame.call(function, table.keyAt(at), table.valueAt(at));
            if (result != null) {
                frame.add(result);
                return;
            }
        }
    }

    private static void forEachElement(Frame frame) {
        LuaTable table = frame.table(1);
        LuaFunction function = frame.function(2);
        for (int i = 1, last = table.length(); i <= last; i++) {
            Object result = frame.call(function, (double) i, table.get(i));
            if (result != null) {
                frame.add(result);
                return;
            }
        }
    }
}
