package dev.varve.transfer.json;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.text.SourceText;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The forms in which people have entries. */
class JsonFormsTest {

    private static final String LINES = "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"ü\"}\n";

    @TempDir
    private Path directory;

    private String read(byte[] content) throws IOException {
        Path file = Files.write(directory.resolve("in"), content);
        StringBuilder entries = new StringBuilder();
        try (Source source = new JsonSource(SourceText.file(file, read -> {}), new byte[0], false)) {
            for (Item item = source.next(); item != null; item = source.next()) {
                entries.append(new String(item.key(), UTF_8))
                        .append('=')
                        .append(new String(item.value().read(), UTF_8))
                        .append(' ');
            }
        }
        return entries.toString();
    }

    private static byte[] gzip(String text) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(bytes)) {
            gzip.write(text.getBytes(UTF_8));
        }
        return bytes.toByteArray();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                LINES,
                "[{\"key\":\"a\",\"value\":\"1\"},\n{\"key\":\"b\",\"value\":\"ü\"}]\n",
                "{\n  \"key\": \"a\",\n  \"value\": \"1\"\n}\n{\n  \"value\": \"ü\",\n  \"key\": \"b\"\n}\n",
                "\r\r"
                        + "[\r"
                        + "  {\r"
                        + "    \"key64\": \"YQ==\",\r"
                        + "    \"value\": \"1\" } , {\"key\":\"b\",\"value64\":\"w7w=\"}\r"
                        + "]",
                "[{\"key\":\"a\",\"value\":\"1\"}]\n[]\n[{\"key\":\"b\",\"value\":\"ü\"}]"
            })
    void entriesStandOneAfterAnotherOrInAnArrayOnAnyLines(String text) throws IOException {
        assertThat(read(text.getBytes(UTF_8))).isEqualTo("a=1 b=ü ");
        assertThat(read(("\uFEFF" + text).getBytes(UTF_8))).isEqualTo("a=1 b=ü ");
        assertThat(read(("\uFEFF" + text).getBytes(UTF_16LE))).isEqualTo("a=1 b=ü ");
        assertThat(read(gzip(text))).isEqualTo("a=1 b=ü ");
    }

    @Test
    void severalGzipStreamsInOneAreReadToTheEndAlsoFromAPipe() throws IOException {
        byte[] first = gzip(LINES);
        byte[] both = Arrays.copyOf(first, 2 * first.length);
        System.arraycopy(first, 0, both, first.length, first.length);
        InputStream pipe = new ByteArrayInputStream(both) {
            @Override
            public synchronized int available() {
                return 0;
            }

            @Override
            public synchronized int read(byte[] bytes, int offset, int length) {
                return super.read(bytes, offset, Math.min(length, first.length - pos % first.length));
            }
        };
        try (Source source = new JsonSource(SourceText.stream("it", pipe), new byte[0], false)) {
            for (int i = 0; i < 4; i++) {
                assertThat(source.next()).isNotNull();
            }
            assertThat(source.next()).isNull();
        }
        assertThatThrownBy(() -> read(Arrays.copyOf(first, first.length - 9)))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("ends unexpectedly");
    }

    @Test
    void aLaterGzipStreamThatIsDamagedIsNotTakenForTheEnd() throws IOException {
        byte[] first = gzip(LINES);
        assertThat(read(Arrays.copyOf(first, 10_240))).isEqualTo("a=1 b=ü ");
        byte[] both = Arrays.copyOf(first, 2 * first.length);
        System.arraycopy(first, 0, both, first.length, first.length);
        assertThatThrownBy(() -> read(Arrays.copyOf(both, first.length + 5))).isInstanceOf(TransferException.class);
        both[first.length + 1] ^= 1;
        assertThatThrownBy(() -> read(both)).isInstanceOf(TransferException.class);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "key,value\na,1\n",
                "a\t1\n",
                "PORT=8080\nNAME=\"Ann B\"\n",
                "{\"a\":\"1\",\"b\":\"2\"}",
                "{'key':'a','value':'1'}",
                "\"key\",\"value\"\n",
                "// entries\n{\"key\":\"a\",\"value\":\"1\"}"
            })
    void ofAnotherFormatTheMessageSaysWhatIsTaken(String text) {
        assertThatThrownBy(() -> read(text.getBytes(UTF_8)))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("in, line 1: ")
                .hasMessageContaining("{\"key\":\"..\",\"value\":\"..\"}")
                .hasMessageContaining("varve batch")
                .message()
                .doesNotContain("REDACTED", "Feature", "ALLOW_", "JsonParser", "was expecting.");
    }

    @Test
    void aWrongEncodingOrPackerIsNamedBeforeThereIsAnItem() throws IOException {
        Path file = Files.write(directory.resolve("in"), LINES.getBytes(ISO_8859_1));
        assertThatThrownBy(() -> new JsonSource(SourceText.file(file, read -> {}), new byte[0], false))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("line 2: the text is not valid UTF-8");
        Files.write(file, new byte[] {(byte) 0xFD, '7', 'z', 'X', 'Z', 0});
        assertThatThrownBy(() -> new JsonSource(SourceText.file(file, read -> {}), new byte[0], false))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("'xz -d'");
    }
}
