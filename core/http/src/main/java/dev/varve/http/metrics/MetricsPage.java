package dev.varve.http.metrics;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.AcceptHeader;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.memory.Allocator;
import io.prometheus.metrics.expositionformats.ExpositionFormatWriter;
import io.prometheus.metrics.expositionformats.ExpositionFormats;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Renders all metrics in the text formats of Prometheus. Thread-safe. */
public final class MetricsPage {

    private static final String OPEN_METRICS = "application/openmetrics-text";

    private final ServedStore served;
    private final ClusterAdmin admin;
    private final LogSyncMetrics syncs;
    private final Allocator allocator;
    private final List<LoopMetrics> loops;
    private final List<Gauge> gauges;
    private final List<Supplier<List<MetricSnapshot>>> ofFeatures = new CopyOnWriteArrayList<>();
    private final ExpositionFormats formats = ExpositionFormats.init();

    @GuardedBy("this")
    private final ReplicaSums<ReplicaFigures> sums = new ReplicaSums<>(ReplicaFigures::shard);

    @GuardedBy("this")
    private final SharedBytes shared = new SharedBytes();

    /**
     * The rendered metrics.
     *
     * @param mediaType the media type of the format
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Text(String mediaType, byte[] bytes) {}

    public MetricsPage(
            ServedStore served,
            ClusterAdmin admin,
            LogSyncMetrics syncs,
            Allocator allocator,
            List<LoopMetrics> loops,
            List<Gauge> gauges) {
        this.served = served;
        this.admin = admin;
        this.syncs = syncs;
        this.allocator = allocator;
        this.loops = List.copyOf(loops);
        this.gauges = List.copyOf(gauges);
    }

    /** Adds the metrics of a feature. The source is called for each request, on a thread that may block. */
    public void add(Supplier<List<MetricSnapshot>> source) {
        ofFeatures.add(source);
    }

    /** Adds gauges of a feature. */
    public void addGauges(List<Gauge> added) {
        add(() -> Snapshots.gauges(added));
    }

    /** Collects and renders the metrics, in the format that the {@code Accept} header requests. */
    public Text text(@Nullable String accept) {
        ExpositionFormatWriter writer = writer(accept);
        ByteArrayOutputStream text = new ByteArrayOutputStream(16 << 10);
        try {
            writer.write(text, collect());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return new Text(writer.getContentType(), text.toByteArray());
    }

    private ExpositionFormatWriter writer(@Nullable String accept) {
        return AcceptHeader.names(accept, OPEN_METRICS)
                ? formats.getOpenMetricsTextFormatWriter()
                : formats.getPrometheusTextFormatWriter();
    }

    private MetricSnapshots collect() {
        List<MetricSnapshot> metrics = new ArrayList<>();
        metrics.addAll(RequestMetrics.collect(loops));
        metrics.addAll(ProtocolMetrics.collect(loops));
        metrics.addAll(syncs.collect());
        metrics.addAll(ofReplicas());
        metrics.addAll(SecretMetrics.collect(served.users().known()));
        ofFeatures.forEach(source -> metrics.addAll(source.get()));
        metrics.addAll(Snapshots.gauges(gauges));
        metrics.add(Snapshots.labelled(
                "varve_build_info",
                "Always 1. The label is the version of this server.",
                "version",
                ClusterView.BUILD));
        metrics.addAll(AllocatorMetrics.collect(allocator));
        metrics.addAll(JvmMetrics.collect());
        return new MetricSnapshots(metrics);
    }

    /** Two requests take turns, since the sums of counters must see the figures in their order. */
    private synchronized List<MetricSnapshot> ofReplicas() {
        List<Replica> replicas = served.replicas();
        sums.set(replicas.stream().map(ReplicaFigures::of).toList());
        List<MetricSnapshot> metrics =
                new ArrayList<>(StoreMetrics.collect(sums, shared.of(replicas).all()));
        metrics.addAll(ClusterMetrics.collect(served.view(), sums, admin.lastComparison()));
        NodeResources resources = replicas.getFirst().store().state().resources();
        metrics.add(Snapshots.gauge(
                "varve_metadata_bytes", "Estimated heap that keeps track of the files.", resources.metadataBytes()));
        metrics.add(Snapshots.gauge(
                "varve_metadata_limit_bytes",
                "Above this heap for the files, only deletes are written.",
                resources.metadataLimitBytes()));
        long bytesInFlight = admin.status().sharded()
                ? replicas.getFirst().nodeBytesInFlight()
                : sums.root().sequencer().bytesInFlight();
        metrics.addAll(SequencerMetrics.collect(sums, bytesInFlight));
        return metrics;
    }
}
