package dev.varve.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The request timeout limits the wait for a header, and never a whole response, on each version of Java. */
@Timeout(60)
class HeaderTimeoutTest {

    private static final byte[] KEY = {'k'};
    private static final ClientOptions QUICK =
            ClientOptions.defaults().withRequestTimeout(Duration.ofMillis(300)).withRetryFor(Duration.ZERO);

    /** From Java 26 on, such a timeout also ends the body. */
    @Test
    void noRequestHasTheTimeoutOfTheJdk() throws IOException {
        List<HttpRequest> sent = new CopyOnWriteArrayList<>();
        PatientWaiter waiter = new PatientWaiter() {
            @Override
            public <T> HttpResponse<T> send(HttpClient http, HttpRequest request, BodyHandler<T> handler)
                    throws IOException, InterruptedException {
                sent.add(request);
                return super.send(http, request, handler);
            }
        };
        String done = ScriptedServer.answer("200 OK", "", "");
        try (ScriptedServer server = new ScriptedServer(done, done, done);
                VarveClient client = waiter.connect(server.url() + "," + server.url())) {
            client.get(KEY);
            client.put(KEY, KEY);
            ToolClient.of(client).change("POST", "/v1/cluster/leader"); // Begins with a probe.
        }
        assertThat(sent)
                .hasSizeGreaterThanOrEqualTo(4)
                .allMatch(request -> request.timeout().isEmpty());
    }

    @Test
    void aBodyOutlastsTheTimeoutThatEndsALaterWaitForAHeader() throws Exception {
        PatientWaiter waiter = new PatientWaiter();
        try (ScriptedServer server = ScriptedServer.stalling("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na", "", "");
                VarveClient client = waiter.connect(server.url(), QUICK);
                InputStream body = ToolClient.of(client).download("/long")) {
            waiter.silent(server.url());
            assertThatThrownBy(() -> client.get(KEY))
                    .isInstanceOf(InterruptedAnswerException.class)
                    .hasMessageContaining("within 300 ms");
            assertThatThrownBy(() -> client.put(KEY, KEY)).isInstanceOf(OutcomeUnknownException.class);

            server.send(0, "b");
            assertThat(new String(body.readAllBytes(), UTF_8)).isEqualTo("ab");
        }
    }
}
