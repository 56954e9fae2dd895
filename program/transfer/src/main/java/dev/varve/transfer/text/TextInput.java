package dev.varve.transfer.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.TransferException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CodingErrorAction;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.commons.io.ByteOrderMark;
import org.apache.commons.io.input.BOMInputStream;
import org.apache.commons.io.input.CloseShieldInputStream;

/**
 * Text as editors and shells save it, read as UTF-8. The program opens every text file this way.
 *
 * <p>The input is UTF-8, with or without a byte order mark, or UTF-16 with one. Reading anything else throws a {@link
 * TransferException} that names the line. Line ends stay as they are, but for {@link #read(Path, int)}. For one thread.
 */
public final class TextInput extends InputStream {

    private static final int BUFFER_CHARS = 64 << 10;

    private final String name;
    private final InputStream in;
    private final Charset charset;
    private final Reader reader;
    private final char[] chars = new char[BUFFER_CHARS];
    private ByteBuffer text = ByteBuffer.allocate(0);

    /** The number of the line behind the text that was decoded. */
    private long line = 1;

    private char last;

    /**
     * Text from a stream, without its byte order mark.
     *
     * @param name names the input in messages, such as "standard input"
     */
    public TextInput(String name, InputStream in) throws IOException {
        this(name, in, false);
    }

    /** @param keepsMark true to read a byte order mark as the first character */
    public TextInput(String name, InputStream in, boolean keepsMark) throws IOException {
        // The library gets only the first bytes. It would wait for more before it passes them on, which stalls a pipe.
        BOMInputStream first = marked(new ByteArrayInputStream(in.readNBytes(ByteOrderMark.UTF_8.length())), keepsMark);
        this.name = name;
        this.in = in;
        this.charset = Charset.forName(first.hasBOM() ? first.getBOMCharsetName() : UTF_8.name());
        // An exception of the decoder would not tell the line. So invalid bytes become a zero, which text never has.
        this.reader = new InputStreamReader(
                new SequenceInputStream(first, CloseShieldInputStream.wrap(in)),
                charset.newDecoder().onMalformedInput(CodingErrorAction.REPLACE).replaceWith("\0"));
    }

    static BOMInputStream marked(InputStream in, boolean keepsMark) throws IOException {
        return BOMInputStream.builder()
                .setInputStream(in)
                .setByteOrderMarks(ByteOrderMark.UTF_8, ByteOrderMark.UTF_16LE, ByteOrderMark.UTF_16BE)
                .setInclude(keepsMark)
                .get();
    }

    /**
     * Reads a small file whole. Every line of the result ends in {@code \n}.
     *
     * @param bytesMax up to which length, in UTF-8, the file is read
     * @throws TransferException if the file is longer, or no text; the message names the file
     */
    public static String read(Path file, int bytesMax) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return new TextInput(file.toString(), in).readAll(bytesMax);
        }
    }

    /** Reads the rest, like {@link #read(Path, int)}. */
    public String readAll(int bytesMax) throws IOException {
        byte[] bytes = readNBytes(bytesMax + 1);
        if (bytes.length > bytesMax) {
            throw new TransferException(
                    "The file " + name + " is too large: it has more than " + ByteSizes.show(bytesMax) + " of text.");
        }
        return new String(bytes, UTF_8).replace("\r\n", "\n").replace('\r', '\n');
    }

    @Override
    public int read() throws IOException {
        return fill() ? text.get() & 0xFF : -1;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        if (!fill()) {
            return -1;
        }
        int count = Math.min(length, text.remaining());
        text.get(bytes, offset, count);
        return count;
    }

    /** Makes sure that there is decoded text, if any is left. The reader does not split a surrogate pair. */
    private boolean fill() throws IOException {
        if (!text.hasRemaining()) {
            int count = Math.max(0, reader.read(chars));
            countLines(count);
            text = ByteBuffer.wrap(new String(chars, 0, count).getBytes(UTF_8));
        }
        return text.hasRemaining();
    }

    private void countLines(int count) {
        for (int i = 0; i < count; i++) {
            char c = chars[i];
            if (c == 0) {
                throw new TransferException(name + ", line " + line + ": the text is not valid " + charset
                        + ", or has a zero byte. It is binary, UTF-16 without a byte order mark, or in another"
                        + " encoding. Save it as UTF-8, or convert it, such as with 'iconv -f WINDOWS-1252 -t UTF-8'.");
            } else if (c == '\r' || (c == '\n' && last != '\r')) {
                line++;
            }
            last = c;
        }
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
