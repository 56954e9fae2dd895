package dev.varve.lua;

import java.util.HashMap;
import java.util.Map;

/** Splits a text into tokens, and reports the errors of the parsers at the current one. */
final class Lexer {

    /** An upper estimate for the nodes that one token becomes. */
    private static final int TOKEN_BYTES = 48;

    /** The parsers' limit for nested blocks and expressions, as in Lua. */
    private static final int LEVELS_MAX = 200;

    /** The limit for a tree's height. Operators that bind to the left make high trees without any nesting. */
    private static final int HEIGHT_MAX = 1000;

    private static final int SHOWN_CHARACTERS_MAX = 200;
    private static final int END = -1;

    private final String source;
    private final String chunkName;
    private final Meter meter;

    /** Lets equal names and strings share one object, which a table then finds without comparing characters. */
    private final Map<String, String> strings = new HashMap<>();

    private int position;
    private int tokenStart;
    private int levels;
    private boolean lookedAhead;

    Token token = Token.EOF;

    /** The current name, or the content of the current string. */
    String text = "";

    double number;

    /** The line at the end of the current token. */
    int line = 1;

    /** The line at the end of the previous token. */
    int lastLine = 1;

    Lexer(String source, String chunkName, Meter meter) {
        this.source = source;
        this.chunkName = chunkName;
        this.meter = meter;
    }

    // ---- For the parsers ----

    void advance() {
        meter.allocate(TOKEN_BYTES);
        lastLine = line;
        skipSpace();
        tokenStart = position;
        token = read();
        if (lookedAhead) {
            lastLine = line;
            lookedAhead = false;
        }
    }

    /**
     * Returns whether the token after the current one is {@code =}. As in Lua, the current token then counts as part of
     * that token's line. So a call may begin in the line after a name that opens an item of a table.
     */
    boolean assignmentFollows() {
        lookedAhead = true;
        int oldPosition = position;
        int oldLine = line;
        skipSpace();
        boolean follows = peek(0) == '=' && peek(1) != '=';
        position = oldPosition;
        line = oldLine;
        return follows;
    }

    /** Skips the current token if it is of a kind. */
    boolean accept(Token kind) {
        boolean found = token == kind;
        if (found) {
            advance();
        }
        return found;
    }

    void require(Token kind) {
        if (token != kind) {
            throw errorNear("'" + kind.text + "' expected");
        }
    }

    void expect(Token kind) {
        require(kind);
        advance();
    }

    /** Expects the token that closes another one. */
    void expectClosing(Token kind, Token opening, int openingLine) {
        if (token != kind && openingLine != line) {
            throw errorNear(
                    "'" + kind.text + "' expected (to close '" + opening.text + "' at line " + openingLine + ")");
        }
        expect(kind);
    }

    String expectName() {
        String name = text;
        expect(Token.NAME);
        return name;
    }

    /** Counts a level of the parsers' recursion. */
    void enter() {
        if (++levels > LEVELS_MAX) {
            throw error("chunk has too many syntax levels");
        }
    }

    /** Ends a level, and checks the tree that it has produced. */
    <T extends Node> T leave(T tree) {
        levels--;
        if (tree.height > HEIGHT_MAX) {
            throw error("chunk has too many syntax levels");
        }
        return tree;
    }

    SyntaxException error(String message) {
        return new SyntaxException(chunkName + ":" + line + ": " + message);
    }

    SyntaxException errorNear(String message) {
        return errorNear(
                message,
                switch (token) {
                    case NAME, NUMBER, STRING -> source.substring(tokenStart, position);
                    case OTHER -> peek(-1) < ' ' || peek(-1) == 127 ? "char(" + peek(-1) + ")" : "" + (char) peek(-1);
                    default -> token.text;
                });
    }

    private SyntaxException errorNear(String message, String near) {
        return error(message + " near '" + near.substring(0, Math.min(near.length(), SHOWN_CHARACTERS_MAX)) + "'");
    }

    private SyntaxException errorInToken(String message) {
        return errorNear(message, peek(0) == END ? Token.EOF.text : source.substring(tokenStart, position));
    }

    // ---- Characters ----

    private int peek(int offset) {
        return position + offset < source.length() ? source.charAt(position + offset) : END;
    }

    private static boolean isDigit(int c) {
        return c >= '0' && c <= '9';
    }

    private static boolean isWord(int c) {
        return isDigit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    }

    private static boolean isLineEnd(int c) {
        return c == '\n' || c == '\r';
    }

    /** Skips CR, LF, or one of each. */
    private void skipLineEnd() {
        position += isLineEnd(peek(1)) && peek(1) != peek(0) ? 2 : 1;
        line++;
    }

    /** Skips white space and comments. */
    private void skipSpace() {
        while (true) {
            int c = peek(0);
            if (isLineEnd(c)) {
                skipLineEnd();
            } else if (c == ' ' || (c >= '\t' && c <= '\f')) {
                position++;
            } else if (c == '-' && peek(1) == '-') {
                position += 2;
                skipComment();
            } else {
                return;
            }
        }
    }

    private void skipComment() {
        int signs = equalSigns();
        if (peek(0) == '[' && peek(1 + signs) == '[') {
            readLong(signs, "comment");
            return;
        }
        while (peek(0) != END && !isLineEnd(peek(0))) {
            position++;
        }
    }

    /** Returns the number of equal signs after the current character. */
    private int equalSigns() {
        int signs = 0;
        while (peek(1 + signs) == '=') {
            signs++;
        }
        return signs;
    }

    // ---- Tokens ----

    private Token read() {
        int c = peek(0);
        if (c == END) {
            return Token.EOF;
        } else if (isDigit(c) || (c == '.' && isDigit(peek(1)))) {
            return readNumber();
        } else if (isWord(c)) {
            return readWord();
        } else if (c == '"' || c == '\'') {
            return found(Token.STRING, readQuoted(c));
        } else if (c == '[' && (peek(1) == '[' || peek(1) == '=')) {
            int signs = equalSigns();
            if (peek(1 + signs) != '[') {
                throw errorNear("invalid long string delimiter", source.substring(position, position + 1 + signs));
            }
            return found(Token.STRING, readLong(signs, "string"));
        }
        for (int length = c == '.' ? 3 : peek(1) == '=' ? 2 : 1; length > 0; length--) {
            Token symbol = peek(length - 1) == END ? null : Token.of(source.substring(position, position + length));
            if (symbol != null) {
                position += length;
                return symbol;
            }
        }
        position++;
        return Token.OTHER;
    }

    private Token found(Token kind, String content) {
        String known = strings.putIfAbsent(content, content);
        if (known == null) {
            meter.allocateString(content.length());
        }
        text = known == null ? content : known;
        return kind;
    }

    private Token readWord() {
        while (isWord(peek(0))) {
            position++;
        }
        String word = source.substring(tokenStart, position);
        Token keyword = Token.of(word);
        return keyword == null ? found(Token.NAME, word) : keyword;
    }

    private Token readNumber() {
        while (isDigit(peek(0)) || peek(0) == '.') {
            position++;
        }
        if ((peek(0) == 'e' || peek(0) == 'E') && (peek(1) == '+' || peek(1) == '-')) {
            position += 2;
        }
        while (isWord(peek(0))) {
            position++;
        }
        String digits = source.substring(tokenStart, position);
        Double parsed = NumberParser.parse(digits);
        if (parsed == null) {
            throw errorNear("malformed number", digits);
        }
        number = parsed;
        return Token.NUMBER;
    }

    private String readQuoted(int quote) {
        StringBuilder content = new StringBuilder();
        position++;
        for (int c = peek(0); c != quote; c = peek(0)) {
            if (c == END || isLineEnd(c)) {
                throw errorInToken("unfinished string");
            }
            position++;
            content.append((char) (c == '\\' ? readEscape() : c));
        }
        position++;
        return content.toString();
    }

    private int readEscape() {
        int c = peek(0);
        if (c == END) {
            throw errorInToken("unfinished string");
        } else if (isLineEnd(c)) {
            skipLineEnd();
            return '\n';
        } else if (!isDigit(c)) {
            position++;
            int letter = "abtnvfr".indexOf(c); // These stand for the codes from 7 to 13.
            return letter < 0 ? c : 7 + letter;
        }
        int backslash = position - 1;
        int code = 0;
        for (int digits = 0; digits < 3 && isDigit(peek(0)); digits++) {
            code = 10 * code + source.charAt(position++) - '0';
        }
        if (code > 255) {
            throw errorNear("escape sequence too large", source.substring(tokenStart, backslash));
        }
        return code;
    }

    /** Reads the text between long brackets with so many equal signs. */
    private String readLong(int signs, String kind) {
        StringBuilder content = new StringBuilder();
        position += signs + 2;
        if (isLineEnd(peek(0))) {
            skipLineEnd();
        }
        for (int c = peek(0); c != ']' || equalSigns() != signs || peek(1 + signs) != ']'; c = peek(0)) {
            if (c == END) {
                throw errorInToken("unfinished long " + kind);
            } else if (isLineEnd(c)) {
                skipLineEnd();
                content.append('\n');
            } else {
                position++;
                content.append((char) c);
            }
        }
        position += signs + 2;
        return content.toString();
    }
}
