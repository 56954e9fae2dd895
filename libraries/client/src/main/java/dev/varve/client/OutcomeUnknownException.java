package dev.varve.client;

import dev.varve.protocol.ReceivedProblem;
import org.jspecify.annotations.Nullable;

/**
 * The write may or may not have been applied. The connection broke, or the time ran out, after the client had sent the
 * write, and sending it again did not settle the outcome. Read the key to find out, or repeat the write if repeating it
 * does no harm.
 *
 * <p>An interrupt of the calling thread has the same effect. The cause is then an {@link InterruptedException}, and the
 * thread's interrupt flag is set.
 */
public final class OutcomeUnknownException extends VarveException {
    private static final long serialVersionUID = 1L;

    OutcomeUnknownException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    OutcomeUnknownException(ReceivedProblem problem) {
        super(problem);
    }

    static OutcomeUnknownException interrupted(Call call, InterruptedException cause) {
        return new OutcomeUnknownException(
                call + ": the thread was interrupted after the request was sent; it may or may not have been applied."
                        + " Read the key to find out.",
                cause);
    }
}
