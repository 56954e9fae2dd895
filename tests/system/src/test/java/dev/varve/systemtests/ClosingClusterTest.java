package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ClientOptions;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.OverloadedException;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * An open cluster gets users, in the steps of docs/manual/security.md#require-a-secret. In each step the leader is
 * killed, while clients write. In the end every node is killed and started again. The later tests use the cluster as
 * the first one leaves it.
 */
@EnabledOnOs(OS.LINUX)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("proof")
class ClosingClusterTest {

    private static final int WRITERS = 3;
    private static final int WRITES = 50;
    private static final int UNAUTHENTICATED = 401;
    private static final Pattern SECRET = Pattern.compile("vrv_[a-z0-9]{8}_[A-Za-z0-9_-]{43}");

    private final Map<String, ServerProcess> nodes = new LinkedHashMap<>();
    private Path directory;
    private @Nullable String admin;
    private @Nullable String app;

    @BeforeAll
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        Map<String, Integer> ports = new LinkedHashMap<>();
        for (String name : ClusterProcesses.NAMES) {
            ports.put(name, FreePort.find());
        }
        String peers = ports.entrySet().stream()
                .map(port -> port.getKey() + "=127.0.0.1:" + port.getValue())
                .collect(Collectors.joining(","));
        for (String name : ClusterProcesses.NAMES) {
            String[] line = {
                "--node-id=" + name,
                "--raft=127.0.0.1:" + ports.get(name),
                "--peers=" + peers,
                "--bootstrap",
                "--memory=40MiB",
                "--audit-log=" + directory.resolve(name + ".audit")
            };
            nodes.put(
                    name,
                    new ServerProcess(directory.resolve(name), List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"), line));
            node(name).launch();
        }
        nodes.values().forEach(ServerProcess::awaitReady);
    }

    @AfterAll
    void stop() {
        nodes.values().forEach(ServerProcess::close);
    }

    private ServerProcess node(String name) {
        return Objects.requireNonNull(nodes.get(name));
    }

    private VarveClient client(@Nullable String secret, String... names) {
        String urls = Stream.of(names).map(name -> node(name).url()).collect(Collectors.joining(","));
        return VarveClient.connect(urls, ClientOptions.defaults().withSecret(secret));
    }

    private String leader() {
        String[] leader = new String[1];
        until("there is a leader", () -> {
            try (VarveClient client = client(admin, "n1", "n2", "n3")) {
                Matcher found = Pattern.compile("\"leader\":\"(n[0-9])\"")
                        .matcher(ToolClient.of(client).page("/v1/cluster").text());
                leader[0] = found.find() ? found.group(1) : "";
                return !leader[0].isEmpty();
            } catch (VarveException e) {
                return false;
            }
        });
        return leader[0];
    }

    private static void until(String what, BooleanSupplier condition) {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(Program.PATIENCE_SECONDS);
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime()).as(what).isLessThan(end);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
        }
    }

    /** Makes a change of users, as an operator does: again if its outcome is unknown. */
    private String change(String method, String target, @Nullable String body) {
        String[] answer = new String[1];
        until(target, () -> {
            try (VarveClient client = client(admin, "n1", "n2", "n3")) {
                answer[0] = ToolClient.of(client)
                        .document(method, target, null, body)
                        .text();
                return true;
            } catch (OutcomeUnknownException | OverloadedException | UnreachableException e) {
                return false;
            }
        });
        return answer[0];
    }

    private String add(String name, String right) {
        change("PUT", "/v1/users/" + name, "{\"rights\":[" + right + "]}");
        Matcher secret = SECRET.matcher(change("POST", "/v1/users/" + name + "/secrets", null));
        assertThat(secret.find()).isTrue();
        return secret.group();
    }

    /** Does something while the leader is killed, and starts that node again. */
    private void withoutItsLeader(Runnable change) throws Exception {
        String leader = leader();
        CompletableFuture<Void> changing = CompletableFuture.runAsync(change, Thread::startVirtualThread);
        node(leader).kill();
        changing.get(Program.PATIENCE_SECONDS, TimeUnit.SECONDS);
        node(leader).start();
    }

    /** Kills one node after the other, the leader first, and starts it again. */
    private void restartAll(Acknowledgements writers) throws IOException {
        List<String> order = new ArrayList<>(nodes.keySet());
        String leader = leader();
        order.remove(leader);
        order.addFirst(leader);
        for (String name : order) {
            node(name).kill();
            node(name).launch();
            try (VarveClient client = client(admin, name)) {
                until(name + " is ready", () -> {
                    try {
                        return ToolClient.of(client).page("/readyz").status() == 200;
                    } catch (VarveException e) {
                        return false;
                    }
                });
            }
            writers.await(WRITES, node(name));
        }
    }

    /** Lets clients write during a step. Everything that was acknowledged must be there, and nothing refused. */
    private void underLoad(@Nullable String secret, Step step) throws Exception {
        List<VarveClient> clients = new ArrayList<>();
        for (int i = 0; i < WRITERS; i++) {
            clients.add(client(secret, "n" + (1 + i % 3), "n" + (1 + (i + 1) % 3), "n" + (1 + (i + 2) % 3)));
        }
        try (Acknowledgements writers = new Acknowledgements(clients)) {
            writers.await(WRITES, node("n1"));
            step.run(writers);
            writers.await(WRITES, node("n1"));
            writers.stop();
            assertThat(writers.defects()).isEmpty();
            try (VarveClient client = client(secret, "n1", "n2", "n3")) {
                assertThat(writers.lost(ClusterProcesses.entries(client, "w"))).isEmpty();
            }
        }
    }

    private interface Step {
        void run(Acknowledgements writers) throws Exception;
    }

    @Test
    @Order(1)
    void noStepLosesAWriteOrRefusesAClientOrOpensANode() throws Exception {
        underLoad(
                null,
                writers -> withoutItsLeader(() -> {
                    admin = add("ann", "{\"admin\":true}");
                    app = add("app", "{\"write\":\"w\"}");
                }));
        Queue<String> answered = new ConcurrentLinkedQueue<>();
        List<CompletableFuture<Void>> strangers = new ArrayList<>();
        AtomicBoolean stopped = new AtomicBoolean();
        underLoad(app, writers -> {
            withoutItsLeader(() -> change("PUT", "/v1/users/anonymous", "{\"rights\":[]}"));
            for (String name : nodes.keySet()) {
                String plain = node(name).url();
                strangers.add(CompletableFuture.runAsync(
                        () -> {
                            try (VarveClient stranger = VarveClient.connect(plain)) {
                                while (!stopped.get()) {
                                    int status = status(stranger);
                                    if (!List.of(0, UNAUTHENTICATED, 503).contains(status)) {
                                        answered.add(name + ": " + status);
                                    }
                                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
                                }
                            }
                        },
                        Thread::startVirtualThread));
            }
            restartAll(writers);
        });
        stopped.set(true);
        strangers.forEach(CompletableFuture::join);
        assertThat(answered).isEmpty();
    }

    private static int status(VarveClient client) {
        try {
            return ToolClient.of(client).page("/read?key=w00/0").status();
        } catch (VarveException e) { // Such as a node that was just killed.
            return 0;
        }
    }

    @Test
    @Order(2)
    void aFollowerThatWasPausedRefusesAUserWhoWasRemovedMeanwhile() throws Exception {
        String gone = add("gone", "{\"read\":\"\"}");
        String leader = leader();
        String paused = nodes.keySet().stream()
                .filter(name -> !name.equals(leader))
                .findFirst()
                .orElseThrow();
        List<VarveClient> clients = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            VarveClient client = client(gone, paused);
            assertThat(client.get("none".getBytes(UTF_8))).isNull();
            clients.add(client);
        }
        signal(paused, "STOP");
        List<CompletableFuture<Integer>> reads = new ArrayList<>();
        try {
            try (VarveClient client = client(admin, leader)) {
                ToolClient.of(client).document("DELETE", "/v1/users/gone", null, null);
            }
            clients.forEach(client -> reads.add(CompletableFuture.supplyAsync(
                    () -> {
                        try {
                            return client.get("none".getBytes(UTF_8)) == null ? 404 : 200;
                        } catch (RefusedException e) {
                            return e.status();
                        }
                    },
                    Thread::startVirtualThread)));
        } finally {
            signal(paused, "CONT");
        }
        for (CompletableFuture<Integer> read : reads) {
            assertThat(read.get(Program.PATIENCE_SECONDS, TimeUnit.SECONDS)).isEqualTo(UNAUTHENTICATED);
        }
        clients.forEach(VarveClient::close);
    }

    private void signal(String name, String signal) throws Exception {
        assertThat(new ProcessBuilder("kill", "-" + signal, "" + node(name).pid())
                        .start()
                        .waitFor())
                .isZero();
    }

    @Test
    @Order(3)
    void noSecretIsInLogsPagesErrorsFilesOrListsOfProcesses() throws Exception {
        Map<String, String> places = new LinkedHashMap<>();
        HttpClient http = HttpClient.newHttpClient();
        for (String name : nodes.keySet()) {
            for (String page :
                    List.of("/metrics", "/v1/cluster", "/v1/users", "/v1/users/ann", "/readyz", "/nothing")) {
                for (String authorization : List.of(
                        "Bearer " + admin,
                        "Bearer " + app,
                        "Digest " + admin,
                        "Bearer " + admin + "x",
                        ("" + admin).repeat(30))) {
                    places.put(
                            name + page + " for " + authorization.substring(0, 12),
                            http.send(
                                            HttpRequest.newBuilder(URI.create(
                                                            node(name).url() + page))
                                                    .header("Authorization", authorization)
                                                    .build(),
                                            BodyHandlers.ofString())
                                    .body());
                }
            }
            places.put(
                    "ps " + name, Files.readString(Path.of("/proc/" + node(name).pid() + "/cmdline")));
        }
        for (ServerProcess node : nodes.values()) {
            assertThat(node.stop()).isZero(); // A node that runs removes files.
        }
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                places.put("name of " + file, file.toString());
                if (!file.endsWith("admin-secret")) {
                    places.put("" + file, Files.readString(file, ISO_8859_1));
                }
            }
        }
        http.close();
        assertThat(places).containsKey("" + directory.resolve("n1.audit"));
        places.forEach((place, text) ->
                assertThat(SECRET.matcher(text).find()).as(place).isFalse());
    }
}
