package dev.varve.sequencer.failures;

import dev.varve.storage.StoreException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Divides a kind of failure further, where a program must tell its causes apart. It travels as the cause of the
 * exception, between nodes by its code, and to clients as the field {@code reason} of an error. Codes never change.
 */
public enum FailureReason {
    /** The user lacks the right for some keys of a range. */
    RANGE_NOT_ALLOWED("range-not-allowed"),
    /** A merge of a hash has met a field with another value. */
    FIELD_DIFFERS("field-differs"),
    /** The revision of a condition is too old to tell whether its keys have changed. */
    REVISION_TOO_OLD("revision-too-old"),
    /** A change of the settings is committed, but a shard has not confirmed it. */
    CHANGE_SAVED("change-saved"),
    /** The condition of such a change does not hold, and a shard has not confirmed an earlier change. */
    CONDITION_FAILED("condition-failed"),
    /** The cluster has no shards. */
    NO_SHARDS("no-shards"),
    /** A group needs no recovery. */
    HAS_MAJORITY("has-majority"),
    /** Another request recovers the group. */
    RECOVERY_RUNNING("recovery-running"),
    /** Another group must be started or recovered first. */
    OTHER_GROUP_FIRST("other-group-first"),
    /** The shard has been merged into another one, and can only be removed. */
    SHARD_MERGED("shard-merged"),
    /** No running node has a replica from which the group could be recovered. */
    NEEDS_BACKUP("needs-backup"),
    /** The same, but older replicas have a part of its keys. */
    ONLY_OLDER_REPLICAS("only-older-replicas");

    /** Stands for no shard in {@link #shardOf}. */
    public static final int NO_SHARD = -1;

    private static final class Mark extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final FailureReason reason;
        private final int shard;

        Mark(FailureReason reason, int shard) {
            super(reason.code, null, false, false);
            this.reason = reason;
            this.shard = shard;
        }
    }

    private final String code;

    FailureReason(String code) {
        this.code = code;
    }

    public String code() {
        return code;
    }

    /** Returns null for an unknown code, such as one of a newer node. */
    public static @Nullable FailureReason ofCode(String code) {
        return Arrays.stream(values())
                .filter(each -> each.code.equals(code))
                .findAny()
                .orElse(null);
    }

    /** Returns the cause that gives an exception this reason. */
    public Throwable asCause() {
        return new Mark(this, NO_SHARD);
    }

    /** Returns a failure with this reason added. */
    public StoreException addTo(StoreException failure) {
        return addTo(failure, NO_SHARD);
    }

    /** Like the other method, for a reason that concerns one shard. Other nodes do not learn the shard. */
    public StoreException addTo(StoreException failure, int shard) {
        return new StoreException(failure.kind(), failure.getMessage(), new Mark(this, shard));
    }

    /** Returns the reason of a failure, or null. */
    public static @Nullable FailureReason of(Throwable failure) {
        return failure.getCause() instanceof Mark mark ? mark.reason : null;
    }

    public static int shardOf(Throwable failure) {
        return failure.getCause() instanceof Mark mark ? mark.shard : NO_SHARD;
    }
}
