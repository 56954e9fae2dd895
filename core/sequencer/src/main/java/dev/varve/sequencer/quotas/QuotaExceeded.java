package dev.varve.sequencer.quotas;

import dev.varve.storage.StoreException;
import org.jspecify.annotations.Nullable;

/**
 * The failure of a write that a quota refuses. The kinds of {@link StoreException} are released and cannot grow, so the
 * beginning of the message marks it.
 */
public final class QuotaExceeded {

    private static final String MARK = "quota-exceeded: ";

    private QuotaExceeded() {}

    /** Returns the failure for a prefix that is full. */
    public static StoreException full(Quota quota) {
        return failure("the keys " + (quota.evictsOnlyExpiring() ? "without a deadline " : "") + "under "
                + Quota.shown(quota.prefix()) + " have reached their quota of " + quota.maxBytes() + " bytes");
    }

    /** Returns the failure for a write that would go far beyond the limit by itself. */
    public static StoreException tooLarge(Quota quota, long bytes) {
        return wouldAdd(quota, Long.toString(bytes));
    }

    /** Like {@link #tooLarge}, for a write of which only a part is known, such as an upload. */
    static StoreException partTooLarge(Quota quota, long bytes) {
        return wouldAdd(quota, "at least " + bytes);
    }

    private static StoreException wouldAdd(Quota quota, String bytes) {
        return failure("the write would add " + bytes + " bytes under " + Quota.shown(quota.prefix())
                + " at once, which is too much for the quota of " + quota.maxBytes() + " bytes");
    }

    private static StoreException failure(String reason) {
        return new StoreException(StoreException.Kind.INVALID_ARGUMENT, MARK + reason + "; nothing was written");
    }

    /** Returns the message of such a failure without its mark; null for any other failure. */
    public static @Nullable String reason(StoreException failure) {
        String message = failure.getMessage();
        return failure.kind() == StoreException.Kind.INVALID_ARGUMENT && message.startsWith(MARK)
                ? message.substring(MARK.length())
                : null;
    }
}
