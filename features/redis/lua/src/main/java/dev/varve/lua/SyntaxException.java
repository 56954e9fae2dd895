package dev.varve.lua;

/** A text is not a Lua program. The message is the one that Lua 5.1 gives, with one character for each byte. */
public final class SyntaxException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    SyntaxException(String message) {
        super(message, null, false, false);
    }
}
