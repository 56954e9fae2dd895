package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.LogGoneException;
import dev.varve.backup.source.StoreSource;
import dev.varve.backup.source.UnavailableException;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.NewSecret;
import dev.varve.server.VarveServer;
import dev.varve.storage.Durability;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(120)
class NodeSourceTest {

    @TempDir
    private Path directory;

    private VarveServer start() {
        return VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .build());
    }

    private static String url(InetSocketAddress address) {
        return "http://127.0.0.1:" + address.getPort();
    }

    private static BackupSource source(Map<String, String> variables) {
        return NodeSource.of(new ConnectionOptions(variables), false, 0).getFirst();
    }

    @Test
    void aNodeGivesWhatItsStoreHas() throws IOException {
        try (VarveServer server = start();
                BackupSource node = source(Map.of("VARVE_URL", url(server.httpAddress())))) {
            server.store().put(new byte[1], new byte[100_000]);
            server.store().put(new byte[2], new byte[10]);

            Hold hold = node.hold();
            BackupFile file = hold.files().getFirst();
            byte[] bytes = Files.readAllBytes(directory.resolve("data/" + file.name()));
            try (Hold local = new StoreSource(server.store()).hold();
                    InputStream rest = hold.read(file, 70_000)) {
                assertThat(hold.files()).isEqualTo(local.files());
                assertThat(hold.state().storeId()).isEqualTo(local.state().storeId());
                assertThat(hold.state().madeCheckpoint().revision()).isEqualTo(2);
                assertThat(rest.readAllBytes()).isEqualTo(Arrays.copyOfRange(bytes, 70_000, bytes.length));
            }
            hold.close();
            assertThatThrownBy(() -> hold.read(file, 0)).isInstanceOf(HoldEndedException.class);

            LogAnswer sent = node.log(1);
            LogAnswer local = new StoreSource(server.store()).log(1);
            assertThat(sent.entries()).hasSize(2).isEqualTo(local.entries());
            assertThat(sent.previous()).isEqualTo(local.previous());
            assertThat(sent.complete()).isTrue();

            server.store().state().log().truncatePrefix(3);
            assertThatThrownBy(() -> node.log(1)).isInstanceOf(LogGoneException.class);
            assertThat(node.log(3).entries()).isEmpty();
        }
    }

    @Test
    void largeFilesAndLongLogsArriveAndTheirRefusalsAreExplained() throws IOException {
        try (VarveServer server = start();
                BackupSource node = source(Map.of("VARVE_URL", url(server.httpAddress())))) {
            for (int i = 0; i < 10; i++) {
                server.store().put(new byte[] {(byte) i}, new byte[1 << 20], Durability.ACCEPTED);
            }
            LogAnswer first = node.log(1);
            assertThat(first.complete()).isFalse();
            long last = first.entries().getLast().index();
            assertThat(node.log(last).entries())
                    .isNotEmpty()
                    .isEqualTo(new StoreSource(server.store()).log(last).entries());

            assertThat(node.log(1).complete()).isFalse();
            Hold hold = node.hold();
            BackupFile file = Collections.max(hold.files(), Comparator.comparingLong(BackupFile::sizeBytes));
            assertThat(file.sizeBytes()).isGreaterThan(2 << 20);
            try (Stream<Path> holds = Files.list(directory.resolve("data/held"));
                    InputStream expected = Files.newInputStream(
                            holds.findFirst().orElseThrow().resolve(file.name().toString()));
                    InputStream rest = hold.read(file, 77)) {
                expected.skipNBytes(77);
                assertThat(Arrays.mismatch(rest.readAllBytes(), expected.readAllBytes()))
                        .isEqualTo(-1);
            }
            hold.close();
            assertThatThrownBy(() -> hold.read(file, 0)).isInstanceOf(HoldEndedException.class);
            server.store().state().log().truncatePrefix(5);
            assertThatThrownBy(() -> node.log(1)).isInstanceOf(LogGoneException.class);
        }
    }

    private static String addUser(VarveClient client, String name, String rights) {
        ToolClient.of(client).document("PUT", "/v1/users/" + name, null, "{\"rights\":[" + rights + "]}");
        return NewSecret.parse(ToolClient.of(client)
                        .document("POST", "/v1/users/" + name + "/secrets", null, null)
                        .text())
                .secret();
    }

    @Test
    void halfTheRightsAreRefusedAndAReplacedSecretIsRead() throws IOException {
        try (VarveServer server = start();
                VarveClient open = VarveClient.connect(url(server.httpAddress()));
                VarveClient admin = VarveClient.connect(
                        url(server.httpAddress()),
                        ClientOptions.defaults().withSecret(addUser(open, "root", "{\"admin\":true}")))) {
            ToolClient.of(admin).document("PUT", "/v1/users/anonymous", null, "{\"rights\":[]}");
            Path file = directory.resolve("secret");
            Files.writeString(file, addUser(admin, "half", "{\"read\":\"app/\"},{\"monitor\":true}"));
            try (BackupSource node =
                    source(Map.of("VARVE_URL", url(server.httpAddress()), "VARVE_SECRET_FILE", file.toString()))) {
                assertThatThrownBy(node::hold)
                        .isInstanceOf(BackupException.class)
                        .hasMessageContaining("--read \"\" --monitor");

                ToolClient.of(admin).change("DELETE", "/v1/users/half");
                assertThatThrownBy(() -> node.log(0))
                        .isInstanceOf(BackupException.class)
                        .hasMessageContaining("--secret-file");

                Files.writeString(file, addUser(admin, "backup", "{\"read\":\"\"},{\"monitor\":true}"));
                assertThat(node.log(0).complete()).isTrue();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "503, not-leader, UnavailableException, --url must name every node",
        "503, no-leader, UnavailableException, has no leader",
        "502, '', UnavailableException, gateway",
        "200, '', UnavailableException, did not arrive",
        "500, corruption, LogGoneException, Detail",
        "400, tls-required, BackupException, Detail"
    })
    void aRefusalSaysWhetherWaitingHelps(int status, String code, String exception, String words) throws IOException {
        HttpServer fake = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        fake.createContext("/", exchange -> {
            byte[] body = ("{\"code\":\"" + code + "\",\"detail\":\"Detail.\"}").getBytes(UTF_8);
            exchange.sendResponseHeaders(status, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        fake.start();
        try (BackupSource node = source(Map.of("VARVE_URL", url(fake.getAddress())))) {
            assertThatThrownBy(() -> node.log(0))
                    .hasMessageContainingAll(node.address(), words)
                    .matches(e -> e.getClass().getSimpleName().equals(exception), exception);
            fake.stop(0);
            assertThatThrownBy(node::hold).isInstanceOf(UnavailableException.class);
        } finally {
            fake.stop(0);
        }
    }

    @Test
    void wrongOptionsAreRefusedBeforeAnyRequest() {
        assertThatThrownBy(() -> NodeSource.of(new ConnectionOptions(Map.of()), false, 100))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("--bytes-per-second");
        assertThatThrownBy(() -> source(Map.of("VARVE_URL", "ftp://127.0.0.1"))).isInstanceOf(Usage.class);
    }

    @ParameterizedTest
    @CsvSource({"3s, 3", "30s, 10", "60s, 10", "5m, 50"})
    void briefRequestsGetAPartOfTheTimeout(String timeout, int seconds) {
        ConnectionOptions connection = new ConnectionOptions(Map.of("VARVE_TIMEOUT", timeout));
        try (NodeRequests node = new NodeRequests(connection, "http://unused.invalid");
                NodeRequests brief = node.brief()) {
            assertThat(brief.timeout()).isEqualTo(Duration.ofSeconds(seconds));
        }
    }
}
