package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.bench.harness.Latencies;
import dev.varve.cli.Failure;
import dev.varve.client.VarveClient;
import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.Key;
import dev.varve.database.Table;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The part {@code bench/peers --applications}: times the requests of applications, and a transaction that reads three
 * random keys and writes them if they are unchanged. Its commit depends on its read, which wrk and h2load cannot
 * express. So threads of this JVM make the load, and etcd is reached through its JSON gateway.
 */
final class ApplicationPart {

    private static final int CLIENTS = 64;
    private static final Pattern REVISION = Pattern.compile("\"revision\":\"([^\"]+)\"");
    private static final Pattern LAST_REVISION = Pattern.compile("\"revision\":\"([^\"]+)\"}\\s*$");
    private static final String VALUE = KeySpace.value(0);

    private final String varve;
    private final String etcd;
    private final int seconds;
    private final List<String> lines = new ArrayList<>(
            List.of("| request | clients | per second | p50, ms | p99, ms |", "| --- | --: | --: | --: | --: |"));

    ApplicationPart(Servers servers, int seconds) {
        this.varve = servers.varveUrl();
        this.etcd = servers.etcdUrl();
        this.seconds = seconds;
        System.setProperty("http.maxConnections", Integer.toString(CLIENTS));
    }

    /** Returns a table in Markdown. */
    List<String> measure() {
        requests();
        row("transaction: Varve", CLIENTS, this::onVarve);
        row("transaction: etcd, JSON", CLIENTS, this::onEtcd);
        try (VarveClient client = VarveClient.connect(varve)) {
            Database db = client.database();
            Table<String> table = db.table("rows", Codec.STRING);
            row("transaction: Varve, Java library", CLIENTS, () -> {
                List<Key> keys = threeKeys().stream().map(Key::of).toList();
                db.transact(tx -> {
                    var _ = tx.getAll(table, keys);
                    keys.forEach(key -> tx.put(table, key, VALUE));
                });
            });
        }
        return lines;
    }

    private void requests() {
        for (int count : new int[] {1, 10_000}) {
            String keys = "{\"keys\":[" + join(count, number -> '"' + KeySpace.key(number) + '"') + "]}";
            String range = "{\"ranges\":[{\"prefix\":\"key-\",\"limit\":" + count + "}]}";
            String revision = find(LAST_REVISION, post(varve + "/v1/read", keys));
            String ofKeys = "{\"if\":[" + join(count, number -> unchanged(KeySpace.key(number), revision)) + "]}";
            String ofRange = "{\"if\":[{\"start\":\"%s\",\"end\":\"%s\",\"unchangedSince\":\"%s\"}]}"
                    .formatted(KeySpace.key(0), KeySpace.key(count), revision);
            row("read, keys: " + count, 1, () -> post(varve + "/v1/read", keys));
            row("read, range: " + count, 1, () -> post(varve + "/v1/read", range));
            row("only conditions, keys: " + count, 1, () -> post(varve + "/v1/batch", ofKeys));
            row("only conditions, range: " + count, 1, () -> post(varve + "/v1/batch", ofRange));
        }
        for (int bytes : new int[] {256, 1 << 20}) {
            post(varve + "/v1/batch", "{\"do\":[" + put("session", KeySpace.value(0, bytes)) + "]}");
            String expire = "{\"do\":[{\"expire\":{\"key\":\"session\",\"ttl\":\"1h\"}}]}";
            row("expire, bytes: " + bytes, 1, () -> post(varve + "/v1/batch", expire));
        }
    }

    private void onVarve() {
        List<String> keys = threeKeys();
        String read = "{\"keys\":[" + join(3, i -> '"' + keys.get(i) + '"') + "]}";
        String answer;
        do {
            String revision = find(LAST_REVISION, post(varve + "/v1/read", read));
            answer = send(
                    varve + "/v1/batch",
                    "{\"if\":[" + join(3, i -> unchanged(keys.get(i), revision)) + "],\"do\":["
                            + join(3, i -> put(keys.get(i), VALUE)) + "]}");
        } while (answer.isEmpty());
    }

    private void onEtcd() {
        List<String> keys = threeKeys().stream().map(Servers::base64).toList();
        String value = Servers.base64(VALUE);
        String read = "{\"success\":[" + join(3, i -> "{\"requestRange\":{\"key\":\"" + keys.get(i) + "\"}}") + "]}";
        String answer;
        do {
            long next = Long.parseLong(find(REVISION, post(etcd + "/v3/kv/txn", read))) + 1;
            String compare = join(
                    3,
                    i -> "{\"key\":\"" + keys.get(i) + "\",\"target\":\"MOD\",\"result\":\"LESS\",\"modRevision\":"
                            + next + "}");
            String puts =
                    join(3, i -> "{\"requestPut\":{\"key\":\"" + keys.get(i) + "\",\"value\":\"" + value + "\"}}");
            answer = post(etcd + "/v3/kv/txn", "{\"compare\":[" + compare + "],\"success\":[" + puts + "]}");
        } while (!answer.contains("\"succeeded\":true"));
    }

    private static List<String> threeKeys() {
        return ThreadLocalRandom.current()
                .ints(0, KeySpace.KEYS)
                .distinct()
                .limit(3)
                .mapToObj(KeySpace::key)
                .toList();
    }

    private static String unchanged(String key, String revision) {
        return "{\"key\":\"" + key + "\",\"unchangedSince\":\"" + revision + "\"}";
    }

    private static String put(String key, String value) {
        return "{\"put\":{\"key\":\"" + key + "\",\"value\":\"" + value + "\"}}";
    }

    private static String join(int count, IntFunction<String> item) {
        return IntStream.range(0, count).mapToObj(item).collect(Collectors.joining(","));
    }

    private static String find(Pattern pattern, String answer) {
        Matcher found = pattern.matcher(answer);
        if (!found.find()) {
            throw new Failure("An answer has no revision.");
        }
        return found.group(1);
    }

    private static String post(String url, String body) {
        String answer = send(url, body);
        if (answer.isEmpty()) {
            throw new Failure("A condition has failed, although nobody else writes.");
        }
        return answer;
    }

    /** Returns the answer, or an empty text for 412. This old client takes less processor time than the new one. */
    private static String send(String url, String body) {
        try {
            HttpURLConnection http = (HttpURLConnection) URI.create(url).toURL().openConnection();
            http.setDoOutput(true);
            http.setRequestProperty("Content-Type", "application/json");
            http.getOutputStream().write(body.getBytes(UTF_8));
            boolean conflict = http.getResponseCode() == HttpURLConnection.HTTP_PRECON_FAILED;
            try (InputStream in = conflict ? http.getErrorStream() : http.getInputStream()) {
                String answer = new String(in.readAllBytes(), UTF_8);
                return conflict ? "" : answer;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Measures a call after a warm-up. Many clients get more time, since they leave the compiler little. */
    private void row(String title, int clients, Runnable call) {
        int time = clients == 1 ? 1 : seconds;
        var _ = run(clients, call, clients == 1 ? time : 3 * time);
        Sample sample = Sample.of(run(clients, call, time), time);
        lines.add(String.format(
                Locale.ROOT,
                "| %s | %d | %,.0f | %.2f | %.2f |",
                title,
                clients,
                sample.ratePerSecond(),
                sample.p50Micros() / 1e3,
                sample.p99Micros() / 1e3));
    }

    private static Latencies run(int clients, Runnable call, int seconds) {
        Latencies latencies = new Latencies();
        long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        Runnable client = () -> {
            for (long begin = System.nanoTime(); begin - endNanos < 0; begin = System.nanoTime()) {
                call.run();
                long micros = TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - begin);
                synchronized (latencies) {
                    latencies.add(micros, 1);
                }
            }
        };
        IntStream.range(0, clients)
                .mapToObj(_ -> CompletableFuture.runAsync(client, Thread.ofPlatform()::start))
                .toList()
                .forEach(CompletableFuture::join);
        return latencies;
    }
}
