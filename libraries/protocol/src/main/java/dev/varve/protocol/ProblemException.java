package dev.varve.protocol;

/**
 * The request gets an error response. This exception has no stack trace, because clients can cause it at will and it
 * should cost no more than any other response.
 */
public final class ProblemException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient Problem problem;

    public ProblemException(Problem problem) {
        super(problem.detail(), null, false, false);
        this.problem = problem;
    }

    public ProblemException(ErrorCode code, String detail, String remedy) {
        this(new Problem(code, detail, remedy));
    }

    /** Returns the error for the client. */
    public Problem problem() {
        return problem;
    }
}
