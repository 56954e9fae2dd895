package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.client.ClientOptions;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/**
 * The unpacked stores of a released version, and the lists of what they must contain. The programs in {@code released}
 * describe the lists.
 */
record ReleasedArchive(Path directory) {

    /** The key that a test adds to a store. It must be there when the store is opened again. */
    static final byte[] NEW = "written by the present version".getBytes(UTF_8);

    static ReleasedArchive unpack(String name, Path directory) throws IOException {
        try (InputStream archive = Objects.requireNonNull(
                        ReleasedArchive.class.getResourceAsStream("/released/" + name + ".zip"));
                ZipInputStream zip = new ZipInputStream(archive)) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                Path file = directory.resolve(entry.getName());
                Files.createDirectories(Objects.requireNonNull(file.getParent()));
                Files.copy(zip, file);
            }
        }
        ReleasedArchive archive = new ReleasedArchive(directory);
        for (String[] fields : archive.list("sizes", " ")) {
            try (RandomAccessFile file =
                    new RandomAccessFile(directory.resolve(fields[0]).toFile(), "rw")) {
                file.setLength(Long.parseLong(fields[1]));
            }
        }
        if (name.startsWith("0.1.0/")) {
            archive.moveStoresIntoDataFolders();
        }
        return archive;
    }

    /** The stores of version 0.1.0 lie directly in the folders of their nodes. */
    private void moveStoresIntoDataFolders() throws IOException {
        for (String node : List.of("server", "n1", "n2", "n3")) {
            if (Files.exists(directory.resolve(node))) {
                Path store = Files.move(directory.resolve(node), directory.resolve("store"));
                Files.move(store, Files.createDirectory(directory.resolve(node)).resolve("data"));
            }
        }
    }

    /** Returns the state in the manifest of a store, which may be open. */
    static ManifestState manifest(Path data) throws IOException {
        FileSystem files = Environment.system().files();
        FileName name = Manifest.find(FileName.parseAll(files.list(data))).orElseThrow();
        try (StoreFile file = files.openForRead(data.resolve(name.toString()))) {
            return Manifest.scan(file, name).state();
        }
    }

    static int level(Path data) throws IOException {
        return manifest(data).clusterLevel();
    }

    /** By then the near deadlines have passed and the far ones have not, on whatever date the test runs. */
    static Environment aDayAfter(Instant written) {
        Environment system = Environment.system();
        Duration offset = Duration.between(Instant.now(), written).plusDays(1);
        return new Environment(
                system.files(), system.ticker(), Clock.offset(Clock.systemUTC(), offset), system.random());
    }

    /** Returns the fields of each line of a list. */
    List<String[]> list(String name, String separator) throws IOException {
        List<String> lines = Files.readAllLines(directory.resolve(name));
        assertThat(lines).as(name).isNotEmpty();
        return lines.stream().map(line -> line.split(separator, -1)).toList();
    }

    /** Like {@link #list} with spaces, for a list that stores below level 2 lack. */
    private List<String[]> listOfDeadlines(String name) throws IOException {
        return hasDeadlines() ? list(name, " ") : List.of();
    }

    /** False for the stores of 0.1.0, and for others below level 2. */
    boolean hasDeadlines() {
        return Files.exists(directory.resolve("deadlines"));
    }

    /** False for the stores of 0.1.0, and for those of programs. */
    boolean hasUsers() {
        return Files.exists(directory.resolve("admin"));
    }

    /** Changes the lists for a restored store, whose revisions have another incarnation. */
    void expectIncarnation(long incarnation) throws IOException {
        Path requests = directory.resolve("requests");
        Files.writeString(
                requests,
                Files.readString(requests)
                        .replaceAll("(?<=[\t\"])[0-9a-f]{9,16}(?=-\\d)", Long.toHexString(incarnation)));
    }

    /** Returns the keys whose deadline was near when the store was killed. */
    List<byte[]> overdue() throws IOException {
        return listOfDeadlines("overdue").stream()
                .map(fields -> HexFormat.of().parseHex(fields[0]))
                .toList();
    }

    /**
     * Returns the deadline of each key whose last write was answered, by the key in hexadecimal; 0 if it has none.
     * Deleted keys are left out.
     */
    Map<String, Long> deadlines() throws IOException {
        Map<String, Long> deadlines = new TreeMap<>();
        for (String[] fields : list("keys", " ")) {
            if (fields.length == 2 && !fields[1].equals("none")) {
                deadlines.put(fields[0], 0L);
            }
        }
        for (String[] fields : listOfDeadlines("deadlines")) {
            deadlines.put(fields[0], Long.valueOf(fields[1]));
        }
        return deadlines;
    }

    /** Returns the number of the revision of each chunked string, by its key. Stores before 0.5.0 have none. */
    Map<String, String> chunked() throws IOException {
        return Files.exists(directory.resolve("chunked"))
                ? list("chunked", " ").stream().collect(Collectors.toMap(fields -> fields[0], fields -> fields[1]))
                : Map.of();
    }

    /** Returns the listed keys whose values a store hides, in hexadecimal. A plain store reads no chunked string. */
    Set<String> hiddenBy(Store store) throws IOException {
        return store instanceof EmbeddedStore
                ? Set.of()
                : chunked().keySet().stream()
                        .map(key -> HexFormat.of().formatHex(key.getBytes(UTF_8)))
                        .collect(Collectors.toSet());
    }

    /** See {@link #checkContents(Map, boolean)}. */
    void checkContents(Store store, boolean again) throws IOException {
        Map<String, byte[]> entries = new HashMap<>();
        Set<String> hidden = hiddenBy(store);
        try (Cursor cursor = store.range(KeyRange.all())) {
            while (cursor.next()) {
                String key = HexFormat.of().formatHex(cursor.key());
                if (hidden.contains(key)) {
                    assertThatThrownBy(cursor::value).hasMessageContaining("open the store as an EmbeddedStore");
                } else if (cursor.isString()) {
                    entries.put(key, cursor.value());
                }
            }
        }
        checkContents(entries, again, hidden);
    }

    /**
     * Checks that a store has all that was acknowledged, and nothing else.
     *
     * @param entries all its values, by the key in hexadecimal
     * @param again whether the test has added {@link #NEW} before it opened the store this time
     */
    void checkContents(Map<String, byte[]> entries, boolean again) throws IOException {
        checkContents(entries, again, Set.of());
    }

    private void checkContents(Map<String, byte[]> entries, boolean again, Set<String> hidden) throws IOException {
        Map<String, byte[]> found = new TreeMap<>(entries);
        byte[] added = found.remove(HexFormat.of().formatHex(NEW));
        found.keySet().removeIf(key -> key.startsWith(HexFormat.of().formatHex(NewestFormats.PREFIX.getBytes(UTF_8))));
        if (again) {
            assertThat(added).as("what was written the last time").isEqualTo(NEW);
        }
        for (String[] fields : list("keys", " ")) {
            byte[] value = found.remove(fields[0]);
            assertThat(value == null ? "none" : summary(value))
                    .as(() -> new String(HexFormat.of().parseHex(fields[0]), UTF_8))
                    .isIn(
                            hidden.contains(fields[0])
                                    ? List.of("none")
                                    : Arrays.asList(fields).subList(1, fields.length));
        }
        assertThat(found.keySet()).as("keys that nobody wrote").isEmpty();
    }

    /** True for the servers from level 5 on, which have Redis collections. */
    boolean hasRedisKeys() {
        return Files.exists(directory.resolve("redis"));
    }

    /** True for the servers of 0.4.0 and later, which have the {@link ReleasedAdditions} and a {@link ReleasedMove}. */
    boolean hasAdditions() {
        return Files.exists(directory.resolve("fields"));
    }

    /** Returns the options of a patient client that may do everything. */
    ClientOptions clientOptions() throws IOException {
        return ClientOptions.defaults()
                .withRetryFor(Duration.ofSeconds(Program.PATIENCE_SECONDS))
                .withSecret(hasUsers() ? admin() : null);
    }

    /** Returns the secret of an administrator. */
    String admin() throws IOException {
        return list("admin", " ").getFirst()[0];
    }

    /**
     * Checks that a server has the listed Redis keys, and no others with their prefix.
     *
     * @param contents the {@link RedisContents} of its keys that begin with {@code types/}
     */
    void checkRedisKeys(Map<String, String> contents) throws IOException {
        Map<String, String> found = new TreeMap<>(contents);
        for (String[] fields : list("redis", " ")) {
            String text = found.remove(fields[0]);
            assertThat(text == null ? "none" : summary(text.getBytes(ISO_8859_1)))
                    .as("%s: %.2000s", fields[0], text)
                    .isIn(Arrays.asList(fields).subList(1, fields.length));
        }
        assertThat(found.keySet()).as("Redis keys that nobody wrote").isEmpty();
    }

    private static String summary(byte[] value) {
        CRC32C checksum = new CRC32C();
        checksum.update(value);
        return value.length + "-" + Long.toHexString(checksum.getValue());
    }
}
