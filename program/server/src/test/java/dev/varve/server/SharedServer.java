package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** A server that all tests of a class share, and a new connection for each test. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class SharedServer {

    VarveServer server;
    RawClient client;

    @BeforeAll
    void start(@TempDir Path directory) {
        server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build());
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @BeforeEach
    void connect() throws IOException {
        client = new RawClient(server.httpAddress());
    }

    @AfterEach
    void disconnect() throws IOException {
        client.close();
        Accounts.awaitEmpty(server);
    }

    static void assertProblem(Answer answer, int status, String code) {
        assertThat(answer.status()).as(answer.text()).isEqualTo(status);
        assertThat(answer.header("content-type")).isEqualTo("application/problem+json");
        assertThat(answer.text())
                .startsWith("{\"type\":\"urn:varve:error:" + code + "\"")
                .contains("\"code\":\"" + code + "\"", "\"status\":" + status, "\"detail\":\"", "\"remedy\":\"");
        assertThat(answer.header("varve-leader")).isNotEmpty();
    }
}
