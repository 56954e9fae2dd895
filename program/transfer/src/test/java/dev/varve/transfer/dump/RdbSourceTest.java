package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.client.CollectionPart;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Item;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Each file in {@code rdb/} is what that server has saved after {@code redis-cli < commands.txt}. Redis 8.8 has saved
 * {@code arrays.rdb} after {@code arrays.txt}.
 */
class RdbSourceTest {

    private static final byte[] NO_PREFIX = {};
    private static final String UNCHECKED_END = "ff0000000000000000";

    @TempDir
    private Path directory;

    private static byte[] saved(String server) throws IOException {
        try (InputStream in =
                Objects.requireNonNull(RdbSourceTest.class.getResourceAsStream("/rdb/" + server + ".rdb"))) {
            return in.readAllBytes();
        }
    }

    private static byte[] file(String head, String hex) {
        return (head + new String(HexFormat.of().parseHex(hex.replace(" ", "")), ISO_8859_1)).getBytes(ISO_8859_1);
    }

    private static RedisFiles found(Path file) throws IOException {
        return RedisFiles.find(List.of(file), null, _ -> {});
    }

    private RdbSource open(byte[] file) throws IOException {
        return RdbSource.ofFiles(found(Files.write(directory.resolve("dump.rdb"), file)), NO_PREFIX, null, _ -> {});
    }

    private static Map<String, String> read(RdbSource source) throws IOException {
        Map<String, String> keys = new TreeMap<>();
        try (source) {
            for (Item item = source.next(); item != null; item = source.next()) {
                CollectionPart part = item.part();
                String value = part == null
                        ? text(item.value().read())
                        : part.type()
                                + part.items().stream().map(RdbSourceTest::text).toList();
                keys.put(text(item.key()), value + (item.ttl() == null ? "" : " expires"));
            }
        }
        return keys;
    }

    private static String text(List<byte[]> item) {
        return String.join(" ", item.stream().map(RdbSourceTest::text).toList());
    }

    private static String text(byte[] bytes) {
        return new String(bytes, ISO_8859_1);
    }

    @ParameterizedTest
    @CsvSource({
        "redis-6.2, 0, a 1",
        "redis-7.0, 1, a 1",
        "redis-7.4, 1, a 1 7258118400000",
        "redis-8.8, 1, a 1 7258118400000",
        "valkey-9.1, 1, a 1 7258118400000"
    })
    void readsWhatTheServersSave(String server, int libraries, String field) throws IOException {
        RdbSource source = open(saved(server));
        Map<String, String> keys = read(source);
        assertThat(keys.remove("orders"))
                .startsWith("stream[entry 1-1 item 17, entry 2-1 item 18, group billing 1-1 ")
                .contains("pending billing 1-1 worker ")
                .endsWith("ids 2-1 0-0 2]");
        assertThat(keys)
                .isEqualTo(Map.ofEntries(
                        Map.entry("city", "Turku"),
                        Map.entry("number", "1234567"),
                        Map.entry("packed", "\0".repeat(200) + "x"),
                        Map.entry("lease", "held expires"),
                        Map.entry("list", "list[a, 2, c]"),
                        Map.entry("numbers", "set[1, 2, 70000]"),
                        Map.entry("words", "set[only]"),
                        Map.entry("board", "zset[bob -inf, ann 1.5]"),
                        Map.entry("user", "hash[name Ann, city Turku]"),
                        Map.entry("fields", "hash[" + field + "]"),
                        Map.entry("@redis-db/3/city", "Uppsala")));
        assertThat(source.libraries()).hasSize(libraries);
    }

    @Test
    void readsTheFormatOfRedis28AndLeavesOutWhatHasExpired() throws IOException {
        RdbSource source = open(file(
                "REDIS0006",
                "fe00 fd01000000 00 0161 0131 fdffffff7f 00 0162 0132 01 0163 02 0178 0179 03 0164 01 016d 03312e35"
                        + UNCHECKED_END));
        assertThat(read(source)).isEqualTo(Map.of("b", "2 expires", "c", "list[x, y]", "d", "zset[m 1.5]"));
        assertThat(source.findings()).containsExactly("Left out 1 key that has expired.");
        assertThat(source.isWhole()).isTrue();
    }

    @Test
    void namesTheKeysOfModules() throws IOException {
        RdbSource source = open(saved("redis-8.8"));
        assertThat(read(source)).doesNotContainKey("vectors");
        assertThat(source.isWhole()).isFalse();
        assertThat(source.findings()).singleElement().asString().contains("1 vectorset, such as 'vectors'");
    }

    @Test
    void takesAPatternAndAPrefixAndGzip() throws IOException {
        Path file = directory.resolve("backup.gz");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file))) {
            out.write(saved("valkey-9.1"));
        }
        assertThat(found(file).kind()).isEqualTo(DumpFile.Kind.RDB);
        assertThat(read(RdbSource.ofFiles(found(file), "p/".getBytes(ISO_8859_1), "ci*".getBytes(ISO_8859_1), _ -> {})))
                .isEqualTo(Map.of("p/city", "Turku", "@redis-db/3/p/city", "Uppsala"));
    }

    @Test
    void everyTruncatedOrDamagedFileIsRefusedBeforeItsFirstKey() throws IOException {
        byte[] whole = saved("redis-8.8");
        for (int i = 0; i < whole.length; i += i < 20 || i > whole.length - 20 ? 1 : 7) {
            byte[] truncated = Arrays.copyOf(whole, i);
            assertThatThrownBy(() -> open(truncated))
                    .hasMessageContaining("is truncated: it ends after " + i + " bytes. Copy the file again")
                    .hasMessageEndingWith("Nothing was imported.");
            byte[] damaged = whole.clone();
            damaged[i] ^= 0x10;
            assertThatThrownBy(() -> open(damaged))
                    .isInstanceOf(TransferException.class)
                    .hasMessageEndingWith("Nothing was imported.");
        }
    }

    @Test
    void aPipeFailsBehindTheKeysBeforeItsFlaw() throws IOException {
        byte[] file = file("REDIS0009", "00 0161 0131 00 0162");
        try (RdbSource source = RdbSource.ofStream("it", new ByteArrayInputStream(file), NO_PREFIX, null)) {
            assertThat(source.next()).isNotNull();
            assertThatThrownBy(source::next).hasMessageStartingWith("it is truncated");
        }
    }

    @Test
    void namesArraysAndReadsTheOtherKeys() throws IOException {
        RdbSource source = open(saved("arrays"));
        assertThat(read(source)).isEqualTo(Map.of("city", "Turku"));
        assertThat(source.isWhole()).isFalse();
        assertThat(source.findings()).singleElement().asString().contains("3 array", "'seats'", "'ring'", "'queue'");
    }

    @Test
    void skipsTheHintOfRedisEnterpriseAndKeepsTheDeadlineBeforeIt() throws IOException {
        RdbSource source =
                open(file("REDIS0012", "6b05 00 0161 0131 fdffffff7f 6b8000100000 00 0162 0132" + UNCHECKED_END));
        assertThat(read(source)).isEqualTo(Map.of("a", "1", "b", "2 expires"));
        assertThat(source.isWhole()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"REDIS0015, 15, f2", "REDIS0017, 17, 22", "VALKEY081, 81, 17", "VALKEY082, 82, 18", "VALKEY082, 82, 1c"
    })
    void aNewerVersionIsReadUntilARecordIsUnknown(String head, int version, String record) throws IOException {
        assertThat(read(open(file(head, "00 0161 0131" + UNCHECKED_END)))).isEqualTo(Map.of("a", "1"));
        assertThatThrownBy(() -> open(file(head, "00 0161 0131" + record + "0162 00 00" + UNCHECKED_END)))
                .hasMessageContaining("has version " + version + " of the RDB format")
                .hasMessageContaining("Import from redis://HOST")
                .hasMessageContaining("at byte 15: Varve has no type with the number " + Integer.parseInt(record, 16))
                .hasMessageEndingWith("Nothing was imported.");
    }

    @Test
    void namesALog() {
        assertThatThrownBy(() -> open(file("REDIS0009", UNCHECKED_END + "2a31")))
                .hasMessageContaining("is an AOF");
    }

    @Test
    void aLargeCollectionComesInParts() throws IOException {
        ByteArrayOutputStream file = new ByteArrayOutputStream();
        file.writeBytes(file("REDIS0009", "01 016c 80 00010000"));
        for (int i = 0; i < 1 << 16; i++) {
            file.writeBytes(new byte[] {(byte) 0xc2, (byte) i, (byte) (i >> 8), 0, 0});
        }
        file.writeBytes(file("", UNCHECKED_END));
        List<CollectionPart> parts = new ArrayList<>();
        try (RdbSource source = open(file.toByteArray())) {
            for (Item item = source.next(); item != null; item = source.next()) {
                assertThat(Objects.requireNonNull(item.part()).part()).isEqualTo(parts.size());
                parts.add(item.part());
            }
        }
        assertThat(parts).hasSizeGreaterThan(10);
        assertThat(parts.stream()
                        .flatMap(part -> part.items().stream())
                        .map(item -> Integer.valueOf(text(item)))
                        .toList())
                .hasSize(1 << 16)
                .isSorted();
    }
}
