package dev.varve.http;

import dev.varve.http.metrics.Gauge;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.replication.members.NodeCertificate;
import dev.varve.replication.members.NodeProfile;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The certificates of all ports. Renewed files are used without a restart, and the log says when a certificate will
 * expire soon, or has expired. Thread-safe.
 */
public final class CertificateWatch implements AutoCloseable {

    private static final Duration INTERVAL = Duration.ofSeconds(10);

    private final List<WatchedCertificate<?>> watched = new ArrayList<>();
    private final @Nullable NodeCertificate node;
    private final @Nullable HttpCertificate http;
    private final ScheduledExecutorService thread;

    /**
     * Reads the certificates that the options name. They are not watched yet.
     *
     * @throws StartupException if one does not work
     */
    public CertificateWatch(ServerOptions options, InstantSource clock) {
        this.node = ofNode(options, clock);
        this.http = ofHttp(options, clock);
        this.thread = Executors.newSingleThreadScheduledExecutor(
                Thread.ofPlatform().name("varve-certificate").daemon(true).factory());
    }

    private @Nullable NodeCertificate ofNode(ServerOptions options, InstantSource clock) {
        ClusterSettings cluster = options.cluster();
        String name = options.nodeId();
        ClusterSettings.Tls tls = cluster == null ? null : cluster.credentials().tls();
        if (cluster == null || name == null || tls == null) {
            return null;
        }
        Supplier<ClusterSettings.Tls> renewed = cluster.credentials().renewedTls();
        try {
            NodeCertificate certificate = NodeCertificate.of(name, tls.certificate(), tls.key(), tls.authority());
            watched.add(new WatchedCertificate<>(
                    WatchedCertificate.Port.RAFT,
                    tls,
                    renewed == null ? () -> tls : renewed,
                    files -> certificate.renew(files.certificate(), files.key(), files.authority()),
                    certificate::expires,
                    clock));
            return certificate;
        } catch (IOException e) {
            throw new StartupException("The cluster node cannot start: " + e.getMessage(), e);
        }
    }

    private @Nullable HttpCertificate ofHttp(ServerOptions options, InstantSource clock) {
        Supplier<ServerOptions.Tls> files = options.tls();
        if (files == null) {
            return null;
        }
        ServerOptions.Tls tls = files.get();
        try {
            HttpCertificate certificate = new HttpCertificate(tls);
            watched.add(new WatchedCertificate<>(
                    WatchedCertificate.Port.HTTP, tls, files, certificate::renew, certificate::expires, clock));
            return certificate;
        } catch (IOException e) {
            throw new StartupException("The HTTP port cannot use TLS: " + e.getMessage(), e);
        }
    }

    /** Returns the certificate that the node shows to others; null if it has none. */
    @Nullable
    NodeCertificate node() {
        return node;
    }

    /** Returns the settings of new connections to the HTTP port; null if it has no certificate. */
    @Nullable
    Supplier<SslContext> http() {
        return http == null ? null : http::context;
    }

    /** Looks at the files now, and then every few seconds. */
    void start() {
        if (!watched.isEmpty()) {
            var _ = thread.scheduleWithFixedDelay(this::look, 0, INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    public void look() {
        watched.forEach(WatchedCertificate::look);
    }

    List<WatchedCertificate<?>> watched() {
        return List.copyOf(watched);
    }

    /** Returns the certificates that new connections use. */
    public List<NodeProfile.Certificate> inUse() {
        return watched.stream().map(WatchedCertificate::inUse).toList();
    }

    /** Returns how long each certificate is valid. */
    List<Gauge> gauges() {
        return watched.stream().map(WatchedCertificate::gauge).toList();
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
