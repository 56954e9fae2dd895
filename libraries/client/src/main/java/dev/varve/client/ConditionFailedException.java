package dev.varve.client;

import dev.varve.protocol.ReceivedProblem;
import org.jspecify.annotations.Nullable;

/**
 * The condition of a write does not hold, and nothing was changed. {@link #revision} is the present revision of the
 * key, and {@link #condition} says which condition of a batch it was.
 */
public final class ConditionFailedException extends RefusedException {
    private static final long serialVersionUID = 1L;

    ConditionFailedException(int status, ReceivedProblem problem, @Nullable String revision) {
        super(status, problem, revision);
    }
}
