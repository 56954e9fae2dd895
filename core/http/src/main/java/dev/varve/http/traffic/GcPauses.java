package dev.varve.http.traffic;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The last pauses of the garbage collector. They are found by polling the JVM's total, some times a second and for each
 * slow request. Notifications would come too late for the request, and cost more. Thread-safe.
 */
public final class GcPauses {

    private static final int KEPT = 256;

    /** Pauses that lie somewhere between two polls. */
    private record Found(long afterNanos, long beforeNanos, long nanos) {}

    private final LongSupplier totalMillis;
    private final Deque<Found> found = new ArrayDeque<>();
    private boolean polled;
    private long polledNanos;
    private long polledMillis;

    /** @param totalMillis returns the length of all pauses so far */
    GcPauses(LongSupplier totalMillis) {
        this.totalMillis = totalMillis;
    }

    /** Returns the length of all pauses of this JVM so far. */
    public static long jvmMillis() {
        long millis = 0;
        for (int i = 0; i < Collectors.PAUSING.size(); i++) {
            millis += Math.max(0, Collectors.PAUSING.get(i).getCollectionTime());
        }
        return millis;
    }

    /** Loaded by the first poll, so that it does not delay the start of the server. */
    private static final class Collectors {
        /** ZGC and Shenandoah also report their concurrent work, as cycles. */
        static final List<GarbageCollectorMXBean> PAUSING = ManagementFactory.getGarbageCollectorMXBeans().stream()
                .filter(collector -> !collector.getName().endsWith("Cycles"))
                .toList();
    }

    synchronized void poll(long nowNanos) {
        long millis = totalMillis.getAsLong();
        if (polled && millis > polledMillis) {
            if (found.size() == KEPT) {
                found.removeFirst();
            }
            found.add(new Found(polledNanos, nowNanos, TimeUnit.MILLISECONDS.toNanos(millis - polledMillis)));
        }
        polled = true;
        polledNanos = nowNanos;
        polledMillis = millis;
    }

    /** Returns the length of the pauses during a request that has just ended. */
    synchronized long during(Span span) {
        poll(span.endNanos());
        long nanos = 0;
        for (Found pause : found.reversed()) {
            // No request begins during a pause. If it began between the two polls, the larger part has the pause.
            long inside = pause.beforeNanos - span.beganNanos();
            if (inside < 0) {
                break;
            } else if (inside >= span.beganNanos() - pause.afterNanos) {
                nanos += pause.nanos;
            }
        }
        return Math.min(nanos, span.nanos());
    }
}
