package dev.varve.http.routes;

import dev.varve.http.net.Refusals;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.service.ServiceException;
import org.jspecify.annotations.Nullable;

/** Converts failures into problem documents. */
public final class Problems {

    private static final String TRY_AGAIN = "Try again later; nothing was changed.";
    private static final String SEE_MEMBERS =
            "See the current state in /v1/cluster. It is safe to request the change again.";
    private static final String SEE_USERS =
            "See the current state in /v1/users. It is safe to request the change again.";
    private static final String BEFORE_REMEDY = "; nothing was changed. ";
    private static final String SEE_LOG = "See the log of the server.";

    private static final Problem UNAUTHENTICATED = new Problem(
            ErrorCode.UNAUTHENTICATED,
            "The request needs the secret of a user.",
            "Send it as the header \"Authorization: Bearer SECRET\", or as the password of Basic authentication. See"
                    + " docs/manual/security.md#users.");

    private Problems() {}

    static Problem keyNotFound() {
        return new Problem(ErrorCode.KEY_NOT_FOUND, "There is no such key.", "Check the key; store it with PUT /put.");
    }

    /** As {@link #keyNotFound}, for the routes below {@code /v1}. */
    static Problem noSuchKey() {
        return new Problem(
                ErrorCode.KEY_NOT_FOUND, "There is no such key.", "Check the key; store it with PUT /v1/key.");
    }

    /** A condition of a batch fails, although its keys may be unchanged. */
    static Problem tooOld(int condition) {
        return new Problem(
                ErrorCode.PRECONDITION_FAILED,
                "The revision of a condition is too old to tell whether its keys have changed, or is from another store:"
                        + " \"condition\" is its index in \"if\", counted from 0.",
                "Read the keys again, and send the revision of that answer. Nothing was changed.",
                condition,
                FailureReason.REVISION_TOO_OLD.code(),
                FailureReason.NO_SHARD);
    }

    /** The request came without TLS to a port that has a certificate. */
    static Problem tlsRequired() {
        return new Problem(
                ErrorCode.TLS_REQUIRED,
                "The server takes only TLS on this port.",
                "Use a URL that begins with https:// in place of http://.");
    }

    /** The deadline passed during a change of the members or the leader. The change continues. */
    static Problem changeUnknown() {
        return new Problem(
                ErrorCode.OUTCOME_UNKNOWN,
                "The deadline of the request passed during the change of the cluster.",
                SEE_MEMBERS);
    }

    /** The failure of a change of the members or the leader. */
    static Problem ofChange(ServiceException failure) {
        return failure.kind() == ServiceException.Kind.OUTCOME_UNKNOWN
                ? new Problem(ErrorCode.OUTCOME_UNKNOWN, sentence(failure), SEE_MEMBERS)
                : of(failure);
    }

    /**
     * The deadline passed while a setting of the cluster was being changed.
     *
     * @param remedy says how to learn the outcome
     */
    public static Problem changeUnknown(String remedy) {
        return new Problem(
                ErrorCode.OUTCOME_UNKNOWN,
                "The deadline of the request passed before the change was confirmed.",
                remedy);
    }

    /**
     * The failure of such a change. The usual remedies concern keys, so a refusal brings its own.
     *
     * @param ifUnknown the remedy if the outcome is unknown
     */
    public static Problem ofChange(ServiceException failure, String ifUnknown) {
        ErrorCode code = switch (failure.kind()) {
            case OUTCOME_UNKNOWN -> ErrorCode.OUTCOME_UNKNOWN;
            case INVALID_ARGUMENT, BLOCKED, UNSUPPORTED_VERSION -> ErrorCode.INVALID_ARGUMENT;
            case DISK_FULL -> ErrorCode.DISK_FULL;
            case OVERLOADED -> ErrorCode.OVERLOADED;
            default -> null;
        };
        if (code == null) {
            return of(failure);
        }
        String text = sentence(failure);
        int remedy = text.lastIndexOf(BEFORE_REMEDY) + BEFORE_REMEDY.length();
        return withReason(
                failure,
                text.contains(BEFORE_REMEDY)
                        ? new Problem(code, text.substring(0, remedy - 1), text.substring(remedy))
                        : new Problem(
                                code, text, code == ErrorCode.OUTCOME_UNKNOWN ? ifUnknown : "Nothing was changed."));
    }

    /** The deadline passed while a user was being changed. */
    static Problem userUnknown() {
        return new Problem(
                ErrorCode.OUTCOME_UNKNOWN,
                "The deadline of the request passed while the user was being changed.",
                SEE_USERS);
    }

    /** The failure of a change of a user. */
    static Problem ofUserChange(ServiceException failure) {
        return failure.kind() == ServiceException.Kind.OUTCOME_UNKNOWN
                ? of(failure).worded(sentence(failure), SEE_USERS)
                : of(failure);
    }

    /** @param reason why this node is not ready */
    static Problem notReady(String reason) {
        return new Problem(
                ErrorCode.NOT_READY,
                sentence(reason),
                "Wait if the node has just started. If this lasts, see docs/manual/troubles.md#a-node-is-not-ready.");
    }

    /** As {@link #notReady(String)}, with another remedy than to wait, unless that is null. */
    static Problem notReady(String reason, @Nullable String remedy) {
        return remedy == null ? notReady(reason) : new Problem(ErrorCode.NOT_READY, sentence(reason), remedy);
    }

    /** The answer to a failed probe. Its status is always 503, because probes evaluate only the status. */
    static Problem unready(ServiceException reason) {
        Problem problem = of(reason);
        return problem.code() == ErrorCode.SHUTTING_DOWN
                ? problem
                : new Problem(ErrorCode.NOT_READY, problem.detail(), problem.remedy());
    }

    static Problem internal() {
        return new Problem(ErrorCode.INTERNAL, "The request failed with an internal error.", SEE_LOG);
    }

    public static Problem of(ServiceException failure) {
        return withReason(failure, ofKind(failure));
    }

    private static Problem withReason(ServiceException failure, Problem problem) {
        FailureReason reason = failure.reason();
        return reason == null
                ? problem
                : new Problem(problem.code(), problem.detail(), problem.remedy(), -1, reason.code(), failure.shard());
    }

    private static Problem ofKind(ServiceException failure) {
        return switch (failure.kind()) {
            case INVALID_ARGUMENT ->
                new Problem(ErrorCode.INVALID_ARGUMENT, sentence(failure), "Correct the request; nothing was changed.");
            case OTHER_INCARNATION ->
                new Problem(
                        ErrorCode.MALFORMED_REQUEST,
                        "The header Varve-Min-Revision is from another store; revisions of different stores cannot be"
                                + " compared.",
                        "Send the value of the header Varve-Revision from an earlier answer of this store, or no"
                                + " Varve-Min-Revision.");
            case OTHER_POSITION ->
                new Problem(
                        ErrorCode.OTHER_INCARNATION, sentence(failure), "List the keys again and watch from there.");
            case UNAUTHENTICATED -> UNAUTHENTICATED;
            case NOT_ALLOWED ->
                new Problem(
                        ErrorCode.NOT_ALLOWED,
                        sentence(failure),
                        "Ask an administrator for the right, or send the secret of another user.");
            case USER_NOT_FOUND ->
                new Problem(ErrorCode.USER_NOT_FOUND, sentence(failure), "GET /v1/users lists all users.");
            case USER_CHANGED ->
                new Problem(
                        ErrorCode.PRECONDITION_FAILED,
                        sentence(failure),
                        "Read the user again, and repeat the change with the new ETag.");
            case LAST_ADMIN ->
                new Problem(
                        ErrorCode.LAST_ADMIN,
                        sentence(failure),
                        "First add a secret that stays to a user with the right admin, or add force=true; nothing was changed.");
            case TOO_LARGE ->
                new Problem(
                        ErrorCode.TOO_LARGE,
                        sentence(failure),
                        "Send less, or start the server with a larger limit; nothing was changed.");
            case OVERLOADED -> Refusals.overloaded(sentence(failure));
            case STOPPING -> new Problem(ErrorCode.SHUTTING_DOWN, sentence(failure), TRY_AGAIN);
            case NOT_READY ->
                new Problem(
                        ErrorCode.NOT_READY,
                        sentence(failure),
                        "Try again. If this lasts, 'varve doctor' on the machine of this node shows the cause.");
            case NO_LEADER -> new Problem(ErrorCode.NO_LEADER, sentence(failure), TRY_AGAIN);
            case UPLOAD_LOST ->
                new Problem(ErrorCode.UPLOAD_LOST, sentence(failure), "Send the value again; nothing was changed.");
            case UNSUPPORTED_VERSION ->
                new Problem(
                        ErrorCode.NOT_READY,
                        sentence(failure),
                        "'varve cluster status' shows the members and their versions; see"
                                + " docs/manual/upgrade.md#levels.");
            case DISK_FULL ->
                new Problem(
                        ErrorCode.DISK_FULL,
                        sentence(failure),
                        "'varve du' shows the largest prefixes, and 'varve del --prefix' deletes one. Or enlarge the"
                                + " disk of the data directory, if that is full.");
            case QUOTA_EXCEEDED ->
                new Problem(
                        ErrorCode.QUOTA_EXCEEDED,
                        sentence(failure),
                        "Delete keys under that prefix, or let an administrator raise the limit with 'varve quota"
                                + " set'.");
            case QUOTA_NOT_FOUND ->
                new Problem(
                        ErrorCode.QUOTA_NOT_FOUND,
                        sentence(failure),
                        "Give the whole prefix, as 'varve quota list' shows it.");
            case BLOCKED ->
                new Problem(
                        ErrorCode.STORE_BLOCKED,
                        sentence(failure),
                        "Check the disk and the log of the server; writes resume automatically. Nothing was changed.");
            case LOG_FAILED ->
                new Problem(
                        ErrorCode.LOG_FAILED,
                        sentence(failure),
                        "Check the disk and the data directory, and restart the server. Reads still work; nothing"
                                + " was changed.");
            case WRITE_FAILED ->
                new Problem(
                        ErrorCode.STORE_BLOCKED,
                        sentence(failure),
                        "Check the disk and the log of the server; nothing was changed.");
            case OUTCOME_UNKNOWN ->
                new Problem(
                        ErrorCode.OUTCOME_UNKNOWN,
                        sentence(failure),
                        "Read the key to see whether the write was applied, once the server accepts requests again.");
            case NOT_A_NUMBER ->
                new Problem(
                        ErrorCode.NOT_A_NUMBER,
                        sentence(failure),
                        "Put a whole number of up to 64 bits first, or delete the key; nothing was changed.");
            case OUT_OF_RANGE ->
                new Problem(
                        ErrorCode.OUT_OF_RANGE,
                        sentence(failure),
                        "Counters go from -2^63 to 2^63 - 1; nothing was changed.");
            case WRONG_TYPE ->
                new Problem(
                        ErrorCode.WRONG_TYPE,
                        sentence(failure),
                        "Read a string with GET /v1/key, and a collection with GET /v1/items or a Redis client, or"
                                + " replace the key; nothing was changed.");
            case REQUEST_REUSED ->
                new Problem(
                        ErrorCode.IDEMPOTENCY_KEY_REUSED,
                        sentence(failure),
                        "Use a new Idempotency-Key for each request, and repeat a key only with the same request.");
            case REQUEST_TABLE_FULL ->
                new Problem(
                        ErrorCode.TOO_MANY_IDEMPOTENCY_KEYS,
                        sentence(failure),
                        "Nothing was changed. Try again later. Clients with many writes should use keys of the form"
                                + " @SESSION/SLOT/NUMBER, and keep their session.");
            case SNAPSHOT_EXPIRED ->
                new Problem(
                        ErrorCode.SNAPSHOT_EXPIRED,
                        sentence(failure),
                        "Read faster, or in pages (limit and after), or start the server with a larger"
                                + " --snapshot-age.");
            case COMPACTED ->
                new Problem(
                        ErrorCode.COMPACTED,
                        sentence(failure),
                        "Ask another node, or list the keys again and watch from there.");
            case ARCHIVE_BEHIND ->
                new Problem(ErrorCode.COMPACTED, sentence(failure), "Make a backup, and archive the log from there.");
            case NOT_LEADER -> new Problem(ErrorCode.NOT_LEADER, sentence(failure), "Send the request to the leader.");
            case HOLD_ENDED -> new Problem(ErrorCode.HOLD_ENDED, sentence(failure), "Take a new hold.");
            case FILE_NOT_HELD ->
                new Problem(
                        ErrorCode.FILE_NOT_HELD, sentence(failure), "Use a name from the answer that gave the hold.");
            case OLD_ARCHIVER ->
                new Problem(
                        ErrorCode.NOT_READY, sentence(failure), "Upgrade that command to the version of the server.");
            case SHARDED ->
                new Problem(
                        ErrorCode.INVALID_ARGUMENT,
                        sentence(failure),
                        "Use 'varve backup' of the server's version. Earlier backups stay restorable.");
            case CORRUPTION ->
                new Problem(
                        ErrorCode.CORRUPTION,
                        sentence(failure),
                        "Stop the server and run \"varve verify\" on its data directory; the rest stays readable.");
            case READ_FAILED -> new Problem(ErrorCode.READ_FAILED, sentence(failure), SEE_LOG);
            case DEFECT -> internal();
        };
    }

    private static String sentence(ServiceException failure) {
        String message = failure.getMessage();
        return message == null ? failure.kind() + "." : sentence(message);
    }

    private static String sentence(String message) {
        String text = Character.toUpperCase(message.charAt(0)) + message.substring(1);
        return text.endsWith(".") ? text : text + ".";
    }
}
