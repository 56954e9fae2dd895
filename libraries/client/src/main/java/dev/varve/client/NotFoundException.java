package dev.varve.client;

/** The key of a delete does not exist. Nothing was changed. */
public final class NotFoundException extends VarveException {
    private static final long serialVersionUID = 1L;

    NotFoundException(String message) {
        super(message, null);
    }
}
