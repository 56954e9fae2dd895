package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.ServerOptions.FirstAdministrator;
import dev.varve.sequencer.users.Secret;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class FirstUserTest {

    private static final String SECRET = Secret.generate(new Random(1));

    @TempDir
    private Path directory;

    @Test
    @Tag("proof")
    void aNewClusterIsClosedFromItsFirstRequestOn() throws IOException {
        Queue<Integer> statuses = new ConcurrentLinkedQueue<>();
        FirstAdministrator ann = new FirstAdministrator("ann", SECRET);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.firstAdministrator(ann))) {
            CompletableFuture<Void> asking = CompletableFuture.runAsync(
                    () -> {
                        while (statuses.stream().filter(status -> status == 401).count() < 20) {
                            HttpCluster.NODES.forEach(
                                    node -> statuses.add(cluster.status(node, "GET /read?key=a", null, "")));
                        }
                    },
                    Thread::startVirtualThread);
            cluster.startAll();
            asking.join();
            assertThat(statuses).isSubsetOf(0, 503, 401);
            for (String node : HttpCluster.NODES) {
                assertThat(cluster.status(node, "GET /v1/users", SECRET, "")).isEqualTo(200);
                assertThat(cluster.status(node, "GET /livez", null, "")).isEqualTo(200);
            }
        }
    }

    @Test
    void theFileIsIgnoredOnceThereAreUsers() throws IOException {
        String other = Secret.generate(new Random(2));
        for (String secret : new String[] {SECRET, other}) {
            ServerOptions options = ServerOptions.builder(directory)
                    .http("127.0.0.1", 0)
                    .firstAdministrator(new FirstAdministrator("ann", secret))
                    .build();
            try (VarveServer server = VarveServer.start(options);
                    RawClient client = new RawClient(server.httpAddress())) {
                String line = RawClient.head("GET /v1/whoami", "Authorization: Bearer " + SECRET + "\r\n");
                HttpCluster.until("ann exists", () -> {
                    try {
                        return client.exchange(line).status() == 200;
                    } catch (IOException e) {
                        throw new AssertionError(e);
                    }
                });
                assertThat(client.exchange(line.replace(SECRET, other)).status())
                        .isEqualTo(401);
            }
        }
    }

    @Test
    void withoutTheFileTheServerIsClosedUntilThereIsAUser() throws IOException {
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .closedWithoutUsers(true)
                .build();
        try (VarveServer server = VarveServer.start(options);
                RawClient client = new RawClient(server.httpAddress())) {
            assertThat(client.exchange(RawClient.head("GET /read?key=a")).status())
                    .isEqualTo(503);
            String admin = "Authorization: Bearer "
                    + Files.readAllLines(directory.resolve("admin-secret")).get(1) + "\r\n";
            String user = "{\"rights\":[]}";
            String length = "Content-Length: " + user.length() + "\r\n";
            assertThat(client.exchange(RawClient.head("PUT /v1/users/ann", admin, length) + user)
                            .status())
                    .isEqualTo(200);
            assertThat(client.exchange(RawClient.head("GET /read?key=a", admin)).status())
                    .isEqualTo(404);
        }
    }

    @Test
    void onlyRandomSecretsAreTaken() {
        assertThatThrownBy(() -> new FirstAdministrator("ann", "correct horse battery staple"))
                .hasMessageContaining("varve secret")
                .hasMessageNotContaining("horse");
        assertThatThrownBy(() -> new FirstAdministrator("ann", SECRET.substring(1)))
                .hasMessageContaining("varve secret");
        assertThatThrownBy(() -> new FirstAdministrator("anonymous", SECRET)).hasMessageContaining("name");
        assertThat(new FirstAdministrator("ann", SECRET)).asString().doesNotContain(SECRET);
    }
}
