package dev.varve.redisserver;

import dev.varve.http.metrics.Gauge;
import dev.varve.redisserver.waits.SubscriptionKind;
import dev.varve.redisserver.waits.Waits;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The metrics of blocked Redis clients and of subscribers. */
public final class WaitMetrics {

    private WaitMetrics() {}

    public static List<Gauge> of(Waits waits) {
        List<Gauge> gauges = new ArrayList<>();
        gauges.add(new Gauge(
                "varve_redis_blocked_clients",
                "Redis clients that wait in a blocking command.",
                waits.waiters()::count));
        gauges.add(new Gauge(
                "varve_redis_subscribers", "Redis clients that have a subscription.", waits.channels()::subscribers));
        for (SubscriptionKind kind : SubscriptionKind.values()) {
            gauges.add(new Gauge(
                    "varve_redis_subscriptions",
                    "Different channels or patterns that have subscribers.",
                    Labels.of("kind", kind.name().toLowerCase(Locale.ROOT)),
                    () -> waits.channels().count(kind)));
        }
        gauges.add(new Gauge(
                "varve_redis_waiting_bytes",
                "Memory of blocked commands, subscriptions and tracked keys.",
                waits.memory()::heldBytes));
        return gauges;
    }
}
