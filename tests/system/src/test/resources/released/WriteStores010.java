import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Writes stores of version 0.1.0, which later versions must open: server.zip has that of a single server,
 * cluster.zip those of three nodes, all as processes that were killed under load left them. metrics.txt lists the
 * metrics of a node. A first part is written by the library, since only that removes ranges.
 *
 * <p>Besides the lists of {@link StoreArchive}, each archive has {@code requests}: Idempotency-Key, key, value, and the
 * revision of the answer.
 */
final class WriteStores010 {

    private static final int WRITERS = 4;
    private static final int WRITES = 250;

    private final String varve;
    private final int port;
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final StoreArchive lists = new StoreArchive();
    private final Map<String, List<String>> keys = lists.keys;
    private volatile boolean killed;

    private WriteStores010(String varve, int port) {
        this.varve = varve;
        this.port = port;
    }

    public static void main(String[] arguments) throws Exception {
        Path target = Files.createDirectories(Path.of(arguments[1]));
        int port = Integer.parseInt(arguments[2]);
        new WriteStores010(arguments[0], port).write(target.resolve("server.zip"), List.of("server"));
        new WriteStores010(arguments[0], port + 3).write(target.resolve("cluster.zip"), List.of("n1", "n2", "n3"));
    }

    private void write(Path archive, List<String> nodes) throws Exception {
        Path directory = Files.createTempDirectory("varve-released");
        embedded(directory.resolve(nodes.getFirst()));
        List<Process> processes = new ArrayList<>();
        for (String node : nodes) {
            processes.add(start(directory, node, nodes));
        }
        for (int i = 0; i < nodes.size(); i++) {
            awaitReady(i);
        }
        List<Thread> writers = new ArrayList<>();
        for (int i = 0; i < WRITERS; i++) {
            int number = i;
            writers.add(Thread.ofPlatform().start(() -> load(number, nodes.size())));
        }
        while (writers.stream().allMatch(Thread::isAlive)) {
            Thread.sleep(10);
        }
        if (nodes.size() > 1) {
            String metrics = send(0, "GET", "/metrics", "", null).body();
            Files.write(
                    archive.resolveSibling("metrics.txt"),
                    metrics.lines()
                            .filter(line -> line.startsWith("# TYPE "))
                            .map(line -> line.substring(7))
                            .sorted()
                            .toList());
        }
        killed = true;
        processes.forEach(Process::destroyForcibly);
        for (Process process : processes) {
            process.waitFor();
        }
        for (Thread writer : writers) {
            writer.join();
        }
        lists.pack(archive, directory);
    }

    // ---------------------------------------------------------------------------------------------- by the library

    private void embedded(Path directory) {
        StoreOptions options = StoreOptions.defaults().withSegmentBytes(1 << 20).withMemtableBytes(256 << 10);
        try (Store store = Store.open(directory, options)) {
            for (int i = 0; i < 300; i++) {
                put(store, "embedded/%03d".formatted(i).getBytes(UTF_8), StoreArchive.value(i, i % 10 == 0 ? 3000 : i));
            }
            byte[][] odd = {
                {0},
                {0, 0},
                {(byte) 0xff},
                {(byte) 0xff, (byte) 0xff, (byte) 0xff},
                {(byte) 0xc3, '('},
                {' '},
                {'\n', '"', '%'},
                new byte[4096]
            };
            for (byte[] key : odd) {
                put(store, key, StoreArchive.value(key.length, key.length));
            }
            put(store, "empty".getBytes(UTF_8), new byte[0]);
            put(store, "large".getBytes(UTF_8), StoreArchive.value(7, 900_000));
            store.flush();
            remove(store, 100, 200);
            put(store, "embedded/150".getBytes(UTF_8), StoreArchive.value(1, 10));
            store.flush();
            remove(store, 20, 30);
            store.delete("embedded/000".getBytes(UTF_8));
            keys.put(StoreArchive.hex("embedded/000".getBytes(UTF_8)), List.of("none"));
        }
    }

    private void put(Store store, byte[] key, byte[] value) {
        store.put(key, value);
        keys.put(StoreArchive.hex(key), List.of(StoreArchive.text(value)));
    }

    private void remove(Store store, int from, int to) {
        store.deleteRange(KeyRange.closedOpen(
                "embedded/%03d".formatted(from).getBytes(UTF_8),
                "embedded/%03d".formatted(to).getBytes(UTF_8)));
        for (int i = from; i < to; i++) {
            keys.put(StoreArchive.hex("embedded/%03d".formatted(i).getBytes(UTF_8)), List.of("none"));
        }
    }

    // ----------------------------------------------------------------------------------------------- by the servers

    private Process start(Path directory, String node, List<String> nodes) throws IOException {
        int number = nodes.indexOf(node);
        List<String> command = new ArrayList<>(List.of(
                varve,
                "server",
                "--data",
                directory.resolve(node).toString(),
                "--http",
                "127.0.0.1:" + (port + number),
                "--memory=64MiB"));
        if (nodes.size() > 1) {
            List<String> peers = new ArrayList<>();
            for (int i = 0; i < nodes.size(); i++) {
                peers.add(nodes.get(i) + "=127.0.0.1:" + (port + 3 + i));
            }
            command.addAll(List.of("--node-id", node, "--raft", "127.0.0.1:" + (port + 3 + number)));
            command.addAll(List.of("--peers", String.join(",", peers)));
            if (number == 0) {
                command.add("--bootstrap");
            }
        }
        return new ProcessBuilder(command).inheritIO().start();
    }

    private void awaitReady(int node) throws InterruptedException {
        while (true) {
            try {
                if (send(node, "GET", "/readyz", "", null).statusCode() == 200) {
                    return;
                }
            } catch (IOException e) {
                // It does not listen yet.
            }
            Thread.sleep(100);
        }
    }

    private HttpResponse<String> send(int node, String method, String target, String value, String name)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + (port + node) + target))
                .timeout(Duration.ofSeconds(60))
                .method(method, value.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(value));
        if (name != null) {
            request.header("Idempotency-Key", name);
        }
        return http.send(request.build(), BodyHandlers.ofString());
    }

    /** Puts and deletes keys of its own until it has done enough, or the servers are killed. */
    private void load(int writer, int nodes) {
        Random random = new Random(writer);
        for (int i = 0; i < WRITES; i++) {
            String key = "writer%d/%02d".formatted(writer, random.nextInt(60));
            String id = StoreArchive.hex(key.getBytes(UTF_8));
            List<String> before = keys.getOrDefault(id, List.of("none"));
            boolean delete = random.nextInt(5) == 0 && !before.equals(List.of("none"));
            String value = new String(
                    StoreArchive.value(random.nextInt(), random.nextInt(20) == 0 ? 4000 : 1 + random.nextInt(300)), UTF_8);
            String name = !delete && i % 5 == 0 ? "request-%d-%d".formatted(writer, i) : null;
            List<String> after = List.of(delete ? "none" : StoreArchive.text(value.getBytes(UTF_8)));
            List<String> either = new ArrayList<>(before);
            either.addAll(after);
            keys.put(id, either);
            try {
                HttpResponse<String> answer = delete
                        ? send(i % nodes, "DELETE", "/delete?key=" + key, "", null)
                        : send(i % nodes, "PUT", "/put?key=" + key, value, name);
                if (answer.statusCode() == 200) {
                    keys.put(id, after);
                    if (name != null) {
                        String revision =
                                answer.headers().firstValue("Varve-Revision").orElseThrow();
                        String number = revision.substring(revision.lastIndexOf('-') + 1);
                        lists.add("requests", String.join(" ", name, key, value, number));
                    }
                } else if (killed) {
                    return;
                } else {
                    throw new IllegalStateException(answer.toString() + answer.body());
                }
            } catch (IOException e) {
                return; // It was killed.
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
