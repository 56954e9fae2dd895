package dev.varve.lua;

import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The kinds of tokens. A binary operator also has the strengths with which it binds to its left and to its right. */
enum Token {
    AND("and", 2, 2),
    BREAK("break"),
    DO("do"),
    ELSE("else"),
    ELSEIF("elseif"),
    END("end"),
    FALSE("false"),
    FOR("for"),
    FUNCTION("function"),
    IF("if"),
    IN("in"),
    LOCAL("local"),
    NIL("nil"),
    NOT("not"),
    OR("or", 1, 1),
    REPEAT("repeat"),
    RETURN("return"),
    THEN("then"),
    TRUE("true"),
    UNTIL("until"),
    WHILE("while"),
    PLUS("+", 6, 6),
    MINUS("-", 6, 6),
    STAR("*", 7, 7),
    SLASH("/", 7, 7),
    PERCENT("%", 7, 7),
    CARET("^", 10, 9),
    CONCAT("..", 5, 4),
    EQUAL("==", 3, 3),
    UNEQUAL("~=", 3, 3),
    LESS("<", 3, 3),
    LESS_OR_EQUAL("<=", 3, 3),
    GREATER(">", 3, 3),
    GREATER_OR_EQUAL(">=", 3, 3),
    HASH("#"),
    ASSIGN("="),
    OPEN_PARENTHESIS("("),
    CLOSE_PARENTHESIS(")"),
    OPEN_BRACE("{"),
    CLOSE_BRACE("}"),
    OPEN_BRACKET("["),
    CLOSE_BRACKET("]"),
    SEMICOLON(";"),
    COLON(":"),
    COMMA(","),
    DOT("."),
    DOTS("..."),
    NAME("<name>"),
    NUMBER("<number>"),
    STRING("<string>"),
    /** A character that has no meaning in Lua. */
    OTHER("<other>"),
    EOF("<eof>");

    /** The strength with which a unary operator binds to its right. */
    static final int UNARY_STRENGTH = 8;

    private static final Map<String, Token> BY_TEXT =
            Arrays.stream(values()).collect(Collectors.toMap(token -> token.text, token -> token));

    final String text;
    final int leftStrength;
    final int rightStrength;

    Token(String text) {
        this(text, 0, 0);
    }

    Token(String text, int leftStrength, int rightStrength) {
        this.text = text;
        this.leftStrength = leftStrength;
        this.rightStrength = rightStrength;
    }

    /** Returns the keyword or symbol with a text, or null. */
    static @Nullable Token of(String text) {
        return BY_TEXT.get(text);
    }
}
