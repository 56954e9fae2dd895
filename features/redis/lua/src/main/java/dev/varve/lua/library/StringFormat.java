package dev.varve.lua.library;

import dev.varve.lua.Frame;
import dev.varve.lua.NumberFormats;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;
import java.util.Locale;

/** One call of {@code string.format}. Its conversions are those of C's {@code printf}, and {@code %q}. */
final class StringFormat {

    private static final String FLAGS = "-+ #0";

    /** Lua copies a string of this length as it is, so its zero bytes stay. */
    private static final int LONG_STRING = 100;

    private final Frame frame;
    private final String template;
    private final TextBuilder result;
    private int position;

    // The current conversion.
    private String flags = "";
    private int width;

    /** Negative if none is given. */
    private int precision;

    StringFormat(Frame frame) {
        this.frame = frame;
        this.template = frame.string(1);
        this.result = new TextBuilder(frame.meter());
    }

    String format() {
        frame.meter().scan(template.length());
        int argument = 1;
        while (position < template.length()) {
            char c = template.charAt(position++);
            if (c != '%') {
                result.appendByte(c);
            } else if (peek() == '%') {
                result.appendByte(template.charAt(position++));
            } else if (++argument > frame.count()) {
                throw frame.badArgument(argument, "no value");
            } else {
                readModifiers();
                convert(peek(), argument);
                position++;
            }
        }
        return result.build();
    }

    private char peek() {
        return position < template.length() ? template.charAt(position) : 0;
    }

    private void readModifiers() {
        int first = position;
        while (FLAGS.indexOf(peek()) >= 0) {
            position++;
        }
        if (position - first > FLAGS.length()) {
            throw frame.error("invalid format (repeated flags)");
        }
        flags = template.substring(first, position);
        width = readDigits();
        precision = -1;
        if (peek() == '.') {
            position++;
            precision = readDigits();
        }
    }

    private int readDigits() {
        int number = 0;
        for (int digits = 0; peek() >= '0' && peek() <= '9'; digits++) {
            if (digits == 2) {
                throw frame.error("invalid format (width or precision too long)");
            }
            number = 10 * number + template.charAt(position++) - '0';
        }
        return number;
    }

    private boolean has(char flag) {
        return flags.indexOf(flag) >= 0;
    }

    private void convert(char conversion, int argument) {
        frame.meter().spend(2);
        switch (conversion) {
            case 'c' -> character(frame.number(argument));
            case 'd', 'i' -> {
                long number = frame.integer(argument);
                integer(sign(number < 0), Long.toUnsignedString(number < 0 ? -number : number));
            }
            case 'o', 'u', 'x', 'X' -> unsigned(conversion, Values.truncateUnsigned(frame.number(argument)));
            case 'e', 'E', 'f', 'g', 'G' -> decimal(conversion, frame.number(argument));
            case 'q' -> quote(frame.string(argument));
            case 's' -> string(frame.string(argument));
            default -> throw frame.error("invalid option '%" + (conversion == 0 ? "" : conversion) + "' to 'format'");
        }
    }

    private String sign(boolean negative) {
        return negative ? "-" : has('+') ? "+" : has(' ') ? " " : "";
    }

    /** A zero byte ends the text that C has written, so it vanishes with the spaces behind it. */
    private void character(double code) {
        int c = Math.abs(code) < 0x1p31 ? (int) code & 0xff : 0;
        if (c != 0) {
            pad("", String.valueOf((char) c), false);
        } else if (!has('-')) {
            result.append(" ".repeat(Math.max(0, width - 1)));
        }
    }

    private void unsigned(char conversion, long number) {
        String digits = Long.toUnsignedString(number, conversion == 'o' ? 8 : conversion == 'u' ? 10 : 16);
        if (conversion == 'o' && has('#')) {
            digits = number == 0 ? digits : "0" + digits;
            precision = precision == 0 ? 1 : precision;
        }
        boolean prefixed = has('#') && number != 0 && (conversion == 'x' || conversion == 'X');
        integer(prefixed ? "0" + conversion : "", conversion == 'X' ? digits.toUpperCase(Locale.ROOT) : digits);
    }

    private void integer(String prefix, String digits) {
        String shown = precision == 0 && digits.equals("0")
                ? ""
                : "0".repeat(Math.max(0, precision - digits.length())) + digits;
        pad(prefix, shown, precision < 0);
    }

    private void decimal(char conversion, double number) {
        char lower = Character.toLowerCase(conversion);
        String text = NumberFormats.format(lower, number, precision < 0 ? 6 : precision, has('#'), frame.meter());
        boolean negative = text.startsWith("-");
        String digits = text.substring(negative ? 1 : 0);
        pad(sign(negative), conversion == lower ? digits : digits.toUpperCase(Locale.ROOT), Double.isFinite(number));
    }

    private void string(String text) {
        if (precision < 0 && text.length() >= LONG_STRING) {
            result.append(text);
        } else {
            String shown = precision < 0 || precision > text.length() ? text : text.substring(0, precision);
            pad("", Values.beforeZero(shown, frame.meter()), false);
        }
    }

    private void quote(String text) {
        frame.meter().scan(text.length());
        result.appendByte('"');
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '"', '\\', '\n' -> result.appendByte('\\').appendByte(c);
                case '\r' -> result.append("\\r");
                case 0 -> result.append("\\000");
                default -> result.appendByte(c);
            }
        }
        result.appendByte('"');
    }

    /** Appends a field of the given width. Zeros, where they are allowed, stand behind the prefix. */
    private void pad(String prefix, String digits, boolean allowsZeros) {
        int missing = Math.max(0, width - prefix.length() - digits.length());
        if (has('-')) {
            result.append(prefix).append(digits).append(" ".repeat(missing));
        } else if (has('0') && allowsZeros) {
            result.append(prefix).append("0".repeat(missing)).append(digits);
        } else {
            result.append(" ".repeat(missing)).append(prefix).append(digits);
        }
    }
}
