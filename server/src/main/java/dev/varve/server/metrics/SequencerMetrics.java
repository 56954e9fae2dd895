package dev.varve.server.metrics;

import dev.varve.commands.SequencerStats;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;

/** The metrics of the writes that this node's sequencer is processing. */
final class SequencerMetrics {

    private SequencerMetrics() {}

    static List<MetricSnapshot> collect(SequencerStats stats) {
        List<MetricSnapshot> metrics = new ArrayList<>(List.of(
                Snapshots.gauge("varve_commands_in_flight", "Writes that are not answered yet.", (long)
                        stats.commandsInFlight()),
                Snapshots.gauge(
                        "varve_commands_in_flight_bytes",
                        "Bytes of keys and values in writes that are not answered yet.",
                        stats.bytesInFlight()),
                Snapshots.gauge("varve_commands_waiting", "Writes whose conditions are not decided yet.", (long)
                        stats.waitingCommands()),
                Snapshots.counter(
                        "varve_expired_keys",
                        "Keys that this node has deleted at their deadline, as the leader.",
                        stats.expiry().expired()),
                Snapshots.counter(
                        "varve_swept_collections",
                        "Replaced collections whose rows this node has deleted, as the leader.",
                        stats.sweptCollections()),
                Snapshots.gauge(
                        "varve_expiry_backlog_seconds",
                        "How long ago the earliest key expired that the leader has not deleted yet.",
                        stats.expiry().backlogMicros() / 1e6)));
        if (stats.expiry().keys() >= 0) {
            metrics.add(Snapshots.gauge(
                    "varve_keys_with_deadline",
                    "Keys that will expire, as the leader's last sweep has counted them.",
                    stats.expiry().keys()));
        }
        return metrics;
    }
}
