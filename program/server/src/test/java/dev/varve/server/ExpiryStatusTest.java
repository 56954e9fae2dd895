package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** An operator sees when certificates and secrets expire, and whether a secret is still used. */
@Timeout(180)
class ExpiryStatusTest {

    private final Instant start = Instant.now().truncatedTo(ChronoUnit.SECONDS);
    private final AtomicReference<Duration> ahead = new AtomicReference<>(Duration.ZERO);
    private final X509Bundle authority = new CertificateBuilder()
            .subject("CN=authority")
            .notAfter(start.plus(Duration.ofDays(3650)))
            .setIsCertificateAuthority(true)
            .buildSelfSigned();

    @TempDir
    private Path directory = Path.of("");

    ExpiryStatusTest() throws Exception {}

    /** Starts a server whose wall clock the test can put forward. */
    private VarveServer start(ServerOptions.Builder options) {
        Environment real = Environment.system();
        return VarveServer.start(
                options.http("127.0.0.1", 0).build(),
                new Environment(real.files(), real.ticker(), () -> Instant.now().plus(ahead.get()), real.random()));
    }

    private X509Bundle certificate(int days) throws Exception {
        return new CertificateBuilder()
                .subject("CN=a")
                .notAfter(start.plus(Duration.ofDays(days)))
                .buildIssuedBy(authority);
    }

    private ServerOptions.Tls forClients(int days) throws Exception {
        X509Bundle signed = certificate(days);
        return new ServerOptions.Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM());
    }

    private String entry(String node, String port, int days, boolean expired) {
        return "{\"id\":\"%s\",\"port\":\"%s\",\"expires\":\"%s\",\"expired\":%s}"
                .formatted(node, port, start.plus(Duration.ofDays(days)), expired);
    }

    private static String send(RawClient client, String line, String body) throws IOException {
        return client.exchange(head(line, "Content-Length: " + body.length() + "\r\n") + body)
                .text();
    }

    /** The text of a field of a JSON page; empty if there is none. */
    private static String field(String page, String name) {
        Matcher found = Pattern.compile("\"" + name + "\":\"([^\"]*)\"").matcher(page);
        return found.find() ? found.group(1) : "";
    }

    private static double metric(RawClient client, String name) throws IOException {
        Matcher found = Pattern.compile("(?m)^" + name + " (.*)$").matcher(send(client, "GET /metrics", ""));
        assertThat(found.find()).as(name).isTrue();
        return Double.parseDouble(found.group(1).replace("Inf", "Infinity"));
    }

    @Test
    void theStatusSaysWhichCertificateHasExpired() throws Exception {
        ServerOptions.Tls clients = forClients(10);
        X509Bundle signed = certificate(20);
        ClusterSettings.Tls nodes = new ClusterSettings.Tls(
                signed.getCertificatePathPEM(), signed.getPrivateKeyPEM(), authority.getCertificatePEM());
        ClusterSettings founder = new ClusterSettings(
                "127.0.0.1",
                0,
                Map.of(),
                true,
                null,
                new ClusterSettings.Credentials(null, nodes, null),
                0,
                1 << 20,
                false,
                false);
        try (VarveServer node = start(ServerOptions.builder(directory.resolve("node"))
                        .nodeId("a")
                        .cluster(founder)
                        .tls(() -> clients)
                        .insecure(true));
                VarveServer single = start(ServerOptions.builder(directory.resolve("single"))
                        .nodeId("s")
                        .tls(() -> clients)
                        .insecure(true));
                RawClient ofNode = new RawClient(node.httpAddress());
                RawClient ofSingle = new RawClient(single.httpAddress())) {
            assertThat(send(ofSingle, "GET /v1/cluster", "")).contains(entry("s", "http", 10, false));
            ahead.set(Duration.ofDays(11));
            assertThat(send(ofSingle, "GET /v1/cluster", "")).contains(entry("s", "http", 10, true));
            assertThat(send(ofNode, "GET /v1/cluster", ""))
                    .contains(entry("a", "http", 10, true), entry("a", "raft", 20, false));
            ahead.set(Duration.ofDays(21));
            assertThat(send(ofNode, "GET /v1/cluster", "")).contains(entry("a", "raft", 20, true));
        }
    }

    @Test
    void aMetricCountsDownToTheNextSecretThatExpires() throws IOException {
        try (VarveServer server = start(ServerOptions.builder(directory));
                RawClient client = new RawClient(server.httpAddress())) {
            send(client, "PUT /v1/users/hidden", "{\"rights\":[]}");
            send(client, "POST /v1/users/hidden/secrets", "");
            assertThat(metric(client, "varve_secret_expires_seconds")).isInfinite();

            send(client, "POST /v1/users/hidden/secrets?expires=90d", "");
            send(client, "POST /v1/users/hidden/secrets?expires=2d", "");
            assertThat(metric(client, "varve_secret_expires_seconds")).isBetween(86_400.0, 2 * 86_400.0);
            assertThat(metric(client, "varve_secrets_expired")).isZero();
            assertThat(send(client, "GET /metrics", "")).doesNotContain("hidden");

            send(client, "PUT /v1/users/hidden", "{\"disabled\":true,\"rights\":[]}");
            assertThat(metric(client, "varve_secret_expires_seconds")).isInfinite();
        }
    }

    @Test
    void aConnectionThatStaysOpenKeepsItsSecretInUse() throws IOException {
        try (VarveServer server =
                        start(ServerOptions.builder(directory).resp(new ClusterSettings.Address("127.0.0.1", 0)));
                RawClient client = new RawClient(server.httpAddress());
                RedisSocket redis = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            send(client, "PUT /v1/users/app", "{\"rights\":[{\"read\":\"\"}]}");
            String secret = field(send(client, "POST /v1/users/app/secrets", ""), "secret");
            assertThat(redis.call("AUTH", secret.substring(0, 13) + "A".repeat(43)))
                    .startsWith("-");
            assertThat(send(client, "GET /v1/users/app", ""))
                    .contains("usesKnownSince")
                    .doesNotContain("lastUsed");

            assertThat(redis.call("AUTH", secret)).isEqualTo("+OK");
            HttpCluster.until("the login is dated, and no longer moves with the clock", () -> {
                ahead.updateAndGet(time -> time.plusHours(1));
                return lastUsed(client).isBefore(Instant.now().plus(ahead.get()).minusSeconds(1800));
            });
            Instant login = lastUsed(client);
            ahead.updateAndGet(time -> time.plusHours(1));

            redis.call("GET", "k");
            assertThat(lastUsed(client)).isAfter(login);
        }
    }

    private static Instant lastUsed(RawClient client) {
        try {
            return Instant.parse(field(send(client, "GET /v1/users/app", ""), "lastUsed"));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    @Tag("proof")
    void oneNodeShowsTheUsesAndCertificatesOfAll() throws Exception {
        ServerOptions.Tls clients = forClients(10);
        try (HttpCluster cluster =
                new HttpCluster(directory, options -> options.tls(() -> clients).insecure(true))) {
            cluster.startAll();
            cluster.call("a", "PUT /v1/users/app", null, "{\"rights\":[{\"read\":\"\"}]}");
            String secret = field(
                    cluster.call("a", "POST /v1/users/app/secrets", null, "").text(), "secret");
            cluster.call("a", "POST /v1/users/app/secrets", null, "");
            HttpCluster.until("c knows the secret", () -> cluster.status("c", "GET /v1/whoami", secret, "") == 200);

            assertThat(awaitUser(cluster, "\"silentNodes\":[]"))
                    .containsOnlyOnce("lastUsed")
                    .containsPattern(secret.substring(4, 12) + "[^}]*lastUsed");
            assertThat(cluster.call("a", "GET /v1/cluster", null, "").text())
                    .contains(entry("b", "http", 10, false), entry("c", "http", 10, false));

            cluster.stop("c");
            awaitUser(cluster, "\"silentNodes\":[\"c\"]");
        }
    }

    /** Returns the page of the user on node a, as soon as it has a text. */
    private static String awaitUser(HttpCluster cluster, String text) {
        String[] page = {""};
        HttpCluster.until(text, () -> {
            try {
                page[0] = cluster.call("a", "GET /v1/users/app", null, "").text();
            } catch (IOException e) {
                return false;
            }
            return page[0].contains(text);
        });
        return page[0];
    }
}
