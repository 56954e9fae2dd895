package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.cli.Console;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Progress;
import dev.varve.client.CollectionPart;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.transfer.Outage;
import dev.varve.transfer.importer.Importer;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Journal;
import dev.varve.transfer.importer.Source;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ImporterTest {

    @TempDir
    private Path directory;

    /** Three items, of which the second is too large for this machine. */
    private static final class LargeSource implements Source {
        private int next;

        @Override
        public String fingerprint() {
            return "large";
        }

        @Override
        public long steps() {
            return 3;
        }

        @Override
        public @Nullable Item next() {
            if (next == 3) {
                return null;
            }
            int ordinal = next++;
            return new Item(ordinal, ("k" + ordinal).getBytes(UTF_8), 1, 1, 0, () -> {
                if (ordinal == 1) {
                    throw new OutOfMemoryError("as of a file that is larger than the heap");
                }
                return new byte[1];
            });
        }

        @Override
        public void close() {}
    }

    @Test
    void anItemThatDoesNotFitIntoMemoryEndsTheImportAndIsNotTakenForDone() throws Exception {
        try (FakeServer server = new FakeServer();
                VarveClient client = VarveClient.connect(server.url());
                Progress progress = Progress.start(silentConsole(), "import", 3, "", 1);
                Journal journal = Journal.open(directory.resolve("journal"), "large", false, Ticker.system())) {
            Outage outage = new Outage(Duration.ofSeconds(1), Ticker.system(), progress::say);
            Importer importer =
                    new Importer(client, _ -> {}, journal, outage, progress, new Importer.Options(1, false, false));

            assertThatThrownBy(() -> importer.run(new LargeSource())).isInstanceOf(OutOfMemoryError.class);
            assertThat(journal.count()).isLessThanOrEqualTo(1);
            assertThat(server.entries).doesNotContainKey("k1".getBytes(UTF_8));
        }
    }

    private static Console silentConsole() {
        return new Console(
                InputStream.nullInputStream(),
                OutputStream.nullOutputStream(),
                new PrintStream(OutputStream.nullOutputStream()),
                false,
                Map.of(),
                Ticker.system());
    }

    /** Two strings, and a list in two parts. */
    private static class PartsSource implements Source {

        final CompletableFuture<Void> read = new CompletableFuture<>();
        private int next;

        @Override
        public String fingerprint() {
            return "parts";
        }

        @Override
        public long steps() {
            return 4;
        }

        @Override
        public @Nullable Item next() {
            int ordinal = next++;
            if (ordinal < 2) {
                return Item.of(ordinal, ("string" + ordinal).getBytes(UTF_8), new byte[1], null, 1);
            }
            if (ordinal == 3) {
                read.complete(null);
            }
            List<List<byte[]>> items = List.of(List.of(new byte[1]));
            return ordinal > 3
                    ? null
                    : Item.of(
                            ordinal, new CollectionPart("queue".getBytes(UTF_8), "list", ordinal - 2, items, null), 1);
        }

        @Override
        public void close() {}
    }

    /** With shards, the revision of a batch is not that of all its keys. So the next part could not require it. */
    @Test
    void theFirstOfSeveralPartsSharesNoBatch() throws Exception {
        PartsSource source = new PartsSource();
        List<String> batches = new CopyOnWriteArrayList<>();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 10);
        server.createContext("/", exchange -> answer(exchange, 404, "{\"code\":\"no-such-route\",\"detail\":\"\"}"));
        server.createContext("/v1/keys", exchange -> answer(exchange, 404, "{\"code\":\"no-such-route\"}"));
        server.createContext("/v1/key", exchange -> {
            source.read.join(); // The further items now wait together.
            exchange.getResponseHeaders().set("Varve-Revision", "7-0");
            answer(exchange, 200, "{}");
        });
        server.createContext("/v1/batch", exchange -> {
            batches.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            answer(exchange, 200, "{\"revision\":\"7-" + batches.size() + "\",\"results\":[{}]}");
        });
        server.setExecutor(Thread::startVirtualThread); // The source is read only while other requests are answered.
        server.start();
        try (VarveClient client = VarveClient.connect(
                        "http://127.0.0.1:" + server.getAddress().getPort());
                Progress progress = Progress.start(silentConsole(), "import", 4, "", 1);
                Journal journal = Journal.open(directory.resolve("journal"), "parts", false, Ticker.system())) {
            Outage outage = new Outage(Duration.ofSeconds(1), Ticker.system(), progress::say);

            assertThat(new Importer(client, _ -> {}, journal, outage, progress, new Importer.Options(1, false, false))
                            .run(source)
                            .sent())
                    .isEqualTo(3);
        } finally {
            server.stop(0);
        }
        assertThat(batches)
                .filteredOn(batch -> batch.contains("queue"))
                .hasSize(2)
                .noneMatch(batch -> batch.contains("string"));
        assertThat(batches.getLast()).contains("\"7-" + (batches.size() - 1) + "\"");
    }

    /** The items were read an hour ago, as if the server had been away since. */
    @Test
    void aDelayPostponesNoDeadlineOfASnapshot() throws Exception {
        Instant earlier = Environment.system().wallClock().instant().minus(Duration.ofHours(1));
        Duration ttl = Duration.ofHours(2);
        List<List<byte[]>> items = List.of(List.of(new byte[1]));
        Iterator<Item> all = List.of(
                        Item.of(0, "string".getBytes(UTF_8), new byte[1], ttl, 1),
                        Item.of(1, new CollectionPart("queue".getBytes(UTF_8), "list", 0, items, ttl), 1),
                        Item.of(2, new CollectionPart("queue".getBytes(UTF_8), "list", 1, items, ttl), 1))
                .iterator();
        Source source = new PartsSource() {
            @Override
            public @Nullable Item next() {
                return all.hasNext() ? all.next().readAt(earlier) : null;
            }
        };
        try (VarveServer server = VarveServer.start(
                        ServerOptions.builder(directory).http("127.0.0.1", 0).build());
                VarveClient client = VarveClient.connect(RedisFixture.url(server))) {
            Outage outage = new Outage(Duration.ofSeconds(30), Ticker.system(), _ -> {});
            new Importer(
                            client,
                            _ -> {},
                            Journal.none(Ticker.system()),
                            outage,
                            RedisFixture.SILENT,
                            new Importer.Options(1, false, false))
                    .run(source);
            try (RangeReader keys = client.entriesWithTypes(RangeQuery.prefix(new byte[0]))) {
                for (int i = 0; i < 2; i++) {
                    assertThat(Objects.requireNonNull(keys.nextListed()).ttl())
                            .isBetween(Duration.ofMinutes(30), Duration.ofMinutes(90));
                }
            }
        }
    }

    private static void answer(HttpExchange exchange, int status, String json) throws IOException {
        try (exchange) {
            exchange.sendResponseHeaders(status, json.length());
            exchange.getResponseBody().write(json.getBytes(UTF_8));
        }
    }
}
