package dev.varve.client;

import dev.varve.protocol.ReceivedProblem;
import org.jspecify.annotations.Nullable;

/** A failed request. The subclass tells what is known about its effect. The message tells what to do. */
public abstract sealed class VarveException extends RuntimeException
        permits UnreachableException,
                OverloadedException,
                OutcomeUnknownException,
                NotFoundException,
                RefusedException,
                InterruptedAnswerException {

    private static final long serialVersionUID = 1L;

    private final String detail;
    private final String reason;

    VarveException(String message, @Nullable Throwable cause) {
        super(message, cause);
        this.detail = message;
        this.reason = "";
    }

    VarveException(ReceivedProblem problem) {
        super(problem.message(), null);
        this.detail = problem.detail().isEmpty() ? problem.title() : problem.detail();
        this.reason = problem.reason();
    }

    /** Returns the message without the remedy of the server, for a program that gives its own advice. */
    public String detail() {
        return detail;
    }

    /** Returns the server's stable name of the finer cause, or an empty string. Most errors have none. */
    public String reason() {
        return reason;
    }
}
