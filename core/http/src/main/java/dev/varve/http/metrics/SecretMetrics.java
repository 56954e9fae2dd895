package dev.varve.http.metrics;

import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.Users;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;

/** The metrics of secrets that expire. They name no user, because the right {@code monitor} does not show users. */
final class SecretMetrics {

    private SecretMetrics() {}

    static List<MetricSnapshot> collect(Users users) {
        long now = users.nowMicros();
        List<Secret> expiring = users.table().all().stream()
                .filter(user -> !user.disabled())
                .flatMap(user -> user.secrets().stream())
                .filter(secret -> secret.expiresMicros() != 0)
                .toList();
        return List.of(
                Snapshots.gauge(
                        "varve_secret_expires_seconds",
                        "Time until the next secret of an enabled user expires; +Inf if none will.",
                        expiring.stream()
                                .filter(secret -> !secret.isExpired(now))
                                .mapToDouble(secret -> (secret.expiresMicros() - now) / 1e6)
                                .min()
                                .orElse(Double.POSITIVE_INFINITY)),
                Snapshots.gauge(
                        "varve_secrets_expired",
                        "Secrets of enabled users that have expired and are not removed yet.",
                        expiring.stream()
                                .filter(secret -> secret.isExpired(now))
                                .count()));
    }
}
