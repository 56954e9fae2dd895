package dev.varve.redis.script;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaTable;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;
import java.util.ArrayList;
import java.util.List;

/**
 * The library {@code struct}, with the sizes of C on a little-endian machine of 64 bits. An object reads the format of
 * one call, option by option.
 */
final class StructLibrary {

    private static final int INTEGER_BYTES_MAX = 32;
    private static final String INTEGERS = "bBhHlLTiI";

    private final Frame frame;
    private final String format;
    private int position;
    private boolean bigEndian;
    private int alignment = 1;

    // The current option.
    private char option;
    private int size;

    private StructLibrary(Frame frame) {
        this.frame = frame;
        this.format = Values.beforeZero(frame.string(1), frame.meter());
    }

    static LuaTable create() {
        LuaTable struct = new LuaTable();
        struct.put("pack", Builtin.of(frame -> new StructLibrary(frame).pack()));
        struct.put("unpack", Builtin.many(frame -> new StructLibrary(frame).unpack()));
        struct.put("size", Builtin.number(frame -> (double) new StructLibrary(frame).size()));
        return struct;
    }

    // ---- The format ----

    /** Reads the next option and its size. Returns false at the end. */
    private boolean next() {
        if (position == format.length()) {
            return false;
        }
        frame.meter().spend(1);
        option = format.charAt(position++);
        size = switch (option) {
            case 'b', 'B', 'x' -> 1;
            case 'h', 'H' -> Short.BYTES;
            case 'f' -> Float.BYTES;
            case 'l', 'L', 'T', 'd' -> Long.BYTES;
            case 'i', 'I' -> readNumber(Integer.BYTES);
            case 'c' -> readNumber(1);
            default -> 0;
        };
        if (option != 'c' && size > INTEGER_BYTES_MAX) {
            throw frame.error("integral size " + size + " is larger than limit of " + INTEGER_BYTES_MAX);
        }
        return true;
    }

    private int readNumber(int otherwise) {
        int first = position;
        long number = 0;
        while (position < format.length() && Character.isDigit(format.charAt(position))) {
            number = 10 * number + format.charAt(position++) - '0';
            if (number > Integer.MAX_VALUE) {
                throw frame.error("integral size overflow");
            }
        }
        frame.meter().scan(position - first);
        return position == first ? otherwise : (int) number;
    }

    /** Returns the padding that the current option needs at an offset. */
    private int padding(long offset) {
        int unit = Math.min(size, alignment);
        return size == 0 || option == 'c' ? 0 : (unit - (int) (offset & (unit - 1))) & (unit - 1);
    }

    /** Applies an option that stands for no value. */
    private void control() {
        switch (option) {
            case ' ' -> {}
            case '<', '>' -> bigEndian = option == '>';
            case '!' -> {
                alignment = readNumber(Long.BYTES);
                if (Integer.bitCount(alignment) != 1) {
                    throw frame.error("alignment " + alignment + " is not a power of 2");
                }
            }
            default -> throw frame.badArgument(1, "invalid format option '" + option + "'");
        }
    }

    /** Returns by how many bits a byte of the current value is shifted. */
    private int shift(int index) {
        return Byte.SIZE * (bigEndian ? size - 1 - index : index);
    }

    // ---- The functions ----

    private long size() {
        long total = 0;
        while (next()) {
            if (option == 's' || (option == 'c' && size == 0)) {
                throw frame.badArgument(1, "option '" + (option == 's' ? "s" : "c0") + "' has no fixed size");
            } else if (option >= 128 || !Character.isLetterOrDigit(option)) {
                control();
            }
            total += (long) padding(total) + size;
        }
        return total;
    }

    private String pack() {
        TextBuilder out = new TextBuilder(frame.meter());
        int argument = 2;
        while (next()) {
            out.append("\0".repeat(padding(out.length())));
            if (option == 'x') {
                out.appendByte(0);
            } else if (option == 'c' || option == 's') {
                String text = frame.string(given(argument++, "string"));
                if (text.length() < size) {
                    throw frame.badArgument(argument, "string too short");
                }
                out.append(text, 0, size == 0 ? text.length() : size).append(option == 's' ? "\0" : "");
            } else if (option == 'f' || option == 'd' || INTEGERS.indexOf(option) >= 0) {
                long bits = bits(frame.number(given(argument++, "number")));
                for (int i = 0; i < size; i++) {
                    out.appendByte(shift(i) < Long.SIZE ? (int) (bits >>> shift(i)) : 0);
                }
            } else {
                control();
            }
        }
        return out.build();
    }

    /** Requires an argument. Redis calls a missing one nil here. */
    private int given(int argument, String type) {
        if (argument > frame.count()) {
            throw frame.badArgument(argument, type + " expected, got nil");
        }
        return argument;
    }

    private long bits(double number) {
        return switch (option) {
            case 'f' -> Float.floatToRawIntBits((float) number);
            case 'd' -> Double.doubleToRawLongBits(number);
            default -> Values.truncateUnsigned(number);
        };
    }

    private void unpack() {
        String data = frame.string(2);
        long offset = frame.integer(3, 1) - 1;
        if (offset == -1) {
            throw frame.badArgument(3, "offset must be 1 or greater");
        }
        List<Object> values = new ArrayList<>();
        while (next()) {
            offset += padding(offset);
            if (option == 'c' && size == 0) {
                requireData(data, offset);
                size = takeSize(values);
            }
            requireData(data, offset);
            if (!frame.hasRoomFor(values.size() + 2L)) {
                throw frame.error("stack overflow (too many results)");
            }
            read(data, (int) offset, values);
            offset += size;
        }
        values.forEach(frame::add);
        frame.add((double) (offset + 1));
    }

    /** Removes the last value, which is the size for {@code c0}. */
    private int takeSize(List<Object> values) {
        Double last = values.isEmpty() ? null : Values.number(values.removeLast(), frame.meter());
        if (last == null) {
            throw frame.error("format 'c0' needs a previous size");
        }
        long bytes = Values.truncateUnsigned(last);
        return bytes < 0 ? Integer.MAX_VALUE : Math.clamp(bytes, 0, Integer.MAX_VALUE);
    }

    private void requireData(String data, long offset) {
        if (offset < 0 || offset > (long) data.length() - size) {
            throw frame.badArgument(2, "data string too short");
        }
    }

    private void read(String data, int offset, List<Object> values) {
        if (option == 'c') {
            values.add(frame.meter().substring(data, offset, offset + size));
        } else if (option == 's') {
            int zero = data.indexOf(0, offset);
            if (zero < 0) {
                frame.meter().copy(data.length() - offset);
                throw frame.error("unfinished string in data");
            }
            values.add(frame.meter().substring(data, offset, zero));
            size = zero + 1 - offset;
        } else if (option == 'f' || option == 'd' || INTEGERS.indexOf(option) >= 0) {
            long bits = 0;
            for (int i = 0; i < size; i++) {
                bits |= shift(i) < Long.SIZE ? (long) data.charAt(offset + i) << shift(i) : 0;
            }
            values.add(number(bits));
        } else if (option != 'x') {
            control();
        }
    }

    private double number(long bits) {
        if (option == 'f' || option == 'd') {
            return option == 'f' ? Float.intBitsToFloat((int) bits) : Double.longBitsToDouble(bits);
        }
        int unused = Math.max(0, Long.SIZE - Byte.SIZE * size);
        return Character.isLowerCase(option) ? (double) (bits << unused >> unused) : Values.fromUnsigned(bits);
    }
}
