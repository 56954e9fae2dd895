package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Item;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RedisFilesTest {

    private static final String INCREMENT = "*2\r\n$4\r\nINCR\r\n$6\r\nvisits\r\n";

    @TempDir
    private Path directory;

    private static RedisFiles find(Path path) throws IOException {
        return RedisFiles.find(List.of(path), null, _ -> {});
    }

    private Path write(String name, String content) throws IOException {
        return Files.write(directory.resolve(name), content.getBytes(ISO_8859_1));
    }

    private static String snapshot(String properties, String key) {
        return "REDIS0009" + properties + "\0" + (char) key.length() + key + "\1v\377" + "\0".repeat(Long.BYTES);
    }

    private static List<Item> items(Path path) throws IOException {
        List<Item> items = new ArrayList<>();
        try (RdbSource source = RdbSource.ofFiles(find(path), new byte[0], null, _ -> {})) {
            for (Item item = source.next(); item != null; item = source.next()) {
                items.add(item);
            }
        }
        return items;
    }

    private static List<String> commands(Path path) throws IOException {
        List<String> commands = new ArrayList<>();
        find(path).log().check(_ -> {}, command -> commands.add(new String(command[1], UTF_8)));
        return commands;
    }

    @Test
    void commandsThatAnEditorHasChangedAreRefusedWithThatCause() {
        for (String text :
                List.of(INCREMENT.replace("\r", ""), INCREMENT.replace("\r", " \r"), "\357\273\277" + INCREMENT)) {
            assertThatThrownBy(() -> commands(write("commands.txt", text)))
                    .isInstanceOf(TransferException.class)
                    .hasMessageContaining("CR LF");
        }
    }

    private static byte[] tar(Map<String, String> files) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes, "UTF-8")) {
            for (Map.Entry<String, String> file : files.entrySet()) {
                TarArchiveEntry entry = new TarArchiveEntry(file.getKey());
                entry.setSize(file.getValue().length());
                entry.setModTime(0);
                tar.putArchiveEntry(entry);
                tar.write(file.getValue().getBytes(ISO_8859_1));
                tar.closeArchiveEntry();
            }
        }
        return bytes.toByteArray();
    }

    @Test
    void theItemsOfManyShardsAreOneSequence() throws IOException {
        Map<String, String> files = new LinkedHashMap<>();
        for (int i = 0; i < 100; i++) {
            files.put("shard-" + i + "/dump.rdb", snapshot("", "key-" + i));
            files.put("shard-" + i + "/temp-1.rdb", "REDIS");
        }
        Path archive = directory.resolve("backup");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(archive))) {
            out.write(tar(files));
        }
        assertThat(items(archive).stream().map(Item::ordinal))
                .containsExactlyElementsOf(LongStream.range(0, 100).boxed().toList());
    }

    @Test
    void aTarFileThatEndsAnywhereBeforeItsMarkIsRefused() throws IOException {
        byte[] whole = tar(Map.of("a.rdb", snapshot("", "a"), "b.rdb", snapshot("", "b")));
        for (int length = 512; length <= 2048; length += 128) {
            Path archive = Files.write(directory.resolve("backup.tar"), Arrays.copyOf(whole, length));
            assertThatThrownBy(() -> items(archive), "%d bytes", length).hasMessageContaining("Copy it again");
        }
    }

    @Test
    void aManifestDecidesTheOrderAndMayEscapeNames() throws IOException {
        Map<String, String> files = new LinkedHashMap<>();
        files.put("käse.2.incr.aof", INCREMENT.replace("visits", "second"));
        files.put("käse.manifest", "file \"k\\xc3\\xa4se.2.incr.aof\" seq 2 type i\nfile first.aof seq 1 type b\n");
        files.put("first.aof", INCREMENT);
        assertThat(commands(Files.write(directory.resolve("log.tar"), tar(files))))
                .containsExactly("visits", "second");
    }

    /** A log has no checksum of its own. */
    @Test
    void aDamagedLogInAZipFileIsRefused() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ZipOutputStream zip = new ZipOutputStream(bytes)) {
            zip.setLevel(Deflater.NO_COMPRESSION);
            zip.putNextEntry(new ZipEntry("appendonly.aof"));
            zip.write(INCREMENT.getBytes(ISO_8859_1));
        }
        assertThat(commands(write("log.zip", bytes.toString(ISO_8859_1)))).containsExactly("visits");
        Path damaged = write("log.zip", bytes.toString(ISO_8859_1).replace("visits", "visitz"));
        assertThatThrownBy(() -> commands(damaged)).hasMessageContaining("the checksum is wrong");
    }

    @Test
    void aLogOfRedis6IsRecognizedUnderAnyName() throws IOException {
        String beginning = snapshot("\372\14aof-preamble\300\1", "a");
        assertThat(commands(write("shop.log", beginning + INCREMENT + "\r\n" + INCREMENT + "\r\n")))
                .hasSize(2);
        write("shop.log.manifest", "file shop.log seq 1 type b\n");
        assertThatThrownBy(() -> find(directory.resolve("shop.log"))).hasMessageContaining("only the base");
        assertThat(commands(directory)).hasSize(2);
    }

    /** An import that an earlier version has begun continues only with the same text. */
    @Test
    void theFingerprintOfALogStays() throws IOException {
        Path log = Files.setLastModifiedTime(write("appendonly.aof", INCREMENT), FileTime.fromMillis(1500));
        assertThat(find(log).log().fingerprint()).isEqualTo("appendonly.aof 26 1970-01-01T00:00:01.5Z\n");
    }

    @Test
    void noShardOfADirectoryIsSkippedSilently() throws IOException {
        Path backup = Files.createDirectory(directory.resolve("backup"));
        write("backup/a.rdb", snapshot("", "a"));
        Files.createSymbolicLink(backup.resolve("b"), write("elsewhere", snapshot("", "b")));
        assertThat(items(backup)).hasSize(2);

        write("backup/c.rdb", "");
        assertThatThrownBy(() -> items(backup)).hasMessageContaining("c.rdb is truncated");
        Files.delete(backup.resolve("c.rdb"));
        Files.delete(directory.resolve("elsewhere"));
        assertThatThrownBy(() -> items(backup)).isInstanceOf(TransferException.class);
    }
}
