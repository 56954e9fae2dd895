package dev.varve.redis.script;

import dev.varve.lua.Frame;
import dev.varve.lua.LuaTable;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;
import org.jspecify.annotations.Nullable;

/** {@code cmsgpack.pack}. Each value takes its shortest form, and what MessagePack lacks becomes nil. */
final class MessagePackEncoder {

    /** A table at this level becomes nil, as in Redis. So a table may contain itself. */
    private static final int LEVEL_MAX = 16;

    private final Frame frame;
    private final TextBuilder out;

    private MessagePackEncoder(Frame frame) {
        this.frame = frame;
        this.out = new TextBuilder(frame.meter());
    }

    static String pack(Frame frame) {
        if (frame.count() == 0) {
            throw frame.badArgument(0, "MessagePack pack needs input.");
        }
        MessagePackEncoder encoder = new MessagePackEncoder(frame);
        for (int i = 1; i <= frame.count(); i++) {
            encoder.value(frame.get(i), 0);
        }
        return encoder.out.build();
    }

    private void value(@Nullable Object value, int level) {
        frame.meter().spend(1);
        switch (value) {
            case String text -> string(text);
            case Boolean truth -> out.appendByte(truth ? 0xc3 : 0xc2);
            case Double number -> number(number);
            case LuaTable table when level < LEVEL_MAX -> table(table, level + 1);
            case null, default -> out.appendByte(0xc0);
        }
    }

    private void string(String text) {
        if (text.length() < 32 || text.length() > 0xff) {
            head(text.length(), 0xa0, 32, 0xda);
        } else {
            tagged(0xd9, text.length(), 1);
        }
        out.append(text);
    }

    private void number(double number) {
        long whole = Values.truncate(number);
        if ((double) whole != number) {
            if ((float) number == number) {
                tagged(0xca, Float.floatToRawIntBits((float) number), Float.BYTES);
            } else {
                tagged(0xcb, Double.doubleToRawLongBits(number), Double.BYTES);
            }
        } else if (whole >= -32 && whole <= 127) {
            out.appendByte((int) whole);
        } else {
            int bits = whole < 0 ? 65 - Long.numberOfLeadingZeros(~whole) : 64 - Long.numberOfLeadingZeros(whole);
            int form = bits <= 8 ? 0 : bits <= 16 ? 1 : bits <= 32 ? 2 : 3;
            tagged((whole < 0 ? 0xd0 : 0xcc) + form, whole, 1 << form);
        }
    }

    private void table(LuaTable table, int level) {
        TableShape shape = TableShape.of(table);
        if (shape.hasOnlyIndexes() && shape.largestIndex() == shape.entries()) {
            head(shape.entries(), 0x90, 16, 0xdc);
            for (int i = 1; i <= shape.entries(); i++) {
                value(table.get(i), level);
            }
            return;
        }
        head(shape.entries(), 0x80, 16, 0xde);
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            value(table.keyAt(at), level);
            value(table.valueAt(at), level);
        }
    }

    /** Writes a length: inside the tag if it is below a bound, otherwise in two or four bytes. */
    private void head(int length, int shortTag, int shortBound, int longTag) {
        if (length < shortBound) {
            out.appendByte(shortTag | length);
        } else if (length <= 0xffff) {
            tagged(longTag, length, Short.BYTES);
        } else {
            tagged(longTag + 1, length, Integer.BYTES);
        }
    }

    private void tagged(int tag, long bits, int bytes) {
        out.appendByte(tag);
        for (int i = bytes - 1; i >= 0; i--) {
            out.appendByte((int) (bits >>> (Byte.SIZE * i)));
        }
    }
}
