package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AdminSecretTest {

    private static VarveServer start(Path data) {
        return VarveServer.start(
                ServerOptions.builder(data).http("127.0.0.1", 0).build());
    }

    private static int status(VarveServer server, String line, String secret, String body) throws IOException {
        try (RawClient client = new RawClient(server.httpAddress())) {
            String authorization = "Authorization: Bearer " + secret + "\r\n";
            String length = "Content-Length: " + body.length() + "\r\n";
            return client.exchange(head(line, authorization, length) + body).status();
        }
    }

    @Test
    void whoCanReadTheDataDirectoryIsAnAdministrator(@TempDir Path data) throws IOException {
        Path file = data.resolve("admin-secret");
        String before;
        try (VarveServer server = start(data)) {
            List<String> lines = Files.readAllLines(file);
            before = lines.get(1);
            assertThat(lines)
                    .containsExactly("http://127.0.0.1:" + server.httpAddress().getPort(), before);
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                    .isEqualTo("rw-------");
            String nothing = "{\"rights\":[]}";
            assertThat(status(server, "PUT /v1/users/anonymous?force=true", "ignored", nothing))
                    .isEqualTo(200);
            assertThat(status(server, "GET /v1/users", "", "")).isEqualTo(401);
            assertThat(status(server, "PUT /v1/users/ann", before, "{\"rights\":[{\"admin\":true}]}"))
                    .isEqualTo(200);
        }
        try (VarveServer server = start(data)) {
            assertThat(status(server, "GET /v1/users", before, ""))
                    .as("each start has another secret")
                    .isEqualTo(401);
            assertThat(status(server, "GET /v1/users", Files.readAllLines(file).get(1), ""))
                    .isEqualTo(200);
        }
    }
}
