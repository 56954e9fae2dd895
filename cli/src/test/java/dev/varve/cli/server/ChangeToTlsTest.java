package dev.varve.cli.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.server.ClusterSettings;
import dev.varve.server.ServerOptions;
import dev.varve.server.VarveServer;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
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
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster goes over from plain HTTP to TLS under load, in the steps of docs/operations/server.md. */
@Timeout(240)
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

    static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    private VarveServer start(String node, ServerOptions.@Nullable Tls tls, boolean plain) {
        return VarveServer.start(ServerOptions.builder(directory.resolve(node))
                .nodeId(node)
                .http("127.0.0.1", Objects.requireNonNull(http.get(node)))
                .cluster(new ClusterSettings(
                        "127.0.0.1",
                        Objects.requireNonNull(raft.get(node)).port(),
                        raft,
                        node.equals("a"),
                        null,
                        ClusterSettings.Credentials.NONE,
                        0,
                        32 << 20,
                        false,
                        false))
                .tls(tls == null ? null : () -> tls)
                .insecure(plain)
                .build());
    }

    private void restartAll(ServerOptions.Tls tls, boolean plain, Load load) {
        for (String node : http.keySet()) {
            Objects.requireNonNull(nodes.remove(node)).close();
            nodes.put(node, start(node, tls, plain));
            await(() -> isWhole(load.client));
            load.awaitMore();
        }
    }

    private static boolean isWhole(VarveClient client) {
        VarveClient.Page page = client.page("/v1/cluster");
        return page.status() == 200 && !page.text().contains("\"reachable\":false");
    }

    private String urls(String scheme) {
        return http.values().stream()
                .map(port -> scheme + "://127.0.0.1:" + port)
                .collect(Collectors.joining(","));
    }

    @Test
    void noRequestFails() throws Exception {
        for (String node : List.of("a", "b", "c")) {
            http.put(node, freePort());
            raft.put(node, new ClusterSettings.Address("127.0.0.1", freePort()));
        }
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        X509Bundle signed = new CertificateBuilder()
                .subject("CN=server")
                .addSanIpAddress("127.0.0.1")
                .buildIssuedBy(authority);
        ServerOptions.Tls tls = new ServerOptions.Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM());
        Path ca = Files.writeString(directory.resolve("ca.crt"), authority.getCertificatePEM());
        Map<String, CompletableFuture<VarveServer>> starting = new LinkedHashMap<>();
        for (String node : http.keySet()) {
            starting.put(
                    node, CompletableFuture.supplyAsync(() -> start(node, null, false), Thread::startVirtualThread));
        }
        starting.forEach((node, started) -> nodes.put(node, started.join()));

        try (Load plain = new Load(VarveClient.connect(urls("http")))) {
            await(() -> isWhole(plain.client));
            restartAll(tls, true, plain);
        }
        ClientOptions trusting = ClientOptions.defaults().withTlsCa(ca);
        try (Load secure = new Load(VarveClient.connect(urls("https"), trusting))) {
            restartAll(tls, false, secure);
        }
        assertThat(failures).isEmpty();
        try (VarveClient late = VarveClient.connect(urls("http"))) {
            assertThat(late.page("/livez").text()).contains("tls-required");
        }
    }
}
