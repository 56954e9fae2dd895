package dev.varve.redisserver.cluster;

import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.UserAdmin;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Shows and changes the setting for keyspace events. Thread-safe. */
public final class KeyEventsAdmin {

    private final ServedStore served;
    private final AuditLog audit;

    public KeyEventsAdmin(ServedStore served, AuditLog audit) {
        this.served = served;
        this.audit = audit;
    }

    /** Returns the setting, as far as this node has applied its log. */
    public EventSetting known() {
        return served.users().known().reportedEvents();
    }

    /** Returns the answer of {@code CONFIG GET}. */
    public String shown(Caller caller) {
        return writersMayComplete() || caller.has(Permission.ADMIN) ? known().shown() : known().shownWithoutRight();
    }

    /** Returns whether a caller may set a value without the right {@code admin}. The leader checks that again. */
    public boolean needsOnlyWrite(Caller caller, EventSetting wanted) {
        return writersMayComplete() && caller.has(Permission.WRITE) && known().isCompletedBy(wanted);
    }

    /** A leader of 0.6.0 would refuse that. */
    private boolean writersMayComplete() {
        return served.replica().level() >= ClusterLevel.VERSION_0_7;
    }

    /**
     * Changes the setting, on whatever node leads. The caller needs the right {@code admin}, unless it {@link
     * #needsOnlyWrite}. Never blocks.
     *
     * @param callback receives null when this node knows the new setting, or the failure; on any thread
     */
    public void change(
            Caller caller, EventSetting wanted, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        if (!needsOnlyWrite(caller, wanted)) {
            caller.require(Permission.ADMIN);
        } else if (!caller.has(Permission.ADMIN) && known().equals(wanted)) {
            callback.accept(null); // So such users make only a few changes in all.
            return;
        }
        served.users().change(new SettingChange.OfEvents(wanted), caller.sender(), deadlineNanos, outcome -> {
            ServiceException failure = UserAdmin.failure(outcome);
            audit.done(caller, "keyspace-events", wanted.text(), outcome.isSaved() ? null : failure);
            if (failure != null) {
                callback.accept(failure);
                return;
            }
            try { // The change is made, also if this node does not catch up.
                served.replica().awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, _ -> callback.accept(null));
            } catch (StoreException e) {
                callback.accept(null);
            }
        });
    }
}
