package dev.varve.http.net;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import java.util.regex.Pattern;

/** The errors that any request can get, whatever its protocol and operation. */
public final class Refusals {

    private static final String TRY_AGAIN = "Try again later; nothing was changed.";

    private static final Problem DEADLINE_EXCEEDED = new Problem(
            ErrorCode.DEADLINE_EXCEEDED,
            "The deadline of the request passed before the store could process it.",
            "Try again later, or allow more time with ?timeout=; nothing was changed.");

    private static final Pattern NO_EFFECT =
            Pattern.compile("[;.] nothing was (?:changed|written)(?=\\.?$)", Pattern.CASE_INSENSITIVE);

    private Refusals() {}

    /**
     * Returns an error as the answer to a read. Reads and writes share most errors, which end with the assurance that
     * nothing was changed. That would tell a reader that the request was taken for a write.
     */
    public static Problem ofRead(Problem problem) {
        return problem.worded(withoutEffect(problem.detail()), withoutEffect(problem.remedy()));
    }

    private static String withoutEffect(String text) {
        return NO_EFFECT.matcher(text).replaceFirst("");
    }

    /** The server has too many requests in progress, or too little memory. */
    public static Problem overloaded(String detail) {
        return new Problem(ErrorCode.OVERLOADED, detail, TRY_AGAIN);
    }

    /** The request needs more memory than the node has for all requests. */
    static Problem exceedsMemory(long neededBytes, long bytesMax) {
        return new Problem(
                ErrorCode.TOO_LARGE,
                "The request needs " + neededBytes + " bytes of memory at once, the limit is " + bytesMax + ".",
                "Start the server with a larger --memory; nothing was changed.");
    }

    /** The deadline passed, and nothing was changed. */
    public static Problem deadlineExceeded() {
        return DEADLINE_EXCEEDED;
    }

    /** The deadline passed, and the write may or may not have been applied. */
    public static Problem outcomeUnknown() {
        return new Problem(
                ErrorCode.OUTCOME_UNKNOWN,
                "The deadline of the request passed while the write was being stored.",
                "Read the key to see whether the write was applied. It is safe to send a put again.");
    }

    /** The server is stopping. */
    public static Problem shuttingDown() {
        return new Problem(
                ErrorCode.SHUTTING_DOWN, "The server is shutting down and takes no more requests.", TRY_AGAIN);
    }

    /**
     * There are too many connections.
     *
     * @param more the option or limit that would allow more connections
     */
    static Problem tooManyConnections(String detail, String more) {
        return new Problem(
                ErrorCode.TOO_MANY_CONNECTIONS,
                detail,
                "Try again later, use fewer connections, or start the server with " + more + ".");
    }

    /** The client sends too slowly. */
    static Problem tooSlow(String detail) {
        return new Problem(
                ErrorCode.REQUEST_TIMEOUT,
                detail,
                "Send the request faster; nothing was changed. The connection is closed.");
    }
}
