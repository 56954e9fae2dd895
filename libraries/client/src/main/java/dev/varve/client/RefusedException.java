package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ReceivedProblem;
import org.jspecify.annotations.Nullable;

/**
 * The server refused the request. The message gives the reason, such as an invalid argument, a limit or a full disk.
 */
public sealed class RefusedException extends VarveException permits ConditionFailedException, PositionLostException {
    private static final long serialVersionUID = 1L;

    private final int status;
    private final String code;
    private final int condition;
    private final int shard;
    private final @Nullable String revision;

    RefusedException(int status, ReceivedProblem problem, @Nullable String revision) {
        super(problem);
        this.status = status;
        this.code = problem.code();
        this.condition = problem.condition();
        this.shard = problem.shard();
        this.revision = revision;
    }

    /** Creates the exception for an error that has a type of its own, or one of this class. */
    static RefusedException of(int status, ReceivedProblem problem, @Nullable String revision) {
        if (problem.is(ErrorCode.PRECONDITION_FAILED)) {
            return new ConditionFailedException(status, problem, revision);
        }
        return problem.is(ErrorCode.COMPACTED) || problem.is(ErrorCode.OTHER_INCARNATION)
                ? new PositionLostException(status, problem)
                : new RefusedException(status, problem, revision);
    }

    /** Returns the HTTP status, 400 to 599. */
    public int status() {
        return status;
    }

    /** Returns the server's stable name of the error, or an empty string if the response had none. */
    public String code() {
        return code;
    }

    /** Returns the index of the condition of a batch that did not hold, from 0, or -1 for any other refusal. */
    public int condition() {
        return condition;
    }

    /** Returns the shard that the {@link #reason} concerns, or -1. */
    public int shard() {
        return shard;
    }

    /**
     * Returns the present revision of the key whose condition did not hold (status 412), or null if the key does not
     * exist.
     */
    public @Nullable String revision() {
        return revision;
    }
}
