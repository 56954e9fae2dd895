package dev.varve.cli.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import javax.net.ssl.SSLContext;

/** The bucket {@code bucket} on the loopback address, with faults on demand. It does not check signatures. */
public final class FakeBucket implements AutoCloseable {

    /** The fixed keys of all tests. */
    public static final Map<String, String> KEYS =
            Map.of("AWS_ACCESS_KEY_ID", "test-id", "AWS_SECRET_ACCESS_KEY", "test-secret");

    /** When every object was put, by the store's clock. */
    static final Instant MODIFIED = Instant.parse("2001-02-03T04:05:06Z");

    private static final int PAGE = 1_000;

    /** The objects by their keys. */
    public final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();

    /** Each of these answers one of the next requests. */
    public final Queue<HttpHandler> faults = new ConcurrentLinkedQueue<>();

    /** The headers of all requests. */
    final List<Headers> requests = new CopyOnWriteArrayList<>();

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final HttpServer server;

    public FakeBucket() throws IOException {
        this(HttpServer.create());
    }

    private FakeBucket(HttpServer server) throws IOException {
        this.server = server;
        server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setExecutor(threads);
        server.createContext("/bucket", exchange -> {
            requests.add(exchange.getRequestHeaders());
            HttpHandler fault = faults.poll();
            if (fault != null) {
                fault.handle(exchange);
            } else {
                answer(exchange, false);
            }
        });
        server.start();
    }

    static FakeBucket withTls(SSLContext tls) throws IOException {
        HttpsServer server = HttpsServer.create();
        server.setHttpsConfigurator(new HttpsConfigurator(tls));
        return new FakeBucket(server);
    }

    public URI endpoint() {
        return URI.create((server instanceof HttpsServer ? "https" : "http") + "://127.0.0.1:"
                + server.getAddress().getPort());
    }

    /** Answers with an error of S3. */
    public static HttpHandler error(int status, String code) {
        return page(status, "<Error><Code>" + code + "</Code><Message>The store says no.</Message></Error>");
    }

    /** Answers with a text. */
    static HttpHandler page(int status, String text) {
        return exchange -> send(exchange, status, text.getBytes(UTF_8), false);
    }

    /** Closes the connection without reading the request's body. */
    static HttpHandler hangUp() {
        return _ -> {
            throw new IOException("the test closes the connection");
        };
    }

    /** Does what is asked, and closes the connection in the middle of the answer. */
    HttpHandler half() {
        return exchange -> answer(exchange, true);
    }

    private void answer(HttpExchange exchange, boolean half) throws IOException {
        String key = exchange.getRequestURI().getPath().replaceFirst("^/bucket/?", "");
        switch (exchange.getRequestMethod()) {
            case "PUT" -> {
                objects.put(key, exchange.getRequestBody().readAllBytes());
                send(exchange, 200, new byte[0], half);
            }
            case "DELETE" -> {
                objects.remove(key);
                send(exchange, 204, new byte[0], half);
            }
            default -> {
                if (key.isEmpty()) {
                    send(exchange, 200, listing(exchange.getRequestURI()).getBytes(UTF_8), half);
                } else {
                    get(exchange, key, half);
                }
            }
        }
    }

    private void get(HttpExchange exchange, String key, boolean half) throws IOException {
        byte[] object = objects.get(key);
        if (object == null) {
            error(404, "NoSuchKey").handle(exchange);
            return;
        }
        exchange.getResponseHeaders().set("ETag", "\"" + Arrays.hashCode(object) + "\"");
        String range = exchange.getRequestHeaders().getFirst("Range");
        int from = range == null ? 0 : Integer.parseInt(range.replaceAll("\\D", ""));
        if (range != null) {
            exchange.getResponseHeaders()
                    .set("Content-Range", "bytes " + from + "-" + (object.length - 1) + "/" + object.length);
        }
        send(exchange, range == null ? 200 : 206, Arrays.copyOfRange(object, from, object.length), half);
    }

    private String listing(URI url) {
        Map<String, String> query = new HashMap<>();
        for (String parameter : url.getRawQuery().split("&", -1)) {
            String[] parts = parameter.split("=", 2);
            query.put(parts[0], parts.length == 1 ? "" : URLDecoder.decode(parts[1], UTF_8));
        }
        String prefix = query.getOrDefault("prefix", "");
        TreeSet<String> entries = new TreeSet<>();
        for (String key : objects.subMap(prefix, prefix + Character.MAX_VALUE).keySet()) {
            int slash = key.indexOf('/', prefix.length());
            entries.add(slash < 0 ? key : key.substring(0, slash + 1));
        }
        List<String> left = List.copyOf(entries.tailSet(query.getOrDefault("continuation-token", ""), false));
        StringBuilder xml =
                new StringBuilder("<ListBucketResult><IsTruncated>" + (left.size() > PAGE) + "</IsTruncated>");
        if (left.size() > PAGE) {
            xml.append("<NextContinuationToken>").append(left.get(PAGE - 1)).append("</NextContinuationToken>");
        }
        for (String entry : left.subList(0, Math.min(PAGE, left.size()))) {
            xml.append(
                    entry.endsWith("/") && !entry.equals(prefix)
                            ? "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>".formatted(entry)
                            : "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>"
                                    .formatted(entry, objects.getOrDefault(entry, new byte[0]).length, MODIFIED));
        }
        return xml.append("</ListBucketResult>").toString();
    }

    private static void send(HttpExchange exchange, int status, byte[] body, boolean half) throws IOException {
        exchange.getRequestBody().readAllBytes();
        if (body.length > 0 || !half) {
            exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        }
        if (body.length > 0) {
            exchange.getResponseBody().write(body, 0, half ? body.length / 2 : body.length);
            exchange.getResponseBody().flush();
        }
        if (half) {
            hangUp().handle(exchange);
        }
        exchange.close();
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
