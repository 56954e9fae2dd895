package dev.varve.redisserver.resp;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.redis.CommandException;
import dev.varve.service.ServiceException;

/**
 * The texts of errors. Clients decide by the first word whether they send a command again: {@code LOADING} means that
 * nothing was changed, and {@code UNKNOWN} that the write may have been applied. {@code REFUSED} replaces
 * {@code LOADING} beside other writes; see {@link Burst}.
 */
final class Errors {

    static final String LOADING = "LOADING ";
    static final String REFUSED = "REFUSED ";

    private Errors() {}

    /** Returns the text for one command of a transaction that runs. Clients must not send the others again. */
    static String inTransaction(String error) {
        return error.startsWith(LOADING) ? REFUSED + error.substring(LOADING.length()) : error;
    }

    static Problem problem(ServiceException failure) {
        return new Problem(code(failure.kind()), String.valueOf(failure.getMessage()), "");
    }

    private static ErrorCode code(ServiceException.Kind kind) {
        return switch (kind) {
            case UNAUTHENTICATED -> ErrorCode.UNAUTHENTICATED;
            case NOT_ALLOWED -> ErrorCode.NOT_ALLOWED;
            case OUTCOME_UNKNOWN -> ErrorCode.OUTCOME_UNKNOWN;
            case DISK_FULL -> ErrorCode.DISK_FULL;
            case QUOTA_EXCEEDED -> ErrorCode.QUOTA_EXCEEDED;
            case CORRUPTION -> ErrorCode.CORRUPTION;
            case OVERLOADED -> ErrorCode.OVERLOADED;
            case STOPPING -> ErrorCode.SHUTTING_DOWN;
            case NOT_READY, UNSUPPORTED_VERSION -> ErrorCode.NOT_READY;
            case NO_LEADER -> ErrorCode.NO_LEADER;
            case UPLOAD_LOST -> ErrorCode.UPLOAD_LOST;
            case LOG_FAILED -> ErrorCode.LOG_FAILED;
            case BLOCKED, WRITE_FAILED -> ErrorCode.STORE_BLOCKED;
            case TOO_LARGE -> ErrorCode.TOO_LARGE;
            case READ_FAILED -> ErrorCode.READ_FAILED;
            case WRONG_TYPE -> ErrorCode.WRONG_TYPE;
            case DEFECT -> ErrorCode.INTERNAL;
            default -> ErrorCode.INVALID_ARGUMENT;
        };
    }

    static String text(ServiceException failure) {
        return text(problem(failure));
    }

    static String text(Problem problem) {
        return switch (problem.code()) {
            case UNAUTHENTICATED -> "NOAUTH Authentication required.";
            case NOT_ALLOWED -> "NOPERM " + problem.detail();
            case OUTCOME_UNKNOWN -> "UNKNOWN " + problem.detail();
            case WRONG_TYPE -> CommandException.wrongType().reply();
            case DISK_FULL, QUOTA_EXCEEDED -> "OOM " + problem.detail();
            case CORRUPTION -> "ERR corruption: " + problem.detail();
            default -> (problem.code().retryLater() ? LOADING : "ERR ") + problem.detail();
        };
    }
}
