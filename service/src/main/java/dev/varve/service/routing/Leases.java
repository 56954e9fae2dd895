package dev.varve.service.routing;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Keeps things for a user who may never come back, and ends them after some time. Thread-safe. */
final class Leases<T> {

    /** No lease has this number. */
    static final long NONE = 0;

    private static final long SWEEP_MILLIS = 1000;

    private record Lease<T>(T kept, long untilNanos) {}

    private final ShardReads reads;
    private final Consumer<T> expired;

    @GuardedBy("this")
    private final Map<Long, Lease<T>> leases = new HashMap<>();

    @GuardedBy("this")
    private long last = NONE;

    @GuardedBy("this")
    private boolean sweeps;

    /** @param expired ends a thing whose time is over. It must not block */
    Leases(ShardReads reads, Consumer<T> expired) {
        this.reads = reads;
        this.expired = expired;
    }

    /** Returns the number of a new lease. Numbers begin at random, so that none returns after a restart. */
    synchronized long add(T kept, long untilNanos) {
        last = 1 + (last == NONE ? reads.shards.environment().random().nextLong() >>> 2 : last);
        leases.put(last, new Lease<>(kept, untilNanos));
        sweepLater();
        return last;
    }

    /** Prolongs a lease, and returns its thing; or null if it has ended. */
    synchronized @Nullable T renew(long number, long untilNanos) {
        Lease<T> lease = leases.computeIfPresent(number, (_, old) -> new Lease<>(old.kept, untilNanos));
        return lease == null ? null : lease.kept;
    }

    /** Ends a lease, and returns its thing, which now belongs to the caller; or null if it has ended before. */
    synchronized @Nullable T remove(long number) {
        Lease<T> lease = leases.remove(number);
        return lease == null ? null : lease.kept;
    }

    @GuardedBy("this")
    private void sweepLater() {
        if (!sweeps && !leases.isEmpty()) {
            sweeps = true;
            reads.later(this::sweep, SWEEP_MILLIS);
        }
    }

    private void sweep() {
        long now = reads.nanos();
        List<T> late = new ArrayList<>();
        synchronized (this) {
            leases.values().removeIf(lease -> now - lease.untilNanos >= 0 && late.add(lease.kept));
            sweeps = false;
            sweepLater();
        }
        late.forEach(expired);
    }
}
