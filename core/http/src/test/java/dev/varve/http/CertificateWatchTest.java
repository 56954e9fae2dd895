package dev.varve.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ClusterSettings.Tls;
import dev.varve.http.options.ServerOptions;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CertificateWatchTest {

    private final Instant start = Instant.now().truncatedTo(ChronoUnit.SECONDS);

    private final AtomicReference<Instant> clock = new AtomicReference<>(start);
    private final AtomicReference<Tls> files = new AtomicReference<>();
    private X509Bundle authority;

    @BeforeEach
    void makeAuthority() throws Exception {
        authority = new CertificateBuilder()
                .subject("CN=authority")
                .notAfter(start.plus(Duration.ofDays(3650)))
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
    }

    private Tls tls(String node, int days) throws Exception {
        X509Bundle signed = new CertificateBuilder()
                .subject("CN=" + node)
                .notAfter(start.plus(Duration.ofDays(days)))
                .buildIssuedBy(authority);
        return new Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM(), authority.getCertificatePEM());
    }

    private CertificateWatch watch(Tls tls) {
        files.set(tls);
        CertificateWatch watch = new CertificateWatch(
                ServerOptions.builder(Path.of("data"))
                        .nodeId("a")
                        .cluster(new ClusterSettings(
                                "127.0.0.1",
                                0,
                                Map.of(),
                                true,
                                null,
                                new ClusterSettings.Credentials(null, tls, files::get),
                                0,
                                1 << 20,
                                false,
                                false))
                        .build(),
                clock::get);
        return watch;
    }

    private static Duration valid(CertificateWatch watch) {
        return Duration.ofSeconds(watch.gauges().getFirst().value().getAsLong());
    }

    @Test
    void changedFilesAreUsedWithoutARestart() throws Exception {
        try (CertificateWatch watch = watch(tls("a", 60))) {
            assertThat(valid(watch)).isEqualTo(Duration.ofDays(60));
            files.set(tls("a", 90));
            watch.look();
            assertThat(valid(watch)).isEqualTo(Duration.ofDays(90));
        }
    }

    @Test
    void filesThatDoNotWorkAreNotUsed() throws Exception {
        try (CertificateWatch watch = watch(tls("a", 60))) {
            Tls good = tls("a", 90);
            Tls other = tls("a", 90);
            for (Tls bad : new Tls[] {
                tls("b", 90),
                tls("a", -1),
                new Tls(good.certificate(), other.key(), good.authority()),
                new Tls("", good.key(), good.authority())
            }) {
                files.set(bad);
                watch.look();
                assertThat(valid(watch)).isEqualTo(Duration.ofDays(60));
            }
            files.set(good);
            watch.look();
            assertThat(valid(watch)).isEqualTo(Duration.ofDays(90));
        }
    }

    @Test
    void theEndIsToldThirtyDaysBeforeAndThenDaily() throws Exception {
        try (CertificateWatch watch = watch(tls("a", 60))) {
            WatchedCertificate<?> certificate = watch.watched().getFirst();
            assertThat(certificate.warning(start.plus(Duration.ofDays(29)))).isNull();
            Instant first = start.plus(Duration.ofDays(30));
            assertThat(certificate.warning(first)).contains("expires in 30 days", "--raft-tls-cert");
            assertThat(certificate.warning(first.plus(Duration.ofHours(23)))).isNull();
            assertThat(certificate.warning(first.plus(Duration.ofHours(24)))).contains("expires in 29 days");
            assertThat(certificate.warning(first.plus(Duration.ofDays(31)))).contains("expired on");
            clock.set(first.plus(Duration.ofDays(31)));
            assertThat(valid(watch)).isEqualTo(Duration.ofDays(-1));
        }
    }

    @Test
    void theExpiryIsLoggedAtOnceAndThenHourly() throws Exception {
        try (CertificateWatch watch = watch(tls("a", 60))) {
            WatchedCertificate<?> certificate = watch.watched().getFirst();
            Instant end = start.plus(Duration.ofDays(60));
            assertThat(certificate.warning(end.minusSeconds(20))).contains("expires in less than two hours");
            assertThat(certificate.warning(end.minusSeconds(10))).isNull();
            assertThat(certificate.warning(end)).contains("expired on " + end);
            assertThat(certificate.warning(end.plusSeconds(10))).isNull();
            assertThat(certificate.warning(end.plusSeconds(3600))).contains("expired on");
        }
    }

    @Test
    void aServerDoesNotStartWithACertificateThatHasExpired() throws Exception {
        Tls expired = tls("a", -1);
        assertThatThrownBy(() -> watch(expired))
                .isInstanceOf(StartupException.class)
                .hasMessageContaining("expired on " + start.minus(Duration.ofDays(1)));
    }
}
