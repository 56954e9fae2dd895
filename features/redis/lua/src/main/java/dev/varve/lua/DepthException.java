package dev.varve.lua;

/** A run has exceeded a limit that protects Java's stack. A script cannot catch this exception. */
public final class DepthException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    DepthException(String message) {
        super(message, null, false, false);
    }
}
