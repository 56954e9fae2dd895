package dev.varve.lua.library;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaTable;
import dev.varve.lua.TextBuilder;

/** The library {@code string}, without {@code dump}. Letters are those of ASCII. */
final class StringLibrary {

    private StringLibrary() {}

    static LuaTable create() {
        LuaTable library = new LuaTable();
        library.put("byte", Builtin.many(StringLibrary::bytes));
        library.put("char", Builtin.of(StringLibrary::characters));
        library.put("find", Builtin.many(frame -> StringSearch.find(frame, true)));
        library.put("format", Builtin.of(frame -> new StringFormat(frame).format()));
        library.put("gmatch", Builtin.of(StringSearch::matches));
        library.put("gfind", library.get("gmatch"));
        library.put("gsub", Builtin.many(StringSearch::replace));
        library.put("len", Builtin.number(frame -> frame.string(1).length()));
        library.put("lower", Builtin.of(frame -> changeCase(frame, 'A')));
        library.put("match", Builtin.many(frame -> StringSearch.find(frame, false)));
        library.put("rep", Builtin.of(StringLibrary::repeat));
        library.put("reverse", Builtin.of(StringLibrary::reverse));
        library.put("sub", Builtin.of(StringLibrary::part));
        library.put("upper", Builtin.of(frame -> changeCase(frame, 'a')));
        return library;
    }

    /** Returns a position from 1 on, or 0 for one before the string. A negative position counts from the end. */
    static long position(long given, String text) {
        return Math.max(0, given < 0 ? given + text.length() + 1 : given);
    }

    private static String part(Frame frame) {
        String text = frame.string(1);
        long first = Math.max(1, position(frame.integer(2), text));
        long last = Math.min(text.length(), position(frame.integer(3, -1), text));
        return first > last ? "" : frame.meter().substring(text, (int) first - 1, (int) last);
    }

    private static void bytes(Frame frame) {
        String text = frame.string(1);
        long given = position(frame.integer(2, 1), text);
        long last = Math.min(text.length(), position(frame.integer(3, given), text));
        long first = Math.max(1, given);
        if (first <= last && !frame.hasRoomFor(last - first + 1)) {
            throw frame.error("stack overflow (string slice too long)");
        }
        frame.meter().scan(Math.max(0, last - first));
        for (long i = first; i <= last; i++) {
            frame.add(text.charAt((int) i - 1));
        }
    }

    private static String characters(Frame frame) {
        TextBuilder text = new TextBuilder(frame.meter());
        for (int i = 1; i <= frame.count(); i++) {
            int code = (int) frame.integer(i);
            if (code < 0 || code > 255) {
                throw frame.badArgument(i, "invalid value");
            }
            text.appendByte(code);
        }
        return text.build();
    }

    /** Changes the case of the 26 letters from one on. */
    private static String changeCase(Frame frame, char firstLetter) {
        String text = frame.string(1);
        frame.meter().scan(text.length());
        TextBuilder changed = new TextBuilder(frame.meter());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            changed.appendByte(c >= firstLetter && c < firstLetter + 26 ? c ^ 0x20 : c);
        }
        return changed.build();
    }

    private static String repeat(Frame frame) {
        String text = frame.string(1);
        int count = Math.max(0, (int) frame.integer(2));
        frame.meter().allocateString((long) text.length() * count);
        return text.repeat(count);
    }

    private static String reverse(Frame frame) {
        String text = frame.string(1);
        frame.meter().scan(text.length());
        frame.meter().allocateString(2L * text.length());
        return new StringBuilder(text).reverse().toString();
    }
}
