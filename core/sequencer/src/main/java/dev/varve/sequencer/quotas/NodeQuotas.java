package dev.varve.sequencer.quotas;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.engine.StateMachine;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The meters that all sequencers of a node share. They follow the rows of the root. There are meters only while a
 * keeper {@linkplain #enforce enforces} the quotas, so an embedded store and a restore ignore them. Thread-safe.
 */
public final class NodeQuotas {

    private volatile QuotaMeters meters = QuotaMeters.NONE;

    @GuardedBy("this")
    private Quotas quotas = Quotas.NONE;

    @GuardedBy("this")
    private @Nullable Runnable keeper;

    /** The meters of removed quotas. The thread that applies the log must not resume their writers. */
    @GuardedBy("this")
    private final List<QuotaMeter> removed = new ArrayList<>();

    /** Returns the object of the node that has a store. */
    @SuppressWarnings("exports") // StateMachine is exported only to some modules.
    public static NodeQuotas of(StateMachine state) {
        return state.resources().shared(NodeQuotas.class, NodeQuotas::new);
    }

    /** Returns the present meters, by one volatile read. */
    public QuotaMeters meters() {
        return meters;
    }

    /** Takes the quotas that the root has now. */
    public synchronized void define(Quotas present) {
        if (!present.all().equals(quotas.all())) {
            quotas = present;
            rebuild();
        }
    }

    /**
     * Starts or ends the enforcement.
     *
     * @param wake tells the keeper that there is work, also after each change of the quotas; null to end
     */
    public synchronized void enforce(@Nullable Runnable wake) {
        keeper = wake;
        rebuild();
    }

    /** Lets the writers of removed quotas go on. Called by the keeper. */
    public void closeRemoved() {
        List<QuotaMeter> due;
        synchronized (this) {
            due = List.copyOf(removed);
            removed.clear();
        }
        due.forEach(QuotaMeter::retryWaiters);
    }

    @GuardedBy("this")
    private void rebuild() {
        Runnable wake = keeper;
        Map<byte[], QuotaMeter> former = new TreeMap<>(Arrays::compareUnsigned);
        meters.all().forEach(meter -> former.put(meter.quota().prefix(), meter));
        List<QuotaMeter> next = new ArrayList<>();
        if (wake != null) {
            for (Quota quota : quotas.all()) {
                QuotaMeter meter = former.remove(quota.prefix());
                next.add(meter == null ? new QuotaMeter(quota, wake) : meter);
                next.getLast().redefine(quota);
            }
        }
        former.values().forEach(QuotaMeter::close); // At once, since an eviction may be under way.
        removed.addAll(former.values());
        if (!next.isEmpty() || !former.isEmpty()) {
            meters = new QuotaMeters(next);
            if (wake != null) {
                wake.run();
            }
        }
    }
}
