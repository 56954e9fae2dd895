package dev.varve.http.net;

import dev.varve.service.AccessControl;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.keys.KeyValueService;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The state that all connections of one port share. Each protocol extends it. A port opens before the store does, so
 * the services are missing at first; see {@link #awaited}. Thread-safe.
 */
public abstract class PortContext {

    private final SizeLimits limits;
    private final PortSecurity security;
    private volatile String awaited = "the store is being opened";

    /** Null until the store is open. */
    private volatile @Nullable Served served;

    private record Served(Services services, AccessControl access) {}

    protected PortContext(SizeLimits limits, PortSecurity security) {
        this.limits = limits;
        this.security = security;
    }

    /** The maximum sizes of keys, values and writes. */
    public final SizeLimits limits() {
        return limits;
    }

    /** Says whether requests need TLS and a secret. */
    public final PortSecurity security() {
        return security;
    }

    /** Why the store is not open yet, as a clause for error messages; null if it is open. */
    public final @Nullable String awaited() {
        return served == null ? awaited : null;
    }

    public final void setAwaited(String reason) {
        awaited = reason;
    }

    /** Starts serving a store. Each port has its own access control, because only some ports require a secret. */
    public final void serve(Services services, AccessControl access) {
        served = new Served(services, access);
    }

    /** The services. The store must be open. */
    public final Services services() {
        return Objects.requireNonNull(served, "there is no store yet").services();
    }

    /** Reads and writes keys. The store must be open. */
    public final KeyValueService keys() {
        return services().keys();
    }

    /** Does the tasks of operators. The store must be open. */
    public final ClusterAdmin admin() {
        return services().admin();
    }

    /** Identifies the sender of a request; null until the store is open. */
    public final @Nullable AccessControl access() {
        Served present = served;
        return present == null ? null : present.access();
    }

    /** Returns whether the users and their rights are still unknown. */
    public final boolean awaitsUsers() {
        AccessControl access = access();
        return access == null || access.awaited() != null;
    }
}
