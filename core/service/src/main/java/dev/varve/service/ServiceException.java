package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.UploadLost;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.operations.WrongType;
import dev.varve.sequencer.quotas.QuotaExceeded;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.storage.CompactedException;
import dev.varve.storage.StoreException;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A request that failed. Each protocol has its own form for each {@linkplain #kind kind}. The message is for people.
 */
public final class ServiceException extends RuntimeException {

    private static final long serialVersionUID = 1L;
    private static final Logger logger = LoggerFactory.getLogger(ServiceException.class);

    /** What a client can do about the failure depends on this. */
    public enum Kind {
        /** The request is not valid. Nothing was changed. */
        INVALID_ARGUMENT,
        /** The least revision of a read was counted by another incarnation of the store. */
        OTHER_INCARNATION,
        /** The position of a watch was counted by another incarnation of the store. */
        OTHER_POSITION,
        /** A key, a value or a write exceeds its limit. Nothing was changed. */
        TOO_LARGE,
        /** The request needs a valid secret. Nothing was changed. */
        UNAUTHENTICATED,
        /** The user does not have the right to do this. Nothing was changed. */
        NOT_ALLOWED,
        /** There is no such user or secret. Nothing was changed. */
        USER_NOT_FOUND,
        /** The user exists, or was changed since it was read. Nothing was changed. */
        USER_CHANGED,
        /** Nobody could administer the cluster afterwards. Nothing was changed. */
        LAST_ADMIN,
        /** Too much work is waiting. Nothing was changed. */
        OVERLOADED,
        /** The node is stopping. Nothing was changed. */
        STOPPING,
        /** The node has no store yet, or must not serve it now. */
        NOT_READY,
        /** The cluster has no leader that can be reached. Nothing was changed. */
        NO_LEADER,
        /** The nodes run versions that do not allow this. Nothing was changed. */
        UNSUPPORTED_VERSION,
        /** The disk is full. Nothing was changed. Writing resumes by itself when there is space. */
        DISK_FULL,
        /** The keys have reached their quota. Nothing was changed. */
        QUOTA_EXCEEDED,

        /** The prefix has no quota. Nothing was changed. */
        QUOTA_NOT_FOUND,

        /** Tables cannot be written. Nothing was changed. Writing resumes by itself when they can. */
        BLOCKED,
        /** The log failed. Nothing was changed, and nothing will be until the store is opened again. */
        LOG_FAILED,
        /** The write failed for another reason. Nothing was changed. */
        WRITE_FAILED,
        /** The change may have been made or not. */
        OUTCOME_UNKNOWN,
        /** The value to be incremented is no number. Nothing was changed. */
        NOT_A_NUMBER,
        /** The incremented number would not fit into 64 bits. Nothing was changed. */
        OUT_OF_RANGE,
        /** The key holds another type than the request needs. Nothing was changed. */
        WRONG_TYPE,
        /** Another request has the same idempotency key. Nothing was changed. */
        REQUEST_REUSED,
        /** The server remembers as many idempotency keys as it can. Nothing was changed. */
        REQUEST_TABLE_FULL,
        /** A range took so long that the store no longer has its versions. */
        SNAPSHOT_EXPIRED,
        /** The log no longer has the changes that a watch should report next. */
        COMPACTED,
        /** The log no longer has the entries that an archive needs next. */
        ARCHIVE_BEHIND,
        /** Only the leader answers this request, and another node leads. */
        NOT_LEADER,
        /** The node no longer holds the files of a backup. */
        HOLD_ENDED,
        /** A hold has no file of this name. */
        FILE_NOT_HELD,

        /** A request of a backup names no group, but the cluster has shards. */
        SHARDED,

        /** The archiver cannot read the next entry of the log. Its upgraded successor may repeat the request. */
        OLD_ARCHIVER,
        /** What is read is damaged, here and on the replicas that answered. */
        CORRUPTION,
        /** The read failed for another reason. */
        READ_FAILED,
        /** A piece of an upload is missing. Nothing was changed. */
        UPLOAD_LOST,
        /** The server has a defect. Its log has the details. */
        DEFECT
    }

    private final Kind kind;

    /** See {@link #oldest}. */
    private final long oldest;

    public ServiceException(Kind kind, String message) {
        this(kind, message, null);
    }

    /** The failure of a watch that cannot go on from its position, only from {@code oldest} on. */
    public static ServiceException compacted(String message, long oldest) {
        return new ServiceException(Kind.COMPACTED, message, null, oldest);
    }

    /** Has no stack trace: the cause has one, and an overloaded server must not spend its time on others. */
    public ServiceException(Kind kind, String message, @Nullable Throwable cause) {
        this(kind, message, cause, cause instanceof CompactedException compacted ? compacted.oldest() : 0);
    }

    private ServiceException(Kind kind, String message, @Nullable Throwable cause, long oldest) {
        super(message, cause, false, false);
        this.kind = kind;
        this.oldest = oldest;
    }

    /** The oldest revision behind which a watch can begin, if the kind is {@code COMPACTED}. */
    public long oldest() {
        return oldest;
    }

    /** The kind of the failure. */
    public Kind kind() {
        return kind;
    }

    /** Returns the finer reason of the failure, or null. */
    @SuppressWarnings("exports") // FailureReason is exported only to some modules.
    public @Nullable FailureReason reason() {
        return FailureReason.of(origin());
    }

    /** Returns the shard that the {@link #reason} concerns, or {@link FailureReason#NO_SHARD}. */
    public int shard() {
        return FailureReason.shardOf(origin());
    }

    private Throwable origin() {
        return getCause() instanceof StoreException failure ? failure : this;
    }

    /** Returns the descriptor of a shard that does not have the key of the request, or null. */
    public @Nullable Descriptor moved() {
        return getCause() instanceof StoreException failure ? WrongShard.of(failure) : null;
    }

    /** Returns whether a read has failed only because of the replica that it has asked. */
    public boolean concernsReplica() {
        return kind == Kind.NO_LEADER || kind == Kind.STOPPING || kind == Kind.NOT_READY;
    }

    /** Like {@link #ofRead}, for the failure of a future or a call. A read without an answer has changed nothing. */
    public static ServiceException ofFuture(@Nullable Throwable failure) {
        ServiceException own =
                ofRead(requireNonNull(failure instanceof CompletionException ? failure.getCause() : failure));
        return own.kind == Kind.OUTCOME_UNKNOWN
                ? new ServiceException(Kind.NO_LEADER, String.valueOf(own.getMessage()))
                : own;
    }

    /** The failure of a write. */
    public static ServiceException ofWrite(StoreException failure) {
        return of(failure, Kind.WRITE_FAILED);
    }

    /** The failure of a read, or of a task of an operator. */
    public static ServiceException of(StoreException failure) {
        return of(failure, Kind.READ_FAILED);
    }

    /** The failure of a read that may have met anything. Logs damage and defects. */
    public static ServiceException ofRead(Throwable failure) {
        return switch (failure) {
            case ServiceException known -> known;
            case StoreException known -> {
                if (known.kind() == StoreException.Kind.CORRUPTION) {
                    logger.error("A read met damage: {}", known.getMessage());
                }
                yield of(known);
            }
            default -> {
                logger.error("A read failed because of a defect", failure);
                yield new ServiceException(Kind.DEFECT, "the read failed because of a defect", failure);
            }
        };
    }

    private static ServiceException of(StoreException failure, Kind otherwise) {
        if (failure.isWrongType()) {
            return new ServiceException(Kind.WRONG_TYPE, WrongType.reason(failure), failure);
        }
        String overQuota = QuotaExceeded.reason(failure);
        if (overQuota != null) {
            return new ServiceException(Kind.QUOTA_EXCEEDED, overQuota, failure);
        }
        String lost = UploadLost.reason(failure);
        if (lost != null) {
            return new ServiceException(Kind.UPLOAD_LOST, lost, failure);
        }
        Kind kind = switch (failure.kind()) {
            case INVALID_ARGUMENT -> Kind.INVALID_ARGUMENT;
            case TOO_LARGE -> Kind.TOO_LARGE;
            case DISK_FULL -> Kind.DISK_FULL;
            case OVERLOADED -> Kind.OVERLOADED;
            case CLOSED -> Kind.STOPPING;
            case LOG_FAILED -> Kind.LOG_FAILED;
            case BLOCKED -> Kind.BLOCKED;
            case OUTCOME_UNKNOWN -> Kind.OUTCOME_UNKNOWN;
            case NO_LEADER -> Kind.NO_LEADER;
            case NOT_A_NUMBER -> Kind.NOT_A_NUMBER;
            case OUT_OF_RANGE -> Kind.OUT_OF_RANGE;
            case REQUEST_REUSED -> Kind.REQUEST_REUSED;
            case REQUEST_TABLE_FULL -> Kind.REQUEST_TABLE_FULL;
            case SNAPSHOT_EXPIRED -> Kind.SNAPSHOT_EXPIRED;
            case COMPACTED -> Kind.COMPACTED;
            case CORRUPTION -> Kind.CORRUPTION;
            case UNAUTHENTICATED -> Kind.UNAUTHENTICATED;
            case NOT_ALLOWED -> Kind.NOT_ALLOWED;
            case UNSUPPORTED_VERSION -> Kind.UNSUPPORTED_VERSION;
            case IO, LOCKED, UNUSABLE_DIRECTORY -> otherwise;
        };
        String message = failure.getMessage();
        return new ServiceException(
                kind,
                message == null || message.isEmpty() ? failure.kind().toString() : OptionNames.ofServer(message),
                failure);
    }
}
