package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.varve.client.ClientOptions;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BulkRequestsTest {

    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private HttpsServer node;
    private String url;
    private BulkRequests bulk;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        X509Bundle certificate = new CertificateBuilder()
                .subject("CN=node")
                .addSanIpAddress("127.0.0.1")
                .buildIssuedBy(authority);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(certificate.toKeyManagerFactory().getKeyManagers(), null, null);
        node = HttpsServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        node.setHttpsConfigurator(new HttpsConfigurator(tls));
        node.createContext("/", BulkRequestsTest::answer);
        node.start();
        url = "https://127.0.0.1:" + node.getAddress().getPort();
        Path file = Files.writeString(directory.resolve("ca.pem"), authority.getCertificatePEM());
        bulk = new BulkRequests(url, ClientOptions.defaults().withTlsCa(file).tls());
    }

    @AfterEach
    void stop() {
        node.stop(0);
    }

    private static void answer(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        if (path.equals("/silent")) {
            return;
        }
        exchange.getResponseHeaders().set("Location", "/whole");
        exchange.sendResponseHeaders(path.equals("/moved") ? 307 : 200, 0);
        String authorization = exchange.getRequestHeaders().getFirst("Authorization");
        exchange.getResponseBody().write(String.valueOf(authorization).getBytes(UTF_8));
        exchange.getResponseBody().flush();
        if (path.equals("/cut")) {
            throw new IOException("this closes the connection");
        }
        exchange.close();
    }

    @Test
    void theSecretGoesOnlyToATrustedNodeAndFollowsNoRedirect() throws IOException {
        try (InputStream body = Objects.requireNonNull(bulk.open("/whole", "secret", TIMEOUT))) {
            assertThat(body).hasContent("Bearer secret");
        }
        assertThat(bulk.open("/moved", "secret", TIMEOUT)).isNull();
        assertThat(new BulkRequests(url, null).open("/whole", "secret", TIMEOUT))
                .isNull();
    }

    @Test
    void aBrokenConnectionFailsTheBodyAndASilentNodeIsLeftToTheClient() throws IOException {
        try (InputStream body = Objects.requireNonNull(bulk.open("/cut", null, TIMEOUT))) {
            assertThatThrownBy(body::readAllBytes).isInstanceOf(IOException.class);
        }
        assertThat(bulk.open("/silent", null, Duration.ofMillis(100))).isNull();
    }
}
