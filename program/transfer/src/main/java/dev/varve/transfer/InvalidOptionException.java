package dev.varve.transfer;

/** An option or address from the user is wrong. Nothing was transferred. */
public final class InvalidOptionException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public InvalidOptionException(String message) {
        super(message);
    }
}
