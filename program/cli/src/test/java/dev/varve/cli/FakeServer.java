package dev.varve.cli;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.client.Entry;
import dev.varve.client.EntryJson;
import dev.varve.protocol.RespStatus;
import dev.varve.storage.KeyRange;
import dev.varve.testkit.network.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;

/** The HTTP contract over a map in memory. It can be stopped in the middle of requests and started again. */
public final class FakeServer implements AutoCloseable {

    private static final String UNREADY = "{\"code\":\"not-ready\",\"detail\":\"No leader.\",\"remedy\":\"Wait.\"}\n";

    /** What it holds, also while it is stopped. */
    public final NavigableMap<byte[], byte[]> entries = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);

    /** Entries that were put, alone or in batches. */
    public final AtomicInteger puts = new AtomicInteger();

    /** Batches that it has answered. */
    public final AtomicInteger batches = new AtomicInteger();

    /** The {@code Authorization} of the last request. */
    public volatile @Nullable String authorization;

    /** The query of the last range. */
    public volatile String rangeQuery = "";

    /** The incarnation in the revision of a range. */
    public volatile String incarnation = "7";

    /** Values longer than this are refused. */
    public volatile int valueBytesMax = Integer.MAX_VALUE;

    /** Stops by itself in the middle of the put of this number. */
    public volatile int stopAtPut = Integer.MAX_VALUE;

    /** Breaks the connection of a range behind this entry, once. */
    public volatile int breakRangeAt = Integer.MAX_VALUE;

    /** The answer to ranges, if it is another program; else empty. */
    public volatile String strangePage = "";

    /** The next answers to watches: lines, or the code of an error. Without one the server has gone. */
    public final Queue<String> watches = new ConcurrentLinkedQueue<>();

    /** The queries of the watches. */
    public final List<String> watchQueries = new CopyOnWriteArrayList<>();

    /** The answer of {@code /v1/cluster}. */
    public volatile String clusterPage = "";

    /** The answer of {@code /v1/cluster/digests}. */
    public volatile String digestsPage = "";

    /** Changes of the cluster that were asked for. */
    public final List<String> changes = new CopyOnWriteArrayList<>();

    /** The problem with which it answers a request for its findings; empty for none. */
    public volatile String refusesFindings = "";

    /** The answer of {@code /v1/admin/findings}. */
    public volatile String findingsPage = "";

    /** How often it says that it is not ready. */
    public final AtomicInteger unready = new AtomicInteger();

    /** Changes of the cluster are refused. */
    public volatile boolean refusesChanges;

    /** So many changes of the cluster are answered as if their outcome were unknown. */
    public final AtomicInteger unknownChanges = new AtomicInteger();

    private final int port;
    private @Nullable HttpServer server;

    public FakeServer() {
        try {
            port = start(FreePort.find()); // No connection takes this port before a restart.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public String url() {
        return "http://127.0.0.1:" + port;
    }

    /** Starts it again on its port. */
    public void restart() throws IOException {
        stopAtPut = Integer.MAX_VALUE;
        start(port);
    }

    private synchronized int start(int onPort) throws IOException {
        HttpServer starting = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), onPort), 100);
        starting.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        starting.createContext("/", this::handle);
        starting.start();
        server = starting;
        return starting.getAddress().getPort();
    }

    public synchronized void stop() {
        if (server != null) {
            server.stop(0);
            server = null;
        }
    }

    public synchronized boolean isStopped() {
        return server == null;
    }

    @Override
    public void close() {
        stop();
    }

    private void handle(HttpExchange exchange) throws IOException {
        authorization = exchange.getRequestHeaders().getFirst("Authorization");
        Map<String, byte[]> query = query(exchange.getRequestURI().getRawQuery());
        byte[] key = query.getOrDefault("key", new byte[0]);
        switch (exchange.getRequestURI().getPath()) {
            case "/put" -> put(exchange, key);
            case String path
            when path.equals("/v1/key") && exchange.getRequestMethod().equals("PUT") -> put(exchange, key);
            case "/v1/batch" -> conditionalBatch(exchange);
            case "/read", "/v1/key" -> {
                byte[] value = entries.get(key);
                showRevision(exchange, key);
                answer(exchange, value == null ? 404 : 200, value == null ? problem("key-not-found") : value);
            }
            case "/delete" -> {
                boolean found = entries.remove(key) != null;
                answer(exchange, found ? 200 : 500, found ? new byte[0] : problem("key-not-found"));
            }
            case "/batchput" -> batch(exchange);
            case "/range", "/v1/keys" -> {
                rangeQuery = exchange.getRequestURI().getRawQuery();
                if (strangePage.isEmpty()) {
                    range(exchange, query);
                } else {
                    answer(exchange, 200, strangePage.getBytes(StandardCharsets.UTF_8));
                }
            }
            case "/v1/watch" -> {
                watchQueries.add(exchange.getRequestURI().getRawQuery());
                String next = watches.poll();
                if (next == null) {
                    exchange.close();
                } else {
                    boolean refused = !next.endsWith("\n");
                    answer(
                            exchange,
                            refused ? 410 : 200,
                            refused ? problem(next) : next.getBytes(StandardCharsets.UTF_8));
                }
            }
            case "/v1/resp" ->
                answer(
                        exchange,
                        200,
                        new RespStatus(null, incarnation, 0L).toJson().getBytes(StandardCharsets.UTF_8));
            case "/v1/cluster" -> answer(exchange, 200, clusterPage.getBytes(StandardCharsets.UTF_8));
            case "/v1/cluster/digests" -> answer(exchange, 200, digestsPage.getBytes(StandardCharsets.UTF_8));
            case "/v1/cluster/compare",
                    "/v1/cluster/members",
                    "/v1/cluster/members/n5/promote",
                    "/v1/cluster/transfer-leadership" -> {
                changes.add(exchange.getRequestMethod() + " " + exchange.getRequestURI());
                if (unknownChanges.getAndDecrement() > 0) {
                    answer(exchange, 504, problem("outcome-unknown"));
                    return;
                }
                answer(
                        exchange,
                        refusesChanges ? 400 : 200,
                        refusesChanges ? problem("invalid-argument") : clusterPage.getBytes(StandardCharsets.UTF_8));
            }
            case "/v1/admin/findings" ->
                answer(
                        exchange,
                        refusesFindings.isEmpty() ? 200 : 503,
                        (refusesFindings.isEmpty() ? findingsPage : refusesFindings).getBytes(StandardCharsets.UTF_8));
            case "/readyz" -> {
                boolean ready = unready.getAndUpdate(count -> Math.max(0, count - 1)) == 0;
                answer(exchange, ready ? 200 : 503, (ready ? "ready\n" : UNREADY).getBytes(StandardCharsets.UTF_8));
            }
            case "/metrics" ->
                answer(exchange, 200, "# HELP varve_x y\nvarve_x{kind=\"put\"} 7\n".getBytes(StandardCharsets.UTF_8));
            default -> answer(exchange, 404, problem("no-such-route"));
        }
    }

    private void put(HttpExchange exchange, byte[] key) throws IOException {
        byte[] value = exchange.getRequestBody().readAllBytes();
        if (value.length > valueBytesMax) {
            answer(exchange, 413, problem("value-too-large"));
            return;
        }
        String revision = exchange.getRequestHeaders().getFirst("If-Match");
        if (exchange.getRequestHeaders().containsKey("If-None-Match")
                ? entries.containsKey(key)
                : revision != null && !revision.equals(etag(key))) {
            refuseCondition(exchange, key);
            return;
        }
        if (puts.incrementAndGet() == stopAtPut) {
            stop();
            return;
        }
        entries.put(key, value);
        showRevision(exchange, key);
        exchange.getResponseHeaders().set("Varve-Revision", incarnation + "-1");
        answer(exchange, 200, new byte[0]);
    }

    /** A hash of the value stands for its revision. */
    private String etag(byte[] key) {
        return '"' + incarnation + "-" + Integer.toUnsignedString(Arrays.hashCode(entries.get(key))) + '"';
    }

    private void showRevision(HttpExchange exchange, byte[] key) {
        if (entries.containsKey(key)) {
            exchange.getResponseHeaders().set("ETag", etag(key));
        }
    }

    private void refuseCondition(HttpExchange exchange, byte[] key) throws IOException {
        showRevision(exchange, key);
        answer(exchange, 412, problem("precondition-failed"));
    }

    /** Takes puts of strings, and the condition that their keys are absent. */
    private void conditionalBatch(HttpExchange exchange) throws IOException {
        NavigableMap<byte[], byte[]> batch = new TreeMap<>(Arrays::compareUnsigned);
        boolean ifAbsent = false;
        try (JsonParser parser = EntryJson.FACTORY.createParser(
                ObjectReadContext.empty(), exchange.getRequestBody().readAllBytes())) {
            for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
                ifAbsent |= token == JsonToken.VALUE_FALSE;
                if (token == JsonToken.PROPERTY_NAME && parser.currentName().equals("put")) {
                    parser.nextToken();
                    Entry entry = EntryJson.readEntry(parser);
                    batch.put(entry.key(), entry.value());
                }
            }
        } catch (EntryJson.MalformedEntryException e) {
            answer(exchange, 400, problem("malformed-body"));
            return;
        }
        for (byte[] key : batch.keySet()) {
            if (ifAbsent && entries.containsKey(key)) {
                refuseCondition(exchange, key);
                return;
            }
        }
        store(exchange, batch, "{\"revision\":\"" + incarnation + "-1\",\"results\":[]}");
    }

    private void batch(HttpExchange exchange) throws IOException {
        NavigableMap<byte[], byte[]> batch = new TreeMap<>(Arrays::compareUnsigned);
        try (JsonParser parser = EntryJson.FACTORY.createParser(
                ObjectReadContext.empty(), exchange.getRequestBody().readAllBytes())) {
            parser.nextToken();
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                byte[] key = parser.currentName().getBytes(StandardCharsets.UTF_8);
                parser.nextToken();
                byte[] value = parser.getString().getBytes(StandardCharsets.UTF_8);
                batch.put(key, value);
            }
        }
        store(exchange, batch, "");
    }

    private void store(HttpExchange exchange, Map<byte[], byte[]> batch, String result) throws IOException {
        if (batch.values().stream().anyMatch(value -> value.length > valueBytesMax)) {
            answer(exchange, 413, problem("value-too-large"));
            return;
        }
        int before = puts.getAndAdd(batch.size());
        if (before < stopAtPut && before + batch.size() >= stopAtPut) {
            stop();
            return;
        }
        entries.putAll(batch);
        batches.incrementAndGet();
        answer(exchange, 200, result.getBytes(StandardCharsets.UTF_8));
    }

    private void range(HttpExchange exchange, Map<String, byte[]> query) throws IOException {
        byte[] prefix = query.getOrDefault("prefix", new byte[0]);
        NavigableMap<byte[], byte[]> range = entries.tailMap(query.getOrDefault("start", prefix), true);
        byte[] end = query.getOrDefault("end", KeyRange.prefix(prefix).end());
        if (end != null) {
            range = range.headMap(end, exchange.getRequestURI().getPath().equals("/range"));
        }
        byte[] after = query.get("after");
        if (after != null) {
            range = range.tailMap(after, false);
        }
        if (query.containsKey("count_only")) {
            answer(exchange, 200, ("{\"count\":" + range.size() + "}").getBytes(StandardCharsets.UTF_8));
            return;
        }
        byte[] limitText = query.get("limit");
        long limit = limitText == null ? Long.MAX_VALUE : Long.parseLong(new String(limitText, StandardCharsets.UTF_8));
        exchange.getResponseHeaders().set("Varve-Revision", incarnation + "-1");
        exchange.sendResponseHeaders(200, 0);
        OutputStream body = exchange.getResponseBody();
        JsonGenerator generator = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), body);
        boolean isPage = exchange.getRequestURI().getPath().equals("/v1/keys");
        if (isPage) {
            generator.writeStartObject().writeName("entries");
        }
        generator.writeStartArray();
        long sent = 0;
        for (Map.Entry<byte[], byte[]> entry : range.entrySet()) {
            if (sent++ == limit) {
                break;
            }
            if (sent == breakRangeAt) {
                breakRangeAt = Integer.MAX_VALUE;
                generator.flush();
                body.flush();
                stop();
                return;
            }
            EntryJson.write(generator, new Entry(entry.getKey(), entry.getValue()));
        }
        generator.writeEndArray();
        if (isPage) {
            generator.writeNullProperty("next").writeEndObject();
        }
        generator.close();
    }

    private static byte[] problem(String code) {
        return ("{\"code\":\"" + code + "\",\"title\":\"No\",\"detail\":\"Refused: " + code + ".\"}")
                .getBytes(StandardCharsets.UTF_8);
    }

    private static void answer(HttpExchange exchange, int status, byte[] body) throws IOException {
        exchange.getRequestBody().readAllBytes();
        exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    private static Map<String, byte[]> query(@Nullable String raw) {
        Map<String, byte[]> query = new HashMap<>();
        if (raw != null) {
            for (String part : raw.split("&", -1)) {
                int equals = part.indexOf('=');
                query.put(part.substring(0, equals), decode(part.substring(equals + 1)));
            }
        }
        return query;
    }

    private static byte[] decode(String text) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) == '%') {
                bytes.write(Integer.parseInt(text, i + 1, i + 3, 16));
                i += 2;
            } else {
                bytes.write(text.charAt(i));
            }
        }
        return bytes.toByteArray();
    }
}
