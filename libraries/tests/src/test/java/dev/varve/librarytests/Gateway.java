package dev.varve.librarytests;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;

/** Passes requests on to a server, and lists their paths. It can lose the answer to a batch. */
final class Gateway implements AutoCloseable {

    final List<String> paths = new CopyOnWriteArrayList<>();
    final AtomicBoolean losesNextBatch = new AtomicBoolean();

    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    Gateway(String target) throws IOException {
        server.createContext("/", exchange -> pass(exchange, target));
        server.start();
    }

    String url() {
        return TestStore.url(server.getAddress());
    }

    private void pass(HttpExchange exchange, String target) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            paths.add(path);
            HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(target + exchange.getRequestURI()))
                    .method(
                            exchange.getRequestMethod(),
                            HttpRequest.BodyPublishers.ofByteArray(
                                    exchange.getRequestBody().readAllBytes()));
            String name = exchange.getRequestHeaders().getFirst("Idempotency-Key");
            if (name != null) {
                request.header("Idempotency-Key", name);
            }
            HttpResponse<byte[]> answer = http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
            boolean lost = path.equals("/v1/batch") && losesNextBatch.getAndSet(false);
            exchange.sendResponseHeaders(lost ? 502 : answer.statusCode(), 0);
            exchange.getResponseBody().write(lost ? new byte[0] : answer.body());
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }

    @Override
    public void close() {
        server.stop(0);
        http.close();
    }
}
