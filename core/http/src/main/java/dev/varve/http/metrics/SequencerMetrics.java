package dev.varve.http.metrics;

import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;

/** The metrics of the writes that this node's sequencers are processing. */
final class SequencerMetrics {

    private SequencerMetrics() {}

    /** @param bytesInFlight those of the whole node */
    static List<MetricSnapshot> collect(ReplicaSums<ReplicaFigures> sums, long bytesInFlight) {
        List<MetricSnapshot> metrics = new ArrayList<>(List.of(
                Snapshots.gauge(
                        "varve_commands_in_flight",
                        "Writes that are not answered yet.",
                        sums.sum(each -> each.sequencer().commandsInFlight())),
                Snapshots.gauge(
                        "varve_commands_in_flight_bytes",
                        "Bytes of keys and values in writes that are not answered yet.",
                        bytesInFlight),
                Snapshots.gauge(
                        "varve_commands_waiting",
                        "Writes whose conditions are not decided yet.",
                        sums.sum(each -> each.sequencer().waitingCommands())),
                Snapshots.counter(
                        "varve_expired_keys",
                        "Keys that this node has deleted at their deadline, as the leader.",
                        sums,
                        each -> each.sequencer().expiry().expired()),
                Snapshots.counter(
                        "varve_swept_collections",
                        "Replaced collections whose rows this node has deleted, as the leader.",
                        sums,
                        each -> each.sequencer().sweptCollections()),
                Snapshots.gauge(
                        "varve_expiry_backlog_seconds",
                        "How long ago the earliest key expired that the leader has not deleted yet.",
                        sums.max(each -> each.sequencer().expiry().backlogMicros()) / 1e6)));
        if (sums.max(each -> each.sequencer().expiry().keys()) >= 0) {
            metrics.add(Snapshots.gauge(
                    "varve_keys_with_deadline",
                    "Keys that will expire, as the leader's last sweep has counted or estimated them. Absent until then.",
                    sums.sum(each -> Math.max(0, each.sequencer().expiry().keys()))));
        }
        return metrics;
    }
}
