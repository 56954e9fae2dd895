package dev.varve.redisserver.cluster;

import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.UserAdmin;
import dev.varve.storage.StoreException;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Shows and changes the libraries of Redis functions. No call blocks. A callback is called once, on any thread, with
 * null or the failure; it must not block. Thread-safe.
 */
public final class LibraryAdmin {

    private final ServedStore served;
    private final AuditLog audit;

    public LibraryAdmin(ServedStore served, AuditLog audit) {
        this.served = served;
        this.audit = audit;
    }

    /** Returns the libraries, as far as this node has applied its log. */
    public Libraries known() {
        return served.users().known().libraries();
    }

    /** Returns the number of {@linkplain #known known} libraries, or null if they cannot be read. */
    public @Nullable Long count() {
        Libraries libraries = known();
        return libraries.trouble() == null ? Long.valueOf(libraries.all().size()) : null;
    }

    /** Waits until {@link #known} is as new as the terms demand. */
    public void awaitCurrent(ReadTerms terms, Consumer<@Nullable ServiceException> callback) {
        try {
            served.replica().awaitCurrent(terms.consistency(), terms.deadlineNanos(), failure -> {
                callback.accept(failure == null ? null : ServiceException.of(failure));
            });
        } catch (StoreException e) { // Such as a store that another one replaces.
            callback.accept(ServiceException.of(e));
        }
    }

    /** Makes a change, on whatever node leads. The caller needs the right {@code admin}. */
    public void change(
            Caller caller, LibraryChange change, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        String action = "library-" + change.mode().name().toLowerCase(Locale.ROOT);
        String names =
                change.deleted() + change.added().stream().map(Library::name).collect(Collectors.joining(","));
        served.users().change(new SettingChange.OfLibraries(change), caller.sender(), deadlineNanos, outcome -> {
            ServiceException failure = UserAdmin.failure(outcome);
            audit.done(caller, action, names, outcome.isSaved() ? null : failure);
            callback.accept(failure);
        });
    }
}
