package dev.varve.protocol;

/**
 * All errors that a request can cause. Programs compare the {@linkplain #code code}, which never changes. The
 * {@linkplain #title title} is for people. Status 503 means that the request was certainly not applied.
 */
public enum ErrorCode {
    /** The bytes are not an HTTP/1.1 request, or are ambiguous. */
    MALFORMED_REQUEST(400, "malformed-request", "The request is malformed"),
    /** The request came without TLS, but the port takes only TLS. */
    TLS_REQUIRED(400, "tls-required", "The port takes only TLS"),
    /** A required query parameter is missing. */
    MISSING_PARAMETER(400, "missing-parameter", "A query parameter is missing"),
    /** A query parameter has no value. */
    EMPTY_PARAMETER(400, "empty-parameter", "A query parameter is empty"),
    /** A query parameter is given more than once. */
    REPEATED_PARAMETER(400, "repeated-parameter", "A query parameter is repeated"),
    /** A query parameter has an invalid value. */
    MALFORMED_PARAMETER(400, "malformed-parameter", "A query parameter is malformed"),
    /** The route has no such query parameter. */
    UNKNOWN_PARAMETER(400, "unknown-parameter", "A query parameter is unknown"),
    /** A batch changes a key more than once. */
    REPEATED_KEY(400, "repeated-key", "A key is changed more than once"),
    /** The range to delete has no bounds, and the request does not say that it means all keys. */
    UNBOUNDED(400, "unbounded", "The range has no bounds"),
    /** The body does not have the form that the route requires. */
    MALFORMED_BODY(400, "malformed-body", "The body is malformed"),
    /** The store refused a key, value or batch. */
    INVALID_ARGUMENT(400, "invalid-argument", "The request was refused"),
    /** The secret is missing or not valid. The answer is the same for every cause. */
    UNAUTHENTICATED(401, "unauthenticated", "A valid secret is required"),
    /** The user does not have the right that the request needs. */
    NOT_ALLOWED(403, "not-allowed", "The user does not have the right to do this"),
    /** A browser sent a change on behalf of a page from another site. */
    CROSS_SITE(403, "cross-site", "Requests from other sites are not allowed"),
    /** The {@code Host} header names another server. A web page may have made its own name resolve to this machine. */
    UNKNOWN_HOST(403, "unknown-host", "The server does not accept this host name"),
    /** The key of a read does not exist. */
    KEY_NOT_FOUND(404, "key-not-found", "There is no such key"),
    /** The key of a delete does not exist. The contract of {@code /delete} requires status 500. */
    DELETE_OF_MISSING_KEY(500, "key-not-found", "There is no such key"),
    /** The user or the secret does not exist. */
    USER_NOT_FOUND(404, "user-not-found", "There is no such user"),
    /** The prefix has no quota. */
    QUOTA_NOT_FOUND(404, "quota-not-found", "There is no such quota"),

    /** A hold has no file of this name. */
    FILE_NOT_HELD(404, "file-not-held", "The hold has no such file"),
    /** The path does not exist. */
    NO_SUCH_ROUTE(404, "no-such-route", "There is no such route"),
    /** The path does not support this method. */
    METHOD_NOT_ALLOWED(405, "method-not-allowed", "The method is not allowed here"),
    /** The client took too long to send its request. */
    REQUEST_TIMEOUT(408, "request-timeout", "The request took too long to arrive"),
    /** Nobody could administer the cluster after the change. */
    LAST_ADMIN(409, "last-admin", "No administrator would be left"),
    /** The value to be incremented is no number. */
    NOT_A_NUMBER(409, "not-a-number", "The value is not a number"),
    /** The incremented number would not fit into 64 bits. */
    OUT_OF_RANGE(409, "out-of-range", "The number would be out of range"),
    /** The key holds another type than the request needs. */
    WRONG_TYPE(409, "wrong-type", "The key holds another type"),
    /** A range took so long that its snapshot was dropped. */
    SNAPSHOT_EXPIRED(410, "snapshot-expired", "The snapshot has expired"),
    /** The log no longer has the changes from which a watch should go on. */
    COMPACTED(410, "compacted", "The log no longer holds these changes"),
    /** The position of a watch was counted by another incarnation of the store. */
    OTHER_INCARNATION(410, "other-incarnation", "The position belongs to another store"),
    /** The node no longer holds the files of a backup. */
    HOLD_ENDED(410, "hold-ended", "The hold has ended"),
    /** A condition of the request does not hold. Nothing was changed. */
    PRECONDITION_FAILED(412, "precondition-failed", "The condition of the request does not hold"),
    /** The key is longer than the limit. */
    KEY_TOO_LARGE(413, "key-too-large", "The key is too large"),
    /** The value is longer than the limit. */
    VALUE_TOO_LARGE(413, "value-too-large", "The value is too large"),
    /** The batch is larger than the limit. */
    BATCH_TOO_LARGE(413, "batch-too-large", "The batch is too large"),
    /** The store rejected the key, value or batch as too large. */
    TOO_LARGE(413, "too-large", "The request is too large"),
    /** The request line is longer than the limit. */
    URI_TOO_LONG(414, "uri-too-long", "The request line is too long"),
    /** The body has a {@code Content-Encoding}, such as gzip. */
    UNSUPPORTED_ENCODING(415, "unsupported-encoding", "The encoding of the body is not supported"),
    /** No byte that the header {@code Range} asks for exists. */
    RANGE_NOT_SATISFIABLE(416, "range-not-satisfiable", "The range is outside the value"),
    /** The request has an expectation other than 100-continue. */
    EXPECTATION_FAILED(417, "expectation-failed", "The expectation cannot be met"),
    /** The {@code Idempotency-Key} was already used for a different request. */
    IDEMPOTENCY_KEY_REUSED(422, "idempotency-key-reused", "The Idempotency-Key belongs to another request"),
    /** The number of remembered requests with an {@code Idempotency-Key} has reached its limit. */
    TOO_MANY_IDEMPOTENCY_KEYS(429, "too-many-idempotency-keys", "Too many requests are remembered"),
    /** The header section is larger than the limit. */
    HEADERS_TOO_LARGE(431, "headers-too-large", "The header section is too large"),
    /** The server has a defect. */
    INTERNAL(500, "internal", "The server failed"),
    /** The body ended early. */
    BODY_UNREADABLE(500, "body-unreadable", "The body could not be read"),
    /** Stored data is damaged. */
    CORRUPTION(500, "corruption", "Stored data is damaged"),
    /** A read from disk failed. */
    READ_FAILED(500, "read-failed", "The store could not be read"),
    /** The request has a transfer coding other than chunked. */
    NOT_IMPLEMENTED(501, "not-implemented", "The server does not support this"),
    /** The server has reached a limit for work in progress. */
    OVERLOADED(503, "overloaded", "The server is overloaded"),
    /** The deadline passed before the request reached the store. */
    DEADLINE_EXCEEDED(503, "deadline-exceeded", "The deadline passed before the request was started"),
    /** The number of connections has reached its limit. */
    TOO_MANY_CONNECTIONS(503, "too-many-connections", "There are too many connections"),
    /** There is no memory for another watch. */
    TOO_MANY_WATCHES(503, "too-many-watches", "There are too many watches"),
    /** The server is stopping. */
    SHUTTING_DOWN(503, "shutting-down", "The server is stopping"),
    /** The log failed earlier, so the store accepts no writes. */
    LOG_FAILED(503, "log-failed", "The log has failed"),
    /** {@code /readyz}: the store accepts no writes. */
    NOT_READY(503, "not-ready", "The server is not ready"),
    /** The cluster or a shard has no leader at the moment, or this node does not belong to a cluster yet. */
    NO_LEADER(503, "no-leader", "No leader is available"),
    /** A piece of a large value was lost before the last one was stored. */
    UPLOAD_LOST(503, "upload-lost", "The upload was interrupted"),
    /** Only the leader answers this request, and another node leads. */
    NOT_LEADER(503, "not-leader", "This node is not the leader"),
    /** The store cannot free memory or disk space for writes. */
    STORE_BLOCKED(503, "store-blocked", "The store accepts no writes at the moment"),
    /** The write may or may not have been applied. */
    OUTCOME_UNKNOWN(504, "outcome-unknown", "The outcome of the write is unknown"),
    /** The request uses another version of HTTP. */
    VERSION_NOT_SUPPORTED(505, "http-version-not-supported", "This version of HTTP is not supported"),
    /** The disk has no free space. */
    DISK_FULL(507, "disk-full", "The disk is full"),

    /** The keys under a prefix have reached their quota. */
    QUOTA_EXCEEDED(507, "quota-exceeded", "The quota is used up");

    private final int status;
    private final String code;
    private final String title;

    ErrorCode(int status, String code, String title) {
        this.status = status;
        this.code = code;
        this.title = title;
    }

    /** Returns the HTTP status. */
    public int status() {
        return status;
    }

    /** Returns the stable name, such as {@code key-not-found}. */
    public String code() {
        return code;
    }

    /** Returns a short sentence without a full stop. */
    public String title() {
        return title;
    }

    /** Returns whether the response tells the client when to retry. */
    public boolean retryLater() {
        return status == 503 || this == DISK_FULL || this == TOO_MANY_IDEMPOTENCY_KEYS;
    }
}
