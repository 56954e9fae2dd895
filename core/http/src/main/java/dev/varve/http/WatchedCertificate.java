package dev.varve.http;

import dev.varve.http.metrics.Gauge;
import dev.varve.replication.members.NodeProfile;
import io.prometheus.metrics.model.snapshots.Labels;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificate of a port, with the files that it comes from. Thread safety: {@link #look} and {@link #warning} run
 * on one thread, {@link #gauge} and {@link #inUse} on any.
 *
 * @param <F> the content of the files; compared, because Kubernetes replaces links and not files
 */
final class WatchedCertificate<F> {

    private static final Duration WARNED_BEFORE = Duration.ofDays(30);
    private static final Duration WARNED_EVERY = Duration.ofDays(1);
    private static final Duration EXPIRED_EVERY = Duration.ofHours(1);

    private static final Logger logger = LoggerFactory.getLogger(WatchedCertificate.class);

    private final Port port;
    private final Supplier<F> files;
    private final Renewal<F> renewal;
    private final Supplier<Instant> expires;
    private final InstantSource clock;

    /** The files in use. */
    private F used;

    private String trouble = "";
    private @Nullable Instant warned;

    /**
     * The owner of a certificate.
     *
     * @param name the label of the metric
     * @param options the first characters of the options that name the files
     * @param subject the certificate, at the start of a sentence
     * @param peers the programs that refuse connections when the certificate has expired
     */
    record Port(String name, String options, String subject, String peers) {

        static final Port HTTP =
                new Port("http", "--tls", "The certificate for clients (--tls-cert), or its authority's,", "clients");

        static final Port RAFT = new Port(
                "raft",
                "--raft-tls",
                "The certificate of this node (--raft-tls-cert), or its authority's,",
                "other nodes");
    }

    /** Uses changed files for new connections. */
    @FunctionalInterface
    interface Renewal<F> {

        /**
         * Uses the files from now on.
         *
         * @throws IOException if they do not work. The old files then stay in use
         */
        void use(F files) throws IOException;
    }

    /**
     * A certificate in use.
     *
     * @param used the files from which it was created
     * @param files reads the same files again; may throw any exception
     */
    WatchedCertificate(
            Port port, F used, Supplier<F> files, Renewal<F> renewal, Supplier<Instant> expires, InstantSource clock) {
        this.port = port;
        this.used = used;
        this.files = files;
        this.renewal = renewal;
        this.expires = expires;
        this.clock = clock;
    }

    /** The certificate that new connections use. */
    NodeProfile.Certificate inUse() {
        return new NodeProfile.Certificate(port.name(), expires.get());
    }

    /** How long the certificate is still valid; negative if it has expired. */
    Gauge gauge() {
        return new Gauge(
                "varve_certificate_expires_seconds",
                "Time until the certificate of a port expires.",
                Labels.of("port", port.name()),
                () -> Duration.between(clock.instant(), expires.get()).toSeconds());
    }

    /** Loads changed files, and logs the {@linkplain #warning warning} that is due. */
    void look() {
        try {
            F read = files.get();
            if (!read.equals(used)) {
                renewal.use(read);
                used = read;
                warned = null;
                logger.info(
                        "New connections to the {} port use the renewed certificate, valid until {}",
                        port.name(),
                        expires.get());
            }
            trouble = "";
        } catch (IOException | RuntimeException e) { // For example, a file that is being replaced.
            String words = String.valueOf(e.getMessage());
            if (!words.equals(trouble)) {
                trouble = words;
                logger.error(
                        "The changed {}-... files are not used; the former ones stay in use: {}",
                        port.options(),
                        words);
            }
        }
        Instant now = clock.instant();
        String warning = warning(now);
        if (warning != null && now.isBefore(expires.get())) {
            logger.warn("{}", warning);
        } else if (warning != null) {
            logger.error("{}", warning);
        }
    }

    /**
     * Returns the warning that is due now, or null. One is due every day, starting 30 days before the certificate
     * expires. Another one is due as soon as it has expired, and then every hour.
     */
    @Nullable
    String warning(Instant now) {
        Instant end = expires.get();
        boolean expired = !now.isBefore(end);
        boolean due = warned == null
                || (expired && warned.isBefore(end))
                || !now.isBefore(warned.plus(expired ? EXPIRED_EVERY : WARNED_EVERY));
        if (!due || now.isBefore(end.minus(WARNED_BEFORE))) {
            return null;
        }
        warned = now;
        String remedy = "Replace the file; a restart is not needed";
        return expired
                ? port.subject() + " expired on " + end + ": " + port.peers() + " refuse new connections. " + remedy
                : port.subject() + " expires in " + words(Duration.between(now, end)) + ", on " + end + ". " + remedy;
    }

    private static String words(Duration left) {
        return left.toDays() >= 2
                ? left.toDays() + " days"
                : left.toHours() >= 2 ? left.toHours() + " hours" : "less than two hours";
    }
}
