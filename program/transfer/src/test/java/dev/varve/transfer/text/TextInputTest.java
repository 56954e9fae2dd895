package dev.varve.transfer.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.transfer.TransferException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.commons.io.input.BrokenInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TextInputTest {

    /** Longer than any buffer, and with characters of one to four bytes at every place. */
    private static final String TEXT = "aé€😀b\r\nc\n\rd".repeat(20_001);

    @TempDir
    private Path directory;

    private static String read(byte[] bytes) throws IOException {
        try (InputStream in = new TextInput("it", new ByteArrayInputStream(bytes))) {
            return new String(in.readAllBytes(), UTF_8);
        }
    }

    @Test
    void textIsTheSameInEveryEncodingThatItsMarkTells() throws IOException {
        assertThat(read(TEXT.getBytes(UTF_8))).isEqualTo(TEXT);
        for (Charset charset : new Charset[] {UTF_8, UTF_16LE, UTF_16BE}) {
            assertThat(read(("\uFEFF" + TEXT).getBytes(charset))).isEqualTo(TEXT);
            assertThat(read("\uFEFF".getBytes(charset))).isEmpty();
        }
        for (String small : new String[] {"", "a", "ab", "é", "€"}) {
            assertThat(read(small.getBytes(UTF_8))).isEqualTo(small);
        }
    }

    @Test
    void aMarkMayArriveAloneAsInAPipe() throws IOException {
        for (Charset charset : new Charset[] {UTF_8, UTF_16LE, UTF_16BE}) {
            InputStream pipe = new SequenceInputStream(
                    new ByteArrayInputStream("\uFEFF".getBytes(charset)),
                    new ByteArrayInputStream("a,é".getBytes(charset)));

            assertThat(new TextInput("it", pipe).readAll(100)).isEqualTo("a,é");
        }
    }

    @Test
    void aFirstLineAsShortAsAMarkArrivesWithoutFurtherInput() throws IOException {
        InputStream waiting = new BrokenInputStream(() -> new IOException("a pipe would block here"));
        InputStream pipe = new SequenceInputStream(new ByteArrayInputStream("ls\n".getBytes(UTF_8)), waiting);

        assertThat(new TextInput("it", pipe).readNBytes(3)).asString(UTF_8).isEqualTo("ls\n");
    }

    @Test
    void theLineOfAnInvalidByteIsCountedBeyondTheBuffers() {
        assertThatThrownBy(() -> read(("line\r\n".repeat(100_000) + "é\n").getBytes(ISO_8859_1)))
                .hasMessageStartingWith("it, line 100001:");
    }

    @Test
    void anotherEncodingIsNamedWithTheLine() {
        String text = "1\r\n2\n3\r4 é";
        assertThatThrownBy(() -> read(text.getBytes(ISO_8859_1)))
                .isInstanceOf(TransferException.class)
                .hasMessageStartingWith("it, line 4: the text is not valid UTF-8,");
        assertThatThrownBy(() -> read((TEXT + "é").getBytes(ISO_8859_1))).isInstanceOf(TransferException.class);
        assertThatThrownBy(() -> read("a\nb".getBytes(UTF_16LE)))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining("line 1")
                .hasMessageContaining("UTF-16 without a byte order mark");
        byte[] torn = "\uFEFFa\n\uD83D".getBytes(UTF_16LE);
        torn[6] = 0x3D;
        torn[7] = (byte) 0xD8;
        assertThatThrownBy(() -> read(torn))
                .isInstanceOf(TransferException.class)
                .hasMessageStartingWith("it, line 2: the text is not valid UTF-16LE,");
    }

    @Test
    void aSmallFileIsReadWholeAndALargeOneIsNot() throws IOException {
        Path file = Files.write(directory.resolve("it"), "\uFEFFa: b\r\nc\rd\n".getBytes(UTF_16LE));
        assertThat(TextInput.read(file, 10)).isEqualTo("a: b\nc\nd\n");
        assertThatThrownBy(() -> TextInput.read(file, 9))
                .isInstanceOf(TransferException.class)
                .hasMessageContaining(file.toString());
    }
}
