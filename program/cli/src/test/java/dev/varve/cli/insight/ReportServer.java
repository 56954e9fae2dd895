package dev.varve.cli.insight;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.protocol.History;
import dev.varve.protocol.Routes;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.TopLoad;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** Serves the reports that a test sets. It has no other route. */
final class ReportServer implements AutoCloseable {

    /** The answers by path. */
    final Map<String, String> pages = new ConcurrentHashMap<>();

    /** The path and query of each request. */
    final List<String> requests = new CopyOnWriteArrayList<>();

    /** The status of all answers from {@link #pages}. */
    volatile int status = 200;

    private final HttpServer server;

    ReportServer() {
        try {
            server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 10);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        server.createContext("/", this::handle);
        server.start();
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    void serve(Snapshot snapshot) {
        pages.put(Routes.CLUSTER, snapshot.cluster().toJson());
        pages.put(Routes.FINDINGS, snapshot.findings().toJson());
        pages.put(Routes.HISTORY, History.FORM.toJson(snapshot.history()));
        pages.put(Routes.TOP, TopLoad.FORM.toJson(snapshot.load()));
        pages.put(Routes.SLOW, SlowRequests.FORM.toJson(snapshot.slow()));
    }

    private void handle(HttpExchange exchange) throws IOException {
        requests.add(exchange.getRequestURI().toString());
        String page = pages.get(exchange.getRequestURI().getPath());
        byte[] body = (page == null ? "{\"code\":\"no-such-route\",\"detail\":\"No.\"}" : page).getBytes(UTF_8);
        exchange.sendResponseHeaders(page == null ? 404 : status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
