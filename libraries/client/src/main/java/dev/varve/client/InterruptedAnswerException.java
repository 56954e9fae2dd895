package dev.varve.client;

import org.jspecify.annotations.Nullable;

/**
 * The response to a read is incomplete: the connection broke, the time ran out, or the data ended early. The entries
 * read so far are correct, but more may exist. Continue after the last key, or read again, unless this is a
 * {@link CallInterruptedException}.
 */
public sealed class InterruptedAnswerException extends VarveException permits CallInterruptedException {
    private static final long serialVersionUID = 1L;

    InterruptedAnswerException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
