package dev.varve.client;

import org.jspecify.annotations.Nullable;

/**
 * The calling thread was interrupted, and its interrupt flag is set. Nothing was applied. Do not repeat the call: it
 * fails again while the flag is set. An interrupted write that may have been applied throws an
 * {@link OutcomeUnknownException} instead.
 */
public final class CallInterruptedException extends InterruptedAnswerException {
    private static final long serialVersionUID = 1L;

    /** @param what the call, or the place that it has reached */
    CallInterruptedException(String what, @Nullable Throwable cause) {
        super(what + ": the thread was interrupted; nothing was changed.", cause);
    }
}
