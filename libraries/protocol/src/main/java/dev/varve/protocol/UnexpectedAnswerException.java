package dev.varve.protocol;

/** The answer of a server is valid JSON, but not the document that was asked for. The message is for users. */
public final class UnexpectedAnswerException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** @param clause what is wrong with the answer */
    UnexpectedAnswerException(String clause) {
        super("The answer of the server cannot be read: " + clause + ". Check that the URL is that of a Varve server.");
    }
}
