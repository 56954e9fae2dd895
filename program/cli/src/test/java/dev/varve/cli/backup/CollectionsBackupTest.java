package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backs up collections of every type, small and large, and restores them into directories and into servers. */
@Tag("proof")
@Timeout(300)
class CollectionsBackupTest {

    private static final List<String> TYPES = List.of("hash", "set", "list", "zset", "stream");

    /** Too many for a head. */
    private static final int LARGE = 150;

    @TempDir
    private static Path shared;

    private static String repository;

    /** The moment after which all keys were deleted, and the keys at that moment. */
    private static String moment;

    private static Map<String, List<String>> contents;

    @TempDir
    private Path directory;

    private final Shell shell = new Shell();

    private record Server(VarveServer server, VarveClient client, String url) implements AutoCloseable {

        static Server start(Path data, StoreOptions store) {
            VarveServer server = VarveServer.start(ServerOptions.builder(data)
                    .store(store)
                    .http("127.0.0.1", 0)
                    .build());
            String url = "http://127.0.0.1:" + server.httpAddress().getPort();
            return new Server(server, VarveClient.connect(url), url);
        }

        String put(String key, String type, int count, int bytes, @Nullable Duration ttl) {
            List<List<byte[]>> items = new ArrayList<>();
            IntStream.rangeClosed(1, count).forEach(i -> items.add(item(type, i, i + "x".repeat(bytes))));
            if (type.equals("stream")) {
                items.add(strings("group", "workers", "1-0", "1"));
                items.add(strings("consumer", "workers", "ann", "5", "5"));
                items.add(strings("pending", "workers", "1-0", "ann", "5", "1"));
            }
            return client.write(new WriteBatch().put(new CollectionPart(bytes(key), type, 0, items, ttl)))
                    .revision();
        }

        /** Returns type, items and whether it expires, for each key. */
        Map<String, List<String>> contents() {
            Map<String, List<String>> all = new TreeMap<>();
            try (RangeReader reader = client.entriesWithItems(RangeQuery.prefix(new byte[0]))) {
                for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                    List<String> lines = all.computeIfAbsent(text(listed.key()), _ -> new ArrayList<>());
                    if (listed instanceof CollectionPart part) {
                        if (part.part() == 0) {
                            lines.add(part.type() + (part.ttl() == null ? "" : " that expires"));
                        }
                        part.items().forEach(item -> lines.add(digest(item)));
                    } else {
                        lines.add(text(((Entry) listed).value()));
                    }
                }
            }
            return all;
        }

        @Override
        public void close() {
            client.close();
            server.close();
        }
    }

    private static String digest(List<byte[]> item) {
        return Integer.toHexString(
                item.stream().map(CollectionsBackupTest::text).toList().hashCode());
    }

    private static List<byte[]> item(String type, int number, String member) {
        return switch (type) {
            case "hash" -> strings("field" + number, member);
            case "zset" -> strings(member, String.valueOf(number));
            case "stream" -> strings("entry", number + "-0", "field", member);
            default -> strings(member);
        };
    }

    private static List<byte[]> strings(String... texts) {
        return Stream.of(texts).map(CollectionsBackupTest::bytes).toList();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }

    /** The small collections are in the backup, and the large ones in the archived log. */
    @BeforeAll
    static void backUp() throws InterruptedException {
        repository = shared.resolve("repository").toString();
        Shell shell = new Shell();
        Shell running = new Shell();
        try (Server old = Server.start(shared.resolve("data"), StoreOptions.defaults())) {
            shell.environment.putAll(Map.of("VARVE_URL", old.url, "TMPDIR", shared.toString()));
            running.environment.putAll(shell.environment);
            TYPES.forEach(type -> old.put("small/" + type, type, 3, 1, null));
            old.put("session", "hash", LARGE, 1, Duration.ofDays(1));
            old.client.put(bytes("string"), bytes("value"));
            assertThat(shell.run("backup", "create", repository))
                    .as(shell.err())
                    .isZero();
            TYPES.forEach(type -> old.put("large/" + type, type, LARGE, 300, null));
            moment = old.put("parts", "list", 30, 40_000, null);
            contents = old.contents();
            old.client.deletePrefix(bytes("large/"));
            Thread run = Thread.ofPlatform()
                    .daemon()
                    .start(() -> running.run("backup", "run", repository, "--interval", "50ms"));
            try {
                while (shell.run("backup", "log", repository) != 0
                        || !shell.out().contains("deleteRange")) {
                    assertThat(run.isAlive()).as(running.err()).isTrue();
                    Thread.sleep(50);
                }
            } finally {
                run.interrupt();
                run.join();
            }
        }
    }

    private String output(String... arguments) {
        shell.environment.put("TMPDIR", directory.toString());
        assertThat(shell.run(arguments)).as(shell.out() + shell.err()).isEqualTo(ExitCode.OK);
        return shell.out();
    }

    private Server start(StoreOptions store) {
        return Server.start(directory.resolve("data"), store);
    }

    @Test
    void theLogShowsTypeAndSizeAndTheRepositoryIsWhole() {
        assertThat(output("backup", "log", repository)).contains("large/zset  zset of 150 items");
        assertThat(output("backup", "log", repository, "--key", "parts", "-o", "json"))
                .contains("\"type\":\"list\",\"size\":30")
                .doesNotContain("valueBytes");
        var _ = output("backup", "verify", repository);
    }

    @Test
    void aRestoredStoreHasEveryCollectionAsOfTheMoment() {
        String data = directory.resolve("data").toString();
        var _ = output("restore", repository, "--data", data, "--to", moment, "--deadlines", "extend");
        var _ = output("verify", data);
        try (Server server = start(StoreOptions.defaults())) {
            assertThat(server.contents()).hasSize(13).isEqualTo(contents);
        }
    }

    @Test
    void collectionsArePutBackAndReplaceOthersOnlyIfThatIsAskedFor() {
        try (Server server = start(StoreOptions.defaults().withMaxBatchBytes(64 << 10))) {
            server.put("small/hash", "hash", 3, 1, null);
            server.put("small/list", "list", 3, 2, null);
            server.put("small/set", "list", 3, 1, null);
            server.put("string", "set", 1, 1, null);
            server.put("z/new", "set", 1, 1, null);
            server.client.put(bytes("large/set"), bytes("a string"));
            Map<String, List<String>> expected = new TreeMap<>(contents);
            expected.putAll(server.contents());

            shell.environment.put("TMPDIR", directory.toString());
            assertThat(shell.run("restore", repository, "--into", server.url, "--all", "--to", moment, "--yes"))
                    .isEqualTo(ExitCode.FAILED);
            assertThat(shell.out())
                    .contains("lacking    large/set\n", "lacking    small/list\n", "lacking    small/set\n")
                    .containsPattern("missing +8 ")
                    .containsPattern("different +1 ")
                    .containsPattern("new +1 ");
            assertThat(server.contents()).isEqualTo(expected);

            assertThat(output(
                            "restore",
                            repository,
                            "--into",
                            server.url,
                            "--all",
                            "--to",
                            moment,
                            "--yes",
                            "--overwrite"))
                    .endsWith("4 keys were written.\n");
            expected.putAll(contents);
            assertThat(server.contents()).isEqualTo(expected);
        }
    }

    @Test
    void aClientThatWritesBetweenTwoPartsWins() throws IOException {
        Environment environment = Environment.system();
        OpenRepository open = OpenRepository.open(new DirectoryRepository(environment, Path.of(repository)), null);
        try (Server server = start(StoreOptions.defaults());
                RestoredKeys keys = RestoredKeys.open(
                        open,
                        environment,
                        directory.resolve("work"),
                        RestoreOptions.to(Moment.LATEST),
                        bytes("parts"),
                        ProgressListener.NONE)) {
            LostKeys lost = new LostKeys(keys, new byte[0], new byte[0]);
            CollectionReturn list = new CollectionReturn(lost, Objects.requireNonNull(keys.next()));
            AtomicInteger parts = new AtomicInteger();
            assertThatThrownBy(() -> list.send(server.client, null, () -> {
                        if (parts.incrementAndGet() == 2) {
                            server.put("parts", "list", 1, 1, null);
                        }
                        return null;
                    }))
                    .isInstanceOf(ConditionFailedException.class);
            assertThat(list.hasBegun()).isTrue();
            assertThat(server.contents().get("parts")).hasSize(2);
        }
    }
}
