package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import dev.varve.transfer.csv.CsvSink;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a failed export leaves is no success, and the export of no keys is one. */
class EmptySourcesTest {

    @TempDir
    private Path directory;

    @AutoClose
    private final FakeServer server = new FakeServer();

    private final Shell shell = new Shell();

    @BeforeEach
    void setVariables() {
        shell.environment.put("VARVE_URL", server.url());
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    private void isRefused(String cause, String... line) {
        assertThat(shell.run(line)).as(shell::err).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains(cause);
    }

    private String file(String name, byte[] content) throws IOException {
        return Files.write(directory.resolve(name), content).toString();
    }

    private static byte[] gzip(byte[] content) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(bytes)) {
            gzip.write(content);
        }
        return bytes.toByteArray();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "\uFEFF", "\n", "\uFEFF \r\n\t\r\n"})
    void textWithoutContentIsRefused(String text) throws IOException {
        for (byte[] content : List.of(text.getBytes(UTF_8), gzip(text.getBytes(UTF_8)), "\uFEFF".getBytes(UTF_16LE))) {
            for (String name : List.of("in.ndjson", "in.csv", "in.tsv", "in", "in.aof", "in.rdb", "in.zip")) {
                isRefused(name + " is empty", "import", file(name, content));
            }
            for (String format : List.of("ndjson", "csv")) {
                shell.input(content);
                isRefused("standard input is empty", "import", "-", "--format", format);
            }
            shell.input(content);
            isRefused("standard input is empty", "import", "-");
        }
    }

    @Test
    void aTableWithoutRowsIsRefused() throws IOException {
        isRefused("in.csv is empty", "import", file("in.csv", "sep=;\r\n;;;\r\n;;;\r\n".getBytes(UTF_8)));
    }

    @Test
    void anArchiveOrDirectoryWithoutFilesIsRefused() throws IOException {
        for (List<String> entries : List.of(List.<String>of(), List.of("folder/", ".DS_Store"))) {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (ZipOutputStream zip = new ZipOutputStream(bytes)) {
                for (String entry : entries) {
                    zip.putNextEntry(new ZipEntry(entry));
                }
            }
            isRefused("in.zip is empty", "import", file("in.zip", bytes.toByteArray()), "--keep-going");
        }
        isRefused("in.tar.gz is empty", "import", file("in.tar.gz", gzip(new byte[10_240])));
        Files.createDirectories(directory.resolve("mount/folder"));
        isRefused("mount is empty", "import", directory.resolve("mount").toString());
    }

    @ParameterizedTest
    @ValueSource(strings = {"ndjson", "csv", "zip"})
    void theExportOfNoKeysIsImported(String format) {
        String file = directory.resolve("out." + format).toString();
        assertThat(shell.run("export", file, "--prefix", "none/"))
                .as(shell::err)
                .isEqualTo(ExitCode.OK);
        assertThat(shell.run("import", file)).as(shell::err).isEqualTo(ExitCode.OK);
        assertThat(shell.err()).contains("Imported 0 entries");
    }

    @Test
    void anExportThatFailsBeforeItsFirstKeyWritesNoHeader() throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        CsvSink.stream(out).close();
        assertThat(out.toByteArray()).isEmpty();
    }
}
