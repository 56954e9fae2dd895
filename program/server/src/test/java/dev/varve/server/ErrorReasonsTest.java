package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.ReceivedProblem;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ErrorReasonsTest {

    private static ReceivedProblem merge(HttpClient http, VarveServer server, String item) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + "/v1/batch");
        String batch = "{\"do\":[{\"merge\":{\"key\":\"h\",\"type\":\"hash\",\"items\":[" + item + "]}}]}";
        HttpResponse<byte[]> answer = http.send(
                HttpRequest.newBuilder(uri)
                        .POST(HttpRequest.BodyPublishers.ofString(batch))
                        .build(),
                HttpResponse.BodyHandlers.ofByteArray());
        return ReceivedProblem.parse(answer.statusCode(), answer.body());
    }

    @Test
    void theReasonOfARefusedWriteReachesTheClientBesideItsCode(@TempDir Path directory) throws Exception {
        try (VarveServer server = VarveServer.start(
                        ServerOptions.builder(directory).http("127.0.0.1", 0).build());
                HttpClient http = HttpClient.newHttpClient()) {
            assertThat(merge(http, server, "[\"field\",\"one\"]").detail()).isEmpty();
            ReceivedProblem refused = merge(http, server, "[\"field\",\"two\"]");
            assertThat(refused.code()).isEqualTo("invalid-argument");
            assertThat(refused.reason()).isEqualTo("field-differs");
        }
    }
}
