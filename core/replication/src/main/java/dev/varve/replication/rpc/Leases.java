package dev.varve.replication.rpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.Environment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/** Keeps things for a user who may never come back, and ends them after some time. Thread-safe. */
public final class Leases<T> {

    /** No lease has this number. */
    public static final long NONE = 0;

    private static final long SWEEP_MILLIS = 1000;

    private record Lease<T>(T kept, long untilNanos) {}

    private final Environment environment;
    private final ObjLongConsumer<Runnable> timer;
    private final Consumer<T> expired;

    @GuardedBy("this")
    private final Map<Long, Lease<T>> leases = new HashMap<>();

    @GuardedBy("this")
    private long last = NONE;

    @GuardedBy("this")
    private boolean sweeps;

    /**
     * Creates an empty set.
     *
     * @param timer runs a task after some milliseconds
     * @param expired ends a thing whose time is over. It must not block
     */
    @SuppressWarnings("exports") // Environment is exported to the modules that use this package.
    public Leases(Environment environment, ObjLongConsumer<Runnable> timer, Consumer<T> expired) {
        this.environment = environment;
        this.timer = timer;
        this.expired = expired;
    }

    /** Returns the number of a new lease. Numbers begin at random, so that none returns after a restart. */
    public synchronized long add(T kept, long untilNanos) {
        last = 1 + (last == NONE ? environment.random().nextLong() >>> 2 : last);
        leases.put(last, new Lease<>(kept, untilNanos));
        sweepLater();
        return last;
    }

    /** Prolongs a lease, and returns its thing; or null if it has ended. */
    public synchronized @Nullable T renew(long number, long untilNanos) {
        Lease<T> lease = leases.computeIfPresent(number, (_, old) -> new Lease<>(old.kept, untilNanos));
        return lease == null ? null : lease.kept;
    }

    /** Ends a lease, and returns its thing, which now belongs to the caller; or null if it has ended before. */
    public synchronized @Nullable T remove(long number) {
        Lease<T> lease = leases.remove(number);
        return lease == null ? null : lease.kept;
    }

    public synchronized int size() {
        return leases.size();
    }

    @GuardedBy("this")
    private void sweepLater() {
        if (!sweeps && !leases.isEmpty()) {
            sweeps = true;
            timer.accept(this::sweep, SWEEP_MILLIS);
        }
    }

    private void sweep() {
        long now = environment.ticker().nanos();
        List<T> late = new ArrayList<>();
        synchronized (this) {
            leases.values().removeIf(lease -> now - lease.untilNanos >= 0 && late.add(lease.kept));
            sweeps = false;
            sweepLater();
        }
        late.forEach(expired);
    }
}
