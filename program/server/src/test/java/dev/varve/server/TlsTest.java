package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.StartupException;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.storage.io.Environment;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** TLS on the ports for clients. */
@Timeout(120)
class TlsTest {

    private X509Bundle authority;
    private SSLContext trusting;

    @TempDir
    private Path directory = Path.of("");

    @BeforeEach
    void makeAuthority() throws Exception {
        authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(authority.toKeyStore("".toCharArray()));
        trusting = SSLContext.getInstance("TLS");
        trusting.init(null, trust.getTrustManagers(), null);
    }

    private ServerOptions.Tls files(int days) throws Exception {
        X509Bundle signed = new CertificateBuilder()
                .subject("CN=server")
                .notAfter(Instant.now().plus(Duration.ofDays(days)))
                .addSanDnsName("localhost")
                .buildIssuedBy(authority);
        return new ServerOptions.Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM());
    }

    private ServerOptions.Builder options() throws Exception {
        ServerOptions.Tls files = files(60);
        return ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .tls(() -> files);
    }

    private static InetSocketAddress address(VarveServer server) {
        return onThisMachine(server.httpAddress());
    }

    private static InetSocketAddress onThisMachine(InetSocketAddress bound) {
        return bound.getAddress().isAnyLocalAddress()
                ? new InetSocketAddress(InetAddress.getLoopbackAddress(), bound.getPort())
                : bound;
    }

    private SSLSocket connect(VarveServer server) throws IOException {
        return connect(address(server));
    }

    private SSLSocket connect(InetSocketAddress address) throws IOException {
        Socket plain = new Socket();
        plain.connect(address);
        return (SSLSocket) trusting.getSocketFactory().createSocket(plain, "localhost", 0, true);
    }

    private RawClient secure(VarveServer server) throws IOException {
        return new RawClient(connect(server));
    }

    private static long plainRequests(RawClient client) throws IOException {
        String line = client.exchange(head("GET /metrics"))
                .text()
                .lines()
                .filter(each -> each.startsWith("varve_plain_requests_total "))
                .findFirst()
                .orElseThrow();
        return (long) Double.parseDouble(line.substring(line.indexOf(' ')));
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void requestsAreAnsweredOverTls(String protocol) throws Exception {
        String large = "x".repeat(1 << 20);
        try (VarveServer server = VarveServer.start(options().build())) {
            SSLSocket socket = connect(server);
            socket.setEnabledProtocols(new String[] {protocol});
            try (RawClient client = new RawClient(socket)) {
                assertThat(client.exchange(put("large", large)).status()).isEqualTo(200);
                // Pipelined, and the last one ends the connection.
                client.send(head("GET /read?key=large") + head("GET /read?key=large", "Connection: close\r\n"));
                assertThat(client.answer().text()).isEqualTo(large);
                assertThat(client.answer().text()).isEqualTo(large);
                assertThat(client.isClosed()).isTrue();
            }
            assertThat(socket.getSession().getProtocol()).isEqualTo(protocol);
        }
    }

    @Test
    void aClientMayEndItsSideAndStillGetsTheAnswer() throws Exception {
        try (VarveServer server = VarveServer.start(options().build());
                RawClient client = secure(server)) {
            client.send(put("a", "1") + head("GET /read?key=a")).endOutput();
            assertThat(client.answer().status()).isEqualTo(200);
            assertThat(client.answer().text()).isEqualTo("1");
            assertThat(client.isClosed()).isTrue();
        }
    }

    @Test
    void aPlainRequestIsToldToUseHttps() throws Exception {
        try (VarveServer server = VarveServer.start(options().build())) {
            for (String request : new String[] {head("GET /livez"), put("a", "1")}) {
                try (RawClient plain = new RawClient(address(server))) {
                    RawClient.Answer answer = plain.exchange(request);
                    assertThat(answer.status()).isEqualTo(400);
                    assertThat(answer.text()).contains("tls-required", "https://");
                    assertThat(plain.isClosed()).isTrue();
                }
            }
            try (RawClient client = secure(server)) {
                assertThat(client.exchange(head("GET /read?key=a")).status()).isEqualTo(404);
                assertThat(plainRequests(client)).isEqualTo(2);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"SET a 1\r\nGET a\r\n", "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n", "AUTH secret\r\n"})
    void aPlainRedisClientGetsOneErrorAndChangesNothing(String commands) throws Exception {
        try (VarveServer server = VarveServer.start(withRedisPort(options()).build());
                RawClient plain = new RawClient(redisAddress(server));
                RawClient redis = new RawClient(connect(redisAddress(server)));
                RawClient client = secure(server)) {
            assertThat(plain.send(commands).line()).startsWith("-ERR this port takes only TLS");
            assertThat(plain.isClosed()).isTrue();
            assertThat(redis.send("EXISTS a\r\n").line()).isEqualTo(":0");
            assertThat(plainRequests(client)).isEqualTo(1);
        }
    }

    @Test
    void theRedisPortTakesBothForTheTimeOfAChange() throws Exception {
        try (VarveServer server = VarveServer.start(
                        withRedisPort(options()).insecure(true).build());
                RawClient plain = new RawClient(redisAddress(server));
                RawClient redis = new RawClient(connect(redisAddress(server)));
                RawClient client = secure(server)) {
            assertThat(plain.send("SET a 1\r\n").line()).isEqualTo("+OK");
            assertThat(redis.send("EXISTS a\r\n").line()).isEqualTo(":1");
            assertThat(plainRequests(client)).isEqualTo(1);
        }
    }

    @Test
    void largeRedisRepliesArriveWholeAndInOrder() throws Exception {
        String large = "0123456789".repeat(300_000);
        try (VarveServer server = VarveServer.start(withRedisPort(options()).build());
                RawClient redis = new RawClient(connect(redisAddress(server)))) {
            server.store().put(new byte[] {'k'}, large.getBytes(StandardCharsets.US_ASCII));
            redis.send("MGET k k\r\nQUIT\r\n");

            for (String line : List.of("*2", "$3000000", large, "$3000000", large, "+OK")) {
                assertThat(redis.line().equals(line))
                        .as("a line of %d bytes", line.length())
                        .isTrue();
            }
            Accounts.awaitEmpty(server);
        }
    }

    private static ServerOptions.Builder withRedisPort(ServerOptions.Builder options) {
        return options.resp(new ClusterSettings.Address("127.0.0.1", 0));
    }

    @Test
    void bothAreTakenForTheTimeOfAChange() throws Exception {
        try (VarveServer server = VarveServer.start(options().insecure(true).build());
                RawClient plain = new RawClient(address(server));
                RawClient client = secure(server)) {
            assertThat(plain.exchange(put("a", "1")).status()).isEqualTo(200);
            assertThat(client.exchange(head("GET /read?key=a")).text()).isEqualTo("1");
            assertThat(plainRequests(client)).isEqualTo(1);
            assertThat(plain.exchange(head("GET /livez")).status()).isEqualTo(200);
            assertThat(plainRequests(client)).isEqualTo(2);
        }
    }

    @Test
    void aConnectionTooManyIsRefusedInItsOwnWay() throws Exception {
        try (VarveServer server = VarveServer.start(
                        options().maxConnections(1).insecure(true).build());
                RawClient first = secure(server)) {
            assertThat(first.exchange(head("GET /livez")).status()).isEqualTo(200);
            try (RawClient second = secure(server)) {
                assertThat(second.exchange(head("GET /livez")).text()).contains("too-many-connections");
            }
            try (RawClient third = new RawClient(address(server))) {
                assertThat(third.exchange(head("GET /livez")).text()).contains("too-many-connections");
            }
        }
    }

    @Test
    void aStoppingServerDoesNotWaitForSilentConnections() throws Exception {
        Duration patient = Duration.ofMinutes(5);
        VarveServer server = VarveServer.start(options()
                .timeouts(Timeouts.defaults()
                        .withHeader(patient)
                        .withIdle(patient)
                        .withShutdown(patient))
                .build());
        try (RawClient silent = new RawClient(address(server));
                RawClient idle = secure(server)) {
            assertThat(idle.exchange(head("GET /livez")).status()).isEqualTo(200);
            assertThat(CompletableFuture.runAsync(server::close)).succeedsWithin(Duration.ofMinutes(1));
            assertThat(silent.rest()).isNullOrEmpty();
            assertThat(idle.rest()).isEmpty();
        }
    }

    /** The rows of the table in docs/manual/security.md#who-can-connect. */
    @ParameterizedTest
    @CsvSource({
        "127.0.0.1, true, false, 404",
        "127.0.0.1, true, true, 404",
        "::1, true, false, 404",
        "::1, false, true, 404",
        "0.0.0.0, true, false, 401",
        "::, true, false, 401",
        "0.0.0.0, true, true, 404",
        "0.0.0.0, false, true, 404",
    })
    void whatAPortDemandsDependsOnItsAddress(String host, boolean tls, boolean insecure, int status) throws Exception {
        ServerOptions.Builder options = options()
                .http(host, 0)
                .resp(new ClusterSettings.Address(host, 0))
                .insecure(insecure);
        if (!tls) {
            options.tls(null);
        }
        try (VarveServer server = VarveServer.start(options.build());
                RawClient client = tls ? secure(server) : new RawClient(address(server));
                RawClient redis =
                        tls ? new RawClient(connect(redisAddress(server))) : new RawClient(redisAddress(server))) {
            assertThat(client.exchange(head("GET /read?key=a")).status()).isEqualTo(status);
            assertThat(redis.send("EXISTS a\r\n").line()).startsWith(status == 401 ? "-NOAUTH" : ":0");
            for (String open : new String[] {"GET /livez", "GET /readyz", "GET /", "OPTIONS /read"}) {
                assertThat(client.exchange(head(open)).status()).as(open).isEqualTo(200);
            }
        }
    }

    /** What the port for Redis clients demands depends on its own address, whatever that of the HTTP port is. */
    @ParameterizedTest
    @CsvSource({"127.0.0.1, 0.0.0.0, 404, -NOAUTH", "0.0.0.0, 127.0.0.1, 401, +PONG"})
    void eachPortDemandsASecretByItsOwnAddress(String http, String resp, int status, String reply) throws Exception {
        ServerOptions options = options()
                .http(http, 0)
                .resp(new ClusterSettings.Address(resp, 0))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RawClient client = secure(server);
                RawClient redis = new RawClient(connect(redisAddress(server)))) {
            assertThat(client.exchange(head("GET /read?key=a")).status()).isEqualTo(status);
            assertThat(redis.send("PING\r\n").line()).startsWith(reply);
        }
    }

    /** Such a port refuses anonymous, so its rights leave nobody who could administer the server. */
    @Test
    void theOnlyAdministratorIsKeptBehindAPortThatDemandsASecret() throws Exception {
        String secret;
        try (VarveServer server = VarveServer.start(options().build());
                RawClient client = secure(server)) {
            String admin = "{\"rights\":[{\"admin\":true}]}";
            client.exchange(head("PUT /v1/users/ann", "Content-Length: " + admin.length() + "\r\n") + admin);
            secret = client.exchange(head("POST /v1/users/ann/secrets"))
                    .text()
                    .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        }
        try (VarveServer server = VarveServer.start(options().http("0.0.0.0", 0).build());
                RawClient client = secure(server)) {
            String login = "Authorization: Bearer " + secret + "\r\n";
            String removal = "DELETE /v1/users/ann/secrets/" + secret.substring(4, 12);
            assertThat(client.exchange(head(removal, login)).text()).contains("last-admin");
            assertThat(client.exchange(head("DELETE /v1/users/ann", login)).text())
                    .contains("last-admin");
            assertThat(client.exchange(head(removal + "?force=true", login)).status())
                    .isEqualTo(204);
        }
    }

    private static InetSocketAddress redisAddress(VarveServer server) {
        return onThisMachine(Objects.requireNonNull(server.respAddress()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"0.0.0.0", "::"})
    void withoutTlsOthersMayOnlyConnectIfThatIsWanted(String host) throws Exception {
        ServerOptions options = options().http(host, 0).tls(null).build();
        assertThatThrownBy(() -> VarveServer.start(options))
                .isInstanceOf(StartupException.class)
                .hasMessageContainingAll("--tls-cert", "--insecure");
        ServerOptions redis =
                options().resp(new ClusterSettings.Address(host, 0)).tls(null).build();
        assertThatThrownBy(() -> VarveServer.start(redis))
                .isInstanceOf(StartupException.class)
                .hasMessageContainingAll("--resp", "--tls-cert", "--insecure");
    }

    @Test
    void filesThatDoNotWorkAreRefusedAtTheStart() throws Exception {
        ServerOptions.Tls one = files(60);
        ServerOptions.Tls other = files(60);
        assertStartFails(new ServerOptions.Tls("nothing", one.key()), "no certificate found in the file of --tls-cert");
        assertStartFails(new ServerOptions.Tls(one.certificate(), "nothing"), "--tls-key");
        assertStartFails(new ServerOptions.Tls(one.certificate(), other.key()), "do not match");
        assertStartFails(files(-1), "expired on");
    }

    private void assertStartFails(ServerOptions.Tls files, String words) throws Exception {
        ServerOptions options = options().tls(() -> files).build();
        assertThatThrownBy(() -> VarveServer.start(options))
                .isInstanceOf(StartupException.class)
                .hasMessageContaining(words);
    }

    private static Supplier<ServerOptions.Tls> in(Path link) {
        return () -> {
            try {
                return new ServerOptions.Tls(
                        Files.readString(link.resolve("tls.crt")), Files.readString(link.resolve("tls.key")));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
    }

    /** As Kubernetes does: a link is replaced that leads to the directory of the files. */
    private void swap(Path link, String version, ServerOptions.Tls files) throws IOException {
        Path target = Files.createDirectory(directory.resolve(version));
        Files.writeString(target.resolve("tls.crt"), files.certificate());
        Files.writeString(target.resolve("tls.key"), files.key());
        Path next = Files.createSymbolicLink(directory.resolve("next"), target);
        Files.move(next, link, StandardCopyOption.ATOMIC_MOVE);
    }

    /** The end of the certificate that both ports use. */
    private Instant certificate(VarveServer server) throws IOException {
        Set<Instant> ends = new HashSet<>();
        for (InetSocketAddress port : List.of(address(server), redisAddress(server))) {
            try (SSLSocket socket = connect(port)) {
                socket.startHandshake();
                ends.add(((X509Certificate) socket.getSession().getPeerCertificates()[0])
                        .getNotAfter()
                        .toInstant());
            }
        }
        assertThat(ends).hasSize(1);
        return ends.iterator().next();
    }

    @Test
    void renewedFilesAreUsedAndBadOnesAreNot() throws Exception {
        Path link = directory.resolve("link");
        ServerOptions.Tls first = files(60);
        swap(link, "first", first);
        try (VarveServer server = VarveServer.start(options()
                .tls(in(link))
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build())) {
            Instant former = certificate(server);
            ServerOptions.Tls other = files(70);
            swap(link, "empty", new ServerOptions.Tls("", ""));
            server.core().certificates().look();
            swap(link, "foreign", new ServerOptions.Tls(other.certificate(), first.key()));
            server.core().certificates().look();
            swap(link, "expired", files(-1));
            server.core().certificates().look();
            assertThat(certificate(server)).isEqualTo(former);

            try (RawClient open = secure(server)) {
                assertThat(open.exchange(head("GET /livez")).status()).isEqualTo(200);
                swap(link, "renewed", other);
                server.core().certificates().look();
                assertThat(certificate(server)).isAfter(former);
                assertThat(open.exchange(head("GET /livez")).status()).isEqualTo(200);
                assertThat(open.exchange(head("GET /metrics")).text())
                        .contains("varve_certificate_expires_seconds{port=\"http\"} ");
            }
        }
    }

    /** Each of these handshakes takes 16 KiB, so together they need more than the memory for input. */
    @Test
    @Tag("proof")
    void clientsThatStopInTheirHandshakeMakeRoomForOthers() throws Exception {
        SSLEngine engine = trusting.createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), hello);
        List<Socket> stopped = new ArrayList<>();
        try (VarveServer server =
                VarveServer.start(options().requestMemoryBytes(32 << 20).build())) {
            for (int i = 0; i < 600; i++) {
                stopped.add(
                        new Socket(address(server).getAddress(), address(server).getPort()));
                stopped.getLast().getOutputStream().write(hello.array(), 0, hello.position());
            }
            Eventually.until("the memory is full", () -> Accounts.of(server).usedBytes(Purpose.OBJECT) >= 12 << 20);

            try (RawClient client = secure(server)) {
                assertThat(client.exchange(put("a", "x".repeat(100_000))).status())
                        .isEqualTo(200);
            }
        } finally {
            for (Socket socket : stopped) {
                socket.close();
            }
        }
    }

    @Test
    @Tag("proof")
    void aConnectionBeyondTheMemoryIsRefusedWithTheRemedy() throws Exception {
        Environment real = Environment.system();
        List<Socket> open = new ArrayList<>();
        try (VarveServer server = VarveServer.start(
                options().build(),
                new Environment(real.files(), real.ticker(), real.wallClock(), real.random(), 96 << 20))) {
            long count = Accounts.of(server).clientBytes() / 3 * 2 / (12 << 10);
            while (open.size() < count) {
                open.add(
                        new Socket(address(server).getAddress(), address(server).getPort()));
            }
            Eventually.until(
                    "all are counted",
                    () -> Accounts.of(server).usedBytes(Purpose.OBJECT) >= count * (12 << 10) - (2 << 20));

            try (RawClient client = secure(server)) {
                assertThat(client.exchange(head("GET /livez")).text()).contains("too-many-connections", "--memory");
            }
        } finally {
            for (Socket socket : open) {
                socket.close();
            }
        }
    }
}
