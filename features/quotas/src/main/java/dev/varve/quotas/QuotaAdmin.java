package dev.varve.quotas;

import dev.varve.protocol.QuotaList;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaChange;
import dev.varve.sequencer.quotas.Quotas;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.UserDecision.Refusal;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.UserAdmin;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Shows and changes the quotas, and owns this node's {@link QuotaKeeper}. Only {@link #close} blocks. Thread-safe. */
public final class QuotaAdmin {

    private final ServedStore served;
    private final AuditLog audit;
    private final QuotaKeeper keeper;

    public QuotaAdmin(ServedStore served, AuditLog audit, QuotaKeeper keeper) {
        this.served = served;
        this.audit = audit;
        this.keeper = keeper;
    }

    // ---- Status ----

    private Quotas known() {
        return served.users().known().quotas();
    }

    /** Returns the number of quotas. */
    public int count() {
        return known().all().size();
    }

    /** Returns the memory in which this node notes reads. */
    public long readsBytes() {
        return keeper.readsBytes();
    }

    /** Returns why this node cannot read the quotas, or null. */
    public @Nullable String trouble() {
        return known().trouble();
    }

    /** Returns the quotas for metrics and checks, which must not show the prefixes. */
    public List<QuotaUse> uses() {
        return known().all().stream().map(keeper::use).toList();
    }

    /** Returns the quotas as this node knows them. A caller sees only the prefixes that it may read. */
    public QuotaList list(Caller caller) {
        Caller now = caller.current();
        now.require(Permission.MONITOR);
        String trouble = trouble();
        if (trouble != null) {
            throw new ServiceException(ServiceException.Kind.READ_FAILED, trouble);
        }
        return new QuotaList(uses().stream().map(use -> item(use, now)).toList());
    }

    private static QuotaList.Item item(QuotaUse use, Caller caller) {
        Quota quota = use.quota();
        return new QuotaList.Item(
                quota.id(),
                ShownKey.of(quota.prefix()).shownIf(caller::mayReadUnder),
                quota.maxBytes(),
                quota.whenFull().text(),
                use.bytes(),
                use.keys(),
                use.isCounted(),
                use.all().evictedKeys(),
                use.all().refusedWrites(),
                use.all().slowedWrites(),
                use.evictableBytes());
    }

    // ---- Changes. They need the right admin. A callback gets null or the failure, on any thread. ----

    /**
     * Gives a prefix a quota, or changes the one that it has.
     *
     * @param whenFull one of the constants of {@link QuotaList}
     */
    public void set(
            Caller caller,
            byte[] prefix,
            long maxBytes,
            String whenFull,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        QuotaChange change = new QuotaChange(prefix, Math.max(0, maxBytes), WhenFull.named(whenFull));
        String invalid = change.refusal(Quotas.NONE);
        if (invalid != null) {
            callback.accept(new ServiceException(ServiceException.Kind.INVALID_ARGUMENT, invalid));
        } else {
            String terms = " " + maxBytes + " " + whenFull;
            change(caller, "quota-set", terms, change, deadlineNanos, callback);
        }
    }

    /** Removes the quota of a prefix. */
    public void remove(
            Caller caller, byte[] prefix, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        served.replica().awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, late -> {
            if (late != null) {
                callback.accept(ServiceException.of(late));
            } else if (trouble() == null && known().of(prefix) == null) {
                refuseRemoval(deadlineNanos, callback);
            } else {
                change(caller, "quota-remove", "", QuotaChange.remove(prefix), deadlineNanos, callback);
            }
        });
    }

    /** A shard may lack an earlier removal of the quota. */
    private void refuseRemoval(long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        UserOutcome absent = UserOutcome.refused(Refusal.CONDITION_FAILED, "the prefix has no quota");
        served.users()
                .confirm(
                        absent,
                        deadlineNanos,
                        outcome -> callback.accept(
                                outcome.failure() == null
                                        ? new ServiceException(ServiceException.Kind.QUOTA_NOT_FOUND, absent.message())
                                        : UserAdmin.failure(outcome)));
    }

    private void change(
            Caller caller,
            String action,
            String terms,
            QuotaChange change,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        served.users().change(new SettingChange.OfQuota(change), caller.sender(), deadlineNanos, outcome -> {
            ServiceException failure = UserAdmin.failure(outcome);
            audit.done(caller, action, ShownKey.shortened(change.prefix()) + terms, outcome.isSaved() ? null : failure);
            callback.accept(failure);
        });
    }

    /** Ends the keeper. Must be called before the store is closed. */
    public void close() {
        keeper.close();
    }
}
