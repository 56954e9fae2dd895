package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Commands that talk to a server with TLS, and what they say if that fails. */
@Timeout(120)
class SecureConnectionTest {

    private final Shell shell = new Shell();

    @TempDir
    private Path directory;

    private X509Bundle authority;
    private Path ca;

    @BeforeEach
    void makeAuthority() throws Exception {
        authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        ca = Files.writeString(directory.resolve("ca.crt"), authority.getCertificatePEM());
    }

    private X509Bundle sign(String host, Instant end) throws Exception {
        return new CertificateBuilder()
                .subject("CN=server")
                .notBefore(end.minus(Duration.ofDays(10)))
                .notAfter(end)
                .addSanDnsName(host)
                .buildIssuedBy(authority);
    }

    private VarveServer start(boolean plainToo) throws Exception {
        X509Bundle signed = sign("localhost", Instant.now().plus(Duration.ofDays(5)));
        ServerOptions.Tls files = new ServerOptions.Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM());
        return VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .tls(() -> files)
                .insecure(plainToo)
                .build());
    }

    private static String url(VarveServer server) {
        return "https://localhost:" + server.httpAddress().getPort();
    }

    @Test
    void commandsUseTls() throws Exception {
        try (VarveServer server = start(false)) {
            String url = url(server);
            assertThat(shell.run("put", "a", "1", "--url", url, "--tls-ca", ca.toString()))
                    .as(shell.err())
                    .isEqualTo(ExitCode.OK);
            shell.environment.put("VARVE_TLS_CA", ca.toString());
            assertThat(shell.run("get", "a", "--url", url)).isEqualTo(ExitCode.OK);
            assertThat(shell.out()).isEqualTo("1");
            assertThat(shell.run("cluster", "status", "--url", url)).isEqualTo(ExitCode.OK);
            assertThat(shell.out()).contains("https://127.0.0.1:");
            for (String workload : new String[] {"put", "range"}) {
                // One range spans many TLS records, and encryption is slow without the optimizing compiler.
                int operations = workload.equals("range") ? 16 : 500;
                assertThat(shell.run(
                                "bench",
                                workload,
                                "--url=" + url,
                                "--operations=" + operations,
                                "--clients=8",
                                "--keys=1000",
                                "--warm-up=50ms",
                                "--value-size=3000"))
                        .as(shell.err() + shell.out())
                        .isEqualTo(ExitCode.OK);
            }
        }
    }

    @Test
    void anUnknownAuthorityIsNamedAsTheCause() throws Exception {
        for (boolean plainToo : new boolean[] {false, true}) {
            try (VarveServer server = start(plainToo)) {
                assertThat(shell.run("get", "a", "--url", url(server))).isEqualTo(ExitCode.FAILED);
                assertThat(shell.err()).contains("authority that is not trusted", "--tls-ca", "VARVE_TLS_CA");
            }
        }
    }

    @Test
    void aPlainRequestIsToldToUseHttps() throws Exception {
        try (VarveServer server = start(false)) {
            String plain = "http://127.0.0.1:" + server.httpAddress().getPort();
            assertThat(shell.run("get", "a", "--url", plain)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("takes only TLS", "https://");
            assertThat(shell.run("status", "--url", plain)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.out() + shell.err()).contains("takes only TLS", "https://");
        }
    }

    @Test
    void aCertificateOfAnotherHostAndAnExpiredOneAreNamedAsTheCause() throws Exception {
        assertThat(failure(sign("other.example", Instant.now().plus(Duration.ofDays(5)))))
                .contains("is for another host", "localhost");
        assertThat(failure(sign("localhost", Instant.now().minus(Duration.ofDays(1)))))
                .contains("has expired", "--tls-cert");
    }

    /** What a command says of a server with this certificate. */
    private String failure(X509Bundle certificate) throws Exception {
        KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
        keys.init(certificate.toKeyStore("".toCharArray()), "".toCharArray());
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        try (SSLServerSocket port = (SSLServerSocket)
                context.getServerSocketFactory().createServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            Thread.startVirtualThread(() -> {
                while (!port.isClosed()) {
                    try (Socket accepted = port.accept()) {
                        accepted.getInputStream().read();
                    } catch (IOException refused) {
                        // The client does not like the certificate.
                    }
                }
            });
            String url = "https://localhost:" + port.getLocalPort();
            assertThat(shell.run("get", "a", "--url", url, "--tls-ca", ca.toString()))
                    .isEqualTo(ExitCode.FAILED);
            return shell.err();
        }
    }

    @Test
    void aFileWithoutCertificatesIsNamed() throws Exception {
        Path empty = Files.writeString(directory.resolve("empty"), "nothing");
        assertThat(shell.run("get", "a", "--tls-ca", empty.toString())).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--tls-ca", "no certificate", empty.toString());
    }
}
