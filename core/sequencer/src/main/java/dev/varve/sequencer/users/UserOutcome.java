package dev.varve.sequencer.users;

import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.users.UserDecision.Refusal;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The outcome of a change of a user. Without refusal and failure, the change was made.
 *
 * @param revision the revision of the change
 * @param user the user as the change has left it; null if the user was removed
 * @param refusal why the change cannot be made, or null
 * @param message the refusal in words; empty if there is none
 * @param failure why the change failed for another reason, or null
 */
public record UserOutcome(
        long revision,
        @Nullable User user,
        @Nullable Refusal refusal,
        String message,
        @Nullable StoreException failure) {

    public static UserOutcome changed(long revision, @Nullable User user) {
        return new UserOutcome(revision, user, null, "", null);
    }

    public static UserOutcome refused(Refusal refusal, String message) {
        return new UserOutcome(0, null, refusal, message, null);
    }

    public static UserOutcome failed(StoreException failure) {
        return new UserOutcome(0, null, null, "", failure);
    }

    /** Returns the failure that replaces this change or refusal while some shards may lack the present users. */
    public UserOutcome unconfirmedBy(List<Integer> shards) {
        String lacking = (shards.size() == 1 ? "shard " : "shards ")
                + shards.stream().map(String::valueOf).collect(Collectors.joining(", "))
                + (shards.size() == 1 ? " has" : " have");
        String cause = refusal == null
                ? "the change is saved, but " + lacking + " not confirmed it"
                : "this request changed nothing (" + message + "), but " + lacking + " not confirmed the last change";
        FailureReason reason = refusal == null
                ? FailureReason.CHANGE_SAVED
                : refusal == Refusal.CONDITION_FAILED ? FailureReason.CONDITION_FAILED : null;
        return failed(new StoreException(
                StoreException.Kind.OUTCOME_UNKNOWN,
                cause + ", and may still use the former users, quotas and functions. A shard gets the change when its"
                        + " leader reaches the root; 'varve doctor' names the shards that lack it",
                reason == null ? null : reason.asCause()));
    }

    /** Returns whether the root has committed the change. It has failed all the same if a shard lacks it. */
    public boolean isSaved() {
        return failure == null ? refusal == null : FailureReason.of(failure) == FailureReason.CHANGE_SAVED;
    }
}
