package dev.varve.transfer.files;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.client.Entry;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Item;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.apache.commons.compress.archivers.zip.Zip64Mode;
import org.apache.commons.compress.archivers.zip.ZipArchiveEntry;
import org.apache.commons.compress.archivers.zip.ZipArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Zip files as other programs write them. */
class ZipSourceTest {

    private static final int DIRECTORY_HEADER = 0x02014B50;

    @TempDir
    private Path directory;

    /** A zip file whose entries have their names as contents. */
    private static ByteBuffer zip(Charset names, String... entries) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ZipOutputStream zip = new ZipOutputStream(bytes, names)) {
            for (String entry : entries) {
                zip.putNextEntry(new ZipEntry(entry));
                zip.write(entry.getBytes(UTF_8));
            }
        }
        return ByteBuffer.wrap(bytes.toByteArray()).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Where the header of this number stands in the directory, from 0. */
    private static int header(ByteBuffer zip, int number) {
        int found = -1;
        for (int i = 0; i < zip.limit() - 4; i++) {
            if (zip.getInt(i) == DIRECTORY_HEADER && ++found == number) {
                return i;
            }
        }
        throw new AssertionError("no header " + number);
    }

    private ZipSource open(ByteBuffer zip) throws IOException {
        return open(bytes(zip));
    }

    private static byte[] bytes(ByteBuffer zip) {
        byte[] bytes = new byte[zip.limit()];
        zip.get(0, bytes);
        return bytes;
    }

    private ZipSource open(byte[] zip) throws IOException {
        return new ZipSource(Files.write(directory.resolve("in.zip"), zip), new byte[0]);
    }

    private static Map<String, String> read(ZipSource source) throws IOException {
        Map<String, String> entries = new TreeMap<>();
        try (source) {
            for (Item item = source.next(); item != null; item = source.next()) {
                entries.put(
                        new String(item.key(), UTF_8), new String(item.value().read(), UTF_8));
            }
        }
        return entries;
    }

    @Test
    void aBackslashOfWindowsSeparatesPartsAndOneOfUnixDoesNot() throws IOException {
        ByteBuffer zip = zip(UTF_8, "docs\\sub\\a.txt", "b\\c", "empty\\");
        zip.put(header(zip, 1) + 5, (byte) 3);
        assertThat(read(open(zip))).containsOnlyKeys("docs/sub/a.txt", "b\\c");
    }

    @Test
    void theKeysOfAnExportStayAsTheyAre() throws IOException {
        Path file = directory.resolve("out.zip");
        try (ZipSink sink = new ZipSink(PartFile.create(file))) {
            assertThat(sink.write(new Entry("a\\b".getBytes(UTF_8), new byte[0]), null))
                    .isNull();
            sink.finish();
        }
        assertThat(read(new ZipSource(file, new byte[0]))).containsOnlyKeys("a\\b");
    }

    @Test
    void whatADirectoryWouldNotGiveIsPassedOverAndCounted() throws IOException {
        ByteBuffer zip = zip(UTF_8, "-", "link", "d/", "__MACOSX/._a", "d/.DS_Store");
        int pipe = header(zip, 0);
        zip.put(pipe + 5, (byte) 3).putShort(pipe + 40, (short) 0x1180);
        int link = header(zip, 1);
        zip.put(link + 5, (byte) 3).putShort(link + 40, (short) 0xA1FF);
        ZipSource source = open(zip);
        assertThat(source.remarks()).hasSize(1).first().asString().contains("2 files that macOS adds");
        assertThat(read(source)).containsOnlyKeys("-");
    }

    @Test
    void aNameThatIsNotUtf8IsRefused() throws IOException {
        try (ZipSource source = open(zip(Charset.forName("IBM437"), "plain", "München/grüße"))) {
            assertThatThrownBy(source::check)
                    .isInstanceOf(TransferException.class)
                    .hasMessageContainingAll("nchen/gr", "not UTF-8");
            assertThat(Objects.requireNonNull(source.next()).value().read())
                    .asString()
                    .isEqualTo("plain");
            assertThatThrownBy(Objects.requireNonNull(source.next()).value()::read)
                    .hasMessageContaining("not UTF-8");
        }
    }

    @Test
    void whatCannotBeReadIsNamedWithItsOwnReason() throws IOException {
        for (Map.Entry<Integer, String> damage :
                Map.of(8, "encrypted", 10, "Deflate64").entrySet()) {
            ByteBuffer zip = zip(UTF_8, "good", "bad");
            int at = header(zip, 1) + damage.getKey();
            zip.putShort(at, (short) 9); // The bit of encrypted entries, or the number of Deflate64.
            try (ZipSource source = open(zip)) {
                assertThatThrownBy(source::check)
                        .isInstanceOf(TransferException.class)
                        .hasMessageContaining("'bad'")
                        .hasMessageContaining(damage.getValue());
                assertThat(source.next()).isNotNull();
                Item bad = Objects.requireNonNull(source.next());
                assertThatThrownBy(bad.value()::read).hasMessageContaining(damage.getValue());
            }
        }
    }

    /** No damage leads to another entry than those that were there, or to another exception than a message. */
    @Test
    void damageIsNoticed() throws IOException {
        ByteBuffer whole = zip(UTF_8, "a", "b/c", "d".repeat(300));
        Map<String, String> entries = read(open(whole));
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < 900; i++) {
            byte[] damaged = bytes(whole);
            if (i < damaged.length) {
                damaged = Arrays.copyOf(damaged, i);
            } else {
                damaged[random.nextInt(damaged.length)] ^= (byte) (1 << random.nextInt(8));
            }
            try {
                assertThat(entries.values()).containsAll(read(open(damaged)).values());
            } catch (TransferException e) {
                assertThat(e).hasMessageContaining("in.zip");
            }
        }
    }

    @Test
    void aZipFileMayStandBehindAProgramAndHaveAComment() throws IOException {
        ByteBuffer zip = zip(UTF_8, "a", "b");
        byte[] program = "#!/bin/sh\n".getBytes(UTF_8);
        ByteBuffer both = ByteBuffer.allocate(program.length + zip.limit() + 3);
        both.put(program).put(zip).put("end".getBytes(UTF_8));
        both.order(ByteOrder.LITTLE_ENDIAN).putShort(both.limit() - 5, (short) 3);
        assertThat(read(open(both))).containsOnlyKeys("a", "b");
    }

    @Test
    void aZip64FileBehindAProgramIsRefusedWithARemedy() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes("#!/bin/sh\nexit\n".getBytes(UTF_8));
        try (ZipArchiveOutputStream zip = new ZipArchiveOutputStream(bytes)) {
            zip.setUseZip64(Zip64Mode.Always);
            zip.putArchiveEntry(new ZipArchiveEntry("a"));
            zip.closeArchiveEntry();
        }
        assertThatThrownBy(() -> open(bytes.toByteArray()))
                .isInstanceOf(TransferException.class)
                .hasMessageEndingWith("If it is appended to a program, unpack it, and import the directory.");
    }

    @Test
    void aDamagedHeaderInTheDirectoryHidesNoEntries() throws IOException {
        ByteBuffer zip = zip(UTF_8, "a", "b", "c");
        zip.put(header(zip, 1), (byte) 0);
        assertThatThrownBy(() -> open(zip))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("directory is damaged");
    }

    @Test
    void aCutFileAndAPartOfASplitFileAreNamedAsSuch() throws IOException {
        ByteBuffer zip = zip(UTF_8, "a", "b");
        assertThatThrownBy(() -> open(Arrays.copyOf(bytes(zip), zip.limit() - 30)))
                .hasMessageContaining("no directory at its end");
        zip.putShort(zip.limit() - 18, (short) 1); // The number of this part.
        assertThatThrownBy(() -> open(zip)).hasMessageContaining("one of several parts");
        zip.putInt(header(zip, 1) + 42, 1 << 20); // An offset in an earlier, longer part.
        Files.createFile(directory.resolve("in.z01"));
        assertThatThrownBy(() -> open(zip)).hasMessageContaining("one of several parts");
    }

    @Test
    void anEntryWithAFalseSizeOrChecksumIsDamagedAndTheOthersAreNot() throws IOException {
        Map<Integer, List<Integer>> lies = Map.of(16, List.of(0), 24, List.of(10, 1 << 30, -2));
        for (Map.Entry<Integer, List<Integer>> field : lies.entrySet()) {
            for (int lie : field.getValue()) {
                ByteBuffer zip = zip(UTF_8, "a".repeat(60_000), "good");
                zip.putInt(header(zip, 0) + field.getKey(), lie);
                try (ZipSource source = open(zip)) {
                    assertThatThrownBy(Objects.requireNonNull(source.next()).value()::read)
                            .isInstanceOf(TransferException.class)
                            .hasMessageEndingWith("is damaged.");
                    assertThat(Objects.requireNonNull(source.next()).value().read())
                            .asString(UTF_8)
                            .isEqualTo("good");
                }
            }
        }
    }

    @Test
    @SuppressWarnings("PreferCharsetOverload") // That overload is private.
    void zip64AndNamesInAUnicodeFieldAreRead() throws IOException {
        Path file = directory.resolve("other.zip");
        try (ZipArchiveOutputStream zip = new ZipArchiveOutputStream(file)) {
            zip.setUseZip64(Zip64Mode.Always);
            zip.setEncoding("IBM866");
            zip.setCreateUnicodeExtraFields(ZipArchiveOutputStream.UnicodeExtraFieldPolicy.ALWAYS);
            zip.putArchiveEntry(new ZipArchiveEntry("Київ/мапа"));
            zip.write('x');
            zip.closeArchiveEntry();
        }
        assertThat(read(new ZipSource(file, new byte[0]))).isEqualTo(Map.of("Київ/мапа", "x"));
    }

    @Test
    void anExportFromAnyTimeZoneKeepsItsBackslashes() throws IOException {
        for (int hours : List.of(-12, 0, 14)) {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (ZipOutputStream zip = new ZipOutputStream(bytes, UTF_8)) {
                ZipEntry entry = new ZipEntry("a\\b");
                zip.putNextEntry(
                        entry.setLastModifiedTime(FileTime.from(ZipSink.NO_TIME.toInstant(ZoneOffset.ofHours(hours)))));
            }
            assertThat(read(open(bytes.toByteArray()))).containsOnlyKeys("a\\b");
        }
    }

    @Test
    void manyThreadsReadValuesAtOnce() throws Exception {
        String[] names =
                IntStream.range(0, 3000).mapToObj(i -> "n".repeat(i % 50) + i).toArray(String[]::new);
        try (ZipSource source = open(zip(UTF_8, names));
                ExecutorService threads = Executors.newFixedThreadPool(8)) {
            List<Future<byte[]>> values = new ArrayList<>();
            for (Item item = source.next(); item != null; item = source.next()) {
                values.add(threads.submit(item.value()::read));
            }
            for (int i = 0; i < names.length; i++) {
                assertThat(values.get(i).get()).asString(UTF_8).isEqualTo(names[i]);
            }
        }
    }
}
