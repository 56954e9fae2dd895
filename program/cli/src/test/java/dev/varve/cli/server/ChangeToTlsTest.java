package dev.varve.cli.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.testkit.network.FreePort;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster changes to TLS, and changes its secret and its authority, under load and in the documented steps. */
@Timeout(240)
@Tag("proof")
class ChangeToTlsTest {

    private final Map<String, Integer> http = new LinkedHashMap<>();
    private final Map<String, ClusterSettings.Address> raft = new LinkedHashMap<>();
    private final Map<String, VarveServer> nodes = new LinkedHashMap<>();
    private final Queue<String> failures = new ConcurrentLinkedQueue<>();

    @TempDir
    private Path directory;

    @AfterEach
    void stop() {
        nodes.values().forEach(VarveServer::close);
    }

    /** Writes and reads until it is stopped. */
    private final class Load implements AutoCloseable {

        private final AtomicInteger requests = new AtomicInteger();
        private final VarveClient client;
        private final CompletableFuture<Void> ended;
        private volatile boolean stopped;

        Load(VarveClient client) {
            this.client = client;
            this.ended = CompletableFuture.runAsync(this::run, Thread::startVirtualThread);
        }

        private void run() {
            while (!stopped) {
                byte[] value = String.valueOf(requests.incrementAndGet()).getBytes(UTF_8);
                try {
                    client.put("key".getBytes(UTF_8), value);
                    assertThat(client.get("key".getBytes(UTF_8))).isEqualTo(value);
                } catch (VarveException | AssertionError e) {
                    failures.add(e.toString());
                }
            }
        }

        void awaitMore() {
            int before = requests.get();
            await(() -> requests.get() > before + 20);
        }

        @Override
        public void close() {
            stopped = true;
            ended.join();
            client.close();
        }
    }

    private interface Condition {
        boolean holds();
    }

    private static void await(Condition condition) {
        while (!condition.holds()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    private VarveServer start(
            String node, ServerOptions.@Nullable Tls tls, boolean plain, ClusterSettings.Credentials credentials) {
        return VarveServer.start(ServerOptions.builder(directory.resolve(node))
                .nodeId(node)
                .http("127.0.0.1", Objects.requireNonNull(http.get(node)))
                .cluster(new ClusterSettings(
                        "127.0.0.1",
                        Objects.requireNonNull(raft.get(node)).port(),
                        raft,
                        node.equals("a"),
                        null,
                        credentials,
                        0,
                        32 << 20,
                        false,
                        false))
                .tls(tls == null ? null : () -> tls)
                .insecure(plain)
                .build());
    }

    private void restartAll(Function<String, VarveServer> start, Load load) {
        for (String node : http.keySet()) {
            Objects.requireNonNull(nodes.remove(node)).close();
            nodes.put(node, start.apply(node));
            await(() -> isWhole(load.client));
            load.awaitMore();
        }
    }

    private static boolean isWhole(VarveClient client) {
        ToolClient.Page page = ToolClient.of(client).page("/v1/cluster");
        return page.status() == 200 && !page.text().contains("\"reachable\":false");
    }

    private String urls(String scheme) {
        return http.values().stream()
                .map(port -> scheme + "://127.0.0.1:" + port)
                .collect(Collectors.joining(","));
    }

    @BeforeEach
    void findPorts() throws IOException {
        for (String node : List.of("a", "b", "c")) {
            http.put(node, FreePort.find());
            raft.put(node, new ClusterSettings.Address("127.0.0.1", FreePort.find()));
        }
    }

    private void startAll(Function<String, VarveServer> start) {
        Map<String, CompletableFuture<VarveServer>> starting = new LinkedHashMap<>();
        for (String node : http.keySet()) {
            starting.put(node, CompletableFuture.supplyAsync(() -> start.apply(node), Thread::startVirtualThread));
        }
        starting.forEach((node, started) -> nodes.put(node, started.join()));
    }

    private static X509Bundle authority(String name) throws Exception {
        return new CertificateBuilder()
                .subject("CN=" + name)
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
    }

    private Function<String, VarveServer> nodesWith(String secret, X509Bundle signer, String trusted) throws Exception {
        CertificateBuilder builder = new CertificateBuilder().subject("CN=nodes");
        http.keySet().forEach(builder::addSanDnsName);
        X509Bundle signed = builder.buildIssuedBy(signer);
        ClusterSettings.Tls tls =
                new ClusterSettings.Tls(signed.getCertificatePEM(), signed.getPrivateKeyPEM(), trusted);
        return node -> start(node, null, false, new ClusterSettings.Credentials(secret, tls, null));
    }

    /** Each restart makes new connections, in both directions, to nodes of the same and of the previous step. */
    @Test
    void noRequestFailsWhileTheClusterSecretAndTheAuthorityChange() throws Exception {
        String oldSecret = "the old secret of the nodes";
        String newSecret = "the new secret of the nodes";
        X509Bundle oldAuthority = authority("old");
        X509Bundle newAuthority = authority("new");
        String both = oldAuthority.getCertificatePEM() + newAuthority.getCertificatePEM();
        startAll(nodesWith(oldSecret, oldAuthority, oldAuthority.getCertificatePEM()));
        try (Load load = new Load(VarveClient.connect(urls("http")))) {
            await(() -> isWhole(load.client));
            restartAll(nodesWith(oldSecret + "\nalso-accept: " + newSecret, oldAuthority, both), load);
            restartAll(nodesWith(newSecret + "\nalso-accept: " + oldSecret, newAuthority, both), load);
            restartAll(nodesWith(newSecret, newAuthority, newAuthority.getCertificatePEM()), load);
        }
        assertThat(failures).isEmpty();
    }

    @Test
    void noRequestFails() throws Exception {
        X509Bundle authority = authority("authority");
        X509Bundle signed = new CertificateBuilder()
                .subject("CN=server")
                .addSanIpAddress("127.0.0.1")
                .buildIssuedBy(authority);
        ServerOptions.Tls tls = new ServerOptions.Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM());
        Path ca = Files.writeString(directory.resolve("ca.crt"), authority.getCertificatePEM());
        startAll(node -> start(node, null, false, ClusterSettings.Credentials.NONE));

        try (Load plain = new Load(VarveClient.connect(urls("http")))) {
            await(() -> isWhole(plain.client));
            restartAll(node -> start(node, tls, true, ClusterSettings.Credentials.NONE), plain);
        }
        ClientOptions trusting = ClientOptions.defaults().withTlsCa(ca);
        try (Load secure = new Load(VarveClient.connect(urls("https"), trusting))) {
            restartAll(node -> start(node, tls, false, ClusterSettings.Credentials.NONE), secure);
        }
        assertThat(failures).isEmpty();
        try (VarveClient late = VarveClient.connect(urls("http"))) {
            assertThat(ToolClient.of(late).page("/livez").text()).contains("tls-required");
        }
    }
}
