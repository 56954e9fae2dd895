package dev.varve.redis.script;

import dev.varve.lua.Frame;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaTable;
import dev.varve.lua.NumberParser;
import dev.varve.lua.TextBuilder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/** {@code cjson.decode}. As in Redis, a zero byte ends the text, and strings need not be valid UTF-8. */
final class JsonDecoder {

    /** The letters that may follow a backslash, and the characters that they stand for. */
    static final String ESCAPES = "btnfr\"\\/";

    static final String ESCAPED = "\b\t\n\f\r\"\\/";

    /** The kinds of tokens, under the names that messages use. */
    private enum Token {
        T_OBJ_BEGIN,
        T_OBJ_END,
        T_ARR_BEGIN,
        T_ARR_END,
        T_STRING,
        T_NUMBER,
        T_BOOLEAN,
        T_NULL,
        T_COLON,
        T_COMMA,
        T_END,
        T_ERROR
    }

    private final Frame frame;
    private final JsonLibrary settings;
    private final String text;
    private int position;

    private Token token = Token.T_END;
    private int tokenStart;

    /** The value of the token, or the description of an error. */
    private Object content = JsonLibrary.NULL;

    private JsonDecoder(Frame frame, JsonLibrary settings) {
        this.frame = frame;
        this.settings = settings;
        this.text = frame.string(1);
    }

    static Object decode(Frame frame, JsonLibrary settings) {
        JsonDecoder decoder = new JsonDecoder(frame, settings);
        if (decoder.text.length() >= 2 && (decoder.peek(0) == 0 || decoder.peek(1) == 0)) {
            throw frame.error("JSON parser does not support UTF-16 or UTF-32");
        }
        decoder.advance();
        Object value = decoder.value(0);
        decoder.require(decoder.advance() == Token.T_END, "the end");
        return value;
    }

    // ---- Values. Each begins at the current token, and ends at its own last one. ----

    private Object value(int depth) {
        return switch (token) {
            case T_STRING, T_NUMBER, T_BOOLEAN, T_NULL -> content;
            case T_OBJ_BEGIN -> object(depth + 1);
            case T_ARR_BEGIN -> array(depth + 1);
            default -> throw unexpected("value");
        };
    }

    private LuaTable object(int depth) {
        LuaTable table = nested(depth);
        boolean more = advance() != Token.T_OBJ_END;
        while (more) {
            require(token == Token.T_STRING, "object key string");
            Object key = content;
            require(advance() == Token.T_COLON, "colon");
            advance();
            table.put(key, value(depth));
            more = continues(Token.T_OBJ_END, "comma or object end");
        }
        return table;
    }

    private LuaTable array(int depth) {
        LuaTable table = nested(depth);
        boolean more = advance() != Token.T_ARR_END;
        for (int i = 1; more; i++) {
            table.put(i, value(depth));
            more = continues(Token.T_ARR_END, "comma or array end");
        }
        return table;
    }

    private LuaTable nested(int depth) {
        if (depth > settings.decodeDepthMax) {
            throw JsonLibrary.tooDeep(
                    frame, "Found too many nested data structures (" + depth + ") at character " + position);
        }
        frame.meter().nest(depth, JsonLibrary.DEPTH_MAX, "the arrays and objects of JSON");
        return new LuaTable(frame.meter());
    }

    /** Reads a comma and the token after it, or the end of an array or object. */
    private boolean continues(Token end, String expected) {
        if (advance() == end) {
            return false;
        }
        require(token == Token.T_COMMA, expected);
        advance();
        return true;
    }

    private void require(boolean found, String expected) {
        if (!found) {
            throw unexpected(expected);
        }
    }

    private LuaError unexpected(String expected) {
        Object found = token == Token.T_ERROR ? content : token;
        return frame.error("Expected " + expected + " but found " + found + " at character " + (tokenStart + 1));
    }

    // ---- Tokens ----

    private char peek(int offset) {
        return position + offset < text.length() ? text.charAt(position + offset) : 0;
    }

    private Token advance() {
        int from = position;
        while (peek(0) == ' ' || peek(0) == '\t' || peek(0) == '\n' || peek(0) == '\r') {
            position++;
        }
        tokenStart = position;
        token = switch (peek(0)) {
            case 0 -> Token.T_END;
            case '{' -> symbol(Token.T_OBJ_BEGIN);
            case '}' -> symbol(Token.T_OBJ_END);
            case '[' -> symbol(Token.T_ARR_BEGIN);
            case ']' -> symbol(Token.T_ARR_END);
            case ':' -> symbol(Token.T_COLON);
            case ',' -> symbol(Token.T_COMMA);
            case '"' -> string();
            default -> word();
        };
        frame.meter().scan(position - from);
        return token;
    }

    private Token symbol(Token kind) {
        position++;
        return kind;
    }

    private Token found(Token kind, Object value, int length) {
        content = value;
        position += length;
        return kind;
    }

    private Token error(String description) {
        tokenStart = position;
        return found(Token.T_ERROR, description, 0);
    }

    private Token word() {
        boolean lenient = settings.decodeInvalidNumbers == JsonLibrary.ON;
        if (peek(0) == '-' || Character.isDigit(peek(0))) {
            return lenient || !isInvalidNumber() ? number() : error("invalid number");
        } else if (text.startsWith("true", position)) {
            return found(Token.T_BOOLEAN, true, 4);
        } else if (text.startsWith("false", position)) {
            return found(Token.T_BOOLEAN, false, 5);
        } else if (text.startsWith("null", position)) {
            return found(Token.T_NULL, JsonLibrary.NULL, 4);
        }
        return lenient && isInvalidNumber() ? number() : error("invalid token");
    }

    /** Returns whether a number begins in a way that C allows and JSON does not. */
    private boolean isInvalidNumber() {
        int first = peek(0) == '-' ? 1 : 0;
        return peek(0) == '+'
                || (peek(first) == '0' && ((peek(first + 1) | 0x20) == 'x' || Character.isDigit(peek(first + 1))))
                || text.regionMatches(true, position + first, "inf", 0, 3)
                || text.regionMatches(true, position + first, "nan", 0, 3);
    }

    private Token number() {
        int end = NumberParser.end(text, position);
        return end == position
                ? error("invalid number")
                : found(Token.T_NUMBER, NumberParser.value(text, position, end), end - position);
    }

    private Token string() {
        int start = ++position;
        while (peek(0) != '"' && peek(0) != '\\' && peek(0) != 0) {
            position++;
        }
        if (peek(0) == '"') {
            return found(Token.T_STRING, frame.meter().substring(text, start, position), 1);
        }
        TextBuilder out = new TextBuilder(frame.meter()).append(text, start, position);
        for (char c = peek(0); c != '"'; c = peek(0)) {
            if (c == 0) {
                return error("unexpected end of string");
            } else if (c != '\\') {
                out.appendByte(c);
                position++;
            } else if (ESCAPES.indexOf(peek(1)) >= 0) {
                out.appendByte(ESCAPED.charAt(ESCAPES.indexOf(peek(1))));
                position += 2;
            } else if (peek(1) != 'u') {
                return error("invalid escape code");
            } else if (!unicode(out)) {
                return error("invalid unicode escape code");
            }
        }
        return found(Token.T_STRING, out.build(), 1);
    }

    /** Appends an escaped code point in UTF-8. Returns false if the escape is malformed, or half of a pair. */
    private boolean unicode(TextBuilder out) {
        int first = codeUnit(0);
        int second = first >= 0 && Character.isHighSurrogate((char) first) ? codeUnit(6) : -1;
        boolean isPair = second >= 0 && Character.isLowSurrogate((char) second);
        if (first < 0 || (Character.isSurrogate((char) first) && !isPair)) {
            return false;
        }
        frame.meter().spend(1);
        int code = isPair ? Character.toCodePoint((char) first, (char) second) : first;
        for (byte unit : Character.toString(code).getBytes(StandardCharsets.UTF_8)) {
            out.appendByte(unit);
        }
        position += isPair ? 12 : 6;
        return true;
    }

    /** Returns the value of an escape with four digits at an offset, or -1. */
    private int codeUnit(int offset) {
        boolean valid = peek(offset) == '\\' && peek(offset + 1) == 'u';
        for (int i = 2; i < 6; i++) {
            valid &= HexFormat.isHexDigit(peek(offset + i));
        }
        return valid ? HexFormat.fromHexDigits(text, position + offset + 2, position + offset + 6) : -1;
    }
}
